// A length of time as people type it, in English or Danish: "45 min", "2 h 30 min", "1,5 time", "half an hour".
import { InputError } from "../parse.js";
import { html, useState } from "../vendor/preact.js";
import { exactDuration, t } from "../words.js";
import { Chips } from "./choices.js";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
/** How long a command holds its values if its kind names no time. */
export const HOLD_DEFAULT_MS = 4 * HOUR_MS;

/** @type {[RegExp, number][]} */
const UNITS = [
  [/^(s|secs?|seconds?|sek|sekund|sekunder)$/, 1000],
  [/^(m|mins?|minutes?|minut|minutter)$/, MINUTE_MS],
  [/^(kvarter)$/, 15 * MINUTE_MS],
  [/^(h|hrs?|hours?|t|timer?)$/, HOUR_MS],
  [/^(d|days?|dage?|døgn)$/, DAY_MS],
  [/^(w|weeks?|uger?)$/, 7 * DAY_MS],
];

/** @type {[RegExp, string][]} */
const SPELLINGS = [
  [/\b(half an?|en halv|et halvt)\b/g, "0.5"],
  [/\bhalvand(en|et)\b/g, "1.5"],
  [/\b(an?|one|en|et)\b/g, "1"],
  [/\b(and|og)\b|[,.](?!\d)/g, " "],
];

/** Three decimals are refused, since 1,500 may be a thousand times as much. */
const PART = /(\d+(?:[.,]\d{1,2})?)\s*([a-zø]+)\s*/gy;

/** Milliseconds, above 0. @param {string} typed @param {string} label The field's name in messages. @throws {InputError} */
export function parseDuration(typed, label) {
  const text = SPELLINGS.reduce((done, [words, digits]) => done.replace(words, digits), typed.toLowerCase()).trim();
  const parts = [...text.matchAll(PART)];
  const isAllRead = parts.map(([part]) => part).join("") === text;
  const lengths = parts.map(([, amount, unit]) => Number(amount.replace(",", ".")) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? NaN));
  const ms = Math.round(lengths.reduce((sum, length) => sum + length, 0));
  if (!isAllRead || !Number.isSafeInteger(ms) || ms === 0) throw new InputError(`${label}: ${t().forms.notA(typed.trim(), t().forms.expected.duration)}`);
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
    <label class="field">${label} <input name=${name} size="18" autocomplete="off" required=${!emptyTitle} placeholder=${t().forms.durationHint} value=${text}
      onInput=${(/** @type {any} */ event) => setText(event.target.value)} /></label>
    <${Chips} label=${t().forms.commonDurations} choices=${choices} chosen=${text} onChoose=${setText} />
  </div>`;
}
