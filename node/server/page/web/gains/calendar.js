// The borders of hours, days and months in the city's time zone. Pure.
import { fromWall, toWall } from "../clock.js";

/**
 * @typedef {{unit: "hour" | "day" | "month", stepsBack?: number}} Span The hours of today, the days of a month, or 12 months.
 *   Days step back by months. The last 12 months step back to this calendar year, and then to earlier ones.
 */

const HOUR_MS = 3_600_000;
const MONTHS = 12;

/** Milliseconds since 1970; one more than there are periods. @param {Span} span @param {string} timeZone @param {number} now */
export function bordersOf({ unit, stepsBack = 0 }, timeZone, now) {
  const today = new Date(toWall(now, timeZone));
  const year = today.getUTCFullYear();
  const month = today.getUTCMonth() - stepsBack;
  const midnight = (/** @type {number} */ inMonth, /** @type {number} */ day) => fromWall(Date.UTC(year, inMonth, day), timeZone);
  const series = (/** @type {number} */ count, /** @type {(index: number) => number} */ border) => Array.from({ length: count + 1 }, (_, index) => border(index));
  if (unit === "month") {
    const first = stepsBack === 0 ? month + 1 - MONTHS : (1 - stepsBack) * MONTHS;
    return series(MONTHS, (index) => midnight(first + index, 1));
  }
  if (unit === "day") return series(new Date(Date.UTC(year, month + 1, 0)).getUTCDate(), (index) => midnight(month, index + 1));
  const begin = midnight(month, today.getUTCDate());
  const end = midnight(month, today.getUTCDate() + 1);
  return series(Math.ceil((end - begin) / HOUR_MS), (index) => Math.min(begin + index * HOUR_MS, end));
}

/** The index of the period that has a time; -1 if none has. @param {number[]} borders @param {number} ms */
export function periodOf(borders, ms) {
  return Math.max(borders.findIndex((border) => border > ms) - 1, -1);
}
