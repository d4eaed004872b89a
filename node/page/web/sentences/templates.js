// Recognises the English texts that the cluster stores, by the templates in the `texts` of kinds. `../sentences.js` writes them for people.
import { kinds } from "../parts.js";
import { computed } from "../vendor/preact.js";
import { LOCAL_TAG, speaksLocal, translated } from "../words.js";

/**
 * @typedef {{name: string, format: string, after: string}} Slot A placeholder, and the words up to the next one.
 * @typedef {{kind: string, code: string, title: Title, before: string, slots: Slot[]}} Template
 * @typedef {{template: Template, values: Record<string, string>, nested: Record<string, Part[]>, end: number}} Sentence
 * @typedef {Sentence | string} Part A string is a separator, or words that no template fits.
 */

/** Sentences within sentences. Bounds the work for a text. */
const DEPTH_MAX = 5;
const NAME = "[a-z0-9-]+(?:/[a-z0-9-]+)?";
const NAMES = new RegExp(`^(${NAME}(?:, ${NAME})*)(?: and (\\d+) more)?`);
const NUMBER = /^-?\d+(\.\d+)?/;
const SEPARATOR = /^[,;] /;

/** @type {Record<string, RegExp>} */
const PATTERNS = {
  name: NAMES,
  district: NAMES,
  attribute: /^\w+/,
  kind: /^\w+( or \w+)*/,
  value: /^[\w-]+(\.\d+)?/,
  duration: /^\d+ (s|min|h)/,
  time: /^[\d-]+T[\d:.]+Z/,
};

/** The words before the first placeholder, and the placeholders. @param {string} template */
export function split(template) {
  const slots = [...template.matchAll(/\{(\w+):?(\w*)\}([^{]*)/g)].map(([, name, format, after]) => ({ name, format, after }));
  return { before: template.split("{")[0], slots };
}

/** The English that the cluster stores, even if the town has reworded it. @param {Title} title */
function storedEnglish(title) {
  return title["en-x-stored"] ?? title.en ?? "";
}

/** A text of a kind in all languages. @param {string} kind @param {string} english */
function declared(kind, english) {
  return Object.values(kinds.value.get(kind)?.texts ?? {}).find(({ title = {} }) => storedEnglish(title) === english)?.title;
}

/**
 * A text that a record has in English and the local language. Other languages have it if it is in the `texts` of a kind.
 * @param {"playbook" | "report_category"} kind @param {Title} [pair]
 */
export function ofPair(kind, { en = "", da = "" } = {}) {
  if (da && speaksLocal.value) return da;
  return translated({ en: en || da, ...declared(kind, en) }) ?? "";
}

/** As `with_one_task` in `node/records`: the task of a playbook in one language. @param {string} description */
export function withOneTask(description) {
  const [, sentence = "", en, da] = /^(.*?): (.*?)(?: \/ (.*))?$/s.exec(description) ?? [];
  const isPair = LOCAL_TAG !== "da" && sentence.endsWith(" needs this work");
  return en && (isPair || declared("playbook", en)) ? `${sentence}: ${ofPair("playbook", { en, da })}` : description;
}

/** @param {Kind} kind @returns {Template[]} */
function templatesOf({ name, texts = {}, inputs = [] }) {
  const own = Object.entries(texts).map(([code, { title = {} }]) => ({ kind: name, code, title, ...split(storedEnglish(title)) }));
  // A problem quotes `without`, but not its full stop.
  const unstopped = (/** @type {string} */ text) => text.replace(/\.+$/, "");
  const quoted = inputs.map(({ without = "", withoutIn }) => {
    const title = Object.fromEntries(Object.entries({ en: without, ...withoutIn }).map(([language, text]) => [language, unstopped(text)]));
    return { kind: name, code: "", title, before: unstopped(without), slots: [] };
  });
  return [...own, ...quoted];
}

const grammar = computed(() => {
  const all = [...kinds.value.values()];
  const fixedLength = (/** @type {Template} */ { before, slots }) => slots.reduce((length, { after }) => length + after.length, before.length);
  const templates = all.flatMap(templatesOf).filter(fixedLength).sort((one, other) => fixedLength(other) - fixedLength(one));
  const continues = (/** @type {Template} */ { before, slots }) => !before && slots[0].format === "text";
  return {
    beginnings: templates.filter((template) => !continues(template)),
    continuations: templates.filter(continues),
    attributes: new Set(all.flatMap(({ attributes = [] }) => attributes.map(({ name }) => name))),
  };
});

/** The value with which `rest` begins; empty if there is none. @param {string} rest @param {Slot} slot */
function valueOf(rest, { format, after }) {
  if (format === "word" || format === "detail") return after ? rest.split(after)[0] : rest;
  // The template's next word would otherwise continue a list of names.
  const candidate = /^, \w/.test(after) ? rest.split(after)[0] : rest;
  const [value = ""] = (PATTERNS[format] ?? NUMBER).exec(candidate) ?? [];
  return format === "attribute" && !grammar.value.attributes.has(value) ? "" : value;
}

/** The sentence that fills a placeholder, or a list of them if words follow it. @param {string} text @param {number} start @param {string} after @param {Template[]} outer */
function listAt(text, start, after, outer) {
  /** @type {Part[]} */
  const parts = [];
  let sentence = sentenceAt(text, start, outer);
  while (sentence) {
    parts.push(sentence);
    if (text.startsWith(after, sentence.end)) return { parts, end: sentence.end };
    parts.push(", ");
    sentence = text.startsWith(", ", sentence.end) ? sentenceAt(text, sentence.end + 2, outer) : null;
  }
  return null;
}

/**
 * @param {string} text @param {number} start @param {Template} template @param {Template[]} outer Those that it is nested in.
 * @param {Sentence} [first] Fills the first placeholder.
 * @returns {Sentence | null}
 */
function match(text, start, template, outer, first) {
  if (!text.startsWith(template.before, start) || outer.includes(template)) return null;
  /** @type {Sentence} */
  const sentence = { template, values: {}, nested: {}, end: start + template.before.length };
  for (const [index, slot] of template.slots.entries()) {
    if (slot.format === "text") {
      const list = first && index === 0 ? { parts: [first], end: first.end } : listAt(text, sentence.end, slot.after, [...outer, template]);
      if (!list) return null;
      sentence.nested[slot.name] = list.parts;
      sentence.end = list.end;
    } else {
      const value = valueOf(text.slice(sentence.end), slot);
      if (!value) return null;
      sentence.values[slot.name] = value;
      sentence.end += value.length;
    }
    if (!text.startsWith(slot.after, sentence.end)) return null;
    sentence.end += slot.after.length;
  }
  return sentence;
}

/** The longest sentence at `start`; among equals, that with the most fixed words. @param {string} text @param {number} start @param {Template[]} outer */
function sentenceAt(text, start, outer) {
  if (outer.length > DEPTH_MAX) return null;
  /** @type {(templates: Template[], first?: Sentence) => Sentence | undefined} */
  const longest = (templates, first) => templates.flatMap((template) => match(text, start, template, outer, first) ?? []).sort((one, other) => other.end - one.end)[0];
  let sentence = null;
  let longer = longest(grammar.value.beginnings);
  while (longer) {
    sentence = longer;
    longer = longest(grammar.value.continuations, sentence);
  }
  return sentence;
}

/** The sentences of a text, which commas or semicolons separate. @param {string} text @returns {Part[]} */
export function recognise(text) {
  const parts = [];
  let rest = text;
  while (rest) {
    const sentence = sentenceAt(rest, 0, []);
    const isWhole = sentence && (sentence.end === rest.length || SEPARATOR.test(rest.slice(sentence.end)));
    const words = SEPARATOR.exec(rest)?.[0] ?? rest.split(/[,;] /, 1)[0];
    parts.push(isWhole ? sentence : words);
    rest = rest.slice(isWhole ? sentence.end : words.length);
  }
  return parts;
}

/** The sentences among `parts`, each followed by those within it. @param {Part[]} parts @returns {Sentence[]} */
export function allIn(parts) {
  return parts.flatMap((part) => (typeof part === "string" ? [] : [part, ...Object.values(part.nested).flatMap(allIn)]));
}

/** The value of a placeholder with the format `name`, such as "a, b and 7 more". @param {string} value */
export function listOf(value) {
  const [, names = "", more = ""] = NAMES.exec(value) ?? [];
  return { ids: names.split(", "), more };
}

/** The twins that sentences name, with or without their district. @param {Sentence[]} sentences */
export function namesOfTwins(sentences) {
  return sentences.flatMap(({ template, values }) => template.slots.flatMap(({ name, format }) => (format === "name" ? listOf(values[name]).ids : [])));
}
