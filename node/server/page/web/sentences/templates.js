// The texts that the cluster stores, as templates from the `texts` of kinds and their values. `../sentences.js` writes them for people.
import { kinds } from "../parts.js";
import { computed } from "../vendor/preact.js";
import { LOCAL_TAG, speaksLocal, translated } from "../words.js";
import { recognised } from "./recognised.js";

/**
 * @typedef {{name: string, format: string, after: string}} Slot A placeholder, and the words up to the next one.
 * @typedef {{kind: string, code: string, title: Title, before: string, slots: Slot[]}} Template
 * @typedef {{template: Template, values: Record<string, string>, details: Record<string, import("./recognised.js").TextArgument>, nested: Record<string, Part[]>}} Sentence
 * @typedef {Sentence | string} Part A string is a separator, or words that no template fits.
 */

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

/** @param {Kind} kind @returns {Template[]} */
function templatesOf({ name, texts = {}, inputs = [] }) {
  const own = Object.entries(texts).map(([code, { title = {} }]) => ({ kind: name, code, title, ...split(storedEnglish(title)) }));
  // A problem quotes `without`, but not its full stop.
  const unstopped = (/** @type {string} */ text) => text.replace(/\.+$/, "");
  const quoted = inputs.map(({ without = "", withoutIn }, index) => {
    const title = Object.fromEntries(Object.entries({ en: without, ...withoutIn }).map(([language, text]) => [language, unstopped(text)]));
    return { kind: name, code: `without.${index}`, title, before: unstopped(without), slots: [] };
  });
  return [...own, ...quoted];
}

/** By kind and code. */
const templates = computed(() => new Map([...kinds.value.values()].flatMap(templatesOf).map((one) => [`${one.kind} ${one.code}`, one])));

/** As `with_one_task` in `node/shared/records`: the work that a playbook orders, in one language. @param {Sentence} sentence @returns {Sentence} */
function withOneTask(sentence) {
  const { kind, code } = sentence.template;
  const template = templates.value.get("operations ordered");
  if (!template || kind !== "operations" || !["ordered", "ordered_in_both"].includes(code)) return sentence;
  const { work, english: en = work, danish: da } = sentence.values;
  if (LOCAL_TAG === "da" && !declared("playbook", en)) return sentence;
  return { ...sentence, template, values: { ...sentence.values, work: ofPair("playbook", { en, da }) } };
}

/** @param {import("./recognised.js").TextPart} part @returns {Part} */
function withTemplate({ text = "", kind, code, arguments: details = {} }) {
  const template = templates.value.get(`${kind} ${code}`);
  // The page reads the kinds less often than they may change.
  if (!template || template.slots.some(({ name }) => !details[name])) return text;
  const values = Object.fromEntries(Object.entries(details).map(([name, { value = "" }]) => [name, value]));
  const nested = Object.fromEntries(Object.entries(details).map(([name, { parts = [] }]) => [name, parts.map(withTemplate)]));
  return withOneTask({ template, values, details, nested });
}

/** The sentences of a text, and what stands between them. `null` until a node has answered. @param {string} text */
export function partsOf(text) {
  return recognised(text)?.map(withTemplate) ?? null;
}

/** The sentences among `parts`, each followed by those within it. @param {Part[]} parts @returns {Sentence[]} */
export function allIn(parts) {
  return parts.flatMap((part) => (typeof part === "string" ? [] : [part, ...Object.values(part.nested).flatMap(allIn)]));
}

/** The twins that sentences name, with or without their district. @param {Sentence[]} sentences */
export function namesOfTwins(sentences) {
  return sentences.flatMap(({ template, details }) => template.slots.flatMap(({ name, format }) => (format === "name" ? (details[name].names ?? []) : [])));
}
