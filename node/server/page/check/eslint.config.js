import js from "@eslint/js";

const html = "/^(innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML)$/";
const message = "Text of others would run as code here. Render it with `html`.";

export default [
  { ignores: ["web/vendor/"] },
  js.configs.recommended,
  {
    languageOptions: { globals: { setInterval: "readonly", setTimeout: "readonly", window: "readonly" } },
    linterOptions: { reportUnusedDisableDirectives: "error", reportUnusedInlineConfigs: "error" },
    rules: {
      "eqeqeq": "error",
      "no-eval": "error",
      "no-implied-eval": "error",
      "no-new-func": "error",
      "no-restricted-syntax": [
        "error",
        { selector: `Identifier[name=${html}]`, message },
        { selector: `Literal[value=${html}]`, message },
        { selector: "TemplateElement[value.raw=/innerHTML/i]", message },
      ],
      "no-script-url": "error",
      // The compiler knows which names exist.
      "no-undef": "off",
      "no-unused-expressions": "error",
      "no-useless-rename": "error",
      "no-useless-return": "error",
      "no-var": "error",
      "prefer-const": "error",
    },
  },
];
