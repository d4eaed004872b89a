// The result of a comparison: totals, what limits them, the chart and the table.
import { YearsChart } from "../../chart.js";
import { dayOf } from "../../clock.js";
import { Badge, Detail, withCode } from "../../parts.js";
import { Tile } from "../../parts/figures.js";
import { Icon } from "../../parts/icon.js";
import { Card } from "../../parts/layout.js";
import { html, useMemo } from "../../vendor/preact.js";
import { moment, t, titleOf } from "../../words.js";
import { markText } from "../device/history.js";
import { yearBefore, yearsOf } from "./period.js";
import { Table, amountText, changeText, downloadComparison, rowTitle } from "./table.js";
import { byMonth, changeOf, isAdditive, pairsOf, totalOf } from "./years.js";

/** @typedef {import("./years.js").Pair} Pair @typedef {import("./years.js").Year} Year */

const SIDES = /** @type {const} */ (["current", "before"]);

/** The totals are of the comparable pairs. If there are none, they are of all values and have no change. @param {{pairs: Pair[], attribute: Attribute, years: string[], isHourly: boolean}} props */
function Totals({ pairs, attribute, years, isHourly }) {
  const alike = pairs.filter(({ obstacles }) => obstacles.length === 0);
  const all = SIDES.map((side) => totalOf(pairs.map((pair) => pair[side]), attribute));
  const totals = alike.length > 0 ? SIDES.map((side) => totalOf(alike.map((pair) => pair[side]), attribute)) : all;
  const change = alike.length > 0 ? changeOf(totals[0] ?? 0, totals[1] ?? 0, attribute) : null;
  const counts = { compared: alike.length, count: pairs.length };
  const basis = isHourly ? t("compare-hours-compared", counts) : t("compare-days-compared", counts);
  return html`<div class="tiles">
    ${years.map((year, index) => html`<${Tile} title=${isAdditive(attribute) ? t("compare-total", { year }) : t("compare-average", { year })}
      value=${amountText(totals[index], attribute)}
      note=${totals[index] !== all[index] && t("compare-with-all", { value: amountText(all[index], attribute) })} />`)}
    <${Tile} title=${t("compare-change")} value=${changeText(change, attribute)} note=${basis} />
  </div>`;
}

/** What limits the values of one year. @param {Year} year */
function notesOf({ points, remarks }) {
  const until = (/** @type {string} */ time) => ({ time: moment(Date.parse(time)) });
  return [
    remarks.warnings && t("device-history-incomplete"),
    remarks.sumsUntilTime && t("compare-only-days", until(remarks.sumsUntilTime)),
    remarks.hoursUntilTime && t("compare-only-hours", until(remarks.hoursUntilTime)),
    remarks.uncertainCount && t("device-uncertain-values", { count: Number(remarks.uncertainCount) }),
    remarks.outOfRangeCount && t("device-values-out-of-range", { count: Number(remarks.outOfRangeCount) }),
    ...[...new Set(points.flatMap(({ marks = [] }) => marks))].map(markText),
  ].filter(Boolean);
}

/** Why pairs are left out, and whether the values are of fewer devices than the selection has. @param {Pair[]} pairs @param {number} deviceCount */
function cautionsOf(pairs, deviceCount) {
  const obstacles = [...new Set(pairs.flatMap((pair) => pair.obstacles))];
  const lacksDevices = pairs.some((pair) => pair.obstacles.length === 0 && (pair.current?.deviceCount ?? 0) < deviceCount);
  return [...obstacles.map((obstacle) => t(`compare-left-out-${obstacle}`)), ...(lacksDevices ? [t("compare-fewer-devices", { count: deviceCount })] : [])];
}

/**
 * @param {{
 *   answer: import("./years.js").Years, attribute: Attribute, period: import("./period.js").Period, step: import("./period.js").Step,
 *   combination: "sum" | "mean", subject: string, isSelection: boolean,
 * }} props `subject` names the devices.
 */
export function Result({ answer, attribute, period, step, combination, subject, isSelection }) {
  const isHourly = step === "hour";
  const pairs = useMemo(() => pairsOf(answer, combination, isHourly), [answer, combination, isHourly]);
  const rows = useMemo(() => (step === "month" ? byMonth(pairs, attribute) : pairs), [pairs, step]);
  // A part of a period's use would look like a drop.
  const lines = useMemo(() => SIDES.map((side) => rows.map(({ [side]: amount }) => (!amount || (amount.isPartial && isAdditive(attribute)) ? null : amount.value))), [rows]);
  const years = [period, yearBefore(period)].map(yearsOf);
  const { deviceCount } = answer.before.attribute ? answer.before : answer.current;
  const notes = SIDES.flatMap((side, index) => notesOf(answer[side]).map((note) => `${years[index]}: ${note}`));
  const warnings = SIDES.flatMap((side) => answer[side].remarks.warnings ?? []).join("; ");
  const hasValues = pairs.some((pair) => SIDES.some((side) => pair[side]?.deviceCount));
  const lacksBefore = answer.before.borderTimes.length > 0 && !answer.before.points.some((point) => point.deviceCount);
  const sheet = { rows, attribute, years, isSelection };
  const title = [titleOf(attribute), isSelection && t("devices-count", { count: deviceCount })].filter(Boolean).join(" · ");
  const download = () => downloadComparison(`${subject} ${titleOf(attribute)} ${dayOf(period.beginMs)}`.trim(), sheet, isSelection ? t(`compare-combination-${combination}`) : "", notes);
  return html`
    ${hasValues ? html`<${Totals} pairs=${pairs} attribute=${attribute} years=${years} isHourly=${isHourly} />` : html`<p class="quiet">${t("compare-no-values")}</p>`}
    <div class="compare-notes" role="status">
      ${lacksBefore && html`<p>${withCode(t("compare-no-year-before"))}</p>`}
      ${hasValues && cautionsOf(pairs, deviceCount).map((caution) => html`<p><${Badge} state="warning">${caution}<//></p>`)}
      ${notes.map((note) => html`<p>${note}</p>`)}
      ${warnings && html`<p><${Detail} text=${warnings} /></p>`}
    </div>
    ${hasValues && html`<${Card} title=${title}>
      <div class="verdict">
        <p class="compare-legend">${years.map((year) => html`<span>${year}</span>`)}</p>
        <button type="button" onClick=${download}><${Icon} name="download" />${t("device-download")}</button>
      </div>
      <${YearsChart} lines=${lines} years=${years} titleAt=${(/** @type {number} */ index) => rowTitle(rows[index], rows)} attribute=${attribute} label=${`${title}, ${years.join(", ")}`} />
      <${Table} ...${sheet} />
    <//>`}`;
}
