// The period of a history, as the address has it: a named `span`, or the days `from` and `to`.
import { dayOf, fromWall, parseLocalTime } from "../../clock.js";
import { DAY_MS, HOUR_MS } from "../../parts/duration.js";

/** @typedef {{span: string, beginMs: number, endMs: number}} Period `span` is empty for chosen days. */

const LENGTHS_MS = new Map([["hour", HOUR_MS], ["day", DAY_MS], ["week", 7 * DAY_MS], ["month", 30 * DAY_MS]]);
/** Last night lasts from yesterday evening to this morning, local hours. */
const NIGHT = { from: 18, to: 8 };
export const POINTS_MAX = 500;

/** The beginning of a local hour, some days after a day; NaN if there is no such day. @param {string} day @param {number} daysLater */
function hourOf(day, daysLater, hour = 0) {
  if (Number.isNaN(parseLocalTime(`${day}T12:00:00`))) return NaN;
  return fromWall(Date.parse(day) + daysLater * DAY_MS + hour * HOUR_MS);
}

/** `null` if the address has no valid period. @param {URLSearchParams} query @param {number} nowMs @returns {Period | null} */
export function periodOf(query, nowMs) {
  if (query.has("from") || query.has("to")) {
    const beginMs = hourOf(query.get("from") ?? "", 0);
    const endMs = hourOf(query.get("to") ?? "", 1);
    return beginMs < endMs ? { span: "", beginMs, endMs } : null;
  }
  const span = query.get("span") ?? "day";
  if (span === "night") return { span, beginMs: hourOf(dayOf(nowMs), -1, NIGHT.from), endMs: hourOf(dayOf(nowMs), 0, NIGHT.to) };
  const lengthMs = LENGTHS_MS.get(span);
  if (!lengthMs) return null;
  // The span moves on in steps, so that equal requests have equal answers.
  const stepMs = lengthMs / POINTS_MAX;
  const endMs = Math.ceil(nowMs / stepMs) * stepMs;
  return { span, beginMs: endMs - lengthMs, endMs };
}

/**
 * Chooses the period for an address that has none, so that it shows the newest reading and the days before it.
 * @param {URLSearchParams} query @param {number} ageMs of that reading; `Infinity` if it is not known @param {number} nowMs
 */
export function withRecentPeriod(query, ageMs, nowMs) {
  // At least half of a span lies before the reading.
  const fitting = ["day", "week", "month"].find((span) => 2 * ageMs <= (LENGTHS_MS.get(span) ?? 0));
  if (["span", "from", "to"].some((name) => query.has(name)) || ageMs === Infinity) return query;
  if (fitting) return new URLSearchParams({ span: fitting });
  return new URLSearchParams({ from: dayOf(nowMs - ageMs - 30 * DAY_MS), to: dayOf(nowMs - ageMs) });
}

/** The period as in `GetTwinHistoryRequest`. @param {Period} period */
export function timesOf({ beginMs, endMs }) {
  return { beginTime: new Date(beginMs).toISOString(), endTime: new Date(endMs).toISOString() };
}
