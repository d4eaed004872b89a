// A text in English and in Danish. The compiler refuses one that lacks a language.

/** @template T */
class Both {
  /** @param {T} en @param {T} da */
  constructor(en, da) {
    this.en = en;
    this.da = da;
  }
}

/** @typedef {{[name: string]: Both<unknown> | Texts}} Texts */
/**
 * @template T
 * @typedef {T extends Both<infer Text> ? Text : {[Name in keyof T]: InLanguage<T[Name]>}} InLanguage
 */

/** A text, or a function that makes one. @template T @param {T} en @param {NoInfer<T>} da */
export function both(en, da) {
  return new Both(en, da);
}

/** @template {Texts} T @param {T} texts @param {"en" | "da"} language @returns {InLanguage<T>} */
export function inLanguage(texts, language) {
  /** @type {(text: Both<unknown> | Texts) => unknown} */
  const choose = (text) => (text instanceof Both ? text[language] : inLanguage(text, language));
  return /** @type {InLanguage<T>} */ (Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, choose(text)])));
}

/** @param {string} locale @returns {(count: number, one: string, many: string) => string} */
const counter = (locale) => (count, one, many) => `${count.toLocaleString(locale)} ${count === 1 ? one : many}`;

/** A number with its noun, such as "1,200 lamps". */
export const countEn = counter("en-GB");
export const countDa = counter("da-DK");
