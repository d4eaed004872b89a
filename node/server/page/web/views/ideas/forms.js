// Buttons that open forms, whose fields are attributes of an idea or a round.
import { InputError, typedValue } from "../../parse.js";
import { InlineForm, attributeOf } from "../../parts.js";
import { html, useState } from "../../vendor/preact.js";
import { t, titleOf } from "../../words.js";

/**
 * @typedef {import("./records.js").Values} Values
 * @typedef {keyof Kinds["idea"] | keyof Kinds["idea"]["steps"] | keyof Kinds["idea_round"]} Field
 * @typedef {{title: string, fields: Partial<Record<Field, string>>, hint?: string, save: (values: Values) => Promise<void>}} Form
 *   `fields` has the first text of each attribute, or of each column of `steps`.
 */

const TEXT_BYTES = 256;
const GROUPED_DIGITS = /^[1-9]\d{0,2}([.,'’\s]\d{3})+$/;
const ZERO_CENTS = /[.,](00|-)$/;
/** @type {Record<string, object | undefined>} */
const INPUTS = {
  time: { type: "date" },
  closesAt: { type: "datetime-local", required: false },
  currency: { pattern: "[A-Za-z]{3}", title: "DKK, EUR, …" },
};

/** @param {FormData} form @param {Attribute} attribute */
function valueOf(form, attribute) {
  const { name, type, bytesMax = TEXT_BYTES } = attribute;
  let text = String(form.get(name)).trim();
  if (text === "") return {};
  if (name === "currency") text = text.toUpperCase();
  if (type === "VALUE_TYPE_INTEGER") text = text.replace(ZERO_CENTS, "");
  if (type === "VALUE_TYPE_INTEGER" && GROUPED_DIGITS.test(text)) text = text.replace(/\D/g, "");
  const excess = new TextEncoder().encode(text).length - bytesMax;
  if (excess > 0) throw new InputError(t("ideas-too-long", { label: titleOf(attribute), count: excess }));
  form.set(name, text);
  return typedValue(form, attribute);
}

/** @param {{kind: string, form: Form, close: () => void}} props */
function OpenForm({ kind, form, close }) {
  const [fields] = useState(/** @type {Record<string, string>} */ (form.fields));
  const column = (/** @type {string} */ name) => attributeOf(kind, "steps")?.columns?.find((one) => one.name === name);
  const attributes = Object.keys(fields).flatMap((name) => attributeOf(kind, name) ?? column(name) ?? []);
  const submit = (/** @type {FormData} */ typed) => form.save(Object.fromEntries(attributes.map((one) => [one.name, valueOf(typed, one)])));
  return html`<${InlineForm} action=${form.title} submit=${submit} close=${close}>
    ${attributes.map((attribute) => {
      const common = { name: attribute.name, defaultValue: fields[attribute.name], required: true, ...INPUTS[attribute.name] };
      const isLong = (attribute.bytesMax ?? 0) > TEXT_BYTES;
      return html`<label>${titleOf(attribute)} ${isLong ? html`<textarea rows="5" ...${common} />` : html`<input autocomplete="off" pattern=".*\\S.*" ...${common} />`}</label>`;
    })}
    ${form.hint && html`<p class="small quiet form-hint">${form.hint}</p>`}
  <//>`;
}

/** @param {{kind: string, forms: Form[], children?: any}} props `children` are further buttons. */
export function Forms({ kind, forms, children }) {
  const [chosen, choose] = useState("");
  const form = forms.find(({ title }) => title === chosen);
  return html`<div class="report-actions">
      ${forms.map(({ title }) => html`<button key=${title} type="button" aria-expanded=${title === chosen} onClick=${() => choose(title === chosen ? "" : title)}>${title}</button>`)}
      ${children}
    </div>
    ${form && html`<${OpenForm} key=${chosen} kind=${kind} form=${form} close=${() => choose("")} />`}`;
}
