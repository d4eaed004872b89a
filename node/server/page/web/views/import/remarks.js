// The importer's remarks, in the page's language.
import { Detail, kinds, withCode } from "../../parts.js";
import { html } from "../../vendor/preact.js";
import { optionalText, t, titleOf } from "../../words.js";

/** @typedef {{code?: string, arguments?: Record<string, string>, cause?: ListRemark}} ListRemark */

/** @param {string} name */
export function propertyTitle(name) {
  const attributes = [...kinds.value.values()].flatMap((kind) => kind.attributes ?? []);
  return titleOf(attributes.find((one) => one.property && one.name === name) ?? { name });
}

/** @param {ListRemark | undefined} remark @param {string} english A technical detail of remarks that have no exact sentence. @returns {unknown} */
export function inPageWords(remark, english) {
  const { code = "", arguments: values = {}, cause } = remark ?? {};
  const sentence = optionalText(`import-remark-${code.toLowerCase().replaceAll("_", "-")}`, { ...values, count: Number(values.count) });
  if (!sentence) return html`${t("import-remark-other")} <${Detail} text=${english} />`;
  if (code.startsWith("NEEDS_")) return html`<strong>${sentence}</strong> <${Detail} text=${english} />`;
  const subjects = [values.row_id && `\`${values.row_id}\``, values.property && propertyTitle(values.property)];
  const words = withCode([...subjects, sentence].filter(Boolean).join(": "));
  return cause ? html`${words} ${inPageWords(cause, english)}` : words;
}
