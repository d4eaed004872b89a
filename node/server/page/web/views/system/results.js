// The tab Results, and the two figures above the tabs: what a system's services gained against their baselines.
import { deviceNow } from "../../city.js";
import { timeZone } from "../../clock.js";
import { GainsNotice, amountFigure, baselineNote, co2Figure, countsGain, gainersFirst, hasBaseline, inLine, isCounted, isMoney, isRough, moneyFigure, summable, useGains } from "../../gains.js";
import { Bars, GainTable, PeriodTable, periodName, periodTitle } from "../../gains/bars.js";
import { bordersOf } from "../../gains/calendar.js";
import { Quality, attributeOf } from "../../parts.js";
import { Segmented } from "../../parts/choices.js";
import { Figure } from "../../parts/figures.js";
import { Icon } from "../../parts/icon.js";
import { place, refine } from "../../place.js";
import { hasUnpricedPart, sum } from "../../rules.js";
import { chosenDistrict, hasStopped, headlineOf, metricsOf, reportedOf, sumOf, useServices, withLeftOut } from "../../services.js";
import { districtOf } from "../../town.js";
import { Prose } from "../../sentences.js";
import { html } from "../../vendor/preact.js";
import { day, districtTitle, number, optionalText, quantity, short, shownBriefly, t, titleOf, titled } from "../../words.js";
import { CITY_FIGURES, IndicatorsLink } from "../indicators.js";
import { ServiceSections } from "./tab.js";

/** @typedef {import("../../services.js").Service} Service @typedef {import("../../gains/calendar.js").Span} Span @typedef {import("../../gains.js").Gains} Gains */

const DISTRICTS_UNFOLDED_MAX = 6;

/** The title of a service's gain, such as "Electricity saved". @param {string} kind */
export function gainTitle(kind) {
  return titleOf(attributeOf(kind, "gain") ?? { name: "gain" });
}

/** @param {{system: import("../../systems.js").System}} props */
export function Headline({ system }) {
  const { services } = useServices(system.services, chosenDistrict());
  const { gains } = useGains(services, { unit: "hour" }, system.allServices, chosenDistrict());
  const figures = [];
  const gainer = gains?.services.find(({ achieved }) => isCounted(achieved.total)) ?? gains?.services[0];
  const first = gainer?.kind ?? services?.find(hasBaseline)?.kind.name;
  if (first) {
    const today = gains && gainer && amountFigure(first, gainer.achieved.total.amount, gains.currency);
    const title = t("gains-today", { title: gainTitle(first) });
    figures.push({ value: "–", ...today, note: isRough(first) ? t("gains-roughly-estimated", { title }) : t("gains-estimated", { title }) });
  }
  for (const service of services ?? []) {
    const metric = headlineOf(service.kind);
    // A total runs from the start of the service, which says little.
    const total = metric && metric.summary !== "counter" && metric.summary !== "balance" ? sumOf(service, metric.name) : null;
    if (metric && total !== null) figures.push({ ...quantity(total, metric.unit), note: withLeftOut(titleOf(metric), service, metric.name) });
  }
  const { money } = sum(summable(gains).map(({ achieved }) => achieved.total));
  if (gains && money !== null) figures.push({ ...moneyFigure(money, gains.currency), note: t("gains-estimated", { title: t("gains-today", { title: t("gains-saved-money") }) }) });
  for (const service of services ?? []) {
    for (const metric of metricsOf(service.kind).filter((one) => one !== headlineOf(service.kind) && optionalText(`today-count-${service.kind.name}-${one.name}`, { count: 0 }))) {
      const total = sumOf(service, metric.name);
      if (total !== null) figures.push({ value: number(total), note: withLeftOut(titleOf(metric), service, metric.name) });
    }
  }
  return html`<div class="figures headline">${figures.slice(0, 2).map((figure) => html`<${Figure} ...${figure} />`)}</div>`;
}

/** The span that the address chooses. @param {Span["unit"]} usual @returns {Span} */
export function chosenSpan(usual) {
  const { query } = place.value;
  const unit = /** @type {const} */ (["hour", "day", "month"]).find((one) => one === query.get("by")) ?? usual;
  return { unit, stepsBack: unit !== "hour" ? Number(/^\d{1,3}$/.exec(query.get("ago") ?? "") ?? 0) : 0 };
}

/** @param {Span} span */
function spanTitle(span) {
  const periods = { borders: bordersOf(span, timeZone.value, deviceNow()) };
  if (span.unit === "day") return periodTitle(periods, 0, { month: "short", year: "numeric" });
  return span.stepsBack ? periodTitle(periods, 0, { year: "numeric" }) : t("gains-until-now");
}

/** @param {{span: Span, gains: Gains | null}} props */
export function SpanChoice({ span, gains }) {
  const { unit, stepsBack = 0 } = span;
  const choices = titled("gains-span", ["hour", "day", "month"]);
  const move = (/** @type {number} */ steps, /** @type {string} */ icon, /** @type {string} */ label) => html`
    <button type="button" class="bare" aria-label=${label} disabled=${steps < 0} onClick=${() => refine({ ago: steps > 0 ? String(steps) : "" })}><${Icon} name=${icon} /></button>`;
  return html`<div class="span-choice">
    <${Segmented} label=${t("gains-period")} choices=${choices} chosen=${unit} onChoose=${(/** @type {string} */ by) => refine({ by, ago: "" })} />
    ${unit !== "hour" && html`<span class="small">
      ${move(stepsBack + 1, "chevron-left", unit === "day" ? t("gains-earlier") : t("gains-earlier-year"))}
      <span aria-live="polite">${spanTitle(span)}</span>
      ${move(stepsBack - 1, "chevron-right", unit === "day" ? t("gains-later") : t("gains-later-year"))}
    </span>`}
    ${gains && gains.firstMs > gains.borders[0] && unit !== "hour" && html`<p class="small quiet">${t("gains-history-begins", { day: day(gains.firstMs) })}</p>`}
  </div>`;
}

/** @param {{twin: Twin}} props */
function DistrictLink({ twin: { device } }) {
  return html`<a href=${`/device/${short(device.name)}`}>${districtTitle(districtOf(device))}</a>`;
}

/** The baseline, or each of several with its districts and periods. @param {import("../../gains/bars.js").Props} props */
function Baselines({ gains, own: { kind, baselines }, unit }) {
  if (baselines.every(({ value }) => value === baselines[0].value)) return html`<p class="small quiet">${baselineNote(kind, baselines)}.</p>`;
  return baselines.map((baseline) => {
    const { districts, first, last } = baseline;
    const where = districts.length > DISTRICTS_UNFOLDED_MAX ? t("services-district-count", { count: districts.length }) : districts.map(districtTitle).join(", ");
    const when = [...new Set([first, last])].map((period) => periodName(gains, period, unit)).join(" – ");
    return html`<p class="small quiet">${baselineNote(kind, [baseline])} (${where}; ${when}).</p>`;
  });
}

/** @param {{service: Service, gains: Gains, unit: Span["unit"]}} props */
function Gain({ service: { kind, twins }, gains, unit }) {
  const own = gains.services.find((one) => one.kind === kind.name);
  if (!own) return null;
  const { achieved, possible } = own;
  const { amount, unpriced, money, co2 } = achieved.total;
  const text = (/** @type {number} */ some) => inLine(amountFigure(kind.name, some, gains.currency));
  const note = html`<${Baselines} gains=${gains} own=${own} unit=${unit} />`;
  if (!isCounted(achieved.total) && !isCounted(possible.total)) return html`<p>${t("gains-nothing")}</p>${note}`;
  const rows = Object.keys(achieved.districts).map((district) => {
    const twin = twins.find(({ device }) => districtOf(device) === district);
    const title = twin ? html`<${DistrictLink} twin=${twin} />` : t("gains-retired", { district: districtTitle(district) });
    return { title, achieved: achieved.districts[district], possible: possible.districts[district] };
  });
  const isPartlyPriced = money !== null && unit !== "hour" && hasUnpricedPart(achieved.total);
  const { description: method, descriptionIn } = attributeOf(kind.name, "gain") ?? {};
  return html`<div class="figures results">
      <${Figure} ...${amountFigure(kind.name, amount, gains.currency)} note=${gainTitle(kind.name)} />
      ${money !== null && !isMoney(kind.name) && html`<${Figure} ...${moneyFigure(money, gains.currency)} note=${t("gains-saved-money")} />`}
      ${co2 !== null && html`<${Figure} ...${co2Figure(co2)} note=${t("gains-saved-co2")} />`}
    </div>
    ${note}
    ${isPartlyPriced && html`<p class="small quiet">${t("gains-partly-unpriced", { amount: text(unpriced) })}</p>`}
    <${Bars} gains=${gains} own=${own} unit=${unit} label=${`${gainTitle(kind.name)}, ${t(`gains-span-${unit}`)}`} />
    ${isCounted(possible.total) && html`<p class="small possible-key">${t("gains-possibly", { gain: text(possible.total.amount) })}.</p>`}
    ${rows.length > 1 && html`<details open=${rows.length <= DISTRICTS_UNFOLDED_MAX}><summary>${t("gains-by-district")}</summary>
      <${GainTable} kind=${kind.name} currency=${gains.currency} heading=${t("district")} rows=${rows} /></details>`}
    <details><summary>${t("gains-as-table")}</summary><${PeriodTable} gains=${gains} own=${own} unit=${unit} /></details>
    ${method && html`<details><summary>${t("gains-method")}</summary><p class="small quiet"><${Prose} english=${method} others=${descriptionIn} kinds=${[kind.name]} /></p></details>`}`;
}

/** What the service reports now: all its metrics in one district, or its main one in each of several. @param {{service: Service}} props */
function Metrics({ service: { kind, twins } }) {
  const headline = headlineOf(kind);
  const row = (/** @type {any} */ title, /** @type {Twin} */ twin, /** @type {Attribute} */ metric) => html`<tr>
    <th scope="row">${title}</th><td class="number">${hasStopped(twin) ? t("services-stopped") : shownBriefly(reportedOf(twin, metric.name)?.value, metric)}<${Quality} quality=${reportedOf(twin, metric.name)?.quality} /></td>
  </tr>`;
  if (twins.length === 1) return html`<table class="gain-table"><tbody>${metricsOf(kind).map((metric) => row(titleOf(metric), twins[0], metric))}</tbody></table>`;
  return headline && html`<table class="gain-table">
    <thead><tr><th>${t("district")}</th><th class="number">${titleOf(headline)}</th></tr></thead>
    <tbody>${twins.map((twin) => row(html`<${DistrictLink} twin=${twin} />`, twin, headline))}</tbody>
  </table>`;
}

/** @param {{system: import("../../systems.js").System}} props */
export function Results({ system }) {
  const { services: running, error } = useServices(system.services, chosenDistrict());
  const span = chosenSpan("day");
  const reading = useGains(running, span, system.allServices, chosenDistrict());
  const { services } = reading;
  const content = (/** @type {Service} */ service) => {
    if (service.kind.name === CITY_FIGURES) return html`<${IndicatorsLink} />`;
    if (!hasBaseline(service)) return html`<${Metrics} service=${service} /><p class="small quiet">${t("gains-no-baseline")}</p>`;
    if (!reading.gains) return !reading.error && !reading.unasked && html`<p class="quiet">${t("loading")}</p>`;
    return html`<${Gain} service=${service} gains=${reading.gains} unit=${span.unit} />
      ${service.twins.length > 0 && html`<details><summary>${t("gains-metrics")}</summary><${Metrics} service=${service} /></details>`}`;
  };
  // A service that runs nowhere may have gains in another span.
  return html`${system.allServices.some(countsGain) && html`<div class="padded"><${SpanChoice} span=${span} gains=${reading.gains} /><${GainsNotice} reading=${reading} /></div>`}
    <${ServiceSections} services=${services && gainersFirst(services)} error=${error} content=${content} />`;
}
