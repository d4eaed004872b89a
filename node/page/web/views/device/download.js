// Every reading of an attribute in a period, as a spreadsheet.
import { read } from "../../api.js";
import { stateName } from "../../chart.js";
import { dayOf, offsetMs } from "../../clock.js";
import { InputError } from "../../parse.js";
import { HOUR_MS } from "../../parts/duration.js";
import { ROWS_MAX, saveSpreadsheet } from "../../spreadsheet.js";
import { plainValue, t, titleOf, translated, twinTitle, unitOf } from "../../words.js";
import { timesOf } from "./period.js";

/** @typedef {import("../../chart.js").Point} Point */

/** @param {Point} point @param {Attribute} attribute @returns {import("../../spreadsheet.js").Cell} */
function valueCell({ value, sentences }, attribute) {
  const plain = plainValue(value) ?? "";
  if (typeof plain === "number") return attribute.time ? (plain > 0 ? new Date(plain * 1000) : "") : plain;
  if (attribute.type === "VALUE_TYPE_ENUM" || attribute.type === "VALUE_TYPE_BOOLEAN") return stateName(value, attribute);
  return translated(sentences) ?? String(plain);
}

/** @param {Point} point @param {Attribute} attribute */
function remark({ value, uncertain }, { minimum = -Infinity, maximum = Infinity }) {
  const plain = plainValue(value);
  if (typeof plain === "number" && (plain < minimum || plain > maximum)) return t("out-of-range");
  return uncertain ? t("uncertain") : "";
}

/**
 * Saves the file. If values may be missing from it, it then throws why.
 * @param {Device} device @param {Attribute} attribute @param {import("./period.js").Period} period
 */
export async function downloadHistory(device, attribute, period) {
  const heading = unitOf(attribute) ? `${titleOf(attribute)} [${unitOf(attribute)}]` : titleOf(attribute);
  const title = twinTitle(device);
  /** @type {import("../../spreadsheet.js").Cell[][]} */
  const rows = [[t("device-time"), heading, t("device-remark"), t("title"), t("device-utc-offset")]];
  const warnings = new Set();
  const limits = new Set();
  const request = { name: device.name, attribute: attribute.name, raw: true, ...timesOf(period) };
  while (request.beginTime) {
    const page = await read("TwinService/GetTwinHistory", request);
    for (const point of /** @type {Point[]} */ (page.points ?? [])) {
      const time = new Date(point.time);
      rows.push([time, valueCell(point, attribute), remark(point, attribute), title, offsetMs(time.getTime()) / HOUR_MS]);
    }
    if (rows.length > ROWS_MAX) throw new InputError(t("device-too-many-rows"));
    for (const warning of page.warnings ?? []) warnings.add(warning);
    if (page.sumsUntilTime) limits.add(t("device-history-only-sums"));
    if (page.hoursUntilTime) limits.add(t("device-history-only-hours"));
    request.beginTime = page.nextTime;
  }
  saveSpreadsheet(`${title} ${titleOf(attribute)} ${dayOf(period.beginMs)}`, rows);
  if (limits.size > 0) limits.add(t("device-download-lacks-readings"));
  if (warnings.size > 0) limits.add(`${t("device-history-incomplete")} (${[...warnings].join("; ")})`);
  if (limits.size > 0) throw new InputError([...limits].join(" "));
}
