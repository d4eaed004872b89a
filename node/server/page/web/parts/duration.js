// A length of time as people type it, with the words of the catalogues: "45 min", "2 h 30 min", "1,5 h", "half an hour".
import { InputError } from "../parse.js";
import { html, useState } from "../vendor/preact.js";
import { exactDuration, t, vocabulary } from "../words.js";
import { Chips } from "./choices.js";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
/** How long a command holds its values if its kind names no time. */
export const HOLD_DEFAULT_MS = 4 * HOUR_MS;

const UNITS_MS = { seconds: 1000, minutes: MINUTE_MS, quarters: 15 * MINUTE_MS, hours: HOUR_MS, days: DAY_MS, weeks: 7 * DAY_MS };
const SHOWN_UNITS = /** @type {const} */ (["seconds", "minutes", "hours", "days"]);

/** A phrase comes before the words in it. */
const SPELLINGS = { "one-and-a-half": "1.5", "half": "0.5", "one": "1", "and": "" };

/** Three decimals are refused, since 1,500 may be a thousand times as much. */
const PART = /(\d+(?:[.,]\d{1,2})?)\s*([\p{L}\p{M}]+)\s*/guy;

/** In lower case, with digits for numbers, and without punctuation. @param {string} typed */
function inDigits(typed) {
  let text = ` ${typed.toLowerCase().replace(/[,.](?!\d)/g, " ")} `;
  for (const [meaning, digits] of Object.entries(SPELLINGS)) {
    for (const words of vocabulary(`typed-${meaning}`).flat()) text = text.replaceAll(` ${words} `, ` ${digits} `);
  }
  return text.trim();
}

/** NaN if the word is no unit. The page's own language decides where a word has several meanings. @param {number} count @param {string} word */
function lengthMs(count, word) {
  const shown = SHOWN_UNITS.find((unit) => t(`duration-${unit}`, { count }).toLowerCase().replace(/[^\p{L}\p{M}]/gu, "") === word);
  if (shown) return count * UNITS_MS[shown];
  const meanings = Object.entries(UNITS_MS).map(([unit, ms]) => ({ ms, rank: vocabulary(`typed-${unit}`).findIndex((words) => words.includes(word)) }));
  const [best] = meanings.filter(({ rank }) => rank >= 0).sort((one, other) => one.rank - other.rank);
  return count * (best?.ms ?? NaN);
}

/** Milliseconds, above 0. @param {string} typed @param {string} label The field's name in messages. @throws {InputError} */
export function parseDuration(typed, label) {
  const text = inDigits(typed);
  const parts = [...text.matchAll(PART)];
  const isAllRead = parts.map(([part]) => part).join("") === text;
  const lengths = parts.map(([, amount, unit]) => lengthMs(Number(amount.replace(",", ".")), unit));
  const ms = Math.round(lengths.reduce((sum, length) => sum + length, 0));
  if (!isAllRead || !Number.isSafeInteger(ms) || ms === 0) throw new InputError(t("forms-not-duration", { label, typed: typed.trim() }));
  return ms;
}

/**
 * A field of a form, which `parseDuration` reads, with common durations one click away.
 * @param {{name: string, label: string, initialMs?: number, commonMs?: number[], emptyTitle?: string}} props
 *   With `emptyTitle`, such as "Until released", the field may be empty.
 */
export function DurationField({ name, label, initialMs, commonMs = [HOUR_MS, 4 * HOUR_MS, DAY_MS], emptyTitle }) {
  const [text, setText] = useState(initialMs ? exactDuration(initialMs) : "");
  const choices = commonMs.map(exactDuration).map((title) => ({ id: title, title }));
  if (emptyTitle) choices.push({ id: "", title: emptyTitle });
  return html`<div class="duration-field">
    <label class="field">${label} <input name=${name} size="18" autocomplete="off" required=${!emptyTitle} placeholder=${t("forms-duration-hint")} value=${text}
      onInput=${(/** @type {any} */ event) => setText(event.target.value)} /></label>
    <${Chips} label=${t("forms-common-durations")} choices=${choices} chosen=${text} onChoose=${setText} />
  </div>`;
}
