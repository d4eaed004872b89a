// Fields for values of attributes. `parse.js` reads what is typed into them.
//
// Views are drawn again every second, and Preact then writes the property `value` back into its element. So a field either
// has a default that never changes, as here, or keeps each key in a state (`onInput`, never `onChange`).
import { localTime } from "./clock.js";
import { columnsOf, tableOf } from "./list.js";
import { editable, editableItem, fieldName } from "./parse.js";
import { usePolled } from "./parts.js";
import { searchDevices, useSettled } from "./twins.js";
import { html, useId, useRef, useState } from "./vendor/preact.js";
import { plainValue, short, t, titleOf, twinTitle, unitOf, valueTitle } from "./words.js";

/**
 * @typedef {{attribute: Attribute, initial?: Value, district?: string, name?: string, id?: string, label?: string, isOptional?: boolean}} Props
 *   `district`: references are to twins of this district, and leave it out. `label` is for a field without a visible one.
 */

const SUGGESTIONS_MAX = 20;

/** A field named like `attribute`. It begins with the first `initial`, and then belongs to the person who types. @param {Props} props */
export function ValueInput(props) {
  const { attribute, initial, name = attribute.name, id, label, isOptional = false } = props;
  const { type, values = [] } = attribute;
  const [text] = useState(() => (type === "VALUE_TYPE_UNSPECIFIED" ? editableItem(initial) : editable(initial)));
  const common = { id, name, "aria-label": label, "required": !isOptional, "autocomplete": "off" };
  if (type === "VALUE_TYPE_LIST") return html`<${RowsInput} ...${props} />`;
  if (attribute.time) return html`<${TimeInput} ...${props} common=${common} />`;
  if (attribute.refersTo) return html`<${ReferenceInput} ...${props} common=${common} />`;
  if (type === "VALUE_TYPE_GEOMETRY") return html`<input ...${common} size="40" placeholder=${t("forms-geometry-hint")} />`;
  if (type === "VALUE_TYPE_ENUM" || type === "VALUE_TYPE_BOOLEAN") {
    const choices = type === "VALUE_TYPE_ENUM" ? values.map((one) => [one, valueTitle(attribute, one)]) : [["true", t("yes")], ["false", t("no")]];
    return html`<select id=${id} name=${name} aria-label=${label}>
      ${choices.map(([one, title]) => html`<option value=${one} selected=${one === text}>${title}</option>`)}
    </select>`;
  }
  // Not `type="number"`: browsers drop the keys that they do not expect there, so that 2,5 becomes 25.
  const isNumber = type === "VALUE_TYPE_NUMBER" || type === "VALUE_TYPE_INTEGER";
  const hasDigitsOnly = isNumber && (attribute.minimum ?? -1) >= 0;
  return html`<input ...${common} size=${isNumber ? 10 : 30} inputmode=${hasDigitsOnly ? "decimal" : "text"} defaultValue=${text} />`;
}

/**
 * An empty field is the time 0, which means that there is none. The stored value is sent until the field is edited, since a local time
 * does not identify a moment in the hour that is repeated when summer time ends.
 * @param {Props & {common: {name: string}}} props
 */
function TimeInput({ initial, common: { name, ...common } }) {
  const [seconds] = useState(() => Number(plainValue(initial) ?? 0));
  const [text, setText] = useState(String(seconds));
  return html`<input ...${common} type="datetime-local" step="1" defaultValue=${seconds > 0 ? localTime(seconds * 1000) : ""}
      onInput=${(/** @type {any} */ event) => setText(event.target.value || "0")} />
    <input type="hidden" name=${name} value=${text} />`;
}

/** Suggests the twins of the attribute's kinds that match what is typed. @param {Props & {common: object}} props */
function ReferenceInput({ attribute, initial, district, common }) {
  const [text, setText] = useState(() => editable(initial));
  const [isFocused, setFocused] = useState(false);
  const listId = useId();
  const kinds = attribute.refersTo?.map((kind) => (kind === "any" ? "" : kind));
  const request = { search: useSettled(text.trim()), max: SUGGESTIONS_MAX, district, kinds };
  const { data } = usePolled(searchDevices, isFocused ? request : null, 60_000);
  const nameOf = (/** @type {string} */ name) => (district ? name.split("/")[3] : short(name));
  return html`<input ...${common} size="30" list=${listId} value=${text} placeholder=${t("forms-reference-hint")}
      onInput=${(/** @type {any} */ event) => setText(event.target.value)} onFocus=${() => setFocused(true)} onBlur=${() => setFocused(false)} />
    <datalist id=${listId}>${(data ?? []).map((/** @type {Device} */ one) => html`<option value=${nameOf(one.name)}>${twinTitle(one)}</option>`)}</datalist>`;
}

/** A list as rows of fields. @param {Props} props */
function RowsInput({ attribute, initial, id }) {
  const { shared, own } = columnsOf(attribute);
  const [table] = useState(() => tableOf(attribute, initial) ?? { shared: [], rows: [] });
  // Keys keep what is typed in its row when rows are added, moved or removed.
  const [rows, setRows] = useState(() => table.rows.map((cells, key) => ({ key, cells })));
  const nextKey = useRef(rows.length);
  const element = useRef(/** @type {HTMLElement | null} */ (null));
  const change = (/** @type {typeof rows} */ changed) => {
    setRows(changed);
    // Forms notice edits by this event.
    element.current?.dispatchEvent(new Event("input", { bubbles: true }));
  };
  const add = () => {
    change([...rows, { key: nextKey.current, cells: [] }]);
    nextKey.current += 1;
  };
  const moveUp = (/** @type {number} */ index) => change(rows.toSpliced(index - 1, 2, rows[index], rows[index - 1]));
  const heading = (/** @type {Attribute} */ column) => [titleOf(column), unitOf(column)].filter(Boolean).join(", ");
  return html`<div class="row-fields" id=${id} ref=${element} role="group" aria-label=${titleOf(attribute)}>
    ${shared.map((column, index) => html`<label>${heading(column)} <${ValueInput} attribute=${column} name=${fieldName(attribute, column)} initial=${table.shared[index]} isOptional /></label>`)}
    ${rows.length > 0 && html`<div class="rows"><table>
      <thead><tr>${own.map((column) => html`<th>${heading(column)}</th>`)}<th><span class="unseen">${t("actions")}</span></th></tr></thead>
      <tbody>${rows.map(({ key, cells }, index) => html`<tr key=${key}>
        ${own.map((column, place) => html`<td>
          <${ValueInput} attribute=${column} name=${fieldName(attribute, column)} label=${t("forms-cell", { column: titleOf(column), row: String(index + 1) })} initial=${cells[place]} isOptional />
        </td>`)}
        <td class="actions">
          ${index > 0 && html`<button type="button" class="plain" aria-label=${t("forms-move-row-up", { row: String(index + 1) })} onClick=${() => moveUp(index)}>↑</button>`}
          <button type="button" class="plain" aria-label=${t("forms-remove-row", { row: String(index + 1) })} onClick=${() => change(rows.toSpliced(index, 1))}>×</button>
        </td>
      </tr>`)}</tbody>
    </table></div>`}
    <button type="button" onClick=${add}>${t("forms-add-row")}</button>
  </div>`;
}
