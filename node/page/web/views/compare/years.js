// Reads a period and the year before, and pairs their values by the town's calendar.
//
// Months are read as days, so that a month with missing days is not taken for a whole one.
import { stream } from "../../api.js";
import { localTime } from "../../clock.js";
import { timesOf } from "../device/period.js";
import { yearBefore } from "./period.js";

/**
 * @typedef {import("./period.js").Period} Period @typedef {import("./period.js").Step} Step
 * @typedef {{devices: object, attribute: string, period: Period, isHourly: boolean}} Question `devices` as in `ReadHistoryRequest`.
 * @typedef {{beginTime: string, sum?: number, mean?: number, deviceCount?: number, marks?: string[]}} GroupPoint
 * @typedef {{warnings?: string[], hoursUntilTime?: string, sumsUntilTime?: string, uncertainCount?: string, outOfRangeCount?: string}} Remarks
 * @typedef {{attribute?: Attribute, deviceCount: number, borderTimes: string[], points: GroupPoint[], remarks: Remarks}} Year
 * @typedef {{beginMs: number, value: number | null, deviceCount: number, marks: string[], isPartial: boolean}} Amount
 *   Of one year. `isPartial`: the value covers only a part of its time.
 * @typedef {import("../../language.js").Member<"compare-obstacle">} Obstacle Why two amounts cannot be compared.
 * @typedef {{key: string, current?: Amount, before?: Amount, obstacles: Obstacle[]}} Pair
 *   `key` begins with the local time in the current year, which need not exist. A year without that time has no amount.
 */

/** @param {Question} question @param {AbortSignal} signal @returns {Promise<Year>} */
async function readYear({ devices, attribute, period, isHourly }, signal) {
  /** @type {Year} */
  const year = { deviceCount: 0, borderTimes: [], points: [], remarks: {} };
  if (period.beginMs >= Math.min(period.endMs, Date.now())) return year;
  const step = isHourly ? "HISTORY_PERIOD_HOUR" : "HISTORY_PERIOD_DAY";
  const request = { ...devices, attributes: [attribute], ...timesOf(period), period: step, groupBy: "HISTORY_GROUPING_SELECTION" };
  for await (const { outline, groups = [] } of stream("HistoryService/ReadHistory", request, { signal })) {
    if (outline) {
      year.attribute = outline.kinds?.flatMap((/** @type {Kind} */ kind) => kind.attributes ?? [])[0];
      year.deviceCount = outline.deviceCount ?? 0;
      year.borderTimes = outline.borderTimes ?? [];
    }
    for (const { points = [], remarks } of groups[0]?.attributes ?? []) {
      year.points = year.points.concat(points);
      Object.assign(year.remarks, remarks);
    }
  }
  return year;
}

/** @param {Question} question @param {AbortSignal} signal */
export async function readYears(question, signal) {
  const readMs = Date.now();
  const [current, before] = await Promise.all([question.period, yearBefore(question.period)].map((period) => readYear({ ...question, period }, signal)));
  return { current, before, readMs };
}

/** @typedef {Awaited<ReturnType<typeof readYears>>} Years */

/** Whether its values add up over time, as a meter's use does. @param {Attribute} attribute */
export function isAdditive({ summary }) {
  return summary === "counter" || summary === "balance";
}

/** The sum or the mean over time; `null` without any value. @param {(Amount | undefined)[]} amounts @param {Attribute} attribute */
export function totalOf(amounts, attribute) {
  const values = amounts.flatMap((amount) => amount?.value ?? []);
  if (values.length === 0) return null;
  const sumOf = (/** @type {number[]} */ terms) => terms.reduce((sum, term) => sum + term, 0);
  if (attribute.summary === "decibel") return 10 * Math.log10(sumOf(values.map((level) => 10 ** (level / 10))) / values.length);
  return isAdditive(attribute) ? sumOf(values) : sumOf(values) / values.length;
}

/** Only use has a percentage: that of a temperature would depend on its unit. @param {number} current @param {number} before @param {Attribute} attribute */
export function changeOf(current, before, attribute) {
  const difference = current - before;
  return { difference, percent: isAdditive(attribute) && before > 0 ? (100 * difference) / before : null };
}

/**
 * The amounts of a year by the keys of their pairs.
 * @param {Year} year @param {{yearsLater: number, combination: "sum" | "mean", isHourly: boolean, readMs: number}} options
 */
function amountsOf({ borderTimes, points, remarks }, { yearsLater, combination, isHourly, readMs }) {
  const byTime = new Map(points.map((point) => [point.beginTime, point]));
  const exactFromMs = isHourly && remarks.sumsUntilTime ? Date.parse(remarks.sumsUntilTime) : -Infinity;
  /** @type {Map<string, Amount>} */
  const amounts = new Map();
  for (const [index, time] of borderTimes.slice(0, -1).entries()) {
    const beginMs = Date.parse(time);
    const point = beginMs >= exactFromMs ? byTime.get(time) : undefined;
    const local = localTime(beginMs).slice(0, isHourly ? 13 : 10);
    const key = local.replace(/^\d+/, (year) => String(Number(year) + yearsLater));
    // When summer time ends, an hour is repeated.
    amounts.set(amounts.has(key) ? `${key} again` : key, {
      beginMs,
      value: point?.deviceCount ? (point[combination] ?? 0) : null,
      deviceCount: point?.deviceCount ?? 0,
      marks: point?.marks ?? [],
      isPartial: Date.parse(borderTimes[index + 1]) > readMs,
    });
  }
  return amounts;
}

/** @param {Amount | undefined} current @param {Amount | undefined} before @param {boolean} isAhead Whether the current one has not begun. @returns {Obstacle[]} */
function obstaclesOf(current, before, isAhead) {
  if (current ? current.isPartial : isAhead) return ["unfinished"];
  if (!current || !before) return ["calendar"];
  if (current.value === null || before.value === null) return ["missing"];
  return current.deviceCount === before.deviceCount ? [] : ["devices"];
}

/** A pair for each hour or day of either year, in the order of time. @param {Years} years @param {"sum" | "mean"} combination @param {boolean} isHourly @returns {Pair[]} */
export function pairsOf({ current, before, readMs }, combination, isHourly) {
  const currents = amountsOf(current, { yearsLater: 0, combination, isHourly, readMs });
  const befores = amountsOf(before, { yearsLater: 1, combination, isHourly, readMs });
  const now = localTime(readMs);
  const keys = [...new Set([...currents.keys(), ...befores.keys()])].sort();
  return keys.map((key) => ({ key, current: currents.get(key), before: befores.get(key), obstacles: obstaclesOf(currents.get(key), befores.get(key), key > now) }));
}

/** @param {(Amount | undefined)[]} days @param {Attribute} attribute @param {boolean} isUnfinished @returns {Amount | undefined} */
function monthOf(days, attribute, isUnfinished) {
  const begun = days.filter((day) => day !== undefined);
  if (begun.length === 0) return undefined;
  return {
    beginMs: begun[0].beginMs,
    value: totalOf(begun, attribute),
    deviceCount: Math.max(...begun.map((day) => day.deviceCount)),
    marks: [...new Set(begun.flatMap((day) => day.marks))],
    isPartial: isUnfinished || begun.some((day) => day.value === null),
  };
}

/** A month has the obstacles of all its days. @param {Pair[]} pairs of days @param {Attribute} attribute @returns {Pair[]} */
export function byMonth(pairs, attribute) {
  return [...new Set(pairs.map(({ key }) => key.slice(0, 7)))].map((key) => {
    const days = pairs.filter((pair) => pair.key.startsWith(key));
    const obstacles = [...new Set(days.flatMap((day) => day.obstacles))];
    const current = monthOf(days.map((day) => day.current), attribute, obstacles.includes("unfinished"));
    return { key, current, before: monthOf(days.map((day) => day.before), attribute, false), obstacles };
  });
}
