// Reads and changes the records of the operations centre.
import { maySome } from "../../access.js";
import { hiddenIncidents } from "../../alarms.js";
import { read } from "../../api.js";
import { city, twinCounts } from "../../city.js";
import { Content } from "../../content.js";
import { getTwins, listTwins, usePolled } from "../../parts.js";
import { recordNames } from "../../records.js";
import { full } from "../../words.js";

/**
 * @typedef {Content<"incident">} Incident @typedef {Content<"incident_step">} Step
 * @typedef {Awaited<ReturnType<typeof readParts>>} Parts @typedef {Parts["warnings"]} Warnings
 */

const EVERY_MS = 2000;

export function maySeeIncidents() {
  return maySome("read", { district: "city", kind: "incident" });
}

/** @param {{closedMax: number}} request @param {AbortSignal} [signal] */
const readIncidents = ({ closedMax }, signal) => getTwins(recordNames("incident", closedMax), signal);

/** Those of a kind, the oldest first. @template {keyof Kinds} K @param {K} kind @param {Twin[]} twins */
function contentsOf(kind, twins) {
  const contents = twins.filter(({ device }) => device.kind === kind).map((twin) => new Content(kind, twin));
  return contents.sort((one, other) => one.registeredMs - other.registeredMs || one.name.localeCompare(other.name, "en", { numeric: true }));
}

/** @param {string} incident in full @param {{stalenessMaxMs?: number}} consistency @param {AbortSignal} [signal] */
async function readWarnings(incident, consistency, signal) {
  const { warnings = [], inForce = [] } = await read("WarningService/ListWarnings", { incident, consistency }, signal);
  const all = contentsOf("warning", warnings);
  return { all, inForce: all.filter(({ twin }) => inForce.includes(twin.device.name)) };
}

/** @param {{name: string}} request @param {AbortSignal} [signal] */
async function readParts({ name }, signal) {
  const parts = ["incident_step", "incident_entry"].flatMap((kind) => recordNames(kind, Infinity)).filter((part) => part.startsWith(`${name}-`));
  const [twins, warnings] = await Promise.all([getTwins([name, ...parts], signal), readWarnings(name, { stalenessMaxMs: EVERY_MS }, signal)]);
  return { incident: contentsOf("incident", twins).at(0), steps: contentsOf("incident_step", twins), entries: contentsOf("incident_entry", twins), warnings };
}

/** The newest first, without the open ones outside of the person's own systems; `null` until they are read. @param {number} closedMax */
export function useIncidents(closedMax) {
  const hasNone = closedMax === 0 && !twinCounts.value.get("incident");
  const { data, error } = usePolled(readIncidents, city.value.isComplete && !hasNone ? { closedMax } : null, EVERY_MS);
  const twins = /** @type {Twin[] | null} */ (hasNone ? [] : data);
  const incidents = twins && twins.map((twin) => new Content("incident", twin)).filter(({ name }) => !hiddenIncidents.value.includes(name));
  return { incidents, error };
}

/** An incident with its steps, warnings and log, the oldest first. @param {string} name `city/{incident}` */
export function useParts(name) {
  const { data, error, again } = usePolled(readParts, city.value.isComplete ? { name: full(name) } : null, EVERY_MS);
  return { parts: /** @type {Parts | null} */ (data), error, again };
}

/** Unlike `useParts`, it also finds records that the map's stream has not brought yet. @param {Incident} incident */
export async function readCurrentParts({ twin: { device } }) {
  const steps = listTwins({ parent: "districts/city", kind: "incident_step", filter: { refersTo: device.name }, consistency: {} });
  const [{ twins }, warnings] = await Promise.all([steps, readWarnings(device.name, {})]);
  return { steps: contentsOf("incident_step", twins), warnings };
}

export function useService() {
  const { data } = usePolled(() => getTwins([full("city/operations")]), twinCounts.value.has("operations") ? {} : null, EVERY_MS);
  return contentsOf("operations", data ?? []).at(0);
}
