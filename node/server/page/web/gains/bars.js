// A service's gains as bars, one for each period, and the same figures as a table.
import { formatTime } from "../clock.js";
import { amountFigure, co2Figure, inLine, isCounted, moneyFigure } from "../gains.js";
import { html } from "../vendor/preact.js";
import { locale, t } from "../words.js";

/** @typedef {{gains: import("../gains.js").Gains, own: import("../gains.js").ServiceGains, unit: import("./calendar.js").Span["unit"]}} Props */

/** How periods are named in full and on the axis, and every how manyth has a label there. @type {Record<Props["unit"], {long: Intl.DateTimeFormatOptions, short: Intl.DateTimeFormatOptions, every: number}>} */
const LABELS = {
  hour: { long: { hour: "2-digit", minute: "2-digit" }, short: { hour: "2-digit" }, every: 3 },
  day: { long: { weekday: "short", day: "numeric", month: "short" }, short: { day: "numeric" }, every: 5 },
  month: { long: { month: "long", year: "numeric" }, short: { month: "short" }, every: 2 },
};

/** @param {{borders: number[]}} periods @param {number} period @param {Intl.DateTimeFormatOptions} options */
export function periodTitle({ borders }, period, options) {
  return formatTime(borders[period], locale(), options);
}

/** In full. @param {import("../gains.js").Gains} gains @param {number} period @param {Props["unit"]} unit */
export function periodName(gains, period, unit) {
  return periodTitle(gains, period, LABELS[unit].long);
}

/** Possible gains are hollow bars beside the achieved ones. @param {Props & {label: string}} props */
export function Bars({ gains, own: { kind, achieved, possible }, unit, label }) {
  const { long, short, every } = LABELS[unit];
  const accounts = Object.entries({ achieved, possible }).filter(([, account]) => isCounted(account.total));
  const amounts = accounts.flatMap(([, account]) => account.periods.map(({ amount }) => amount));
  const high = Math.max(0, ...amounts);
  const low = Math.min(0, ...amounts);
  const percent = (/** @type {number} */ amount) => `${(100 * amount) / (high - low || 1)}%`;
  const text = (/** @type {number} */ amount) => inLine(amountFigure(kind, amount, gains.currency));
  const bar = (/** @type {string} */ name, /** @type {number} */ amount) =>
    html`<span class=${amount < 0 ? `${name} loss` : name} style=${{ top: percent(high - Math.max(amount, 0)), height: percent(Math.abs(amount)) }}></span>`;
  return html`<div class="bars" role="img" aria-label=${label}>
    <p>${text(high)}</p>
    <div class="bars-plot">
      <hr style=${{ top: percent(high) }} />
      ${achieved.periods.map(({ amount }, period) => html`<div title=${`${periodTitle(gains, period, long)}: ${text(amount)}`}>
        ${accounts.map(([name, { periods }]) => periods[period].amount !== 0 && bar(name, periods[period].amount))}
      </div>`)}
    </div>
    ${low < 0 && html`<p>${text(low)}</p>`}
    <div class="bars-axis">${achieved.periods.map((_, period) => html`<span>${period % every === (unit === "hour" ? 0 : every - 1) && periodTitle(gains, period, short)}</span>`)}</div>
  </div>`;
}

/** @typedef {{title: any, achieved: import("../gains.js").Gain, possible: import("../gains.js").Gain}} GainRow */

/** @param {{kind: string, currency: string, heading: string, rows: GainRow[]}} props */
export function GainTable({ kind, currency, heading, rows }) {
  const hasPossible = rows.some(({ possible }) => isCounted(possible));
  const amount = (/** @type {import("../gains.js").Gain} */ gain) => (isCounted(gain) ? inLine(amountFigure(kind, gain.amount, currency)) : "–");
  return html`<table class="gain-table small">
    <thead><tr><th>${heading}</th>${[t("gains-gain"), t("gains-saved-money"), t("gains-saved-co2"), ...(hasPossible ? [t("gains-possible")] : [])].map((title) => html`<th class="number">${title}</th>`)}</tr></thead>
    <tbody>${rows.map(({ title, achieved, possible }) => html`<tr>
      <th scope="row">${title}</th>
      <td class="number">${amount(achieved)}</td>
      <td class="number">${inLine(moneyFigure(achieved.money, currency))}</td>
      <td class="number">${inLine(co2Figure(achieved.co2))}</td>
      ${hasPossible && html`<td class="number">${amount(possible)}</td>`}
    </tr>`)}</tbody>
  </table>`;
}

/** The periods with a gain. @param {Props} props */
export function PeriodTable({ gains, own: { kind, achieved, possible }, unit }) {
  const rows = achieved.periods.map((gain, period) => ({ title: periodName(gains, period, unit), achieved: gain, possible: possible.periods[period] }));
  const counted = rows.filter((row) => isCounted(row.achieved) || isCounted(row.possible));
  return html`<${GainTable} kind=${kind} currency=${gains.currency} heading=${t("gains-period")} rows=${counted} />`;
}
