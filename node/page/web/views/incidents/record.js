// Reads and changes the records of the operations centre.
import { mayLeadIncidents, maySome } from "../../access.js";
import { city, twinCounts } from "../../city.js";
import { attributeOf, getTwins, kinds, listTwins, patch, usePolled } from "../../parts.js";
import { recordNames } from "../../records.js";
import { full, plainValue, short, translated, valueTitle } from "../../words.js";

/** @typedef {import("../../types.js").Twin} Twin @typedef {import("../../types.js").Value} Value */

const EVERY_MS = 2000;

/** The values of a record or of the service. */
export class Content {
  /** @param {Twin} twin */
  constructor(twin) {
    this.twin = twin;
    this.name = short(twin.device.name);
    this.kind = twin.device.kind;
    this.registeredMs = Date.parse(twin.registerTime ?? "");
  }

  /** @param {string} name @returns {Value | undefined} */
  value(name) {
    const { desired = [], reported = [] } = this.twin;
    return [...desired, ...reported].find(({ attribute }) => attribute === name)?.value ?? kinds.value.get(this.kind)?.safeState?.[name];
  }

  /** @param {string} name */
  text(name) {
    return this.value(name)?.text ?? "";
  }

  /** @param {string} name */
  number(name) {
    return Number(plainValue(this.value(name)));
  }

  /** @param {string} name @returns {any[]} */
  cells(name) {
    return JSON.parse(this.text(name) || "[]");
  }

  /** Of a text that has a Danish form in `{name}Da`. @param {string} name */
  words(name) {
    return translated({ en: this.text(name), da: this.text(`${name}Da`) });
  }

  /** Of an enum's value. @param {string} name */
  title(name) {
    return valueTitle(attributeOf(this.kind, name), this.text(name));
  }

  /** @param {string} name */
  holder(name) {
    return this.twin.desired?.find(({ attribute }) => attribute === name)?.holder ?? "";
  }

  /** @param {string} attribute @param {Value} value */
  set(attribute, value) {
    return patch({ name: this.twin.device.name, set: [{ attribute, value }] });
  }
}

export function maySeeIncidents() {
  return maySome("read", { district: "city", kind: "incident" });
}

export function mayLead() {
  return mayLeadIncidents();
}

const readServiceTwins = () => getTwins([full("city/operations")]);

/** @param {{closedMax: number}} request @param {AbortSignal} [signal] */
const readIncidents = ({ closedMax }, signal) => getTwins(recordNames("incident", closedMax), signal);

/** @param {{name: string}} request @param {AbortSignal} [signal] */
function readParts({ name }, signal) {
  const parts = ["incident_step", "incident_entry", "warning"].flatMap((kind) => recordNames(kind, Infinity));
  return getTwins([name, ...parts.filter((part) => part.startsWith(`${name}-`))], signal);
}

/** @param {Twin[] | null} twins */
const contentsOf = (twins) => twins?.map((twin) => new Content(twin)) ?? null;

/** @param {Content} one @param {Content} other */
const oldestFirst = (one, other) => one.registeredMs - other.registeredMs || one.name.localeCompare(other.name, "en", { numeric: true });

/** The newest first; `null` until they are read. @param {number} closedMax */
export function useIncidents(closedMax) {
  const hasNone = closedMax === 0 && !twinCounts.value.get("incident");
  const { data, error } = usePolled(readIncidents, city.value.isComplete && !hasNone ? { closedMax } : null, EVERY_MS);
  return { incidents: hasNone ? [] : contentsOf(data), error };
}

/** An incident with its steps, warnings and log, the oldest first. @param {string} name `city/{incident}` */
export function useParts(name) {
  const { data, error, again } = usePolled(readParts, city.value.isComplete ? { name: full(name) } : null, EVERY_MS);
  return { parts: contentsOf(data)?.sort(oldestFirst), error, again };
}

/** Unlike `useParts`, it also finds records that the map's stream has not brought yet. @param {Content} incident @param {string} kind */
export async function readCurrentParts(incident, kind) {
  const prefix = `${incident.name}-`;
  const { twins } = await listTwins({ parent: "districts/city", kind, filter: { search: prefix }, consistency: {} });
  return twins.map((twin) => new Content(twin)).filter(({ name }) => name.startsWith(prefix)).sort(oldestFirst);
}

export async function readService() {
  return contentsOf(await readServiceTwins())?.[0];
}

export function useService() {
  const { data } = usePolled(readServiceTwins, twinCounts.value.has("operations") ? {} : null, EVERY_MS);
  return contentsOf(data)?.[0];
}

/** @param {Record<string, string>} texts @returns {Record<string, Value>} */
export function textValues(texts) {
  return Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, { text }]));
}
