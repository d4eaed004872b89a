// Both years side by side, as a table and as a spreadsheet.
import { formatTime } from "../../clock.js";
import { saveSpreadsheet } from "../../spreadsheet.js";
import { html, useState } from "../../vendor/preact.js";
import { locale, quantity, t, titleOf, unitOf } from "../../words.js";
import { markText } from "../device/history.js";
import { changeOf } from "./years.js";

/**
 * @typedef {import("./years.js").Pair} Pair @typedef {import("./years.js").Amount} Amount
 * @typedef {{rows: Pair[], attribute: Attribute, years: string[], isSelection: boolean}} Sheet `years` are the titles of the current one and the one before.
 */

const ROWS = 100;
/** It has all dates that a key can have. */
const LEAP_YEAR = 2000;

/** Such as "Dec", "24 Dec" or "24 Dec 18:00". The year is added if the rows have several. @param {Pair} row @param {Pair[]} rows */
export function rowTitle({ key }, rows) {
  const [year, month, day, hour] = (key.match(/\d+/g) ?? []).map(Number);
  const wall = Date.UTC(LEAP_YEAR, month - 1, day ?? 1, hour ?? 0);
  const date = formatTime(wall, locale(), { month: "short", day: day ? "numeric" : undefined }, "UTC");
  const hasSeveralYears = rows[0].key.slice(0, 4) !== rows[rows.length - 1].key.slice(0, 4);
  const time = hour !== undefined && formatTime(wall, locale(), { hour: "2-digit", minute: "2-digit" }, "UTC");
  return [date, hasSeveralYears && year, time].filter(Boolean).join(" ");
}

/** @param {number | null | undefined} value @param {Attribute} attribute */
export function amountText(value, attribute) {
  return typeof value === "number" ? Object.values(quantity(value, attribute.unit, Boolean(attribute.formula))).join(" ").trim() : "–";
}

/** The percentage, or else the difference. @param {ReturnType<typeof changeOf> | null} change @param {Attribute} attribute */
export function changeText(change, attribute) {
  if (!change) return "–";
  if (change.percent === null) return (change.difference > 0 ? "+" : "") + amountText(change.difference, attribute);
  return (change.percent / 100).toLocaleString(locale(), { style: "percent", signDisplay: "exceptZero", minimumFractionDigits: 1 });
}

/** @param {Pair} row @param {Attribute} attribute */
function rowChange({ current, before, obstacles }, attribute) {
  return obstacles.length === 0 ? changeOf(current?.value ?? 0, before?.value ?? 0, attribute) : null;
}

/** @param {Pair} row @param {string[]} years */
function remarkOf({ current, before, obstacles }, years) {
  const marks = [current, before].flatMap((amount, index) => (amount?.marks ?? []).map((mark) => `${years[index]}: ${markText(mark)}`));
  return [...obstacles.map((obstacle) => t(`compare-obstacle-${obstacle}`)), ...marks].join(" ");
}

/** @param {Sheet} props */
export function Table({ rows, attribute, years, isSelection }) {
  const [count, setCount] = useState(ROWS);
  const cell = (/** @type {Amount | undefined} */ amount) => html`<td class="number">
    ${amountText(amount?.value, attribute)}
    ${isSelection && amount?.deviceCount ? html`<div class="small quiet">${t("devices-count", { count: amount.deviceCount })}</div>` : null}
  </td>`;
  return html`<table>
      <thead><tr><th>${t("device-period")}</th>${[...years, t("compare-change")].map((title) => html`<th class="number">${title}</th>`)}</tr></thead>
      <tbody>${rows.slice(0, count).map((row) => html`<tr key=${row.key}>
        <th scope="row">${rowTitle(row, rows)}<div class="small quiet">${remarkOf(row, years)}</div></th>
        ${cell(row.current)}${cell(row.before)}
        <td class="number">${changeText(rowChange(row, attribute), attribute)}</td>
      </tr>`)}</tbody>
    </table>
    ${rows.length > count && html`<button type="button" onClick=${() => setCount(count + ROWS)}>${t("more", { count: rows.length - count })}</button>`}`;
}

/** Without the rounding errors of sums. A missing value is an empty cell. @param {number | null | undefined} value */
const numberCell = (value) => (typeof value === "number" ? Number(value.toFixed(6)) : "");

/** @param {string} name of the file @param {Sheet} sheet @param {string} combination its title, or empty @param {string[]} notes They follow the rows. */
export function downloadComparison(name, { rows, attribute, years }, combination, notes) {
  const withUnit = (/** @type {string} */ title) => (unitOf(attribute) ? `${title} [${unitOf(attribute)}]` : title);
  const title = [titleOf(attribute), combination].filter(Boolean).join(", ");
  const headings = years.flatMap((year) => [`${t("device-from")} ${year}`, withUnit(`${title} ${year}`), `${t("view-devices")} ${year}`]);
  const head = [...headings, withUnit(t("compare-change")), `${t("compare-change")} [%]`, t("device-remark")];
  const cells = (/** @type {Amount | undefined} */ amount) => (amount ? [new Date(amount.beginMs), numberCell(amount.value), amount.deviceCount] : ["", "", ""]);
  const body = rows.map((row) => {
    const change = rowChange(row, attribute);
    return [...cells(row.current), ...cells(row.before), numberCell(change?.difference), numberCell(change?.percent), remarkOf(row, years)];
  });
  saveSpreadsheet(name, [head, ...body, ...notes.map((note) => [...head.slice(1).fill(""), note])]);
}
