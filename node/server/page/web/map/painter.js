// Draws one frame of the map, and finds what is at a place in it. The cost of a frame is bounded: a kind with many twins in view loses its symbols.
import { ALARM, GONE, OUT_OF_SERVICE, SILENT_HOURS, WARNING, city } from "../city.js";
import { iconOf } from "../systems.js";
import { pointOf } from "./details.js";
import { Dots } from "./dots.js";
import { Ground, trace } from "./ground.js";
import { FAINT_MIN, ICONS_MAX, isIcon, lookOf } from "./looks.js";
import { palette } from "./palette.js";
import { BOXES_MAX, Space } from "./space.js";
import { spriteOf } from "./symbols.js";

/**
 * @typedef {import("./symbols.js").MapSymbol} MapSymbol @typedef {CanvasRenderingContext2D} Context
 * @typedef {{size: number[], pixelRatio: number, viewState: {center: number[], resolution: number}, viewHints: number[]}} Frame
 * @typedef {{left: number, top: number, resolution: number, width: number, height: number, ratio: number, metresPerPixel: number}} Viewport
 *   In pixels of the screen, of which `ratio` make one of CSS. Only `metresPerPixel` counts those of CSS.
 * @typedef {{symbol: MapSymbol, name?: string, at?: number[], isInert?: boolean}} Mark
 *   Without `at`, it follows the twin `name`. A click on it selects that twin, unless it `isInert`.
 * @typedef {object} Scene
 * @property {string[]} kinds Their twins have symbols.
 * @property {string[]} faintKinds Their twins are faint dots, unless the whole view has only a few.
 * @property {string[]} omitted Names of twins of these kinds that are left out.
 * @property {string} [selected] This twin always has its symbol.
 * @property {Map<string, Twin>} details
 * @property {import("./shapes.js").Shape[]} shapes
 * @property {Mark[]} labels Left out where they find no room.
 * @property {Mark[]} marks Above all else, the last on top.
 */

/** More small dots than this are written as pixels. */
const SPRITES_MAX = 2000;
const EARTH_RADIUS_M = 6_378_137;
/** How far beside a twin a click may be, pixels. */
const REACH = 14;
/** Alarms and symbols reach into the view from this far outside, pixels. */
const OVERHANG = 36;
/** A value stands this far above the mark of its alarm, which would hide it, pixels. */
const LIFT = 26;

export class Painter {
  constructor() {
    this.canvas = Object.assign(document.createElement("canvas"), { className: "city" });
    this.ground = new Ground();
    this.dots = new Dots();
    /** @type {Scene} */
    this.scene = { kinds: [], faintKinds: [], omitted: [], details: new Map(), shapes: [], labels: [], marks: [] };
    /** Room for the numbers of all devices. */
    this.room = new Uint32Array(0);
    /** The devices of the last frame that were dots, and those that had symbols. */
    this.small = new Uint32Array(0);
    /** @type {number[]} */
    this.large = [];
    /** Those of them that cover others, and where they were drawn. @type {{name: string, at: number[], symbol: MapSymbol}[]} */
    this.icons = [];
  }

  /** @param {Frame} frame */
  paint({ size, pixelRatio: ratio, viewState, viewHints }) {
    const [width, height] = size.map((side) => Math.round(side * ratio));
    if (this.canvas.width !== width || this.canvas.height !== height) Object.assign(this.canvas, { width, height });
    const [x, y] = viewState.center;
    const resolution = viewState.resolution / ratio;
    const metresPerPixel = viewState.resolution / Math.cosh(y / EARTH_RADIUS_M);
    const view = { left: x - (width / 2) * resolution, top: y + (height / 2) * resolution, resolution, width, height, ratio, metresPerPixel };
    const context = /** @type {Context} */ (this.canvas.getContext("2d", { alpha: false }));
    context.fillStyle = palette().land;
    context.fillRect(0, 0, width, height);
    this.ground.paint(context, view, viewHints[0] + viewHints[1] > 0);
    for (const shape of this.scene.shapes) paintShape(context, shape, view);
    this.sortDevices(view);
    const space = new Space(resolution);
    for (const { symbol, name = "", at = pointOf(name) } of this.scene.marks.slice(-BOXES_MAX / 2)) {
      if (at) space.take(at, spriteOf(symbol, ratio));
    }
    this.paintDevices(context, space, view);
    paintLabels(context, this.scene.labels, space, view);
    paintMarks(context, this.icons, view);
    paintMarks(context, this.scene.marks, view);
    return this.canvas;
  }

  /** Finds the devices in view, and which of them get symbols. @param {Viewport} view */
  sortDevices({ left, top, resolution, width, height, ratio }) {
    const { count, x, y, state, kind, kinds: names } = city.value;
    const { kinds, faintKinds } = this.scene;
    const isShown = Uint8Array.from(names, (name) => Number(kinds.includes(name) || faintKinds.includes(name)));
    if (this.room.length < count) this.room = new Uint32Array(x.length);
    const { room } = this;
    const edge = OVERHANG * ratio * resolution;
    const [west, east, south, north] = [left - edge, left + width * resolution + edge, top - height * resolution - edge, top + edge];
    const counts = new Uint32Array(names.length);
    let found = 0;
    for (let device = 0; device < count; device += 1) {
      // Also false without a place.
      if (!(x[device] >= west && x[device] < east && y[device] >= south && y[device] < north)) continue;
      if (state[device] === GONE || isShown[kind[device]] === 0) continue;
      counts[kind[device]] += 1;
      room[found] = device;
      found += 1;
    }
    const faintCount = names.reduce((sum, name, index) => sum + (faintKinds.includes(name) ? counts[index] : 0), 0);
    // A telephone has room for fewer icons.
    const iconsMax = Math.min(ICONS_MAX, (width * height) / ratio ** 2 / 16_000);
    const isLarge = Uint8Array.from(names, (name, index) => Number(faintKinds.includes(name) ? faintCount <= iconsMax : counts[index] <= (lookOf(name).max ?? iconsMax)));
    const omitted = new Set(this.scene.omitted.map((name) => city.value.numberOf(name)));
    const selected = this.scene.selected ? city.value.numberOf(this.scene.selected) : -1;
    this.large = [];
    let smallCount = 0;
    for (let place = 0; place < found; place += 1) {
      const device = room[place];
      if (isLarge[kind[device]] === 1 || device === selected || state[device] === WARNING || state[device] === ALARM) {
        if (!omitted.has(device)) this.large.push(device);
      } else {
        room[smallCount] = device;
        smallCount += 1;
      }
    }
    this.small = room.subarray(0, smallCount);
    // Numerous kinds lie below rare ones, and what needs a person is on top.
    const layers = names.map((name, index) => (lookOf(name).isOnTop ? 0 : -counts[index]));
    const layerOf = (/** @type {number} */ device) => (state[device] === WARNING || state[device] === ALARM ? state[device] : layers[kind[device]]);
    this.large.sort((one, other) => layerOf(one) - layerOf(other));
  }

  /** Draws the small symbols, and finds places for the icons. @param {Context} context @param {Space} space @param {Viewport} view */
  paintDevices(context, space, view) {
    const { x, y, state, level, kind, kinds, names } = city.value;
    const { metresPerPixel } = view;
    const radius = metresPerPixel < 1 ? 3.5 : 2.5;
    /** @type {(device: number) => MapSymbol} */
    const dot = (device) => (city.value.isSilent(device) || state[device] === OUT_OF_SERVICE || state[device] === SILENT_HOURS ? ["hollow", radius] : ["dot", "edge", radius]);
    if (this.small.length > SPRITES_MAX) {
      this.dots.paint(context, this.small, view);
    } else {
      const isFaint = kinds.map((name) => this.small.length > FAINT_MIN && this.scene.faintKinds.includes(name));
      for (const device of this.small) stamp(context, isFaint[kind[device]] ? ["dot", "speck", metresPerPixel < 1 ? 2.5 : 1] : dot(device), x[device], y[device], view);
    }
    const looks = kinds.map(lookOf);
    /** @type {(device: number) => MapSymbol} */
    const symbolOf = (device) => {
      const name = kinds[kind[device]];
      if (state[device] === ALARM) return ["alarm", iconOf(name)];
      if (state[device] === WARNING) return ["badge", iconOf(name), "yellow"];
      if (state[device] === OUT_OF_SERVICE) return ["silent", "wrench"];
      if (state[device] === SILENT_HOURS) return ["silent", "clock"];
      if (city.value.isSilent(device)) return isIcon(name) ? ["silent", iconOf(name)] : (looks[kind[device]].silent ?? dot(device));
      return looks[kind[device]].symbol({ kind: name, level: level[device], twin: this.scene.details.get(names[device]), metresPerPixel }) ?? dot(device);
    };
    const covers = kinds.map(isIcon);
    const marked = new Set(this.scene.marks.map(({ name }) => name));
    const alarmed = new Set(this.scene.marks.filter(({ symbol }) => ["alarm", "badge"].includes(symbol[0])).map(({ name }) => name));
    for (const device of this.large.filter((one) => !covers[kind[one]])) stamp(context, symbolOf(device), x[device], y[device], view);
    this.icons = [];
    const stays = (/** @type {number} */ device) => {
      const { isOnTop, isOnLine } = looks[kind[device]];
      return isOnTop || isOnLine || marked.has(names[device]) || state[device] === WARNING || state[device] === ALARM;
    };
    // Icons that must not move take their places first, then the others by importance. One without room becomes a dot.
    const icons = this.large.filter((one) => covers[kind[one]]).reverse();
    for (const device of [...icons.filter(stays), ...icons.filter((one) => !stays(one))]) {
      const symbol = symbolOf(device);
      const lift = symbol[0] === "pill" && alarmed.has(names[device]) ? LIFT * view.ratio * view.resolution : 0;
      const point = [x[device], y[device] + lift];
      const sprite = spriteOf(symbol, view.ratio);
      if (stays(device)) space.take(point, sprite);
      const at = stays(device) ? point : space.takeNear(point, sprite);
      if (at) this.icons.push({ name: names[device], at, symbol });
      else stamp(context, dot(device), x[device], y[device], view);
    }
    this.icons.reverse();
  }

  /** The twin that is seen at a place; empty: none. @param {number[]} point @param {number} resolution for a pixel of CSS */
  twinAt(point, resolution) {
    /** @type {Mark[]} */
    const covering = [...this.icons, ...this.scene.marks];
    const hit = covering.findLast(({ symbol, name = "", at = pointOf(name), isInert }) => {
      if (!name || !at || isInert || Math.abs(at[1] - point[1]) > REACH * resolution) return false;
      const across = symbol[0] === "pill" ? spriteOf(symbol, 1).width / 2 : REACH;
      return Math.abs(at[0] - point[0]) <= across * resolution;
    });
    return hit?.name ?? city.value.names[this.nearest(point, REACH * resolution, () => true)] ?? "";
  }

  /** The number of the nearest device of the last frame; -1: none. @param {number[]} point @param {number} radius @param {(kind: string) => boolean} isWanted */
  nearest([atX, atY], radius, isWanted) {
    const { x, y, kind, kinds } = city.value;
    const wanted = kinds.map(isWanted);
    let found = -1;
    let least = radius ** 2;
    for (const devices of [this.large, this.small]) {
      for (const device of devices) {
        const away = (x[device] - atX) ** 2 + (y[device] - atY) ** 2;
        if (away >= least || !wanted[kind[device]]) continue;
        found = device;
        least = away;
      }
    }
    return found;
  }
}

/** @param {Context} context @param {MapSymbol} symbol @param {number} x @param {number} y @param {Viewport} view */
function stamp(context, symbol, x, y, { left, top, resolution, ratio }) {
  const sprite = spriteOf(symbol, ratio);
  context.drawImage(sprite, Math.round((x - left) / resolution) - sprite.width / 2, Math.round((top - y) / resolution) - sprite.height / 2);
}

/** @param {Context} context @param {Mark[]} labels @param {Space} space @param {Viewport} view */
function paintLabels(context, labels, space, view) {
  for (const { symbol, name = "" } of labels) {
    const point = pointOf(name);
    const at = point && space.takeNear(point, spriteOf(symbol, view.ratio));
    if (at) stamp(context, symbol, at[0], at[1], view);
  }
}

/** @param {Context} context @param {Mark[]} marks @param {Viewport} view */
function paintMarks(context, marks, view) {
  for (const { symbol, name = "", at = pointOf(name) } of marks) {
    if (at) stamp(context, symbol, at[0], at[1], view);
  }
}

/** @param {Context} context @param {import("./shapes.js").Shape} shape @param {Viewport} view */
function paintShape(context, { points, colour, width, fillOpacity = 0, isDashed }, view) {
  context.save();
  context.beginPath();
  trace(context, points, view);
  Object.assign(context, { fillStyle: palette()[colour], strokeStyle: palette()[colour], lineCap: "round", lineJoin: "round", lineWidth: width * view.ratio });
  context.globalAlpha = fillOpacity;
  if (fillOpacity > 0) context.fill();
  context.globalAlpha = 1;
  if (isDashed) context.setLineDash([6 * view.ratio, 5 * view.ratio]);
  if (width > 0) context.stroke();
  context.restore();
}
