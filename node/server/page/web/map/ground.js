// The picture below everything else: water, blocks, parks, streets and their names. It is drawn only when the view has left it.
import { streets } from "../streets.js";
import { writeNames } from "./names.js";
import { palette } from "./palette.js";
import { hasFont } from "./symbols.js";

/** @typedef {import("../streets.js").Line} Line @typedef {import("./painter.js").Viewport} Viewport @typedef {CanvasRenderingContext2D} Context */

/** The picture is larger than the view by this share on each side. */
const MARGIN = 0.5;
/** Streets have verges from this scale on. */
const VERGES_METRES_PER_PIXEL = 1.3;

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
  if (metresPerPixel < VERGES_METRES_PER_PIXEL) {
    stroke(false, colours.land, 14);
    stroke(true, colours.land, 20);
  }
  stroke(false, colours.roads, 7);
  stroke(true, colours.mainRoads, 12);
  writeNames(context, roads, view);
}
