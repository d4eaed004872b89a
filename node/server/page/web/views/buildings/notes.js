// What limits the figures of a table: short remarks in each row, and their explanations below the table.
import { formatTime } from "../../clock.js";
import { Badge, withCode } from "../../parts.js";
import { html } from "../../vendor/preact.js";
import { locale, number, optionalText, t } from "../../words.js";
import { markText } from "../device/history.js";

/** @typedef {import("./table.js").Table} Table @typedef {import("./table.js").Row} Row */

/** Follows a figure that may not cover the whole period. */
export const INCOMPLETE = "*";

/** With these marks, the use is complete and measured, so a row shows no remark. */
const HARMLESS_MARKS = ["false_reading", "overflow"];
/** These flags leave the figures as they are, and so get no warning sign. */
const QUIET_FLAGS = ["no_summaries", "subtracted", "retired"];

/** A later release may send names that have no text here. @param {string} name of a mark or a flag */
const remarkOf = (name) => optionalText(`buildings-remark-${name.replaceAll("_", "-")}`) ?? name;

/** @param {string[]} marks */
const shownMarks = (marks) => marks.filter((mark) => !HARMLESS_MARKS.includes(mark));

/** @param {Table} table */
export function periodText(table) {
  const day = (/** @type {string} */ date) => formatTime(Date.parse(date), locale(), { dateStyle: "medium" }, "UTC");
  return t("buildings-period", { first: day(table.first_day), last: day(table.last_day), firstBefore: day(table.first_day_before), lastBefore: day(table.last_day_before) });
}

/** @param {{row: Row, days: number}} props */
export function Remarks({ row, days }) {
  const marksBefore = row.flags.includes("no_year_before") ? [] : shownMarks(row.marks_before);
  const warnings = [
    ...shownMarks(row.marks).map(remarkOf),
    ...marksBefore.map((mark) => t("buildings-in-year-before", { remark: remarkOf(mark) })),
    ...row.flags.filter((flag) => !QUIET_FLAGS.includes(flag)).map(remarkOf),
  ];
  const facts = row.flags.filter((flag) => QUIET_FLAGS.includes(flag)).map(remarkOf);
  if (row.change_percent !== null && row.days_compared < days) facts.unshift(t("compare-days-compared", { compared: row.days_compared, count: days }));
  return html`<div class="use-remarks small">
    ${warnings.map((text) => html`<${Badge} state="warning">${text}<//> `)}${facts.map((text) => html`<span class="quiet">${text}</span> `)}
  </div>`;
}

/** @param {import("./table.js").Weather} weather */
function weatherText({ base_temperature: base, degree_days: current, degree_days_before: before, days_missing: missing, days_missing_before: missingBefore }) {
  const method = t("buildings-weather-method", { base: number(base) });
  if (current === null || before === null) return `${method} ${t("buildings-weather-missing", { missing, missingBefore })}`;
  return `${method} ${t("buildings-weather-totals", { current: number(current, 0), before: number(before, 0) })}`;
}

/** @param {{table: Table}} props */
export function Notes({ table }) {
  const marks = new Set(table.rows.flatMap((row) => shownMarks([...row.marks, ...row.marks_before])));
  const flags = new Set(table.rows.flatMap((row) => row.flags));
  const explained = [
    ...[...marks].map((mark) => [mark, markText(mark)]),
    ...[...flags].map((flag) => [flag, optionalText(`buildings-meaning-${flag.replaceAll("_", "-")}`) ?? ""]),
  ];
  const isIncomplete = (/** @type {Row} */ row) => (row.use !== null && !row.complete) || (row.value_before !== null && !row.complete_before)
    || (row.change_percent !== null && row.days_compared < table.days);
  const sentences = [
    table.rows.some(isIncomplete) && `${INCOMPLETE} ${t("buildings-incomplete")}`,
    table.rows.some((row) => row.change_percent !== null && row.days_compared < table.days) && t("buildings-change-basis"),
    table.weather && weatherText(table.weather),
    table.weather && (table.weather.hot_water_percent ? t("buildings-hot-water-share", { percent: table.weather.hot_water_percent }) : t("buildings-hot-water-scaled")),
    table.has_hidden_districts && t("buildings-hidden-districts"),
    table.unassigned_meters > 0 && t("buildings-unassigned", { count: table.unassigned_meters }),
    table.absent_devices > 0 && t("buildings-absent", { count: table.absent_devices }),
  ];
  return html`<div class="compare-notes">
    ${explained.map(([name, text]) => html`<p key=${name}><strong>${remarkOf(name)}:</strong> ${withCode(text)}</p>`)}
    ${sentences.filter(Boolean).map((sentence) => html`<p>${sentence}</p>`)}
  </div>`;
}
