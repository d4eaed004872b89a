// Keeps the icons and labels of one frame from covering each other. Pure.

/** @typedef {{width: number, height: number}} Size In pixels. */

/** Bounds the cost of a frame. Further symbols may be covered. */
export const BOXES_MAX = 300;
/** The moves that a symbol tries, in its own heights. */
const SHIFTS = [0, 0.5, -0.5, 1.1, -1.1, 1.6, -1.6];
/** Sprites have a margin and round corners, so they may overlap a little. */
const SOLID_SHARE = 0.9;

export class Space {
  /** @param {number} resolution Units of the map for a pixel. */
  constructor(resolution) {
    this.resolution = resolution;
    /** @type {(Size & {x: number, y: number})[]} */
    this.boxes = [];
  }

  /** @param {number[]} point @param {Size} size */
  take([x, y], { width, height }) {
    if (this.boxes.length < BOXES_MAX) this.boxes.push({ x, y, width, height });
  }

  /** Takes and returns a free place at a point, or just above or below it. @param {number[]} point @param {Size} size */
  takeNear([x, y], { width, height }) {
    const scale = (SOLID_SHARE * this.resolution) / 2;
    const column = this.boxes.filter((box) => Math.abs(box.x - x) < (box.width + width) * scale);
    const places = SHIFTS.map((shift) => [x, y + shift * height * this.resolution]);
    const free = places.find(([, tried]) => column.every((box) => Math.abs(box.y - tried) >= (box.height + height) * scale));
    if (free) this.take(free, { width, height });
    return free;
  }
}
