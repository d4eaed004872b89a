// Icons, in the document and on a canvas. `check/vendor/icons.txt` lists those that exist.
import { ICONS } from "../vendor/icons.js";
import { html } from "../vendor/preact.js";

/** Icons are lines of width 2 in a square of this size. */
const SIDE = 24;

/** @param {string} name */
function pathData(name) {
  if (!ICONS[name]) console.error(`The icon "${name}" is not in check/vendor/icons.txt.`);
  return ICONS[name] ?? "";
}

/** A decoration in the colour of the text. Screen readers skip it. @param {{name: string, size?: number, tone?: Tone}} props */
export function Icon({ name, size = 16, tone }) {
  return html`<svg class="icon" data-tone=${tone} width=${size} height=${size} viewBox="0 0 ${SIDE} ${SIDE}" aria-hidden="true"><path d=${pathData(name)} /></svg>`;
}

/** @type {Map<string, Path2D>} */
const paths = new Map();

/** Draws an icon around a point. @param {CanvasRenderingContext2D} context @param {string} name @param {{x: number, y: number, size: number, colour: string}} how */
export function drawIcon(context, name, { x, y, size, colour }) {
  const path = paths.get(name) ?? new Path2D(pathData(name));
  paths.set(name, path);
  context.save();
  context.translate(x - size / 2, y - size / 2);
  context.scale(size / SIDE, size / SIDE);
  Object.assign(context, { strokeStyle: colour, lineWidth: 2, lineCap: "round", lineJoin: "round" });
  context.stroke(path);
  context.restore();
}
