// The result of a comparison: totals, what limits them, the chart and the table.
import { YearsChart } from "../../chart.js";
import { dayOf } from "../../clock.js";
import { Badge, Detail, withCode } from "../../parts.js";
import { Tile } from "../../parts/figures.js";
import { Icon } from "../../parts/icon.js";
import { Card } from "../../parts/layout.js";
import { useDevices } from "../../twins.js";
import { html, useMemo } from "../../vendor/preact.js";
import { datedMoment, locale, short, t, titleOf, titleOfName } from "../../words.js";
import { markText } from "../device/history.js";
import { yearBefore, yearsOf } from "./period.js";
import { Table, amountText, changeText, downloadComparison, rowTitle } from "./table.js";
import { byMonth, changeOf, compare, isAdditive, totalOf } from "./years.js";

/** @typedef {import("./years.js").Pair} Pair @typedef {import("./read.js").Year} Year */

const SIDES = /** @type {const} */ (["current", "before"]);
/** So many of the devices that are left out are named. */
const NAMED_MAX = 5;

/** The totals are of the comparable pairs. If there are none, they are of all values and have no change. @param {{pairs: Pair[], wholes: Pair[], attribute: Attribute, years: string[], isHourly: boolean}} props */
function Totals({ pairs, wholes, attribute, years, isHourly }) {
  const alike = pairs.filter(({ obstacles }) => obstacles.length === 0);
  const all = SIDES.map((side) => totalOf(wholes.map((pair) => pair[side]), attribute));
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

/** `-Infinity` if no device has that time. @param {import("./read.js").Remarks[]} remarks @param {"sumsUntilTime" | "hoursUntilTime"} field */
function latestMs(remarks, field) {
  return remarks.flatMap((one) => one[field] ?? []).reduce((latest, time) => Math.max(latest, Date.parse(time)), -Infinity);
}

/** What limits the values of one year. @param {Year} year */
function notesOf({ samples, remarks }) {
  const daysUntilMs = latestMs(remarks, "sumsUntilTime");
  const hoursUntilMs = latestMs(remarks, "hoursUntilTime");
  const uncertainCount = remarks.reduce((sum, one) => sum + Number(one.uncertainCount ?? 0), 0);
  const outOfRangeCount = remarks.reduce((sum, one) => sum + Number(one.outOfRangeCount ?? 0), 0);
  const marks = Object.values(samples).flatMap((byDevice) => Object.values(byDevice).flatMap((sample) => sample.marks ?? []));
  const isSummarised = (/** @type {import("./read.js").Remarks} */ one) => Boolean(one.hoursUntilTime ?? one.sumsUntilTime);
  return [
    remarks.some(isSummarised) && !remarks.every(isSummarised) && t("compare-some-expired"),
    remarks.some((one) => one.warnings) && t("device-history-incomplete"),
    Number.isFinite(daysUntilMs) && t("compare-only-days", { time: datedMoment(daysUntilMs) }),
    Number.isFinite(hoursUntilMs) && t("compare-only-hours", { time: datedMoment(hoursUntilMs) }),
    uncertainCount && t("device-uncertain-values", { count: uncertainCount }),
    outOfRangeCount && t("device-values-out-of-range", { count: outOfRangeCount }),
    ...[...new Set(marks)].map(markText),
  ].filter(Boolean);
}

/** A sentence that names the first devices that are left out for a cause; none without such devices. @param {Set<string>} devices @param {"missing" | "incomplete"} cause */
function useLeftOut(devices, cause) {
  const named = [...devices].sort().slice(0, NAMED_MAX).map(short);
  const found = useDevices(named);
  if (named.length === 0) return [];
  const titles = named.map((name) => titleOfName(name, found.get(name) ?? null));
  const names = [...titles, ...(devices.size > NAMED_MAX ? ["…"] : [])].join(" · ");
  return [t(`compare-without-${cause}`, { devices: t("devices-count", { count: devices.size }), names })];
}

/**
 * @param {{
 *   answer: import("./read.js").Years, attribute: Attribute, period: import("./period.js").Period, step: import("./period.js").Step,
 *   combination: "sum" | "mean", subject: string, isSelection: boolean,
 * }} props `subject` names the devices.
 */
export function Result({ answer, attribute, period, step, combination, subject, isSelection }) {
  const isHourly = step === "hour";
  const { pairs, wholes, leftOut, deviceCount } = useMemo(() => compare(answer, { attribute, combination, isHourly }), [answer, combination, isHourly]);
  const rows = useMemo(() => (step === "month" ? byMonth(pairs, attribute) : pairs), [pairs, step]);
  // A part of a period's use would look like a drop.
  const lines = useMemo(() => SIDES.map((side) => rows.map(({ [side]: amount }) => (!amount || (amount.isPartial && isAdditive(attribute)) ? null : amount.value))), [rows]);
  const years = [period, yearBefore(period)].map(yearsOf);
  const selectedCount = Math.max(...SIDES.map((side) => answer[side].deviceCount));
  const yearNotes = useMemo(() => SIDES.map((side) => notesOf(answer[side])), [answer, locale()]);
  const notes = yearNotes.flatMap((ofYear, index) => ofYear.map((note) => `${years[index]}: ${note}`));
  const cautions = [
    ...[...new Set(pairs.flatMap((pair) => pair.obstacles))].map((obstacle) => t(`compare-left-out-${obstacle}`)),
    ...useLeftOut(leftOut.missing, "missing"),
    ...useLeftOut(leftOut.incomplete, "incomplete"),
  ];
  const warnings = [...new Set(SIDES.flatMap((side) => answer[side].remarks.flatMap((one) => one.warnings ?? [])))].join("; ");
  const hasValues = pairs.some((pair) => SIDES.some((side) => pair[side]?.deviceCount));
  const lacksBefore = answer.before.borderTimes.length > 0 && !wholes.some((pair) => pair.before?.deviceCount);
  const sheet = { rows, attribute, years, isSelection };
  const counted = deviceCount < selectedCount ? t("compare-devices-with-values", { count: deviceCount, selected: selectedCount }) : t("devices-count", { count: deviceCount });
  const title = [titleOf(attribute), isSelection && counted].filter(Boolean).join(" · ");
  const download = () => downloadComparison(`${subject} ${titleOf(attribute)} ${dayOf(period.beginMs)}`.trim(), sheet, isSelection ? t(`compare-combination-${combination}`) : "", [...cautions, ...notes]);
  return html`
    ${hasValues ? html`<${Totals} pairs=${pairs} wholes=${wholes} attribute=${attribute} years=${years} isHourly=${isHourly} />` : html`<p class="quiet">${t("compare-no-values")}</p>`}
    <div class="compare-notes" role="status">
      ${lacksBefore && html`<p>${withCode(t("compare-no-year-before"))}</p>`}
      ${hasValues && cautions.map((caution) => html`<p><${Badge} state="warning">${caution}<//></p>`)}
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
