// Which devices lack an input of a service, by the rules of `actors/control/src/guard.rs`. Nodes do not answer this for their own services.
import { GONE, behindMs, present } from "../../city.js";
import { attributeOf, getTwins, isDeviceKind, kinds } from "../../parts.js";
import { reportedOf } from "../../services.js";
import { namesOf, resolved } from "../../town.js";
import { full, plainValue, short } from "../../words.js";

/**
 * @typedef {import("../../types.js").Input} Input @typedef {import("../../types.js").Twin} Twin
 * @typedef {"missing" | "stale" | "uncertain" | "outOfRange"} Fault
 * @typedef {{fault: Fault, count: number, first: import("../../types.js").Device[]}} Lack
 * @typedef {{input: Input, twins: number, trusted: number, isNeeded: boolean, isLacking: boolean, lacks: Lack[]}} InputState
 *   `isNeeded`: the service is not ready while it is lacking.
 */

/** Of each kind, for each service. */
export const CHECKED_MAX = 2000;
const NAMED_MAX = 3;
/** @type {Fault[]} */
const FAULTS = ["missing", "stale", "uncertain", "outOfRange"];

/**
 * The state of each input of some services, by their kinds.
 * @param {{kind: string, districts: string[]}[]} services A service in the district `city` sees all districts.
 * @param {AbortSignal} signal
 * @returns {Promise<Record<string, {states: InputState[], isPartial: boolean}>>}
 */
export async function checkInputs(services, signal) {
  const checks = services.map(({ kind, districts }) => {
    const inputs = kinds.value.get(kind)?.inputs ?? [];
    const seen = new Set(districts);
    const names = inputs.map((input) => namesOf((one) => one === input.kind).filter((name) => seen.has("city") || seen.has(name.split("/")[0])));
    return { kind, inputs, names };
  });
  const asked = new Set(checks.flatMap(({ names }) => names.flatMap((some) => some.slice(0, CHECKED_MAX))));
  const twins = new Map((await getTwins([...asked].map(full), signal)).map((twin) => [short(twin.device.name), twin]));
  return Object.fromEntries(checks.map(({ kind, inputs, names }) => {
    const states = inputs.map((input, index) => stateOf(input, inputs, names[index].slice(0, CHECKED_MAX).flatMap((name) => twins.get(name) ?? [])));
    return [kind, { states, isPartial: names.some((some) => some.length > CHECKED_MAX) }];
  }));
}

/** @param {Input} input @param {Input[]} inputs All of the service. @param {Twin[]} twins @returns {InputState} */
function stateOf(input, inputs, twins) {
  const { kind, alternative = [], required = false, releases = [] } = input;
  const others = alternative.map((attribute) => inputs.find((one) => one.kind === kind && one.attribute === attribute) ?? { kind, attribute });
  const isReplaced = (/** @type {Twin} */ twin) => others.length > 0 && others.every((other) => !faultOf(other, twin));
  const faults = twins.map((twin) => (isReplaced(twin) ? null : faultOf(input, twin)));
  const lacks = FAULTS.flatMap((fault) => {
    const devices = twins.filter((_, index) => faults[index] === fault).map((twin) => twin.device);
    return devices.length > 0 ? [{ fault, count: devices.length, first: devices.slice(0, NAMED_MAX) }] : [];
  });
  const lacksTwin = twins.length === 0 && required && releases.some((released) => !released.includes("."));
  const trusted = faults.filter((fault) => !fault).length;
  return { input, twins: twins.length, trusted, isNeeded: required || others.length > 0, isLacking: lacksTwin || lacks.length > 0, lacks };
}

/** The map keeps retired devices. @param {number} device */
function isRegistered(device) {
  const { kind, kinds: kindNames, state } = present();
  return device >= 0 && (state[device] !== GONE || !isDeviceKind(kindNames[kind[device]]));
}

/** @param {Input} input @param {Twin} twin @returns {Fault | null} */
function faultOf({ kind, attribute: name, ageMaxS = 0 }, twin) {
  const { property, refersTo, minimum = -Infinity, maximum = Infinity } = attributeOf(kind, name) ?? {};
  const reported = reportedOf(twin, name);
  const amount = plainValue(reported?.value);
  // The API's quality "stale" hides the stored one.
  const isOutOfRange = reported?.quality === "QUALITY_OUT_OF_RANGE" || (typeof amount === "number" && (amount < minimum || amount > maximum));
  const doubt = reported?.quality === "QUALITY_UNCERTAIN" ? "uncertain" : isOutOfRange ? "outOfRange" : null;
  if (property) {
    const value = twin.desired?.find((one) => one.attribute === name)?.value ?? twin.device.properties?.[name] ?? (doubt ? undefined : reported?.value);
    if (!refersTo) return (value ?? kinds.value.get(kind)?.safeState?.[name]) ? null : "missing";
    const target = value?.text ?? twin.device.labels?.[name];
    return target && isRegistered(present().numberOf(resolved(target, twin))) ? null : "missing";
  }
  if (!reported) return "missing";
  const now = Date.now() - behindMs(present().numberOf(short(twin.device.name)));
  return ageMaxS > 0 && now - Date.parse(reported.observeTime ?? "") > ageMaxS * 1000 ? "stale" : doubt;
}
