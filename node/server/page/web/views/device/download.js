// Every reading of an attribute in a period, as a spreadsheet.
import { read } from "../../api.js";
import { stateName } from "../../chart.js";
import { dayOf, offsetMs } from "../../clock.js";
import { InputError } from "../../parse.js";
import { HOUR_MS } from "../../parts/duration.js";
import { ROWS_MAX, saveSpreadsheet } from "../../spreadsheet.js";
import { datedMoment, plainValue, t, titleOf, translated, twinTitle, unitOf } from "../../words.js";
import { timesOf } from "./period.js";

/** @typedef {import("../../chart.js").Point} Point */

/** @param {Point} point @param {Attribute} attribute @returns {import("../../spreadsheet.js").Cell} */
function valueCell({ value, sentences }, attribute) {
  const plain = plainValue(value) ?? "";
  if (typeof plain === "number") return attribute.time ? (plain > 0 ? new Date(plain * 1000) : "") : plain;
  if (attribute.type === "VALUE_TYPE_ENUM" || attribute.type === "VALUE_TYPE_BOOLEAN") return stateName(value, attribute);
  return translated(sentences) ?? String(plain);
}

/** The word of an export for a reading's quality, and its text; none if it is good. @param {Point} point */
function qualityOf({ outOfRange, uncertain, estimated }) {
  if (outOfRange) return { word: "out_of_range", text: t("out-of-range") };
  if (uncertain) return { word: "uncertain", text: t("uncertain") };
  return estimated ? { word: "estimated", text: t("device-estimated") } : null;
}

/** An import reads the word `after_gap` in every language. @param {Point} point */
function remark(point) {
  const reason = point.statedUse ? t("device-use-corrected") : t("device-count-begins");
  const text = qualityOf(point)?.text;
  return point.afterGap ? `after_gap ${text ?? `(${reason})`}` : (text ?? "");
}

/** A meter's stated use for people, and then as in a raw export, which imports and replays read. @param {Point} point */
function statedCells(point) {
  const quality = `${point.afterGap ? "after_gap " : ""}${qualityOf(point)?.word ?? "good"}`;
  if (!point.statedUse) return ["", "", quality, "", ""];
  const { amount = 0, beginTime } = point.statedUse;
  return [amount, new Date(beginTime), quality, amount, beginTime];
}

/** Tells readings of the same second apart, since the column of times has whole seconds. @param {Point} point */
function microsecondOf({ time }) {
  return Number((/\.(\d{1,6})/.exec(time)?.[1] ?? "").padEnd(6, "0"));
}

/** Up to when a history lacks its readings. @param {{sumsUntilTime?: string, hoursUntilTime?: string, cutUntilTime?: string}} history */
export function summaryNotes({ sumsUntilTime, hoursUntilTime, cutUntilTime }) {
  const until = (/** @type {string} */ time) => ({ time: datedMoment(Date.parse(time)) });
  return [
    ...(sumsUntilTime ? [t("device-history-only-sums", until(sumsUntilTime))] : []),
    ...(hoursUntilTime ? [t("device-history-only-hours", until(hoursUntilTime))] : []),
    ...(cutUntilTime ? [t("device-history-cut", until(cutUntilTime))] : []),
  ];
}

/** A counter's chart shows its use, but its readings are counts. An amount has the time of its hour's end. @param {Attribute} attribute */
function valueHeading(attribute) {
  if (attribute.summary === "amount") return withUnit(t("formulas-hourly-heading", { attribute: titleOf(attribute) }), attribute);
  const title = attribute.summary === "counter" ? t("device-meter-reading", { attribute: titleOf(attribute) }) : titleOf(attribute);
  return withUnit(title, attribute);
}

/** @param {string} title @param {Attribute} attribute */
function withUnit(title, attribute) {
  return unitOf(attribute) ? `${title} [${unitOf(attribute)}]` : title;
}

/**
 * Saves the file. If values may be missing from it, it then throws why.
 * @param {Device} device @param {Attribute} attribute @param {import("./period.js").Period} period
 */
export async function downloadHistory(device, attribute, period) {
  const title = twinTitle(device);
  /** @type {import("../../spreadsheet.js").Cell[][]} */
  const rows = [];
  // Only the answer has the summary that a kind leaves to the default.
  let described = attribute;
  let hasUse = false;
  const warnings = new Set();
  const limits = new Set();
  const request = { name: device.name, attribute: attribute.name, raw: true, ...timesOf(period) };
  while (request.beginTime) {
    const page = await read("TwinService/GetTwinHistory", request);
    described = page.attribute ?? described;
    for (const point of /** @type {Point[]} */ (page.points ?? [])) {
      const time = new Date(point.time);
      // The stated use of an amount repeats its value.
      hasUse ||= Boolean(point.statedUse) && described.summary !== "amount";
      rows.push([time, valueCell(point, attribute), remark(point), title, offsetMs(time.getTime()) / HOUR_MS, microsecondOf(point), ...statedCells(point)]);
    }
    if (rows.length >= ROWS_MAX) throw new InputError(t("device-too-many-rows"));
    for (const warning of page.warnings ?? []) warnings.add(warning);
    for (const note of summaryNotes(page)) limits.add(note);
    request.beginTime = page.nextTime;
  }
  const head = [t("device-time"), valueHeading({ ...attribute, summary: described.summary }), t("device-remark"), t("title"), t("device-utc-offset"), t("device-microsecond")];
  const exported = ["quality", "use", "use_since"].map((prefix) => `${prefix}:${attribute.name}`);
  if (hasUse) head.push(withUnit(t("device-stated-use"), attribute), t("device-stated-use-since"), ...exported);
  saveSpreadsheet(`${title} ${titleOf(attribute)} ${dayOf(period.beginMs)}`, [head, ...rows.map((row) => row.slice(0, head.length))]);
  if (limits.size > 0) limits.add(t("device-download-lacks-readings"));
  if (warnings.size > 0) limits.add(`${t("device-history-incomplete")} (${[...warnings].join("; ")})`);
  if (limits.size > 0) throw new InputError([...limits].join(" "));
}
