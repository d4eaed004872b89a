// The colours of the map, for a canvas.
import { colour, scheme } from "../theme.js";

/** From `style/base.css`. */
const SHARED = /** @type {const} */ (["ground", "panel", "edge", "ink", "quiet", "accent", "strong", "good", "warning", "alarm", "blocks", "roads", "water", "park"]);

const OWN = {
  dark: { land: "#0d131b", mainRoads: "#3a4e62", buildings: "#1e2936", glow: "#ffb84d", lit: "#ffe2a8", unlit: "#55637a", speck: "#3d4b5c", main: "#3fb6d9" },
  light: { land: "#eef1f4", mainRoads: "#ffffff", buildings: "#cdd5de", glow: "#ffb020", lit: "#c97a00", unlit: "#8f9bab", speck: "#b3bdc9", main: "#1689b5" },
};

/** Fills of marks, which are the same on both grounds. */
const FILLS = { yellow: "#fcb606", red: "#c9352b", green: "#18794e", white: "#ffffff", black: "#16202b" };

/** @typedef {ReturnType<typeof readPalette>} Palette */
/** @typedef {keyof Palette} Colour */

function readPalette() {
  const shared = /** @type {Record<(typeof SHARED)[number], string>} */ (Object.fromEntries(SHARED.map((name) => [name, colour(name)])));
  return { ...shared, ...OWN[scheme.value], ...FILLS };
}

/** @type {{dark?: Palette, light?: Palette}} */
const palettes = {};

/** The same object while the scheme stays. */
export function palette() {
  return (palettes[scheme.value] ??= readPalette());
}

/** Red, green and blue. @param {string} hex `#rrggbb` */
export function channels(hex) {
  return [1, 3, 5].map((place) => parseInt(hex.slice(place, place + 2), 16));
}

/** @param {string} from @param {string} to @param {number} share of the way, from 0 to 1 */
export function mix(from, to, share) {
  const target = channels(to);
  const mixed = channels(from).map((part, index) => Math.round(part + (target[index] - part) * share));
  return `#${mixed.map((part) => part.toString(16).padStart(2, "0")).join("")}`;
}
