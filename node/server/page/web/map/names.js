// The names of streets, at any scale: main streets and long ones first, and as many as find room.
import { palette } from "./palette.js";

/**
 * @typedef {import("../streets.js").Line} Line @typedef {import("./painter.js").Viewport} Viewport
 * @typedef {{x: number, y: number, angle: number}} Spot In pixels of CSS.
 * @typedef {{name: string, isMain: boolean, length: number, spots: Spot[]}} Street `length` in pixels of CSS.
 */

/** Bound the work for a large town. */
const STREETS_MAX = 600;
const SPOTS_MAX = 6;
/** A name takes the squares of this side that it touches, and those beside them, pixels. */
const SQUARE = 16;
/** A street has its name if it is at least this share of the name's length. */
const LENGTH_SHARE_MIN = 0.8;

/** The pieces with one name, each with a spot at its middle. @param {Line[]} roads @param {Viewport} view */
function streetsOf(roads, { left, top, resolution, ratio }) {
  const pixel = resolution * ratio;
  /** @type {Map<string, Street>} */
  const streets = new Map();
  for (const { points, name, isMain = false } of roads) {
    if (!name || points.length < 4) continue;
    const street = streets.get(name) ?? { name, isMain, length: 0, spots: [] };
    streets.set(name, street);
    street.isMain ||= isMain;
    for (let place = 2; place < points.length; place += 2) street.length += Math.hypot(points[place] - points[place - 2], points[place + 1] - points[place - 1]) / pixel;
    const middle = 2 * Math.floor((points.length - 2) / 4);
    const [fromX, fromY, toX, toY] = points.subarray(middle, middle + 4);
    street.spots.push({ x: ((fromX + toX) / 2 - left) / pixel, y: (top - (fromY + toY) / 2) / pixel, angle: Math.atan((fromY - toY) / (toX - fromX)) || 0 });
  }
  return [...streets.values()].sort((one, other) => Number(other.isMain) - Number(one.isMain) || other.length - one.length);
}

/** The columns and rows of the squares below a name. @param {Spot} spot @param {number} length */
function squaresOf({ x, y, angle }, length) {
  const count = Math.ceil(length / SQUARE);
  return Array.from({ length: count + 1 }, (_, index) => {
    const along = (index / count - 0.5) * length;
    return [Math.floor((x + along * Math.cos(angle)) / SQUARE), Math.floor((y + along * Math.sin(angle)) / SQUARE)];
  });
}

/** Writes each street's name once, as near to the middle of the view as there is room. @param {CanvasRenderingContext2D} context @param {Line[]} roads @param {Viewport} view */
export function writeNames(context, roads, view) {
  const { width, height, ratio, metresPerPixel } = view;
  Object.assign(context, { font: "500 12px Inter, system-ui, sans-serif", textAlign: "center", lineWidth: 3, strokeStyle: palette().land, fillStyle: palette().quiet });
  const away = (/** @type {Spot} */ { x, y }) => Math.hypot(x - width / ratio / 2, y - height / ratio / 2);
  // A name stands on its street, unless the devices along a narrow one would hide it.
  const baseline = metresPerPixel < 0.6 || metresPerPixel > 1.3 ? 4 : -12;
  const taken = new Set();
  for (const { name, length, spots } of streetsOf(roads, view).slice(0, STREETS_MAX)) {
    const nameLength = context.measureText(name).width;
    if (length < LENGTH_SHARE_MIN * nameLength) continue;
    const nearest = spots.sort((one, other) => away(one) - away(other)).slice(0, SPOTS_MAX);
    const spot = nearest.find((one) => squaresOf(one, nameLength).every((square) => !taken.has(String(square))));
    if (!spot) continue;
    for (const [column, row] of squaresOf(spot, nameLength)) {
      for (const across of [-1, 0, 1]) for (const down of [-1, 0, 1]) taken.add(String([column + across, row + down]));
    }
    context.setTransform(ratio, 0, 0, ratio, spot.x * ratio, spot.y * ratio);
    context.rotate(spot.angle);
    context.strokeText(name, 0, baseline);
    context.fillText(name, 0, baseline);
  }
}
