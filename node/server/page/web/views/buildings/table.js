// The rows of a table of use, with a bar for each year and headings that sort.
import { place, refine } from "../../place.js";
import { html, useMemo, useState } from "../../vendor/preact.js";
import { full, locale, t, twinTitle } from "../../words.js";
import { INCOMPLETE, Remarks } from "./notes.js";

/**
 * As `/compare.json` has them.
 * @typedef {"use" | "value" | "value_before" | "change_percent" | "corrected_before" | "corrected_change_percent"} Figure
 * @typedef {Record<Figure, number | null> & {
 *   device: string, title: string, days_compared: number, complete: boolean, complete_before: boolean, marks: string[], marks_before: string[], flags: string[],
 * }} Row
 * @typedef {{base_temperature: number, hot_water_percent: number, degree_days: number | null, degree_days_before: number | null, days_missing: number, days_missing_before: number}} Weather
 * @typedef {{
 *   unit: string, per: string | null, per_unit: string, has_buildings: boolean, has_hidden_districts: boolean, days: number, weather: Weather | null, rows: Row[],
 *   first_day: string, last_day: string, first_day_before: string, last_day_before: string, unassigned_meters: number, absent_devices: number,
 * }} Table
 * @typedef {{id: string, title: string, unit?: string}} Column `id` is its value of `sort`.
 */

const ROWS = 100;
/** The field of a row for each value of `sort`, except `name`. @type {Map<string, Figure>} */
const FIGURES = new Map([
  ["use", "use"], ["value", "value"], ["before", "value_before"], ["change", "change_percent"],
  ["corrected-before", "corrected_before"], ["corrected-change", "corrected_change_percent"],
]);

/** @param {URLSearchParams} query */
function sortOf(query) {
  const sort = query.get("sort") ?? "value";
  return { sort, order: query.get("order") ?? (sort === "name" ? "ascending" : "descending") };
}

/** @param {URLSearchParams} query */
export function isSortValid(query) {
  const { sort, order } = sortOf(query);
  return (sort === "name" || FIGURES.has(sort)) && ["ascending", "descending"].includes(order);
}

/** As nodes sort: rows without a value come last. @template {Row & {heading: string}} R @param {R[]} rows @param {string} sort @param {string} order */
function sorted(rows, sort, order) {
  const sign = order === "ascending" ? 1 : -1;
  const figure = FIGURES.get(sort);
  const collator = new Intl.Collator(locale(), { numeric: true });
  const byColumn = (/** @type {R} */ one, /** @type {R} */ other) => {
    if (!figure) return sign * collator.compare(one.heading, other.heading);
    const [first, second] = [one[figure], other[figure]];
    return first === null || second === null ? Number(first === null) - Number(second === null) : sign * (first - second);
  };
  return [...rows].sort((one, other) => byColumn(one, other) || (one.device < other.device ? -1 : 1));
}

/** @param {Table} table @returns {Column[]} */
function columnsOf({ unit, per, per_unit: perUnit, weather }) {
  const valueUnit = per ? `${unit}/${perUnit || t("buildings-each")}` : unit;
  return [
    ...(per ? [{ id: "use", title: t("buildings-total"), unit }] : []),
    { id: "value", title: t("buildings-value"), unit: valueUnit },
    { id: "before", title: t("buildings-before"), unit: valueUnit },
    { id: "change", title: t("compare-change") },
    ...(weather ? [{ id: "corrected-before", title: t("buildings-corrected-before"), unit: valueUnit }, { id: "corrected-change", title: t("buildings-corrected-change") }] : []),
  ];
}

/** The largest value of these figures. @param {Row[]} rows @param {Figure[]} figures */
function largest(rows, figures) {
  return rows.reduce((most, row) => Math.max(most, ...figures.map((figure) => row[figure] ?? 0)), 0);
}

/** All numbers of a column have the same decimals, which give the largest one three digits or more. @param {number} most */
function amountFormat(most) {
  const digits = most >= 100 ? 0 : most >= 10 ? 1 : most >= 1 ? 2 : 3;
  return new Intl.NumberFormat(locale(), { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

/** Whether the figure in a column covers the whole period. @param {Row} row @param {string} column @param {number} days */
function isWhole(row, column, days) {
  if (column.endsWith("change")) return row.days_compared === days;
  return column.endsWith("before") ? row.complete_before : row.complete;
}

/** The numbers are in the cells, so screen readers skip this. @param {{row: Row, most: number}} props */
function Bars({ row, most }) {
  const bar = (/** @type {number | null} */ value, /** @type {boolean} */ isComplete) => html`<span class=${isComplete ? undefined : "incomplete"}
    style=${{ width: `${most > 0 ? (100 * Math.max(0, value ?? 0)) / most : 0}%` }} />`;
  return html`<div class="use-bars" aria-hidden="true">${bar(row.value, row.complete)}${bar(row.value_before, row.complete_before)}</div>`;
}

/** @param {{column: Column}} props */
function SortHeading({ column: { id, title, unit } }) {
  const { sort, order } = sortOf(place.value.query);
  const isSorted = id === sort;
  const reversed = order === "ascending" ? "descending" : "ascending";
  return html`<th scope="col" class=${id === "name" ? undefined : "number"} data-column=${id} aria-sort=${isSorted ? order : undefined}>
    <button type="button" class="sorter" onClick=${() => refine({ sort: id, order: isSorted ? reversed : "" })}>
      ${title}${isSorted && html`<span aria-hidden="true">${order === "ascending" ? "\u00a0↑" : "\u00a0↓"}</span>`}${unit && html` <small>${unit}</small>`}
    </button>
  </th>`;
}

/** @param {{table: Table, rowKind: string, caption: string}} props */
export function UseTable({ table, rowKind, caption }) {
  const [count, setCount] = useState(ROWS);
  const { sort, order } = sortOf(place.value.query);
  const rows = useMemo(() => {
    const titled = table.rows.map((row) => ({ ...row, heading: twinTitle({ name: full(row.device), kind: rowKind, title: row.title }) }));
    return sorted(titled, sort, order);
  }, [table, rowKind, sort, order, locale()]);
  const most = largest(rows, ["value", "value_before"]);
  const formats = { use: amountFormat(largest(rows, ["use"])), value: amountFormat(most) };
  const percent = new Intl.NumberFormat(locale(), { style: "percent", signDisplay: "exceptZero", minimumFractionDigits: 1 });
  const cell = (/** @type {Row} */ row, /** @type {Column} */ { id }) => {
    const value = row[FIGURES.get(id) ?? "value"];
    if (value === null) return "–";
    // The error of the division would round some halves down.
    const text = id.endsWith("change") ? percent.format(Number((value / 100).toFixed(8))) : formats[id === "use" ? "use" : "value"].format(value);
    return isWhole(row, id, table.days) ? text : text + INCOMPLETE;
  };
  const columns = columnsOf(table);
  return html`<div class="use-table" role="region" aria-label=${caption} tabindex="0"><table>
      <caption class="unseen">${caption}</caption>
      <thead><tr>
        <${SortHeading} column=${{ id: "name", title: table.has_buildings ? t("buildings-building") : t("buildings-device") }} />
        <th scope="col"><span class="use-legend"><span>${t("buildings-value")}</span> <span>${t("buildings-before")}</span></span></th>
        ${columns.map((column) => html`<${SortHeading} key=${column.id} column=${column} />`)}
      </tr></thead>
      <tbody>${rows.slice(0, count).map((row) => html`<tr key=${row.device}>
        <th scope="row"><a href=${`/device/${row.device}`}>${row.heading}</a></th>
        <td><${Bars} row=${row} most=${most} /><${Remarks} row=${row} days=${table.days} /></td>
        ${columns.map((column) => html`<td key=${column.id} class="number" data-column=${column.id}>${cell(row, column)}</td>`)}
      </tr>`)}</tbody>
    </table></div>
    ${rows.length > count && html`<button type="button" onClick=${() => setCount(count + ROWS)}>${t("more", { count: rows.length - count })}</button>`}`;
}
