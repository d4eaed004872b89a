// Waiting, for the loops that keep the page up to date.
import { effect } from "./vendor/preact.js";

/** @param {number} ms */
export function pause(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Returns when a condition on signals is met, or after `maxMs`. @param {() => boolean} isMet @param {number} [maxMs] */
export async function until(isMet, maxMs) {
  let stop = () => {};
  await new Promise((resolve) => {
    stop = effect(() => void (isMet() && resolve(null)));
    if (maxMs) setTimeout(resolve, maxMs);
  });
  stop();
}

/** Returns at once, or when the browser shows the page's tab again. */
export async function untilVisible() {
  if (document.hidden) await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
}
