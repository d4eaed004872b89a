// An attribute's history, drawn as its summary asks: a line with a band, the rate of a counter, dots for directions, steps for states.
import { scheme } from "./theme.js";
import uPlot from "./vendor/uplot.js";
import { html, useEffect, useRef } from "./vendor/preact.js";
import { number, plainValue, shown, t, unit } from "./words.js";

/**
 * @typedef {import("./types.js").Attribute} Attribute
 * @typedef {import("./types.js").Value} Value
 * @typedef {{
 *   time: string, value?: Value, minimum?: number, mean?: number, maximum?: number, count?: string, beginTime?: string, endTime?: string,
 *   increase?: number, uncertain?: boolean, states?: {value?: Value, durationS?: number}[],
 * }} Point
 * @typedef {{table: (number | null)[][], line: object, scale: object, axis: object}} Drawing Columns, and options of uPlot for them.
 */

const COLOURS = {
  dark: { line: "#6ea8ff", band: "rgba(110, 168, 255, 0.2)", grid: "#263441", text: "#9fb0c0", warning: "#fcb606" },
  light: { line: "#2b62c4", band: "rgba(43, 98, 196, 0.16)", grid: "#dde2e8", text: "#55606c", warning: "#a66f00" },
};
const FONT = "12px system-ui, sans-serif";
/** Room for the ticks of an axis and their gap to the labels, pixels. */
const TICKS_PX = 20;
/** Longer without a value than this many usual distances, and the line ends. Grey dashes show the value that means assume there. */
const GAP = 4;

/** Columns for uPlot: time, minimum, maximum, mean, and in gaps the value that is assumed to hold. @param {Point[]} points @param {number} intervalS expected between readings; 0: any */
export function columns(points, intervalS) {
  const times = points.map((point) => seconds(point.time));
  const distances = times.slice(1).map((time, place) => time - times[place]).sort((one, other) => one - other);
  const usual = Math.max(distances[Math.floor(distances.length / 2)] ?? 0, intervalS);
  const isGapBefore = (/** @type {number} */ place) => usual > 0 && times[place] - times[place - 1] > GAP * usual;
  /** @type {(number | null)[][]} */
  const table = [[], [], [], [], []];
  const addRow = (/** @type {(number | null)[]} */ ...row) => row.forEach((cell, column) => table[column].push(cell));
  points.forEach(({ minimum = 0, mean = 0, maximum = 0, value }, place) => {
    const held = Number(plainValue(value));
    addRow(times[place], minimum, maximum, mean, isGapBefore(place + 1) ? held : null);
    if (isGapBefore(place + 1)) addRow(times[place + 1] - usual / 100, null, null, null, held);
  });
  return table;
}

/** @param {string} time */
const seconds = (time) => Date.parse(time) / 1000;

/** @param {string} symbol */
const numberAxis = (symbol) => ({ values: (/** @type {any} */ _, /** @type {number[]} */ splits) => splits.map((split) => `${number(split)} ${symbol}`.trim()) });

/** Columns without a band or gaps. @param {[number, number][]} rows time and value */
const lineColumns = (rows) => [rows.map(([time]) => time), rows.map(() => null), rows.map(() => null), rows.map(([, value]) => value), rows.map(() => null)];

/** @param {Point[]} points @param {Attribute} attribute @returns {Drawing} */
function means(points, { intervalS = 0, minimum = -Infinity, maximum = Infinity, unit: code }) {
  // Percentages and the like have a natural scale.
  const scale = maximum - minimum <= 100 ? { range: [minimum, maximum] } : {};
  return { table: columns(points, intervalS), line: { points: { show: points.length < 60, size: 5 } }, scale, axis: numberAxis(unit(code)) };
}

/** Dots, since a line from 359° to 1° would cross all directions. @param {Point[]} points @param {Attribute} attribute @returns {Drawing} */
function directions(points, { minimum = 0, unit: code }) {
  const first = minimum < -1 ? Math.max(minimum, -180) : 0;
  return {
    table: lineColumns(points.map((point) => [seconds(point.time), point.mean ?? 0])),
    line: { paths: () => null, points: { show: true, size: 5, width: 2 } },
    scale: { range: [first, first + 360] },
    axis: { ...numberAxis(unit(code)), splits: () => [0, 90, 180, 270, 360].map((degrees) => first + degrees) },
  };
}

/** The increase in an hour, so that points of different lengths can be compared. @param {Point[]} points @param {Attribute} attribute @returns {Drawing} */
function rates(points, attribute) {
  /** @type {[number, number][]} */
  const rows = [];
  for (const { time, beginTime = time, endTime = time, increase } of points) {
    const hours = (seconds(endTime) - seconds(beginTime)) / 3600;
    if (increase !== undefined && hours > 0) rows.push([seconds(beginTime), increase / hours], [seconds(endTime), increase / hours]);
  }
  return { table: lineColumns(rows), line: {}, scale: {}, axis: numberAxis(`${unit(attribute.unit)}/h`) };
}

/** A step for each state; within a summarised point, in the order of their first appearance. @param {Point[]} points @param {Attribute} attribute @returns {Drawing} */
function states(points, attribute) {
  /** @type {[number, string][]} */
  const steps = [];
  for (const point of points) {
    let time = seconds(point.beginTime ?? point.time);
    for (const { value, durationS = 0 } of point.states ?? []) {
      steps.push([time, stateName(value, attribute)]);
      time += durationS;
    }
    steps.push([Math.max(time, seconds(point.time)), stateName(point.value, attribute)]);
  }
  const names = [...new Set(steps.map(([, name]) => name))].sort((one, other) => one.localeCompare(other, t().locale, { numeric: true }));
  return {
    table: lineColumns(steps.map(([time, name]) => [time, names.indexOf(name)])),
    line: { paths: uPlot.paths.stepped?.({ align: 1 }), points: { show: points.length < 60, size: 5 } },
    scale: { range: [-0.5, names.length - 0.5] },
    axis: { incrs: [1, 2, 5, 10, 20, 50, 100], space: 16, values: (/** @type {any} */ _, /** @type {number[]} */ splits) => splits.map((split) => names[split] ?? "") },
  };
}

/** History has booleans as texts. @param {Value | undefined} value @param {Attribute} attribute */
function stateName(value, attribute) {
  return shown(attribute.type === "VALUE_TYPE_BOOLEAN" ? { boolean: plainValue(value) === "true" } : value, attribute);
}

/** @type {Record<string, typeof means | undefined>} */
const DRAWINGS = { direction: directions, counter: rates, balance: rates, state: states };

/** The width of an axis that has room for its longest label. @param {unknown} _ @param {(string | null)[] | null} labels */
function axisWidth(_, labels) {
  const context = /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d"));
  context.font = FONT;
  const widths = (labels ?? []).map((label) => context.measureText(label ?? "").width);
  return Math.ceil(Math.max(0, ...widths)) + TICKS_PX;
}

/** Draws the sign of a warning over each uncertain value. @param {uPlot} chart @param {Point[]} points @param {string} colour */
function markUncertain(chart, points, colour) {
  const { ctx } = chart;
  ctx.save();
  Object.assign(ctx, { fillStyle: colour, font: `${13 * window.devicePixelRatio}px sans-serif`, textAlign: "center", textBaseline: "middle" });
  for (const { time, mean = 0 } of points.filter((point) => point.uncertain)) {
    ctx.fillText("▲", chart.valToPos(seconds(time), "x", true), chart.valToPos(mean, "y", true));
  }
  ctx.restore();
}

/** Whether a chart can show the attribute. @param {Attribute} attribute */
export function isCharted({ type, time }) {
  return !time && ["VALUE_TYPE_NUMBER", "VALUE_TYPE_INTEGER", "VALUE_TYPE_BOOLEAN", "VALUE_TYPE_ENUM"].includes(type);
}

/** @param {{points: Point[], attribute: Attribute, from: number, to: number, label: string}} props Times in seconds since 1970. */
export function Chart({ points, attribute, from, to, label }) {
  const element = useRef(/** @type {HTMLDivElement | null} */ (null));
  const colours = COLOURS[scheme.value];
  useEffect(() => {
    const target = element.current;
    if (!target) return undefined;
    const axis = { stroke: colours.text, grid: { stroke: colours.grid, width: 1 }, ticks: { stroke: colours.grid, width: 1 }, font: FONT };
    const times = (/** @type {any} */ _, /** @type {number[]} */ splits) =>
      splits.map((split) => {
        const isDay = to - from > 2 * 86400;
        const options = /** @type {Intl.DateTimeFormatOptions} */ (isDay ? { day: "numeric", month: "short" } : { hour: "2-digit", minute: "2-digit" });
        return new Date(split * 1000).toLocaleString(t().locale, options);
      });
    const drawing = (DRAWINGS[attribute.summary ?? ""] ?? means)(points, attribute);
    const hasValuesOnAxis = !["counter", "balance", "state"].includes(attribute.summary ?? "");
    const held = { stroke: colours.text, width: 1.5, dash: [4, 4], points: { show: false } };
    const plain = { stroke: "transparent", points: { show: false } };
    const chart = new uPlot(
      {
        width: target.clientWidth,
        height: 240,
        legend: { show: false },
        cursor: { y: false },
        scales: { x: { min: from, max: to }, y: drawing.scale },
        series: [{}, plain, plain, { stroke: colours.line, width: 2, points: { show: false }, ...drawing.line }, held],
        hooks: { draw: [(drawn) => hasValuesOnAxis && markUncertain(drawn, points, colours.warning)] },
        bands: [{ series: [2, 1], fill: colours.band }],
        axes: [
          { ...axis, values: times },
          { ...axis, size: axisWidth, ...drawing.axis },
        ],
      },
      /** @type {any} */ (drawing.table),
      target,
    );
    const resize = new ResizeObserver(() => chart.setSize({ width: target.clientWidth, height: 240 }));
    resize.observe(target);
    return () => {
      resize.disconnect();
      chart.destroy();
    };
  }, [points, from, to, colours, t()]);
  return html`<div class="chart" ref=${element} role="img" aria-label=${label}></div>`;
}
