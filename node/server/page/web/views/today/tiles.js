// What the town gained today. Only money and CO2 can be added over services, since their own units differ.
import { GainsNotice, amountFigure, baselineNote, co2Figure, hasBaseline, inLine, isCounted, isRough, moneyFigure, summable, useGains } from "../../gains.js";
import { Tile } from "../../parts/figures.js";
import { sum } from "../../rules.js";
import { allServices, systemAddress, systemOf } from "../../systems.js";
import { html } from "../../vendor/preact.js";
import { t } from "../../words.js";
import { gainTitle } from "../system/results.js";

/** @typedef {import("../../gains.js").Gain} Gain @typedef {import("../../gains.js").Gains} Gains */

/** The running total from midnight until now. @param {Gains} gains @param {(period: number) => number | null} change */
function course({ current }, change) {
  const totals = [0];
  for (let period = 0; period <= current; period += 1) totals.push(totals[period] + (change(period) ?? 0));
  return totals;
}

/** @param {number | null} total */
const toneOf = (total) => ((total ?? 0) < 0 ? "quiet" : "good");

/** @param {{kind: string, gains: Gains | null}} props */
function ServiceTile({ kind, gains }) {
  const system = systemOf(kind);
  const own = gains?.services.find((one) => one.kind === kind);
  const common = { title: t("gains-today", { title: gainTitle(kind) }), href: system && `${systemAddress(system, "results")}?by=hour` };
  // The tab Results has the baseline in full.
  const baseline = baselineNote(kind, own?.baselines, (text) => text.replace(/ \(.*\)$/, ""));
  if (!gains || !own) return html`<${Tile} ...${common} value="–" note=${baseline} />`;
  const { achieved, possible } = own;
  const hasOnlyAdvised = !isCounted(achieved.total) && isCounted(possible.total);
  const note = hasOnlyAdvised ? t("gains-possibly", { gain: inLine(amountFigure(kind, possible.total.amount, gains.currency)) }) : baseline;
  return html`<${Tile} ...${common} ...${amountFigure(kind, achieved.total.amount, gains.currency)} note=${note}
    series=${course(gains, (period) => achieved.periods[period].amount)} tone=${toneOf(achieved.total.amount)} />`;
}

/** @param {{measure: "money" | "co2", gains: Gains | null}} props */
function TotalTile({ measure, gains }) {
  const common = { title: t("gains-today", { title: t(`gains-saved-${measure}`) }), href: "/services" };
  if (!gains) return html`<${Tile} ...${common} value="–" />`;
  const figure = (/** @type {number | null} */ amount) => (measure === "money" ? moneyFigure(amount, gains.currency) : co2Figure(amount));
  const totals = summable(gains).map(({ achieved }) => achieved.total).filter(isCounted);
  const included = totals.filter((gain) => gain[measure] !== null).length;
  const total = sum(totals)[measure];
  const possible = sum(summable(gains).map((one) => one.possible.total))[measure];
  const whyNone = possible === null ? t(`gains-not-counted-${measure}`) : t("gains-possibly", { gain: inLine(figure(possible)) });
  const share = included < totals.length ? t("gains-of-some-services", { count: included, all: totals.length }) : t("gains-of-all-services", { all: included });
  const note = included > 0 ? share : whyNone;
  const series = course(gains, (period) => sum(summable(gains).map(({ achieved }) => achieved.periods[period]))[measure]);
  return html`<${Tile} ...${common} ...${figure(total)} note=${note} series=${total === null ? undefined : series} tone=${toneOf(total)} />`;
}

/** The first service in the order of the menu, the totals, and the other service that gained most money. @param {{services: import("../../services.js").Service[] | null}} props */
export function GainTiles({ services: running }) {
  const reading = useGains(running, { unit: "hour" }, allServices.value);
  const { services, gains } = reading;
  const [first, ...others] = services?.filter(hasBaseline).map(({ kind }) => kind.name) ?? [];
  if (!first) return null;
  const moneyOf = (/** @type {string} */ kind) => gains?.services.find((one) => one.kind === kind)?.achieved.total.money ?? 0;
  const [second] = others.sort((one, other) => Number(isRough(one)) - Number(isRough(other)) || moneyOf(other) - moneyOf(one));
  return html`<${GainsNotice} reading=${reading} />
    ${!reading.unasked && html`<div class="tiles" aria-busy=${!gains}>
      <${ServiceTile} kind=${first} gains=${gains} />
      <${TotalTile} measure="money" gains=${gains} />
      <${TotalTile} measure="co2" gains=${gains} />
      ${second && html`<${ServiceTile} kind=${second} gains=${gains} />`}
    </div>`}`;
}
