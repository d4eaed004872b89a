// The twins of the city's services, read only while a view shows them, and what they say about themselves.
import { present } from "./city.js";
import { getTwins, isDoubted, kinds } from "./parts.js";
import { place } from "./place.js";
import { districtOf, namesOf } from "./town.js";
import { signal, useEffect } from "./vendor/preact.js";
import { pause, until, untilVisible } from "./wait.js";
import { full, plainValue, t } from "./words.js";

/** @typedef {{kind: Kind, twins: Twin[]}} Service A service, with its twins in some districts. */

const INTERVAL_MIN_MS = 4000;
/** The interval grows with the square root of the number of twins: 30 s for 100. */
const INTERVAL_FACTOR_MS = 3000;
/** Attributes with lower numbers are common to all services. */
export const OWN_FROM = 10;

/** @type {import("./vendor/preact.js").Signal<{twins: Twin[] | null, error: Error | null}>} */
const answer = signal({ twins: null, error: null });
let users = 0;
/** The kinds that the open view shows. @type {string[]} */
let wanted = [];
let reading = new AbortController();

/** @param {AbortSignal} stop */
async function follow(stop) {
  while (!stop.aborted) {
    await untilVisible();
    await until(() => present().isComplete && kinds.value.size > 0);
    await look(stop);
    await pause(Math.max(INTERVAL_MIN_MS, INTERVAL_FACTOR_MS * Math.sqrt(answer.value.twins?.length ?? 0)));
  }
}

/** @param {AbortSignal} stop */
async function look(stop) {
  const names = namesOf((kind) => wanted.includes(kind));
  names.sort((one, other) => one.localeCompare(other, "en", { numeric: true }));
  try {
    const twins = await getTwins(names.map(full), stop);
    if (!stop.aborted) answer.value = { twins, error: null };
  } catch (error) {
    if (!stop.aborted) answer.value = { ...answer.value, error: /** @type {Error} */ (error) };
  }
}

/** Reads at once, and drops an answer that is on its way: it may be from before a change. */
export function lookAtServices() {
  reading.abort();
  reading = new AbortController();
  if (users > 0) follow(reading.signal);
}

/**
 * The services of these kinds that run in a district. `services` is `null` before the first answer.
 * @param {string[]} kindNames The same in all parts of a view. @param {string} [district] Empty: anywhere.
 * @returns {{services: Service[] | null, error: Error | null}}
 */
export function useServices(kindNames, district = "") {
  useEffect(() => {
    users += 1;
    if (users === 1 || String(wanted) !== String(kindNames)) {
      wanted = kindNames;
      lookAtServices();
    }
    return () => {
      users -= 1;
      if (users > 0) return;
      reading.abort();
      answer.value = { twins: null, error: null };
    };
  }, [String(kindNames)]);
  const { twins, error } = answer.value;
  const services = twins && kindNames.flatMap((name) => {
    const kind = kinds.value.get(name);
    const own = twins.filter(({ device }) => device.kind === name && (!district || districtOf(device) === district));
    return kind && own.length > 0 ? [{ kind, twins: own }] : [];
  });
  return { services, error };
}

/** A service of each kind. One that is not among `running` has no twins. @param {string[]} kindNames @param {Service[]} running @returns {Service[]} */
export function servicesOf(kindNames, running) {
  return kindNames.flatMap((name) => {
    const kind = kinds.value.get(name);
    return kind ? [running.find((service) => service.kind.name === name) ?? { kind, twins: [] }] : [];
  });
}

/** The district that the address chooses; empty for the whole city. */
export function chosenDistrict() {
  return place.value.query.get("district") ?? "";
}

/** @param {Twin} twin @param {string} name */
export function reportedOf(twin, name) {
  return twin.reported?.find((one) => one.attribute === name);
}

/** @param {Twin} twin @param {string} name */
export function textOf(twin, name) {
  return String(plainValue(reportedOf(twin, name)?.value) ?? "");
}

/** The mode that is set. A service reports it only with its next step. @param {Twin} twin */
export function modeOf(twin) {
  return twin.desired?.find((one) => one.attribute === "mode")?.value?.text || textOf(twin, "mode") || "advise";
}

/** @param {Twin} twin */
export function hasStopped({ activity }) {
  return activity !== undefined && !activity.running;
}

/** Whether a person has to look at it. @param {Twin} twin */
export function hasProblem(twin) {
  return hasStopped(twin) || Boolean(textOf(twin, "problem") || textOf(twin, "refused"));
}

/** The sum of a metric over the districts where the service runs now and trusts it; `null` if none has it. @param {Service} service @param {string} name */
export function sumOf({ twins }, name) {
  const values = twins.filter((twin) => !hasStopped(twin) && !isDoubted(reportedOf(twin, name))).map((twin) => plainValue(reportedOf(twin, name)?.value));
  const numbers = values.filter((value) => typeof value === "number");
  return numbers.length > 0 ? numbers.reduce((sum, value) => sum + value) : null;
}

/** Adds to the text of a sum how many districts `sumOf` has left out as uncertain. @param {string} text @param {Service} service @param {string} name */
export function withLeftOut(text, { twins }, name) {
  const count = twins.filter((twin) => !hasStopped(twin) && isDoubted(reportedOf(twin, name))).length;
  return count > 0 ? t("services-without-uncertain", { text, count }) : text;
}

/** The numbers that a service reports, without its gains. @param {Kind} kind */
export function metricsOf({ attributes = [] }) {
  const numeric = attributes.filter(({ type }) => ["VALUE_TYPE_NUMBER", "VALUE_TYPE_INTEGER"].includes(type));
  return numeric.filter(({ number = 0, name, writable }) => number >= OWN_FROM && !writable && !/^(gain|possibleGain)(Money|Co2)?$/.test(name));
}

/** The metric that says most about a service, besides its gain, which is shown with its baseline. Its values can be added over districts. @param {Kind} kind */
export function headlineOf(kind) {
  const named = /\{(\w+)\}/.exec(kind.headline ?? "")?.[1];
  return kind.attributes?.find((one) => one.name === named && named !== "gain") ?? metricsOf(kind).at(0);
}
