// The fields of what a schedule sets while it is on, and what otherwise.
import { attributeOf } from "../../parts.js";
import { SettingInput, typedSetting } from "../../parts/setting.js";
import { settableOf } from "../../schedules.js";
import { html, useEffect, useId, useRef } from "../../vendor/preact.js";
import { number, t, titleOf, unitOf } from "../../words.js";
import { attempt } from "./entries.js";
import { releaseText } from "./wording.js";

/**
 * @typedef {import("./entries.js").Reading<Value>} Reading
 * @typedef {Record<string, {set: Reading, otherwise?: Reading}>} Values By attribute. Without `otherwise`, the attribute is released.
 */

/** People have to decide what holds otherwise, since a released device may just keep running. */
const EMPTY = { set: {}, otherwise: {} };

/** The first attribute of a kind is its main one. @param {string} kind @returns {Values} */
export function initialValues(kind) {
  return Object.fromEntries(settableOf(kind).slice(0, 1).map(({ name }) => [name, EMPTY]));
}

/** @param {Attribute} attribute */
function rangeText(attribute) {
  const { minimum, maximum } = attribute;
  if (minimum === undefined || maximum === undefined) return "";
  return t("schedules-from-to", { begin: number(minimum), end: `${number(maximum)} ${unitOf(attribute)}`.trim() });
}

/** @param {{attribute: Attribute, field: string, label: string, reading: Reading, onEdit: (reading: Reading) => void}} props */
function ValueField({ attribute, field, label, reading, onEdit }) {
  const id = useId();
  const element = useRef(/** @type {HTMLElement | null} */ (null));
  const named = { ...attribute, name: field, title: { en: titleOf(attribute) } };
  const read = () => {
    const form = new FormData(element.current?.closest("form") ?? undefined);
    onEdit(attempt(() => (form.get(field) === "" ? undefined : typedSetting(form, named))));
  };
  // A choice has a value before anybody touches it.
  useEffect(() => {
    if (!reading.value) read();
  }, []);
  // A list reports a new row before the row is drawn.
  const onInput = attribute.type === "VALUE_TYPE_LIST" ? () => setTimeout(read) : read;
  return html`<div class="set-value" ref=${element} onInput=${onInput}>
    <label for=${id}>${label}</label>
    <${SettingInput} attribute=${named} initial=${reading.value} id=${id} isOptional />
  </div>`;
}

/** @param {import("./draft.js").SectionProps & {attribute: Attribute}} props */
function AttributeFields({ draft: { kind, values }, write, errorsAt, attribute }) {
  const { name } = attribute;
  const own = values[name];
  const replace = (/** @type {(old: Values[string]) => Values[string] | null} */ change) => write((draft) => {
    const { [name]: old, ...others } = draft.values;
    const changed = change(old);
    return { values: changed ? { ...others, [name]: changed } : others };
  });
  const field = (/** @type {"set" | "otherwise"} */ part, /** @type {string} */ label) => own[part] && html`<${ValueField} key=${part} attribute=${attribute}
    field=${`${part}[${name}]`} label=${label} reading=${own[part]} onEdit=${(/** @type {Reading} */ reading) => replace((old) => ({ ...old, [part]: reading }))} />`;
  const toggleRelease = () => replace(({ set, otherwise }) => ({ set, otherwise: otherwise ? undefined : {} }));
  return html`<div class="scheduled-value" role="group" aria-label=${titleOf(attribute)}>
    <p class="facts">
      <label><input type="checkbox" checked=${Boolean(own)} onInput=${() => replace((old) => (old ? null : EMPTY))} />${titleOf(attribute)}</label>
      ${own && html`<span class="small quiet">${rangeText(attribute)}</span>`}
    </p>
    ${own && html`
      <div class="pair">
        <div>${field("set", t("schedules-while-on"))}${errorsAt(`set[${name}]`)}</div>
        <div>${field("otherwise", t("schedules-otherwise"))}${errorsAt(`otherwise[${name}]`)}</div>
      </div>
      <label><input type="checkbox" checked=${!own.otherwise} onInput=${toggleRelease} />${t("schedules-release")}</label>
      ${!own.otherwise && html`<p class="small quiet">${t("schedules-otherwise")}: ${releaseText(kind, name)}</p>`}`}
  </div>`;
}

/** @param {import("./draft.js").SectionProps} props */
export function ValueFields(props) {
  const { kind, values } = props.draft;
  // A stored schedule may have an attribute that its kind has lost.
  const names = new Set([...settableOf(kind).map(({ name }) => name), ...Object.keys(values)]);
  const attributes = [...names].map((name) => attributeOf(kind, name) ?? { name, type: "VALUE_TYPE_UNSPECIFIED" });
  if (!kind) return html`<p class="quiet">${t("schedules-kind-first")}</p>`;
  return html`<div>
    ${attributes.map((attribute) => html`<${AttributeFields} key=${`${kind} ${attribute.name}`} ...${props} attribute=${attribute} />`)}
    ${props.errorsAt("set")}
  </div>`;
}
