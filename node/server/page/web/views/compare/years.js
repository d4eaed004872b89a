// Pairs the values of a period and of the year before by the town's calendar. A pair compares only devices that are complete in both years.
import { localTime } from "../../clock.js";

/**
 * @typedef {import("./read.js").Sample} Sample @typedef {"sum" | "mean"} Combination
 * @typedef {{beginMs: number, samples: Record<string, Sample>, isUnfinished: boolean}} Slot An hour or a day of one year.
 * @typedef {{beginMs: number, value: number | null, deviceCount: number, marks: string[], isPartial: boolean}} Amount
 *   Of one year. `isPartial`: the value covers only a part of its time.
 * @typedef {import("../../language.js").Member<"compare-obstacle">} Obstacle Why two amounts cannot be compared.
 * @typedef {{key: string, current?: Amount, before?: Amount, obstacles: Obstacle[]}} Pair
 *   `key` begins with the local time in the current year, which need not exist. A year without that time has no amount.
 *   The amounts are of the compared devices, or of all if there is an obstacle.
 */

/** With any other mark, use may be missing from a counter's increase. */
const COMPLETE_MARKS = ["false_reading", "overflow", "late", "estimated"];

/** Whether its values add up over time, as a meter's use does. @param {Attribute} attribute */
export function isAdditive({ summary }) {
  return summary === "counter" || summary === "balance" || summary === "amount";
}

/** `null` without any value. Decibels are combined as energy. @param {number[]} values @param {Combination} combination @param {Attribute} attribute */
function combine(values, combination, { summary }) {
  if (values.length === 0) return null;
  const divisor = combination === "mean" ? values.length : 1;
  if (summary === "decibel") return 10 * Math.log10(values.reduce((sum, level) => sum + 10 ** (level / 10), 0) / divisor);
  return values.reduce((sum, value) => sum + value, 0) / divisor;
}

/** The sum or the mean over time. @param {(Amount | undefined)[]} amounts @param {Attribute} attribute */
export function totalOf(amounts, attribute) {
  return combine(amounts.flatMap((amount) => amount?.value ?? []), isAdditive(attribute) ? "sum" : "mean", attribute);
}

/** Only use has a percentage: that of a temperature would depend on its unit. @param {number} current @param {number} before @param {Attribute} attribute */
export function changeOf(current, before, attribute) {
  const difference = current - before;
  return { difference, percent: isAdditive(attribute) && before > 0 ? (100 * difference) / before : null };
}

/** The slots of a year by the keys of their pairs. @param {import("./read.js").Year} year @param {{yearsLater: number, isHourly: boolean, readMs: number}} options */
function slotsOf({ borderTimes, samples }, { yearsLater, isHourly, readMs }) {
  /** @type {Map<string, Slot>} */
  const slots = new Map();
  for (const [index, time] of borderTimes.slice(0, -1).entries()) {
    const beginMs = Date.parse(time);
    const local = localTime(beginMs).slice(0, isHourly ? 13 : 10);
    const key = local.replace(/^\d+/, (year) => String(Number(year) + yearsLater));
    // When summer time ends, an hour is repeated.
    slots.set(slots.has(key) ? `${key} again` : key, {
      beginMs,
      samples: samples[time] ?? {},
      isUnfinished: Date.parse(borderTimes[index + 1]) > readMs,
    });
  }
  return slots;
}

/** @param {Sample | undefined} sample */
function isIncomplete(sample) {
  return sample?.marks?.some((mark) => !COMPLETE_MARKS.includes(mark)) ?? false;
}

/** The devices that have a value. @param {Record<string, Sample>} samples */
function devicesOf(samples) {
  return Object.keys(samples).filter((device) => samples[device].value !== undefined);
}

/** @param {Slot} slot @param {string[]} devices @param {Combination} combination @param {Attribute} attribute @returns {Amount} */
function amountOf({ beginMs, samples, isUnfinished }, devices, combination, attribute) {
  return {
    beginMs,
    value: combine(devices.flatMap((device) => samples[device].value ?? []), combination, attribute),
    deviceCount: devices.length,
    marks: [...new Set(Object.values(samples).flatMap(({ marks = [] }) => marks))],
    isPartial: isUnfinished || devices.some((device) => isIncomplete(samples[device])),
  };
}

/** @param {Slot | undefined} current @param {Slot | undefined} before @param {boolean} isAhead Whether the current one has not begun. @returns {Obstacle[]} */
function obstaclesOf(current, before, isAhead) {
  if (current ? current.isUnfinished : isAhead) return ["unfinished"];
  if (!current || !before) return ["calendar"];
  return [current, before].some(({ samples }) => Object.keys(samples).length === 0) ? ["missing"] : [];
}

/**
 * A pair for each hour or day of either year, in the order of time. `wholes` are the same with all devices that have a value.
 * `leftOut` has the devices that some pair leaves out, by the cause.
 * @param {import("./read.js").Years} years @param {{attribute: Attribute, combination: Combination, isHourly: boolean}} options
 */
export function compare({ current, before, readMs }, { attribute, combination, isHourly }) {
  const years = [current, before].map((year, yearsLater) => slotsOf(year, { yearsLater, isHourly, readMs }));
  const devices = [...new Set(years.flatMap((slots) => [...slots.values()].flatMap(({ samples }) => Object.keys(samples))))];
  const leftOut = { missing: /** @type {Set<string>} */ (new Set()), incomplete: /** @type {Set<string>} */ (new Set()) };
  /** @type {Pair[]} */
  const pairs = [];
  /** @type {Pair[]} */
  const wholes = [];
  const now = localTime(readMs);
  for (const key of [...new Set(years.flatMap((slots) => [...slots.keys()]))].sort()) {
    const slots = years.map((year) => year.get(key));
    const obstacles = obstaclesOf(slots[0], slots[1], key > now);
    /** @type {string[]} */
    const compared = [];
    for (const device of obstacles.length === 0 ? devices : []) {
      const samples = slots.map((slot) => slot?.samples[device]);
      if (samples.some(isIncomplete)) leftOut.incomplete.add(device);
      else if (samples.some((sample) => sample?.value === undefined)) leftOut.missing.add(device);
      else compared.push(device);
    }
    if (obstacles.length === 0 && compared.length === 0) obstacles.push("devices");
    const all = slots.map((slot) => slot && amountOf(slot, devicesOf(slot.samples), combination, attribute));
    const alike = obstacles.length === 0 ? slots.map((slot) => slot && amountOf(slot, compared, combination, attribute)) : all;
    pairs.push({ key, current: alike[0], before: alike[1], obstacles });
    wholes.push({ key, current: all[0], before: all[1], obstacles });
  }
  return { pairs, wholes, leftOut, deviceCount: devices.length };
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
    isPartial: isUnfinished || begun.some((day) => day.value === null || day.isPartial),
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
