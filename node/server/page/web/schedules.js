// Schedules as `schedule.proto` has them, their addresses, and who may change them. Their views start at `views/schedules.js`.
import { holdMaxMs, may, maySome } from "./access.js";
import { isDeviceKind, isRecord, kinds } from "./parts.js";
import { full, short, titleOf } from "./words.js";

/**
 * @typedef {{
 *   name: string, title?: string, paused?: boolean, kind?: string, devices?: string[], labels?: Record<string, string>, days?: string[],
 *   weekdays?: string[], except?: string[], country?: string, hours?: string[], at?: Value["point"], when?: string[],
 *   set?: Record<string, Value>, otherwise?: Record<string, Value>,
 * }} Schedule
 * @typedef {{time: string, on?: boolean}} Switching
 * @typedef {{
 *   schedule: Schedule, state?: string, deviceCount?: number, problem?: string, nextSwitching?: Switching, record: string,
 *   outrankedBy?: string[], outrankedCount?: number, outrankedIncomplete?: boolean,
 * }} Stored
 * @typedef {{beginMinute?: number, endMinute?: number}} Span
 * @typedef {{date: string, holiday?: boolean, sunriseTime?: string, sunsetTime?: string, daylight?: Span[], windows?: Span[]}} Day
 * @typedef {{
 *   sensor: string, attribute: string, comparison: string, limit?: Value, limitAttribute?: string, hysteresis?: number,
 *   startDelay?: string, stopDelay?: string, reading?: Value, text?: string,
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

/** The full name of the record of the schedule `{district}/{name}`. @param {string} name */
export function recordOf(name) {
  return full(name.replace("/", "/schedule-"));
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
  return isRecord(KIND) && maySome("edit-records", { kind: KIND }) && [...kinds.value.values()].some(isSchedulable);
}

export function maySeeSchedules() {
  return maySome("read", { kind: KIND });
}

/** Whether the user may write a schedule's record, and steer every device that it could select without a limit of time. @param {Schedule} schedule */
export function mayChange(schedule) {
  const { name, kind = "", labels } = schedule;
  const district = districtOfSchedule(schedule);
  // An empty name stands for any district, and is in no scope that lists some.
  const anyDevice = { name: `districts/${district === CITY ? "" : district}`, kind, labels };
  return may("edit-records", { name: recordOf(name), kind: KIND }) && may("steer", anyDevice) && holdMaxMs(anyDevice) === Infinity;
}

/** Whether the user may make a schedule that names this device. @param {Device} device @param {Record<string, string>} [labels] of the schedule */
export function maySchedule({ name, kind }, labels) {
  return isRecord(KIND) && isSchedulable({ name: kind }) && mayChange({ name: short(name), kind, labels });
}

/** The address of the form for a device; empty if the user can make no schedule for it. @param {Device} device */
export function newScheduleAddress(device) {
  return maySchedule(device) ? `/schedules/new?device=${short(device.name)}` : "";
}

/** A text that changes when a schedule is edited. The order of a map's keys may differ from answer to answer. @param {Schedule} schedule */
export function contentOf({ labels, set, otherwise, ...rest }) {
  return JSON.stringify([{ ...rest, paused: false }, [labels, set, otherwise].map((map = {}) => Object.entries(map).sort())]);
}
