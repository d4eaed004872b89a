// The town's clock. Every time on the page is shown and typed in its zone, wherever the browser is.
//
// A wall time is what that clock shows, in milliseconds since 1970 as if it were UTC. All its days have 24 hours.
import { signal } from "./vendor/preact.js";

const DAY_MS = 86_400_000;

/** An IANA name. The frame sets it before it shows a view, unless the cluster does not answer. */
export const timeZone = signal(new Intl.DateTimeFormat().resolvedOptions().timeZone);

/** Making a format takes much longer than using it. @type {Map<string, Intl.DateTimeFormat>} */
const formats = new Map();

/** Empty if there is no such time. @param {number} ms @param {string} locale @param {Intl.DateTimeFormatOptions} options */
export function formatTime(ms, locale, options, zone = timeZone.value) {
  const key = JSON.stringify([locale, options, zone]);
  const format = formats.get(key) ?? new Intl.DateTimeFormat(locale, { ...options, timeZone: zone });
  formats.set(key, format);
  return Number.isNaN(new Date(ms).getTime()) ? "" : format.format(ms);
}

/** How far the town's clock is ahead of UTC. @param {number} ms */
export function offsetMs(ms, zone = timeZone.value) {
  const [, sign, hours = 0, minutes = 0] = /GMT([-+−])(\d+):(\d+)/.exec(formatTime(ms, "en", { timeZoneName: "longOffset" }, zone)) ?? [];
  const sizeMs = (Number(hours) * 60 + Number(minutes)) * 60_000;
  return sign && sign !== "+" ? -sizeMs : sizeMs;
}

/** @param {number} ms */
export function toWall(ms, zone = timeZone.value) {
  return ms + offsetMs(ms, zone);
}

/** A time that a change of clocks repeats is the first of the two. One that it skips is moved on by the change. @param {number} wall */
export function fromWall(wall, zone = timeZone.value) {
  const candidates = [wall - DAY_MS, wall + DAY_MS].map((near) => wall - offsetMs(near, zone));
  return candidates.find((ms) => toWall(ms, zone) === wall) ?? candidates[0];
}

/** As `2026-12-01T14:00:00`; empty if there is no such time. @param {number} ms */
export function localTime(ms) {
  return new Date(toWall(ms)).toJSON()?.slice(0, 19) ?? "";
}

/** As `2026-12-01`. @param {number} ms */
export function dayOf(ms) {
  return localTime(ms).slice(0, 10);
}

/** The inverse of `localTime`; NaN if the clock never shows that. @param {string} text */
export function parseLocalTime(text) {
  const ms = fromWall(Date.parse(`${text}Z`));
  // Browsers move 30 February to March.
  return localTime(ms) === text ? ms : NaN;
}
