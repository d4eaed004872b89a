// The period of a comparison, as the address has it: a named `span` or the days `from` and `to`, and a `step`.
import { fromWall, toWall } from "../../clock.js";
import { DAY_MS } from "../../parts/duration.js";
import { periodOf } from "../device/period.js";

/** @typedef {import("../device/period.js").Period} Period @typedef {"hour" | "day" | "month"} Step */

/** @type {Step[]} */
export const STEPS = ["hour", "day", "month"];
/** The longest periods that are shown by hour and by day, unless the address has a step. */
const HOURLY_DAYS_MAX = 3;
const DAILY_DAYS_MAX = 92;

/** `null` if the address has no valid period. @param {URLSearchParams} query @param {number} nowMs @returns {Period | null} */
export function comparedPeriodOf(query, nowMs) {
  if (query.has("from") || query.has("to")) return periodOf(query, nowMs);
  const today = new Date(toWall(nowMs));
  const month = today.getUTCMonth();
  const span = query.get("span") ?? "last-month";
  // Months are counted from January of this year.
  const borders = new Map([["this-month", [month, month + 1]], ["last-month", [month - 1, month]], ["this-year", [0, 12]], ["last-year", [-12, 0]]]).get(span);
  if (!borders) return null;
  const [beginMs, endMs] = borders.map((border) => fromWall(Date.UTC(today.getUTCFullYear(), border)));
  return { span, beginMs, endMs };
}

/** @param {URLSearchParams} query @param {Period} period @returns {Step} */
export function stepOf(query, { beginMs, endMs }) {
  const days = Math.round((endMs - beginMs) / DAY_MS);
  const fitting = days <= HOURLY_DAYS_MAX ? "hour" : days <= DAILY_DAYS_MAX ? "day" : "month";
  return STEPS.find((step) => step === query.get("step")) ?? fitting;
}

/** The same days of the year before. It is empty for 29 February alone. @param {Period} period @returns {Period} */
export function yearBefore(period) {
  const [beginMs, endMs] = [period.beginMs, period.endMs].map((ms) => {
    const wall = new Date(toWall(ms));
    return fromWall(wall.setUTCFullYear(wall.getUTCFullYear() - 1));
  });
  return { span: "", beginMs, endMs };
}

/** "2026" or "2026–2027". @param {Period} period */
export function yearsOf({ beginMs, endMs }) {
  const years = [beginMs, endMs - 1].map((ms) => new Date(toWall(ms)).getUTCFullYear());
  return [...new Set(years)].join("–");
}
