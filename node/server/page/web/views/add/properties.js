// The fields of a kind's properties and references. Only those that were edited are sent.
import { ValueInput } from "../../fields.js";
import { editable, fieldName, typedValue } from "../../parse.js";
import { columnsOf } from "../../list.js";
import { html, useId, useState } from "../../vendor/preact.js";
import { t, titleOf, unitOf, valueTitle } from "../../words.js";

const WIDE_TYPES = ["VALUE_TYPE_LIST", "VALUE_TYPE_GEOMETRY", "VALUE_TYPE_TEXT"];

/** Unlike `ValueInput`, it can be left without a value. @param {{attribute: Attribute, initial?: Value, id: string}} props */
function OptionalChoice({ attribute, initial, id }) {
  const [chosen, setChosen] = useState(editable(initial));
  const choices = attribute.values?.map((value) => [value, valueTitle(attribute, value)]) ?? [["true", t("yes")], ["false", t("no")]];
  return html`<select id=${id} name=${attribute.name} value=${chosen} onInput=${(/** @type {any} */ event) => setChosen(event.target.value)}>
    <option value="">${t("add-not-set")}</option>
    ${choices.map(([value, title]) => html`<option value=${value}>${title}</option>`)}
  </select>`;
}

/** @param {{attribute: Attribute, initial?: Value, district: string, onEdit: () => void}} props */
export function PropertyField({ attribute, initial, district, onEdit }) {
  const id = useId();
  const isChoice = attribute.type === "VALUE_TYPE_ENUM" || attribute.type === "VALUE_TYPE_BOOLEAN";
  const unit = unitOf(attribute);
  return html`<div class=${WIDE_TYPES.includes(attribute.type) || attribute.time ? "field wide" : "field"} onInput=${onEdit}>
    <label for=${id}>${titleOf(attribute)}${unit && ` (${unit})`}</label>
    <${isChoice ? OptionalChoice : ValueInput} attribute=${attribute} initial=${initial} id=${id} district=${district || undefined} isOptional />
  </div>`;
}

/** @param {FormData} form @param {Attribute} attribute */
function isEmpty(form, attribute) {
  if (attribute.type === "VALUE_TYPE_LIST") return !form.has(fieldName(attribute, columnsOf(attribute).own[0]));
  const text = String(form.get(attribute.name)).trim();
  return text === "" || (Boolean(attribute.time) && text === "0");
}

/** For a registration, in which an empty value removes the property. @param {FormData} form @param {Attribute[]} attributes @throws {InputError} */
export function typedProperties(form, attributes) {
  return Object.fromEntries(attributes.map((attribute) => [attribute.name, isEmpty(form, attribute) ? {} : typedValue(form, attribute)]));
}
