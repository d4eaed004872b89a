// The page's language, and its texts. They are in `node/locales`, where each id begins with `page-`; here it is left out.
//
// `check/texts.js` declares the ids and their variables for the compiler. `words.js` writes numbers, times and titles.
import CATALOGUES from "./catalogues.js";
import { FluentBundle, FluentNumber, FluentResource } from "./vendor/fluent.js";
import { computed, signal } from "./vendor/preact.js";

/** @typedef {Record<string, string | number>} Variables */
/**
 * The endings of the ids that begin with a group: those of `view` are `today`, `alarms` and so on.
 * @template {string} Group
 * @typedef {{[Id in keyof PageTexts]: Id extends `${Group}-${infer Ending}` ? Ending : never}[keyof PageTexts]} Member
 */

const CHOSEN = "kvarter-language";

/** The value of a variable that `withElement` replaces. */
export const ELEMENT = "\ufffc";

/** It is written as the page's language writes numbers, also in an English text that stands in for a missing one. */
class Amount extends FluentNumber {
  toString() {
    return this.value.toLocaleString(locale());
  }
}

/** `undefined` if the message is missing or faulty. @param {FluentBundle} bundle @param {string} id @param {Variables} [variables] */
function format(bundle, id, variables = {}) {
  const pattern = bundle.getMessage(id)?.value;
  if (!pattern) return undefined;
  const values = Object.entries(variables).map(([name, value]) => [name, typeof value === "number" ? new Amount(value) : value]);
  /** @type {Error[]} */
  const errors = [];
  const text = bundle.formatPattern(pattern, Object.fromEntries(values), errors);
  return errors.length === 0 ? text : undefined;
}

/** Whether the browser knows how a locale writes numbers and dates. */
function isSupported(tag = "") {
  try {
    return Intl.DateTimeFormat.supportedLocalesOf(tag).length > 0;
  } catch {
    return false;
  }
}

/** @param {typeof CATALOGUES[number]} catalogue @param {boolean} allowOverrides Whether the town's texts replace the built-in ones. */
function languageOf({ tag, name, files }, allowOverrides) {
  const bundle = new FluentBundle(tag, { useIsolating: false });
  for (const file of files) bundle.addResource(new FluentResource(file), { allowOverrides });
  const known = [format(bundle, "format-locale"), tag].find(isSupported) ?? "en-GB";
  // Plurals follow the tag, as they do in the portal, if the browser knows it.
  bundle.locales.push(known);
  // Fields take only these digits.
  return { tag, name, bundle, locale: new Intl.Locale(known, { numberingSystem: "latn" }).toString() };
}

/** English is first. */
export const LANGUAGES = CATALOGUES.map((catalogue) => languageOf(catalogue, true));
const [ENGLISH] = LANGUAGES;
const BUILT_IN_ENGLISH = languageOf(CATALOGUES[0], false);

/** The language that staff write beside English, in the attributes that end in `Da`. */
export const LOCAL_TAG = CATALOGUES.find(({ isLocal }) => isLocal)?.tag ?? "da";

const firstPart = (/** @type {string} */ tag) => tag.toLowerCase().split("-")[0];

/** The language with this tag, or else one with the same first part: `da-DK` finds `da`. @param {string} wanted */
function find(wanted) {
  return LANGUAGES.find(({ tag }) => tag.toLowerCase() === wanted.toLowerCase()) ?? LANGUAGES.find(({ tag }) => firstPart(tag) === firstPart(wanted));
}

const preferred = [window.localStorage.getItem(CHOSEN) ?? "", ...navigator.languages].map(find);
const current = signal(preferred.find(Boolean) ?? ENGLISH);

/** The tag of the page's language. */
export const language = computed(() => current.value.tag);
export const speaksLocal = computed(() => firstPart(language.value) === firstPart(LOCAL_TAG));

/** @param {string} tag */
export function speak(tag) {
  window.localStorage.setItem(CHOSEN, tag);
  current.value = find(tag) ?? ENGLISH;
}

/** For `Intl`. */
export function locale() {
  return current.value.locale;
}

export function decimalSign() {
  return (0.5).toLocaleString(locale()).replace(/\d/g, "");
}

/** A text that only some roles, systems or metrics have. The compiler checks nothing here. @param {string} id @param {Variables} [variables] */
export function optionalText(id, variables) {
  const textIn = (/** @type {typeof ENGLISH} */ { bundle }) => format(bundle, `page-${id}`, variables);
  return textIn(current.value) ?? textIn(ENGLISH) ?? textIn(BUILT_IN_ENGLISH);
}

/**
 * A text, such as `t("more", { count: 3 })`. A number selects the plural and gets separators, so pass ids and years as texts.
 * @template {keyof PageTexts} Id @param {Id} id @param {PageTexts[Id]} variables
 */
export function t(id, ...variables) {
  return optionalText(id, ...variables) ?? id;
}

/** Choices with the titles `{group}-{id}`. @template {string} Group @param {Group} group @param {Member<Group>[]} ids */
export function titled(group, ids) {
  return ids.map((id) => ({ id, title: optionalText(`${group}-${id}`) ?? id }));
}

/** A text with an element, such as a link, in the place of `ELEMENT`. @param {string} text @param {unknown} element */
export function withElement(text, element) {
  return text.split(ELEMENT).map((words, index) => [index > 0 && element, words]);
}

/** By tag, without the languages that lack it. @param {string} id @returns {Record<string, string>} */
export function inAllLanguages(id) {
  const texts = LANGUAGES.map(({ tag, bundle }) => [tag, format(bundle, `page-${id}`)]);
  return Object.fromEntries(texts.filter(([, text]) => text));
}

/**
 * The words that a text lists for people to type: first those of the page's language, then the English ones.
 * People of any language use the English page, so it takes the words of all.
 * @param {string} id
 */
export function vocabulary(id) {
  const understood = current.value === ENGLISH ? LANGUAGES : [current.value, ENGLISH];
  const lists = understood.map(({ bundle }) => format(bundle, `page-${id}`) ?? "");
  return lists.map((list) => list.toLowerCase().split(",").map((word) => word.trim()).filter(Boolean));
}
