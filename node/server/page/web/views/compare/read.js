// Reads each device's values of a period and of the year before.
//
// Months are read as days, so that a month with missing days is not taken for a whole one.
import { readStream } from "../../api.js";
import { timesOf } from "../device/period.js";
import { yearBefore } from "./period.js";
import { isAdditive } from "./years.js";

/**
 * @typedef {{devices: object, attribute: string, period: import("./period.js").Period, isHourly: boolean}} Question `devices` as in `ReadHistoryRequest`.
 * @typedef {{value?: number, marks?: string[]}} Sample Of one device in one hour or day. It has a value, marks or both.
 * @typedef {{beginTime: string, mean?: number, increase?: number, marks?: string[]}} Point
 * @typedef {{warnings?: string[], hoursUntilTime?: string, sumsUntilTime?: string, uncertainCount?: string, outOfRangeCount?: string}} Remarks
 * @typedef {{
 *   attribute?: Attribute, deviceCount: number, borderTimes: string[], samples: Record<string, Record<string, Sample>>, remarks: Remarks[],
 *   refusal?: import("../../language.js").Member<"compare-refusal">,
 * }} Year `samples` are by the begin of their time, then by device. With a `refusal`, there are none.
 * @typedef {Awaited<ReturnType<typeof readYears>>} Years
 */

/** Devices times hours or days of one year. It allows a year of 1,000 devices by day, which is about 100 MB of JSON. */
export const SAMPLES_MAX = 400_000;

/** A year without samples. @param {{kinds?: Kind[], deviceCount?: number, borderTimes?: string[]}} outline @returns {Year} */
function yearOf({ kinds = [], deviceCount = 0, borderTimes = [] }) {
  const [attribute, ...others] = kinds.flatMap((kind) => kind.attributes ?? []);
  const year = { attribute, deviceCount, borderTimes, samples: {}, remarks: [] };
  if (others.some(({ unit, summary }) => unit !== attribute.unit || summary !== attribute.summary)) return { ...year, refusal: "units" };
  return deviceCount * (borderTimes.length - 1) > SAMPLES_MAX ? { ...year, refusal: "size" } : year;
}

/** @param {Year} year @param {string} device @param {Remarks & {points?: Point[]}} history */
function add(year, device, { points = [], ...remarks }) {
  year.remarks.push(remarks);
  for (const { beginTime, increase, mean = 0, marks } of points) {
    const value = year.attribute && isAdditive(year.attribute) ? increase : mean;
    if (value === undefined && !marks) continue;
    year.samples[beginTime] ??= {};
    // A device and its successor have the same name, and each has a part of the period in which one replaced the other.
    const earlier = year.samples[beginTime][device];
    const isShared = earlier?.value !== undefined && year.attribute && isAdditive(year.attribute);
    year.samples[beginTime][device] = { value: isShared ? (earlier.value ?? 0) + (value ?? 0) : value, marks: marks ?? earlier?.marks };
  }
}

/** Stops at a refusal, which cancels the call. @param {AsyncGenerator<any>} messages Those of `ReadHistory`. */
async function collectYear(messages) {
  let year = yearOf({});
  for await (const message of messages) {
    if (message.outline) year = yearOf(message.outline);
    if (year.refusal) break;
    for (const { name, attributes = [] } of message.devices ?? []) add(year, name, attributes[0] ?? {});
  }
  return year;
}

/** @param {Question} question @param {AbortSignal} signal */
async function readYear({ devices, attribute, period, isHourly }, signal) {
  if (period.beginMs >= Math.min(period.endMs, Date.now())) return yearOf({});
  const request = { ...devices, attributes: [attribute], ...timesOf(period), period: isHourly ? "HISTORY_PERIOD_HOUR" : "HISTORY_PERIOD_DAY" };
  return readStream("HistoryService/ReadHistory", request, collectYear, signal);
}

/** @param {Question} question @param {AbortSignal} signal */
export async function readYears(question, signal) {
  const readMs = Date.now();
  const [current, before] = await Promise.all([question.period, yearBefore(question.period)].map((period) => readYear({ ...question, period }, signal)));
  return { current, before, readMs };
}
