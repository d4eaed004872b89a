// Schedules as `schedule.proto` has them, their addresses, and who may change them. Their views start at `views/schedules.js`.
import { holdMaxMs, may, maySome } from "./access.js";
import { isDeviceKind, isRecord, kinds } from "./parts.js";
import { short, titleOf } from "./words.js";

/**
 * @typedef {{
 *   name: string, title?: string, paused?: boolean, kind?: string, devices?: string[], labels?: Record<string, string>, days?: string[],
 *   weekdays?: string[], except?: string[], country?: string, hours?: string[], at?: Value["point"], when?: string[],
 *   set?: Record<string, Value>, otherwise?: Record<string, Value>,
 * }} Schedule
 * @typedef {{time: string, on?: boolean}} Switching
 * @typedef {{schedule: Schedule, state?: string, deviceCount?: number, problem?: string, nextSwitching?: Switching, record: string}} Stored
 * @typedef {{beginMinute?: number, endMinute?: number}} Span
 * @typedef {{date: string, holiday?: boolean, sunriseTime?: string, sunsetTime?: string, daylight?: Span[], windows?: Span[]}} Day
 * @typedef {{
 *   sensor: string, attribute: string, comparison: string, limit?: Value, limitAttribute?: string, hysteresis?: number,
 *   startDelay?: string, stopDelay?: string,
 * }} Condition
 * @typedef {{code: string, field?: string, message?: string, subject?: string, attribute?: string, deviceCount?: number, value?: Value}} Finding
 * @typedef {{
 *   schedule: Schedule, errors?: Finding[], warnings?: Finding[], deviceCount?: number, devices?: string[], conditions?: Condition[],
 *   days?: Day[], laterSwitching?: Switching, exists?: boolean, countries?: string[],
 * }} Preview
 */

export const KIND = "schedule";
/** The district of schedules that steer all districts. */
export const CITY = "city";

/** `{district}/{name}` of the schedule that a record or a holder stands for; empty for others. @param {string} [record] */
export function scheduleOf(record = "") {
  const [, district, name] = /^([^/]+)\/schedule-([^/]+)$/.exec(short(record)) ?? [];
  return name ? `${district}/${name}` : "";
}

/** A town may have a kind of its own with this name. @param {Device} device */
export function isSchedule({ name, kind }) {
  return kind === KIND && isRecord(kind) && scheduleOf(name) !== "";
}

/** @param {{name: string}} schedule */
export function districtOfSchedule({ name }) {
  return name.split("/")[0];
}

/** @param {{name: string, title?: string}} schedule */
export function scheduleTitle({ name, title }) {
  return title || titleOf({ name: name.split("/")[1] });
}

/** `{district}/{device}` of the devices that a schedule names. @param {Schedule} schedule */
export function namedDevices(schedule) {
  return (schedule.devices ?? []).map((name) => (name.includes("/") ? name : `${districtOfSchedule(schedule)}/${name}`));
}

/** The attributes that a schedule can set. @param {string} kind */
export function settableOf(kind) {
  return (kinds.value.get(kind)?.attributes ?? []).filter(({ writable, property }) => writable && !property);
}

/** Whether the user may make a schedule for some devices of a kind. @param {Kind} kind */
export function isSchedulable({ name }) {
  return isDeviceKind(name) && settableOf(name).length > 0 && maySome("steer", { kind: name });
}

export function mayMakeSchedules() {
  return [...kinds.value.values()].some(isSchedulable);
}

export function maySeeSchedules() {
  return maySome("read", { kind: KIND }) || mayMakeSchedules();
}

/** Whether the user may steer a device without a limit of time. @param {import("./access.js").Target} device */
export function maySchedule(device) {
  return may("steer", device) && holdMaxMs(device) === Infinity;
}

/** Whether the user may steer every device that a schedule could select. @param {Schedule} schedule */
export function mayChange(schedule) {
  const district = districtOfSchedule(schedule);
  // An empty name stands for any district, and is in no scope that lists some.
  return maySchedule({ name: `districts/${district === CITY ? "" : district}`, kind: schedule.kind ?? "", labels: schedule.labels });
}

/** The address of the form for a device; empty if the user can make no schedule for it. @param {Device} device */
export function newScheduleAddress(device) {
  const isOffered = isSchedulable({ name: device.kind }) && maySchedule(device);
  return isOffered ? `/schedules/new?device=${short(device.name)}` : "";
}
