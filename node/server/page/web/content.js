// Reads and changes a twin of a built-in kind. The compiler knows its attributes and columns from `check/kinds.js`.
import { namedRows } from "./list.js";
import { attributeOf, kinds, patch } from "./parts.js";
import { ofPair } from "./sentences/templates.js";
import { resolved } from "./town.js";
import { plainValue, short, titleOf, valueTitle } from "./words.js";

/** @template {keyof Kinds} K @typedef {keyof Kinds[K] & string} Name */
/** @template {keyof Kinds} K @typedef {Partial<Record<Name<K>, Value>>} Values */

/** @template {keyof Kinds} K */
export class Content {
  /** @param {K} kind @param {Twin} twin */
  constructor(kind, twin) {
    this.kind = kind;
    this.twin = twin;
    this.name = short(twin.device.name);
    this.registeredMs = Date.parse(twin.registerTime ?? "");
  }

  /** What is desired comes first, unless a service derives the attribute. @param {Name<K>} name @returns {Value | undefined} */
  value(name) {
    const { device, desired, reported } = this.twin;
    const among = (/** @type {Twin["desired"]} */ values) => values?.find(({ attribute }) => attribute === name)?.value;
    if (attributeOf(this.kind, name)?.derived) return among(reported);
    return among(desired) ?? device.properties?.[name] ?? among(reported) ?? kinds.value.get(this.kind)?.safeState?.[name];
  }

  /** Empty if it is not set. @param {Name<K>} name */
  text(name) {
    return String(plainValue(this.value(name)) ?? "");
  }

  /** 0 if it is not set. @param {Name<K>} name */
  number(name) {
    return Number(plainValue(this.value(name)));
  }

  /** Of a time. @param {Name<K>} name */
  ms(name) {
    return this.number(name) * 1000;
  }

  /** `{district}/{device}` of a reference; empty if it is not set. @param {Name<K>} name */
  target(name) {
    return this.text(name) && resolved(this.text(name), this.twin);
  }

  /** @template {Name<K>} L @param {L} list @returns {Kinds[K][L][]} */
  rows(list) {
    return namedRows(attributeOf(this.kind, list), this.value(list));
  }

  /** Of a text that has its local form in `{name}Da`. @param {Name<K>} name */
  words(name) {
    return ofPair("playbook", { en: this.text(name), da: this.text(/** @type {Name<K>} */ (`${name}Da`)) });
  }

  /** Of an enum's value. @param {Name<K>} name */
  title(name) {
    return valueTitle(attributeOf(this.kind, name), this.text(name));
  }

  /** @param {Name<K>} name */
  holder(name) {
    return this.twin.desired?.find(({ attribute }) => attribute === name)?.holder;
  }

  /** By the rules of `node/shared/records`, where the node has any for the kind. */
  status() {
    return this.twin.recordState?.status ?? this.text(/** @type {Name<K>} */ ("status"));
  }

  isClosed() {
    return kinds.value.get(this.kind)?.closed?.includes(this.status()) ?? false;
  }

  /** An empty value clears its attribute. @param {Values<K>} values @param {{ifVersion?: string, holdTime?: string}} [options] */
  set(values, options) {
    const changes = Object.entries(values).map(([attribute, value]) => ({ attribute, value: /** @type {Value} */ (value) }));
    const set = changes.filter(({ value }) => Object.keys(value).length > 0);
    const clear = changes.filter((change) => !set.includes(change)).map(({ attribute }) => attribute);
    return patch({ name: this.twin.device.name, set, clear, ...options });
  }
}

/** A record to register under its full name. @template {keyof Kinds} K @param {K} kind @param {string} name @param {Values<K>} properties */
export function newRecord(kind, name, properties) {
  return { name, kind, properties: /** @type {Record<string, Value>} */ (properties) };
}

/** @template {keyof Kinds} K @template {Name<K>} L @param {K} kind @param {L} list @param {Twin | undefined} twin */
export function rowsOf(kind, list, twin) {
  return twin ? new Content(kind, twin).rows(list) : [];
}

/** The title of an attribute. @template {keyof Kinds} K @param {K} kind @param {Name<K>} name */
export function labelOf(kind, name) {
  return titleOf(attributeOf(kind, name) ?? { name });
}

/** Values with the titles of their attributes, without the empty ones. @template {keyof Kinds} K @param {K} kind @param {Partial<Record<Name<K>, unknown>>} values */
export function factsOf(kind, values) {
  const facts = Object.entries(values).filter(([, value]) => value);
  return facts.map(([name, value]) => ({ title: labelOf(kind, /** @type {Name<K>} */ (name)), value }));
}
