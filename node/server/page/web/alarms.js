// Alarms, read from their records. Every view of them uses the same list, or the part of it that is in the person's own systems.
import { may, maySome, visibility } from "./access.js";
import { contact } from "./api.js";
import { GONE, city, version } from "./city.js";
import { Content } from "./content.js";
import { admits, ownSystems } from "./own_systems.js";
import { getTwins, kinds, patch } from "./parts.js";
import { place } from "./place.js";
import { recordNames } from "./records.js";
import { computed, signal } from "./vendor/preact.js";
import { pause, until } from "./wait.js";
import { short, titleOf } from "./words.js";

export const SEVERITIES = ["informational", "low", "medium", "high", "critical"];
const STATES = ["escalated", "active", "acknowledged", "shelved", "cleared"];
const INTERVAL_MS = 2500;
/** Between two looks, however often the map changes. */
const PAUSE_MS = 1000;
/** Browsers open as many connections to a node. */
const CHANGES_AT_ONCE = 6;

/**
 * @typedef {{
 *   name: string, rule: string, severity: "informational" | "low" | "medium" | "high" | "critical",
 *   state: "escalated" | "active" | "acknowledged" | "shelved" | "cleared", source: string, description: string, raisedMs: number,
 *   clearedMs: number, members: string[], memberCount: number, note: string, incident: string, place: {latitude?: number, longitude?: number} | undefined,
 *   labels: Record<string, string> | undefined, acknowledgedMs: number, acknowledgedBy?: string, shelvedUntilMs: number, shelvedBy?: string,
 *   isOutOfService: boolean, aboutKinds: string[],
 * }} Alarm
 */

/** Those first that need somebody most; `null` before the first answer. @type {import("./vendor/preact.js").Signal<Alarm[] | null>} */
export const alarms = signal(null);

/** Those of the person's own systems, or all if there is no limit. Lists, counts and announcements use these. */
export const shownAlarms = computed(() => alarms.value?.filter(({ aboutKinds }) => admits(aboutKinds)) ?? null);

/** The incidents that are not closed. They are read only while there is a limit. @type {import("./vendor/preact.js").Signal<{name: string, hasReports: boolean}[]>} */
const openIncidents = signal([]);

/** The names of the incidents of which the limit admits neither an alarm nor the citizens' reports. */
export const hiddenIncidents = computed(() => {
  const hidden = openIncidents.value.filter(({ name, hasReports }) => {
    const members = alarms.value?.filter(({ incident }) => incident === name).map(({ aboutKinds }) => aboutKinds) ?? [];
    if (hasReports) members.push(["report"]);
    return members.length > 0 && !members.some(admits);
  });
  return hidden.map(({ name }) => name);
});

/** Whether the last attempt to read them has failed. */
export const areAlarmsOld = signal(false);

/** The alarms that are not over, by the names of their causes and members. */
export const alarmsByDevice = computed(() => {
  /** @type {Map<string, Alarm[]>} */
  const found = new Map();
  for (const alarm of alarms.value?.filter((one) => one.state !== "cleared") ?? []) {
    for (const name of new Set([alarm.source, ...alarm.members])) found.set(name, [...(found.get(name) ?? []), alarm]);
  }
  return found;
});

/** @param {Alarm} alarm */
export function isOpen(alarm) {
  return STATES.indexOf(alarm.state) < STATES.indexOf("shelved");
}

/** Whether it waits for an acknowledgement. @param {Alarm} alarm */
export function isNew({ state }) {
  return state === "active" || state === "escalated";
}

/** @param {Alarm} alarm */
export function mayActOn({ name, state, labels }) {
  return state !== "cleared" && may("edit-records", { name, kind: "alarm", labels });
}

/** @param {Alarm} alarm */
export function isSerious({ severity }) {
  return severity === "high" || severity === "critical";
}

/** The title of an alarm's rule. Those of the cluster's own rules are in the kind `alarm`. @param {{rule: string}} alarm @param {string} [kind] of its cause */
export function ruleTitle({ rule }, kind = "") {
  const titleIn = (/** @type {string} */ name) => kinds.value.get(name)?.alarmTitles?.[rule]?.title;
  return titleOf({ name: rule, title: titleIn(kind) ?? titleIn("alarm") });
}

/**
 * The kinds of an alarm's cause and members. Empty if it is about the cluster, or if the kinds of some members are unknown.
 * @param {Content<"alarm">} record
 */
export function aboutKindsOf(record) {
  const common = record.twin.device.labels?.about_kind;
  const members = record.rows("members").map(({ member }) => member);
  const hasUnnamed = record.number("memberCount") > members.length;
  const unnamed = hasUnnamed ? record.text("memberKinds").split(" ").filter(Boolean).map((entry) => entry.split("/")[1]) : [];
  // The cluster's alarm `overflow` has no kind, and stands for alarms of any system.
  const isUnknown = record.text("rule") === "overflow" || (hasUnnamed && unnamed.length === 0);
  if (isUnknown && !common) return [];
  const named = [record.text("alertSource"), ...members].map((name) => city.value.kindOf(name));
  const found = [...new Set([common ?? "", ...named, ...unnamed])].filter(Boolean);
  // A connector belongs to the people whose devices it serves.
  return found.length > 1 ? found.filter((kind) => kind !== "connector") : found;
}

/** @param {Twin} twin @returns {Alarm} */
function alarmOf(twin) {
  const { device } = twin;
  const record = new Content("alarm", twin);
  const severity = /** @type {Alarm["severity"]} */ (SEVERITIES.includes(record.text("severity")) ? record.text("severity") : "informational");
  return {
    name: device.name,
    rule: record.text("rule"),
    severity,
    state: /** @type {Alarm["state"]} */ (twin.recordState?.status ?? "active"),
    source: record.text("alertSource"),
    description: record.text("description"),
    raisedMs: record.ms("raisedAt"),
    clearedMs: record.ms("clearedAt"),
    members: record.rows("members").map(({ member }) => member),
    memberCount: record.number("memberCount"),
    note: record.text("note"),
    incident: record.text("incident"),
    place: device.location,
    labels: device.labels,
    acknowledgedMs: record.ms("acknowledgedAt"),
    acknowledgedBy: record.holder("acknowledgedAt"),
    shelvedUntilMs: record.ms("shelvedUntil"),
    shelvedBy: record.holder("shelvedUntil"),
    isOutOfService: record.value("outOfService")?.boolean === true,
    aboutKinds: aboutKindsOf(record),
  };
}

/** Of these alarms, those that are over and known. They are not read again, unless their list is open. @param {string[]} names */
function knownCleared(names) {
  if (place.value.query.get("show") === "cleared") return [];
  const closed = new Set(names.filter((name) => city.value.state[city.value.numberOf(short(name))] === GONE));
  return alarms.value?.filter(({ name, state }) => state === "cleared" && closed.has(name)) ?? [];
}

let looks = 0;

export async function lookAtAlarms() {
  if (!city.value.isComplete || !maySome("read")) return;
  looks += 1;
  const look = looks;
  const rights = visibility.value;
  const names = recordNames("alarm");
  const known = knownCleared(names);
  const skipped = new Set(known.map(({ name }) => name));
  const incidentNames = ownSystems.value.length > 0 ? recordNames("incident", 0) : [];
  const [twins, incidents] = await Promise.all([getTwins(names.filter((name) => !skipped.has(name))), getTwins(incidentNames)]);
  // A late answer may be from before an acknowledgement, or have what the user may no longer read.
  if (look !== looks || rights !== visibility.value) return;
  const found = [...twins.map(alarmOf), ...known];
  found.sort((one, other) =>
    STATES.indexOf(one.state) - STATES.indexOf(other.state) ||
    SEVERITIES.indexOf(other.severity) - SEVERITIES.indexOf(one.severity) ||
    other.raisedMs - one.raisedMs,
  );
  if (JSON.stringify(found) !== JSON.stringify(alarms.value)) alarms.value = found;
  const open = incidents.map((twin) => ({ name: short(twin.device.name), hasReports: new Content("incident", twin).number("reports") > 0 }));
  if (JSON.stringify(open) !== JSON.stringify(openIncidents.value)) openIncidents.value = open;
}

/** Looks again every few seconds, and sooner when the map changes. */
export async function followAlarms() {
  for (;;) {
    if (!document.hidden && contact.value.since === null) areAlarmsOld.value = await lookAtAlarms().then(() => false, () => true);
    const seen = version.value;
    await until(() => version.value !== seen, INTERVAL_MS);
    await pause(PAUSE_MS);
  }
}

/** @param {Alarm} alarm @param {import("./content.js").Name<"alarm">} attribute @param {number} ms @param {string} note */
function setTime(alarm, attribute, ms, note) {
  const set = [{ attribute, value: { number: Math.ceil(ms / 1000) } }];
  return patch({ name: alarm.name, set: note ? [...set, { attribute: "note", value: { text: note } }] : set });
}

/** It also counts when the browser's clock is behind. @param {Alarm} alarm */
export function acknowledge(alarm, note = "") {
  return setTime(alarm, "acknowledgedAt", Math.max(Date.now(), alarm.raisedMs), note);
}

/** @param {Alarm} alarm @param {number} untilMs */
export function shelve(alarm, untilMs, note = "") {
  return setTime(alarm, "shelvedUntil", untilMs, note);
}

/** @param {Alarm} alarm */
export function unshelve(alarm, note = "") {
  return setTime(alarm, "shelvedUntil", 0, note);
}

/**
 * Changes alarms, several at a time, until a change fails. `left` are those that failed or were not tried.
 * @param {Alarm[]} some @param {(alarm: Alarm) => Promise<unknown>} change
 * @returns {Promise<{left: Alarm[], failure?: unknown}>}
 */
export async function actOn(some, change) {
  let left = some;
  let failure;
  while (left.length > 0 && !failure) {
    const outcomes = await Promise.allSettled(left.slice(0, CHANGES_AT_ONCE).map(change));
    failure = outcomes.find((outcome) => outcome.status === "rejected")?.reason;
    left = left.filter((_, index) => outcomes[index]?.status !== "fulfilled");
  }
  // `followAlarms` looks again soon.
  await lookAtAlarms().catch(() => {});
  return { left, failure };
}

/** The open alarms about twins of some kinds, as far as they are shown. @param {string[]} kindNames */
export function openAlarmsOf(kindNames) {
  return shownAlarms.value?.filter((alarm) => isOpen(alarm) && kindNames.includes(alarm.labels?.about_kind ?? "")) ?? [];
}
