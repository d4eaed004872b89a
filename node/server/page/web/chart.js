// Values over time. A history is drawn as its summary asks: a line with a band, the rate of a counter, bars for amounts, dots for directions, steps for states.
import { formatTime, fromWall, localTime, offsetMs } from "./clock.js";
import { colour, scheme } from "./theme.js";
import uPlot from "./vendor/uplot.js";
import { html, useEffect, useMemo, useRef, useState } from "./vendor/preact.js";
import { fineDecimals, language, locale, number, plainValue, shortMoment, shown, t, timeOfDay, unit } from "./words.js";

/**
 * @typedef {{
 *   time: string, value?: Value, minimum?: number, mean?: number, maximum?: number, count?: string, beginTime?: string, endTime?: string,
 *   increase?: number, marks?: string[], uncertain?: boolean, outOfRange?: boolean, estimated?: boolean, afterGap?: boolean,
 *   statedUse?: {amount?: number, beginTime: string}, states?: {value?: Value, durationS?: number}[], sentences?: Title,
 * }} Point
 * @typedef {{
 *   table: (number | null)[][], line: object, scale: object, axis: {values: (chart: any, splits: number[]) => string[], [option: string]: unknown},
 *   dashedLine?: object, timeAxis?: object, readout?: (row: number) => string,
 * }} Drawing Columns, and options of uPlot for them. `readout` replaces the text for the row under the pointer.
 */

const FONT_FAMILY = "Inter, system-ui, sans-serif";
const FONT = `12px ${FONT_FAMILY}`;
/** The opacity of areas, to append to a colour of six hexadecimal digits. */
const FAINT = "2b";
/** Room for the ticks of an axis and their gap to the labels, pixels. */
const TICKS_PX = 20;
/** Room for the title of an hour, a day or a month on an axis, pixels. */
const TITLE_PX = 140;
/** Longer without a value than this many usual distances, and the line ends. Grey dashes show the value that means assume there, until it is stale. */
const GAP = 4;

/**
 * Columns for uPlot: time, minimum, maximum, mean, and in gaps the value that is assumed to hold.
 * @param {Point[]} points @param {number} intervalS expected between readings; 0: any @param {number} staleAfterS the age until which a value holds
 */
export function columns(points, intervalS, staleAfterS = Infinity) {
  const times = points.map((point) => seconds(point.time));
  const distances = times.slice(1).map((time, place) => time - times[place]).sort((one, other) => one - other);
  const usual = Math.max(distances[Math.floor(distances.length / 2)] ?? 0, intervalS);
  const isGapBefore = (/** @type {number} */ place) => usual > 0 && times[place] - times[place - 1] > GAP * usual;
  /** @type {(number | null)[][]} */
  const table = [[], [], [], [], []];
  const addRow = (/** @type {(number | null)[]} */ ...row) => row.forEach((cell, column) => table[column].push(cell));
  points.forEach(({ minimum = 0, mean = 0, maximum = 0, value, uncertain }, place) => {
    const held = uncertain ? null : Number(plainValue(value));
    addRow(times[place], minimum, maximum, mean, isGapBefore(place + 1) ? held : null);
    if (isGapBefore(place + 1)) addRow(Math.min(times[place] + staleAfterS, times[place + 1] - usual / 100), null, null, null, held);
  });
  return table;
}

/** @param {string} time */
const seconds = (time) => Date.parse(time) / 1000;

/** Ticks have as many decimals as tell them apart. @param {string} symbol */
function numberAxis(symbol) {
  const label = (/** @type {number} */ value, /** @type {number} */ decimals) => `${number(value, decimals)} ${symbol}`.trim();
  return { values: (/** @type {any} */ _, /** @type {number[]} */ splits) => splits.map((split) => label(split, splits.length > 1 ? 6 : fineDecimals(split))) };
}

/** Columns without a band or gaps. @param {(number | null)[][]} rows time and value */
const lineColumns = (rows) => [rows.map(([time]) => time), rows.map(() => null), rows.map(() => null), rows.map(([, value]) => value), rows.map(() => null)];

/** @param {Point[]} points @param {Attribute} attribute @param {number} staleAfterS @returns {Drawing} */
function means(points, { intervalS = 0, minimum = -Infinity, maximum = Infinity, unit: code, writable }, staleAfterS) {
  // Percentages and the like have a natural scale.
  const scale = maximum - minimum <= 100 ? { range: [minimum, maximum] } : {};
  // A value that is set jumps, and one that is measured moves.
  const line = { points: { show: points.length < 60, size: 5 }, ...(writable && { paths: uPlot.paths.stepped?.({ align: 1 }) }) };
  return { table: columns(points, intervalS, staleAfterS), line, scale, axis: numberAxis(unit(code)) };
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
export function rates(points, attribute) {
  /** @type {[number, number | null][]} */
  const rows = [];
  for (const { time, beginTime = time, endTime = time, increase, marks, statedUse } of points) {
    const isMissing = marks?.includes("missing");
    if (isMissing || (marks && increase === undefined)) rows.push([seconds(beginTime), null]);
    // After a gap, only the interval of stated use is known.
    const beginS = seconds(isMissing ? (statedUse?.beginTime ?? endTime) : beginTime);
    const hours = (seconds(endTime) - beginS) / 3600;
    if (increase !== undefined && hours > 0) rows.push([beginS, increase / hours], [seconds(endTime), increase / hours]);
  }
  return { table: lineColumns(rows), line: {}, scale: {}, axis: numberAxis(`${unit(attribute.unit)}/h`) };
}

/**
 * A bar for each point, as high as its mean amount per hour. Its `increase` would jump with the number of hours that end within it.
 * @param {Point[]} points @param {Attribute} attribute @returns {Drawing}
 */
function amounts(points, attribute) {
  const rows = points.flatMap(({ time, beginTime = time, endTime = time, mean = 0 }, place) => {
    const gap = place > 0 && points[place - 1].endTime !== beginTime ? [[seconds(beginTime), null]] : [];
    return [...gap, [seconds(beginTime), mean], [seconds(endTime), mean]];
  });
  const scale = { range: { min: { soft: 0, mode: 1, pad: 0.1 }, max: { soft: 0, mode: 1, pad: 0.1 } } };
  return { table: lineColumns(rows), line: { width: 1.5, fill: colour("accent") + FAINT }, scale, axis: numberAxis(`${unit(attribute.unit)}/h`) };
}

/**
 * A step for each state; within a summarised point, in the order of their first appearance. The line ends where a state is stale.
 * @param {Point[]} points @param {Attribute} attribute @param {number} staleAfterS @returns {Drawing}
 */
function states(points, attribute, staleAfterS) {
  /** @type {[number, string | null][]} */
  const steps = [];
  let staleAt = Infinity;
  for (const point of points) {
    let time = seconds(point.beginTime ?? point.time);
    const last = steps.at(-1);
    if (last && last[0] < staleAt && staleAt < time) steps.push([staleAt, last[1]], [(staleAt + time) / 2, null]);
    staleAt = seconds(point.time) + staleAfterS;
    for (const { value, durationS = 0 } of point.states ?? []) {
      steps.push([time, stateName(value, attribute)]);
      time += durationS;
    }
    steps.push([Math.max(time, seconds(point.time)), stateName(point.value, attribute)]);
  }
  const names = attribute.type === "VALUE_TYPE_BOOLEAN"
    ? [t("no"), t("yes")]
    : [...new Set(steps.flatMap(([, name]) => name ?? []))].sort((one, other) => one.localeCompare(other, locale(), { numeric: true }));
  return {
    table: lineColumns(steps.map(([time, name]) => [time, name === null ? null : names.indexOf(name)])),
    line: { paths: uPlot.paths.stepped?.({ align: 1 }), points: { show: points.length < 60, size: 5 } },
    scale: { range: [-0.5, names.length - 0.5] },
    axis: { incrs: [1, 2, 5, 10, 20, 50, 100], space: 16, values: (/** @type {any} */ _, /** @type {number[]} */ splits) => splits.map((split) => names[split] ?? "") },
  };
}

/** History has booleans as texts. @param {Value | undefined} value @param {Attribute} attribute */
export function stateName(value, attribute) {
  return shown(attribute.type === "VALUE_TYPE_BOOLEAN" ? { boolean: plainValue(value) === "true" } : value, attribute);
}

/** @type {Record<string, typeof means | undefined>} */
const DRAWINGS = { direction: directions, counter: rates, balance: rates, amount: amounts, state: states };

/** The width of an axis that has room for its longest label. @param {unknown} _ @param {(string | null)[] | null} labels */
function axisWidth(_, labels) {
  const context = /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d"));
  context.font = FONT;
  const widths = (labels ?? []).map((label) => context.measureText(label ?? "").width);
  return Math.ceil(Math.max(0, ...widths)) + TICKS_PX;
}

/** Draws the sign of a warning over each uncertain value. @param {uPlot} chart @param {Point[]} points @param {string} fillStyle */
function markUncertain(chart, points, fillStyle) {
  const { ctx } = chart;
  ctx.save();
  Object.assign(ctx, { fillStyle, font: `${13 * window.devicePixelRatio}px sans-serif`, textAlign: "center", textBaseline: "middle" });
  for (const { time, mean = 0 } of points.filter((point) => point.uncertain)) {
    ctx.fillText("▲", chart.valToPos(seconds(time), "x", true), chart.valToPos(mean, "y", true));
  }
  ctx.restore();
}

/** Whether its history is use: the rise of a counter, or the amount that a formula gives for each hour. @param {Attribute} attribute */
export function isUse({ summary }) {
  return summary === "counter" || summary === "amount";
}

/** Whether a chart can show the attribute. @param {Attribute} attribute */
export function isCharted({ type, time }) {
  return !time && ["VALUE_TYPE_NUMBER", "VALUE_TYPE_INTEGER", "VALUE_TYPE_BOOLEAN", "VALUE_TYPE_ENUM"].includes(type);
}

/** The round times of the town's clock between two times. All in seconds. @param {number} from @param {number} to @param {number} step */
export function timeSplits(from, to, step) {
  const offset = offsetMs(from * 1000) / 1000;
  const first = Math.ceil((from + offset) / step) * step;
  const walls = Array.from({ length: Math.ceil((to - from) / step) + 1 }, (_, index) => first + index * step);
  // Steps of up to an hour stay round across a change of clocks.
  return walls.map((wall) => (step <= 3600 ? wall - offset : fromWall(wall * 1000) / 1000)).filter((split) => split >= from && split <= to);
}

/** The labels of the time axis: days at midnight, and otherwise times. @param {unknown} _ @param {number[]} splits */
function timeLabels(_, splits) {
  return splits.map((split) => {
    const isMidnight = localTime(split * 1000).endsWith("T00:00:00");
    return isMidnight ? formatTime(split * 1000, locale(), { day: "numeric", month: "short" }) : timeOfDay(split * 1000);
  });
}

/** @param {uPlot} chart @param {number} now @param {string} stroke */
function markNow(chart, now, stroke) {
  const { ctx, bbox } = chart;
  const x = chart.valToPos(now, "x", true);
  ctx.save();
  Object.assign(ctx, { fillStyle: stroke, font: `${12 * window.devicePixelRatio}px ${FONT_FAMILY}`, textAlign: "center", textBaseline: "bottom" });
  ctx.fillRect(x, bbox.top, window.devicePixelRatio, bbox.height);
  ctx.fillText(t("device-now"), x, bbox.top - 2);
  ctx.restore();
}

/**
 * @param {{draw: () => Drawing, content: unknown, from: number, to: number, label: string, height: number, mark: (chart: uPlot) => void}} props
 *   It is drawn again when `content`, the times, the language or the theme change. `mark` draws over the line.
 */
function Plot({ draw, content, from, to, label, height, mark }) {
  const element = useRef(/** @type {HTMLDivElement | null} */ (null));
  const [readout, setReadout] = useState("");
  useEffect(() => {
    const target = element.current;
    if (!target) return undefined;
    const drawing = draw();
    const accent = colour("accent");
    const quiet = colour("quiet");
    const grid = { stroke: colour("line"), width: 1 };
    const axis = { stroke: quiet, grid, ticks: { show: false }, font: FONT };
    const held = { stroke: quiet, width: 1.5, dash: [4, 4], points: { show: false }, ...drawing.dashedLine };
    const plain = { stroke: "transparent", points: { show: false } };
    const readOut = (/** @type {uPlot} */ { cursor: { idx: row } }) => {
      if (drawing.readout) return setReadout(typeof row === "number" ? drawing.readout(row) : "");
      const [time, , , value] = drawing.table.map((column) => column[row ?? -1]);
      return setReadout(typeof time === "number" && typeof value === "number" ? `${shortMoment(time * 1000)} · ${drawing.axis.values(null, [value])}` : "");
    };
    const chart = new uPlot(
      {
        width: target.clientWidth,
        height,
        padding: [20, 20, 0, 0],
        legend: { show: false },
        cursor: { y: false, drag: { x: false }, points: { show: false } },
        scales: { x: { min: from, max: to }, y: drawing.scale },
        series: [{}, plain, plain, { stroke: accent, width: 2, points: { show: false }, ...drawing.line }, held],
        hooks: { draw: [mark], setCursor: [readOut] },
        bands: [{ series: [2, 1], fill: accent + FAINT }],
        axes: [
          { ...axis, grid: { show: false }, size: 32, gap: 10, space: 64, splits: (_, __, min, max, step) => timeSplits(min, max, step), values: timeLabels, ...drawing.timeAxis },
          { ...axis, size: axisWidth, ...drawing.axis },
        ],
      },
      /** @type {any} */ (drawing.table),
      target,
    );
    const resize = new ResizeObserver(() => chart.setSize({ width: target.clientWidth, height }));
    resize.observe(target);
    return () => {
      resize.disconnect();
      chart.destroy();
    };
  }, [content, from, to, height, scheme.value, language.value]);
  return html`<div class="chart" role="img" aria-label=${label} style=${{ minHeight: `${height}px` }}>
    <div ref=${element}></div><span class="chart-readout">${readout}</span>
  </div>`;
}

/** @param {{points: Point[], attribute: Attribute, from: number, to: number, label: string, height?: number, staleAfterS?: number}} props Times in seconds since 1970. */
export function Chart({ points, attribute, height = 240, staleAfterS = Infinity, ...frame }) {
  const draw = () => (DRAWINGS[attribute.summary ?? ""] ?? means)(points, attribute, staleAfterS);
  const hasValuesOnAxis = !["counter", "balance", "state"].includes(attribute.summary ?? "");
  const mark = (/** @type {uPlot} */ chart) => hasValuesOnAxis && markUncertain(chart, points, colour("warning"));
  return html`<${Plot} draw=${draw} content=${points} mark=${mark} height=${height} ...${frame} />`;
}

/**
 * Values that each hold until the next, with a mark at the present.
 * @param {{steps: number[][], attribute: Attribute, from: number, to: number, now: number, label: string, height: number}} props
 *   A step is a time and a value.
 */
export function StepChart({ steps, attribute, now, ...frame }) {
  const isPercentage = attribute.unit === "P1" && steps.every(([, value]) => value >= 0 && value <= 100);
  const draw = () => ({
    table: lineColumns([...steps, [frame.to, steps[steps.length - 1][1]]]),
    line: { paths: uPlot.paths.stepped?.({ align: 1 }), fill: colour("accent") + FAINT },
    scale: isPercentage ? { range: [0, 100] } : {},
    axis: numberAxis(unit(attribute.unit)),
  });
  const content = useMemo(() => [steps, now], [steps, now]);
  return html`<${Plot} draw=${draw} content=${content} mark=${(/** @type {uPlot} */ chart) => markNow(chart, now, colour("ink"))} ...${frame} />`;
}

/** Dots on all of a few values, and otherwise on those that no line reaches. @param {(number | null)[]} values */
function dots(values) {
  const isAlone = (/** @type {number} */ index) => (values[index - 1] ?? values[index + 1] ?? null) === null;
  const indices = [...values.keys()].filter((index) => values[index] !== null && (values.length < 60 || isAlone(index)));
  return { points: { show: false, size: 5, filter: indices } };
}

/**
 * A period and, dashed, the year before. `null` is a gap.
 * @param {{lines: (number | null)[][], years: string[], titleAt: (index: number) => string, attribute: Attribute, label: string}} props
 *   Both lines have a value for each hour, day or month, which `titleAt` names.
 */
export function YearsChart({ lines, years, titleAt, attribute, label }) {
  const [current, before] = lines;
  const axis = numberAxis(unit(attribute.unit));
  const splits = (/** @type {uPlot} */ { width }) => {
    const step = Math.ceil((current.length * TITLE_PX) / width);
    return [...current.keys()].filter((index) => index % step === 0);
  };
  const valuesAt = (/** @type {number} */ row) => lines.map(({ [row]: value }, index) => `${years[index]}: ${value === null ? "–" : axis.values(null, [value])}`);
  const draw = () => ({
    table: [[...current.keys()], current.map(() => null), current.map(() => null), current, before],
    line: dots(current),
    dashedLine: dots(before),
    // Use is drawn from 0, so that a small change looks small.
    scale: isUse(attribute) ? { range: { min: { soft: 0, mode: 1 }, max: { pad: 0.1 } } } : {},
    axis,
    timeAxis: { splits, values: (/** @type {unknown} */ _, /** @type {number[]} */ indices) => indices.map(titleAt) },
    readout: (/** @type {number} */ row) => [titleAt(row), ...valuesAt(row)].join(" · "),
  });
  return html`<${Plot} draw=${draw} content=${lines} from=${-0.5} to=${current.length - 0.5} mark=${() => {}} height=${280} label=${label} />`;
}
