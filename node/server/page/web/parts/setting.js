// The field that sets one attribute, with its unit. A number of seconds is shown and typed as a duration, such as "2 h 30 min".
import { ValueInput } from "../fields.js";
import { editable, typedValue } from "../parse.js";
import { html } from "../vendor/preact.js";
import { exactDuration, plainValue, titleOf, unitOf } from "../words.js";
import { parseDuration } from "./duration.js";

/** @param {Attribute} attribute */
const isDuration = ({ unit, time }) => unit === "SEC" && !time;

/** @param {import("../fields.js").Props} props */
export function SettingInput(props) {
  const { attribute, initial } = props;
  if (!isDuration(attribute)) return html`<${ValueInput} ...${props} /> ${unitOf(attribute)}`;
  const seconds = Number(plainValue(initial));
  const text = Number.isInteger(seconds) && seconds > 0 ? exactDuration(seconds * 1000) : `${editable(initial)} s`;
  return html`<${ValueInput} ...${props} attribute=${{ ...attribute, type: "VALUE_TYPE_TEXT" }} initial=${initial && { text }} />`;
}

/** The value of a `SettingInput`. A duration other than 0 needs its unit. @param {FormData} form @param {Attribute} attribute */
export function typedSetting(form, attribute) {
  if (isDuration(attribute)) {
    const typed = String(form.get(attribute.name)).trim();
    // Plain seconds may also be 0, negative, or finer than a duration.
    const seconds = typed === "0" ? typed : /^(-?[\d.,]+) ?s$/.exec(typed)?.[1];
    form.set(attribute.name, seconds ?? editable({ number: parseDuration(typed, titleOf(attribute)) / 1000 }));
  }
  return typedValue(form, attribute);
}
