// Who uses the page, and what they may do. The nodes check every call; this only decides what the page offers.
//
// Scopes are matched as in `actors/access/src/scope.rs`, and changes need the permissions of `actors/src/twins/authorization.rs`.
import { CallError, isSignedOut, read } from "./api.js";
import { computed, signal } from "./vendor/preact.js";
import { pause } from "./wait.js";

/**
 * @typedef {"read" | "read-personal" | "register" | "steer" | "edit-records" | "configure" | "manage-nodes" | "grant" | "audit" | "manage-clients" | "erase"} Permission
 * @typedef {{districts?: string[], kinds?: string[], labels?: Record<string, string>}} Scope
 * @typedef {{
 *   subject: string, name?: string, bindings?: {role: string, scope?: Scope, untilTime?: string, holdMax?: string}[],
 *   permissions?: {permission: string, scopes?: Scope[]}[],
 * }} Caller
 * @typedef {{name: string, kind: string, labels?: Record<string, string>}} Target `name` in full.
 */

/** The map's stream ends at once when rights change. This is for pages without that stream. */
const CALLER_EVERY_MS = 5000;
const FIRST_RETRY_MS = 500;
const STEERING_ROLES = ["operator", "vendor", "admin"];

/** `null` before the first answer. @type {import("./vendor/preact.js").Signal<Caller | null>} */
export const caller = signal(null);

/** A text that changes when the user may read other twins than before. What was read until then has to be dropped. */
export const visibility = computed(() => JSON.stringify([caller.value?.subject, scopesOf("read")]));

export async function loadCaller() {
  const now = /** @type {Caller} */ (await read("AccessService/GetCaller", {}));
  if (JSON.stringify(now) !== JSON.stringify(caller.value)) caller.value = now;
}

/** Asks until the session ends. */
export async function followCaller() {
  while (!isSignedOut.value) {
    // After a failure, the next round asks again.
    await loadCaller().catch(() => {});
    await pause(caller.value ? CALLER_EVERY_MS : FIRST_RETRY_MS);
  }
}

/** Without any permission, every other call is denied. */
export function hasRole() {
  return Boolean(caller.value?.permissions?.length);
}

/** @param {Permission} permission */
function scopesOf(permission) {
  return caller.value?.permissions?.find((one) => one.permission === permission)?.scopes ?? [];
}

/** @param {Scope} scope @param {string | undefined} district */
const hasDistrict = ({ districts }, district) => !districts || districts.includes(`districts/${district}`);

/** @param {Scope} scope @param {string | undefined} kind */
const hasKind = ({ kinds }, kind) => !kinds || kinds.some((one) => one === kind);

/** An alarm is in the district of its devices, and also has their kind. @param {Scope} scope @param {Target} target */
function contains(scope, { name, kind, labels = {} }) {
  const isAlarm = kind === "alarm";
  return hasDistrict(scope, isAlarm ? labels.about_district : name.split("/")[1]) &&
    (hasKind(scope, kind) || (isAlarm && hasKind(scope, labels.about_kind))) &&
    Object.entries(scope.labels ?? {}).every(([key, value]) => labels[key] === value);
}

/** @param {Permission} permission @param {Target} target */
export function may(permission, target) {
  return scopesOf(permission).some((scope) => contains(scope, target));
}

/** @param {Permission} permission */
export function mayEverywhere(permission) {
  return scopesOf(permission).some(({ districts, kinds, labels }) => !districts && !kinds && !labels);
}

/** How long the user may hold a value of a device that they may steer. Only the role `vendor` has a limit. @param {Target} target */
export function holdMaxMs(target) {
  const steering = caller.value?.bindings?.filter(({ role, scope }) => STEERING_ROLES.includes(role) && contains(scope ?? {}, target)) ?? [];
  const limits = steering.map(({ holdMax }) => (holdMax ? Number.parseFloat(holdMax) * 1000 : Infinity));
  return limits.length ? Math.max(...limits) : Infinity;
}

/** Whether the user may steer the whole city, and not only as a vendor. */
export function mayLeadIncidents() {
  const unlimited = caller.value?.bindings?.filter(({ role, holdMax }) => STEERING_ROLES.includes(role) && !holdMax) ?? [];
  return mayEverywhere("steer") && unlimited.some(({ scope = {} }) => !scope.districts && !scope.kinds && !scope.labels);
}

/** Whether a call may have failed for lack of rights. A twin that the user may not read seems not to exist. @param {unknown} error */
export function mayBeDenial(error) {
  const reason = error instanceof CallError ? error.reason : "";
  return reason === "FORBIDDEN" || (reason === "NOT_FOUND" && !mayEverywhere("read"));
}

/** Whether the permission can hold for a twin of this district and kind. @param {Permission} permission @param {{district?: string, kind?: string}} [some] */
export function maySome(permission, { district, kind } = {}) {
  return scopesOf(permission).some((scope) => (!district || hasDistrict(scope, district)) && (!kind || kind === "alarm" || hasKind(scope, kind)));
}

/**
 * Whether the permission holds for all twins of a selection that the user may read.
 * @param {Permission} permission @param {{district?: string, kind?: string, labels?: Record<string, string>}} selection
 */
export function mayAllVisible(permission, { district, kind, labels = {} }) {
  return scopesOf("read").every((visible) => {
    const isApart = Object.entries(visible.labels ?? {}).some(([key, value]) => key in labels && labels[key] !== value);
    if (isApart || (district && !hasDistrict(visible, district)) || (kind && !hasKind(visible, kind))) return true;
    // An empty name stands for any district or kind, and is in no scope that lists some.
    const districts = district ? [`districts/${district}`] : (visible.districts ?? ["districts/"]);
    const kinds = kind ? [kind] : (visible.kinds ?? [""]);
    return districts.every((name) => kinds.every((one) => may(permission, { name, kind: one, labels: { ...visible.labels, ...labels } })));
  });
}

/** Whether nodes tell the user about their own problems. */
export function maySeeCluster() {
  return mayEverywhere("read") || mayEverywhere("manage-nodes");
}

/**
 * The permission that sets or clears an attribute.
 * @param {Kind | undefined} kind @param {Attribute} attribute @param {boolean} [isDefault] with `PRIORITY_DEFAULT`
 * @returns {Permission}
 */
export function permissionToSet(kind, attribute, isDefault = false) {
  if (kind?.class === "KIND_CLASS_RECORD") return "edit-records";
  if (!kind || kind.class === "KIND_CLASS_SERVICE") return "configure";
  return attribute.property && (!attribute.writable || isDefault) ? "configure" : "steer";
}
