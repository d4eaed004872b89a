// The picture below everything else: water, blocks, parks, streets and their names. It is drawn only when the view has left it.
import { streets } from "../streets.js";
import { palette } from "./palette.js";
import { hasFont } from "./symbols.js";

/** @typedef {import("../streets.js").Line} Line @typedef {import("./painter.js").Viewport} Viewport @typedef {CanvasRenderingContext2D} Context */

/** The picture is larger than the view by this share on each side. */
const MARGIN = 0.5;
/** Streets have names from this scale on. */
const NAMES_METRES_PER_PIXEL = 1.3;

export class Ground {
  constructor() {
    this.canvas = document.createElement("canvas");
    /** What `canvas` shows. @type {{view: Viewport, contents: unknown[]} | undefined} */
    this.drawn = undefined;
  }

  /** @param {Context} context @param {Viewport} view @param {boolean} isMoving */
  paint(context, view, isMoving) {
    if (streets.value.length === 0) return;
    const contents = [palette(), streets.value, hasFont.value, view.width, view.height];
    if (!this.drawn || contents.some((one, index) => one !== this.drawn?.contents[index]) || !fits(this.drawn.view, view, isMoving)) {
      const [across, down] = [view.width, view.height].map((side) => Math.round(side * MARGIN));
      const { left, top, resolution } = view;
      const wider = { ...view, left: left - across * resolution, top: top + down * resolution, width: view.width + 2 * across, height: view.height + 2 * down };
      this.drawn = { view: wider, contents };
      Object.assign(this.canvas, { width: wider.width, height: wider.height });
      draw(/** @type {Context} */ (this.canvas.getContext("2d", { alpha: false })), wider);
    }
    const { left, top, resolution, width, height } = this.drawn.view;
    const scale = resolution / view.resolution;
    // Whole pixels are copied much faster.
    context.drawImage(this.canvas, Math.round((left - view.left) / view.resolution), Math.round((view.top - top) / view.resolution), width * scale, height * scale);
  }
}

/** During a zoom, the old picture is scaled. @param {Viewport} drawn @param {Viewport} view @param {boolean} isMoving */
function fits(drawn, view, isMoving) {
  if (drawn.resolution !== view.resolution) return isMoving;
  const across = (view.left - drawn.left) / view.resolution;
  const down = (drawn.top - view.top) / view.resolution;
  return across >= 0 && down >= 0 && across + view.width <= drawn.width && down + view.height <= drawn.height;
}

/** Adds a line to the path. @param {Context} context @param {ArrayLike<number>} points @param {Viewport} view */
export function trace(context, points, { left, top, resolution }) {
  for (let place = 0; place < points.length; place += 2) {
    const across = (points[place] - left) / resolution;
    const down = (top - points[place + 1]) / resolution;
    if (place === 0) context.moveTo(across, down);
    else context.lineTo(across, down);
  }
}

/** @param {Context} context @param {Viewport} view */
function draw(context, view) {
  const { left, top, resolution, width, height, ratio, metresPerPixel } = view;
  const colours = palette();
  context.fillStyle = colours.land;
  context.fillRect(0, 0, width, height);
  const right = left + width * resolution;
  const bottom = top - height * resolution;
  const inView = streets.value.filter(({ box }) => box[0] <= right && box[2] >= left && box[1] <= top && box[3] >= bottom);
  const size = (/** @type {Line} */ { box }) => (box[2] - box[0]) * (box[3] - box[1]);
  // The largest first, so that a pier lies on the sea, and a lake in its park.
  for (const { points, area } of inView.filter((line) => line.area && size(line) > resolution ** 2).sort((one, other) => size(other) - size(one))) {
    context.beginPath();
    trace(context, points, view);
    context.fillStyle = colours[area ?? "blocks"];
    context.fill();
  }
  const roads = inView.filter(({ area }) => !area);
  const stroke = (/** @type {boolean} */ isMain, /** @type {string} */ colour, /** @type {number} */ metres) => {
    context.beginPath();
    for (const road of roads.filter((one) => one.isMain === isMain)) trace(context, road.points, view);
    const pixels = Math.max(isMain ? 2 : 1, metres / Math.max(metresPerPixel, 0.4));
    Object.assign(context, { lineCap: "round", lineJoin: "round", strokeStyle: colour, lineWidth: pixels * ratio });
    context.stroke();
  };
  // Verges set the blocks apart. From afar they would only blur the streets.
  if (metresPerPixel < NAMES_METRES_PER_PIXEL) {
    stroke(false, colours.land, 14);
    stroke(true, colours.land, 20);
  }
  stroke(false, colours.roads, 7);
  stroke(true, colours.mainRoads, 12);
  if (metresPerPixel < NAMES_METRES_PER_PIXEL) writeNames(context, roads, view);
}

/** Writes each street's name once, at the piece that is nearest to the middle of the view. @param {Context} context @param {Line[]} roads @param {Viewport} view */
function writeNames(context, roads, { left, top, resolution, width, height, ratio, metresPerPixel }) {
  /** @type {Map<string, {away: number, x: number, y: number, angle: number}>} */
  const best = new Map();
  for (const { points, name } of roads) {
    if (!name || points.length < 4) continue;
    const first = 2 * Math.floor((points.length - 2) / 4);
    const [fromX, fromY, toX, toY] = points.subarray(first, first + 4);
    const x = ((fromX + toX) / 2 - left) / resolution;
    const y = (top - (fromY + toY) / 2) / resolution;
    const away = Math.hypot(x - width / 2, y - height / 2);
    if (away < (best.get(name)?.away ?? Infinity)) best.set(name, { away, x, y, angle: Math.atan((fromY - toY) / (toX - fromX)) });
  }
  Object.assign(context, { font: "500 12px Inter, system-ui, sans-serif", textAlign: "center", lineWidth: 3, strokeStyle: palette().land, fillStyle: palette().quiet });
  /** @type {{x: number, y: number}[]} */
  const written = [];
  // A name stands on its street once that is wide enough.
  const baseline = metresPerPixel < 0.6 ? 4 : -12;
  for (const [name, { x, y, angle }] of best) {
    if (written.some((other) => Math.hypot(other.x - x, other.y - y) < 70 * ratio)) continue;
    written.push({ x, y });
    context.setTransform(ratio, 0, 0, ratio, x, y);
    context.rotate(angle);
    context.strokeText(name, 0, baseline);
    context.fillText(name, 0, baseline);
  }
}
