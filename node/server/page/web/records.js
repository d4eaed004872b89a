// Finds the records of a kind in the map's stream, which has them all. A list would have to look at every device.
import { GONE, city } from "./city.js";
import { full } from "./words.js";

/** Of the records that are closed, so many are read. */
export const CLOSED_MAX = 500;

/** Their full names outside of drill districts, the newest first: all open ones, then the newest closed ones. @param {string} wanted a kind */
export function recordNames(wanted, closedMax = CLOSED_MAX) {
  const { count, inDrill, kind, kinds, names, state } = city.value;
  const own = kinds.indexOf(wanted);
  const [open, closed] = /** @type {string[][]} */ ([[], []]);
  for (let device = count - 1; own >= 0 && device >= 0; device -= 1) {
    if (kind[device] === own && !inDrill[device]) (state[device] === GONE ? closed : open).push(full(names[device]));
  }
  return [...open, ...closed.slice(0, closedMax)];
}
