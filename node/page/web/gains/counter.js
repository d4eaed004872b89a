// How one counter of a service changed in each period, by the rules of `node/cli/src/report/counters.rs`.
//
// History is searched once. While the service reports in the same period, its twin gives the rest.
import { read } from "../api.js";
import { DAY_MS } from "../parts/duration.js";
import { reportedOf } from "../services.js";
import { plainValue } from "../words.js";
import { periodOf } from "./calendar.js";

/**
 * @typedef {import("../types.js").Twin} Twin
 * @typedef {{changes: number[], warnings: string[], firstMs: number | null}} Counter `firstMs`: when history begins.
 * @typedef {Counter & {period: number, searchedMs: number, last: {total: number, ms: number} | null}} Search
 *   `period`: of the twin's value at the time of the search.
 */

/** Nodes allow a person 50 searches a second by default, and 100 at once. The rest of the page needs some of that. */
const SEARCH_EVERY_MS = 30;
const BURST_SEARCHES = 70;
const AGAIN_AFTER_MS = 15_000;

/** By span, twin and counter. @type {Map<string, Search>} */
const searches = new Map();
/** A page that stays open for months forgets its old days. */
const SEARCHES_MAX = 50_000;

/** When the latest search could begin, by `performance.now()`. */
let turnMs = -Infinity;

async function waitForTurn() {
  const nowMs = performance.now();
  turnMs = Math.max(turnMs, nowMs - BURST_SEARCHES * SEARCH_EVERY_MS) + SEARCH_EVERY_MS;
  if (turnMs > nowMs) await new Promise((resolve) => setTimeout(resolve, turnMs - nowMs));
}

/** @param {Twin} twin @param {string} attribute @param {number[]} borders @param {AbortSignal} signal @returns {Promise<Counter | null>} */
export async function readCounter(twin, attribute, borders, signal) {
  const reported = reportedOf(twin, attribute);
  const observedMs = Date.parse(reported?.observeTime ?? "");
  if (!reported || (observedMs < borders[0] && Date.parse(twin.registerTime ?? "") < borders[0])) return null;
  const period = periodOf(borders, observedMs);
  const key = [borders[0], borders.length, twin.device.name, twin.registerTime, attribute].join();
  let found = searches.get(key);
  // History has a first value a moment after the twin, and a replica may catch up.
  const isDoubtful = found && ((period >= 0 && !found.last) || found.warnings.length > 0);
  if (!found || found.period !== period || (isDoubtful && Date.now() - found.searchedMs > AGAIN_AFTER_MS)) {
    await waitForTurn();
    found = { ...(await search(twin, attribute, borders, signal)), period, searchedMs: Date.now() };
    if (searches.size >= SEARCHES_MAX) searches.clear();
    searches.set(key, found);
  }
  const { changes, last } = found;
  if (period < 0 || !last || observedMs < last.ms) return found;
  return { ...found, changes: changes.with(period, changes[period] + Number(plainValue(reported.value)) - last.total) };
}

/** @param {Twin} twin @param {string} attribute @param {number[]} borders @param {AbortSignal} signal */
async function search(twin, attribute, borders, signal) {
  const borderTimes = borders.map((ms) => new Date(ms).toISOString());
  const history = await read("TwinService/GetTwinHistory", { name: twin.device.name, attribute, borderTimes }, signal);
  const points = /** @type {any[]} */ (history.points ?? []).filter((point) => Number(point.count) > 0);
  const changes = borders.slice(1).map(() => 0);
  for (const [index, point] of points.entries()) {
    const isFirstEver = index === 0 && (await beginsLife(history, point, twin, attribute, signal));
    changes[periodOf(borders, Date.parse(point.beginTime))] = isFirstEver ? Number(plainValue(point.value)) : (point.increase ?? 0);
  }
  const last = points.at(-1) ?? history.initial;
  return {
    changes,
    warnings: history.warnings ?? [],
    firstMs: history.firstTime ? Date.parse(history.firstTime) : null,
    last: last ? { total: Number(plainValue(last.value)), ms: Date.parse(last.time) } : null,
  };
}

/**
 * History counts from the first value that it has. If that is the first of the twin, it is itself a gain.
 * @param {any} history @param {any} point @param {Twin} twin @param {string} attribute @param {AbortSignal} signal
 */
async function beginsLife(history, point, twin, attribute, signal) {
  const registeredMs = Date.parse(twin.registerTime ?? "");
  const coversLife = Date.parse(history.firstTime) - registeredMs <= DAY_MS && Date.now() - registeredMs < Number(history.retentionDays) * DAY_MS;
  if (history.initial || !coversLife || plainValue(point.value) === point.increase) return false;
  if (Date.parse(point.time) >= registeredMs) return true;
  // A value from before the registration is simulated or replayed, or else it is of a retired twin.
  const request = { name: twin.device.name, attribute, beginTime: point.beginTime, pointsMax: 1 };
  const { events = [] } = await read("TwinService/GetTwinHistory", request, signal);
  return !events.some((/** @type {{event: string}} */ one) => one.event === "retired");
}
