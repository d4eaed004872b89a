// Values that are more than a text: a reference is a link, and a list is a table.
import { may } from "./access.js";
import { columnsOf, itemsOf, tableOf } from "./list.js";
import { Badge, kindName, withCode } from "./parts.js";
import { TwinLink, useDevices } from "./twins.js";
import { html, useState } from "./vendor/preact.js";
import { full, shown, t, titleOf } from "./words.js";

/** @typedef {{attribute: Attribute, value: Value | undefined, district: string}} Props `district`: of the twin that has the value. */

/** The name `{district}/{device}` that a value refers to; empty if it is no reference. @param {Props} props */
function targetOf({ attribute, value, district }) {
  if (!attribute.refersTo || !value?.text) return "";
  return value.text.includes("/") ? value.text : `${district}/${value.text}`;
}

/** Attributes and columns with messages of programs, which put names and commands between backticks. */
const MESSAGES = ["error", "reason"];

/** @param {Props & {devices: ReturnType<typeof useDevices>}} props */
function Cell({ attribute, value, district, devices }) {
  const target = targetOf({ attribute, value, district });
  if (!target) {
    const text = shown(value, attribute) || "–";
    return html`${MESSAGES.includes(attribute.name) ? withCode(text) : text}`;
  }
  const device = devices.get(target);
  // A twin that the user may not read is missing, too.
  const isHidden = device === null && !attribute.refersTo?.every((kind) => may("read", { name: full(target), kind }));
  if (isHidden) return html`${value?.text}`;
  if (device === null) return html`${value?.text} <${Badge} state="warning">${t("forms-no-such-twin")}<//>`;
  const isOtherKind = device && !attribute.refersTo?.some((kind) => kind === "any" || kind === device.kind);
  return html`<${TwinLink} name=${target} device=${device} />
    ${isOtherKind && html` <${Badge} state="warning">${t("forms-wrong-kind", { kind: kindName(device.kind) })}<//>`}`;
}

/** A value in one line. Of a list, that is its length. @param {Props} props */
export function ValueLine(props) {
  const devices = useDevices([targetOf(props)].filter(Boolean));
  return html`<${Cell} ...${props} devices=${devices} />`;
}

/** @param {Attribute} column */
const alignment = ({ type, time }) => (["VALUE_TYPE_NUMBER", "VALUE_TYPE_INTEGER"].includes(type) && !time ? "number" : "");

/** Whether a cell is too long for one line. @param {Value | undefined} value */
const isSentence = (value) => (value?.text?.length ?? 0) > 60;

/** Columns that are shown on request, where a reference says what the row is about. */
const TECHNICAL = ["id", "latitude", "longitude"];

/** The rows of a list. @param {Props & {caption?: string}} props */
export function ListTable({ attribute, value, district, caption }) {
  const { shared, own } = columnsOf(attribute);
  const table = tableOf(attribute, value);
  const targetsIn = (/** @type {Attribute[]} */ columns, /** @type {Value[]} */ cells) =>
    cells.map((cell, index) => targetOf({ attribute: columns[index], value: cell, district }));
  const targets = table ? [...targetsIn(shared, table.shared), ...table.rows.flatMap((row) => targetsIn(own, row))] : [];
  const devices = useDevices(targets.filter(Boolean));
  const [hasAll, setHasAll] = useState(false);
  if (!table) return html`<p><${Badge} state="warning">${t("not-rows")}<//> ${itemsOf(value).map((item) => shown(item)).join("; ")}</p>`;
  if (table.rows.length === 0) return null;
  const cell = (/** @type {Attribute} */ column, /** @type {Value} */ content) =>
    html`<${Cell} attribute=${column} value=${content} district=${district} devices=${devices} />`;
  const isTechnical = (/** @type {Attribute} */ column) => TECHNICAL.includes(column.name) && own.some((one) => one.refersTo);
  const visible = own.filter((column) => hasAll || !isTechnical(column));
  const cellsOf = (/** @type {Value[]} */ row) => visible.map((column) => {
    const content = row[own.indexOf(column)];
    return html`<td class=${isSentence(content) ? "sentence" : alignment(column)}>${cell(column, content)}</td>`;
  });
  return html`<p class="facts">
      ${caption && html`<span class="quiet">${caption}</span>`}
      ${shared.map((column, index) => html`<span><span class="quiet">${titleOf(column)}</span> ${cell(column, table.shared[index])}</span>`)}
    </p>
    <div class="rows" tabindex="0" role="group" aria-label=${titleOf(attribute)}><table>
      <thead><tr><th class="number">${t("forms-row-number")}</th>${visible.map((column) => html`<th class=${alignment(column)}>${titleOf(column)}</th>`)}</tr></thead>
      <tbody>${table.rows.map((row, index) => html`<tr>
        <td class="number quiet">${index + 1}</td>
        ${cellsOf(row)}
      </tr>`)}</tbody>
    </table></div>
    ${own.some(isTechnical) && html`<button type="button" class="plain small" onClick=${() => setHasAll(!hasAll)}>${hasAll ? t("device-fewer-columns") : t("device-all-columns")}</button>`}`;
}
