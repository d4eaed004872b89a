// The twins whose values the map needs beyond their place, state and level. Only a bounded number of them is read.
import { NORMAL, city, twinCounts } from "../city.js";
import { getTwins, isDoubted, usePolled } from "../parts.js";
import { namesOf } from "../town.js";
import { useMemo, useRef } from "../vendor/preact.js";
import { full, plainValue, short } from "../words.js";

/** @typedef {import("../streets.js").Box} Box */

/** Any replica may answer. */
const RECENT = { stalenessMaxMs: 2000 };

/** @param {Twin | undefined} twin @param {string} name */
function rawValue(twin, name) {
  const reported = twin?.reported?.find((one) => one.attribute === name);
  if (isDoubted(reported)) return undefined;
  return twin?.device.properties?.[name] ?? reported?.value ?? twin?.desired?.find((one) => one.attribute === name)?.value;
}

/** A property, or a reading that can be trusted. @param {Twin | undefined} twin @param {string} name */
export function valueOf(twin, name) {
  return plainValue(rawValue(twin, name));
}

/** Where a twin is now. @param {string} name @returns {number[] | undefined} */
export function pointOf(name) {
  const { x, y } = city.value;
  const device = city.value.numberOf(name);
  return device < 0 || Number.isNaN(x[device]) ? undefined : [x[device], y[device]];
}

/** Otherwise its readings are old. @param {Twin} twin */
export function isInContact(twin) {
  return city.value.state[city.value.numberOf(short(twin.device.name))] === NORMAL;
}

/** All twins of a kind if they are at most `max`, or else those in view. @param {string} kind @param {number} max @param {Box | undefined} box */
function namesFor(kind, max, box) {
  const names = namesOf((one) => one === kind);
  if (names.length <= max || !box) return names;
  return names.filter((name) => {
    const at = pointOf(name);
    // A record without a place may have its line anywhere.
    return !at || (at[0] >= box[0] && at[1] >= box[1] && at[0] <= box[2] && at[1] <= box[3]);
  });
}

/**
 * Twins by their short names. The previous answer stays while other names are read, but not after a failure.
 * @param {string[]} names @param {number} everyMs @returns {Map<string, Twin>}
 */
export function useTwins(names, everyMs) {
  const { data, error } = usePolled((asked, signal) => getTwins(asked.map(full), signal, RECENT), names.length > 0 ? names : null, everyMs);
  const latest = useRef(/** @type {Twin[] | null} */ (null));
  if (error || names.length === 0) latest.current = null;
  else if (data) latest.current = data;
  return useMemo(() => new Map(latest.current?.map((twin) => [short(twin.device.name), twin])), [latest.current]);
}

/**
 * The twins of some kinds. `crowded` are the kinds with more than `max` twins in view, of which none is read.
 * @param {{kind: string, max: number, everyMs: number}[]} wanted @param {Box | undefined} box
 */
export function useDetails(wanted, box) {
  const counts = wanted.map(({ kind }) => twinCounts.value.get(kind) ?? 0);
  const found = useMemo(
    () => wanted.map((one) => ({ ...one, names: namesFor(one.kind, one.max, box) })),
    [JSON.stringify([wanted, counts, box])],
  );
  const readable = found.filter(({ names, max }) => names.length <= max);
  // Hooks cannot be called for each kind, so kinds share three intervals.
  const useGroup = (/** @type {number} */ aboveMs, /** @type {number} */ upToMs) => {
    const group = readable.filter(({ everyMs }) => everyMs > aboveMs && everyMs <= upToMs);
    return useTwins(group.flatMap(({ names }) => names), Math.min(upToMs, ...group.map(({ everyMs }) => everyMs)));
  };
  const groups = [useGroup(0, 5000), useGroup(5000, 30_000), useGroup(30_000, 60_000)];
  const twins = useMemo(() => new Map(groups.flatMap((group) => [...group])), groups);
  return { twins, crowded: found.filter((one) => !readable.includes(one)).map(({ kind }) => kind) };
}
