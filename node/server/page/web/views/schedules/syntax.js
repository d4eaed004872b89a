// Takes the texts of a schedule apart, in the form that the cluster answers with, for the fields of the form and for sentences. Pure.

export const HOLIDAYS = "holidays";
export const WEEKDAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
export const SUN_EVENTS = /** @type {const} */ (["sunrise", "sunset", "dawn", "dusk"]);

/** @typedef {{event: "clock" | typeof SUN_EVENTS[number], minutes: number}} Moment `minutes` count from 00:00, or from the sun's event. */

/** The two ends of `a..b`. A single item is both. @param {string} text */
export function endsOf(text) {
  const [first, last = first] = text.split("..");
  return [first, last];
}

/** Whether an entry of `days` is for each year, such as `05-01..09-30`. @param {string} text */
export function isYearly(text) {
  return endsOf(text).every((end) => /^\d\d-\d\d$/.test(end));
}

/** The single days of entries such as `fri..mon`, in the order of the week. No entries stand for all. @param {string[]} entries */
export function weekdaysOf(entries) {
  if (entries.length === 0) return WEEKDAYS;
  const ranges = entries.filter((entry) => entry !== HOLIDAYS).map((entry) => endsOf(entry).map((end) => WEEKDAYS.indexOf(end)));
  const isWithin = (/** @type {number} */ day, /** @type {number[]} */ [first, last]) => (day - first + 7) % 7 <= (last - first + 7) % 7;
  return WEEKDAYS.filter((_, day) => ranges.some((range) => isWithin(day, range)));
}

/** @param {string} text such as `08:00` or `sunset-1h30m` @returns {Moment | null} */
function momentOf(text) {
  const clock = /^(\d\d):(\d\d)$/.exec(text);
  if (clock) return { event: "clock", minutes: Number(clock[1]) * 60 + Number(clock[2]) };
  const [, name, sign, hours = 0, minutes = 0] = /^([a-z]+)(?:([-+])(?:(\d+)h)?(?:(\d+)m)?)?$/.exec(text) ?? [];
  const event = SUN_EVENTS.find((one) => one === name);
  const offset = Number(hours) * 60 + Number(minutes);
  return event ? { event, minutes: sign === "-" ? -offset : offset } : null;
}

/** The begin and the end of an entry of `hours`; `null` if it has another form. @param {string} text */
export function windowOf(text) {
  const [begin, end] = endsOf(text).map(momentOf);
  return begin && end ? { begin, end } : null;
}

/** The inverse of `momentOf`. @param {Moment} moment */
export function encodeMoment({ event, minutes }) {
  if (event === "clock") return [Math.floor(minutes / 60), minutes % 60].map(twoDigits).join(":");
  return minutes === 0 ? event : `${event}${minutes < 0 ? "-" : "+"}${Math.abs(minutes)}m`;
}

/** @param {number} amount */
export function twoDigits(amount) {
  return String(amount).padStart(2, "0");
}

/** Without the error of binary fractions: 1.8 - 1.2 is 0.6. @param {number} one @param {number} other */
export function difference(one, other) {
  return Number((one - other).toFixed(9));
}

/** The reading beyond which a condition with a numeric limit ends. @param {import("../../schedules.js").Condition} condition */
export function stopLimit({ comparison, limit, hysteresis = 0 }) {
  return difference(Number(limit?.number ?? limit?.integer), comparison === "COMPARISON_GREATER" ? hysteresis : -hysteresis);
}

/** @param {string} [duration] as the API has it */
export function delayMs(duration = "0s") {
  return Number.parseFloat(duration) * 1000;
}
