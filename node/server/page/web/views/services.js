// All services in one table: what each gained, against which baseline, and its state.
import { GainsNotice, amountFigure, baselineNote, co2Figure, gainersFirst, hasBaseline, inLine, isCounted, moneyFigure, summable, useGains } from "../gains.js";
import { Heading, ReadStatus, kindName } from "../parts.js";
import { Empty } from "../parts/layout.js";
import { sum } from "../rules.js";
import { useServices } from "../services.js";
import { allServices, systemAddress, systemOf } from "../systems.js";
import { html } from "../vendor/preact.js";
import { t } from "../words.js";
import { CITY_FIGURES, IndicatorsLink } from "./indicators.js";
import { SpanChoice, chosenSpan, gainTitle } from "./system/results.js";
import { ServiceState } from "./today/states.js";

/** @typedef {import("../gains.js").Gains} Gains */

/** @param {{gain: import("../gains.js").Gain | undefined, currency?: string}} props */
function Worth({ gain, currency = "EUR" }) {
  return html`<td class="number">${inLine(moneyFigure(gain?.money ?? null, currency))}</td><td class="number">${inLine(co2Figure(gain?.co2 ?? null))}</td>`;
}

/** @param {{service: import("../services.js").Service, gains: Gains | null, unit: string}} props */
function ServiceRow({ service, gains, unit }) {
  const { name } = service.kind;
  const system = systemOf(name);
  const own = gains?.services.find(({ kind }) => kind === name);
  const amount = (/** @type {import("../gains.js").Gain} */ gain) => inLine(amountFigure(name, gain.amount, gains?.currency ?? "EUR"));
  return html`<tr>
    <th scope="row"><a href=${system && `${systemAddress(system, "results")}?by=${unit}`}>${kindName(name)}</a>
      <div class="small quiet">${service.twins.length > 0 ? html`<${ServiceState} twins=${service.twins} />` : t("services-retired")}</div></th>
    <td class="gain">${hasBaseline(service) && html`${gainTitle(name)}: <strong>${own ? amount(own.achieved.total) : "…"}</strong>`}
      <div class="small quiet">${hasBaseline(service) ? baselineNote(name, own?.baselines) : t("gains-no-baseline")}</div>
      ${own && isCounted(own.possible.total) && html`<div class="small quiet">${t("gains-possibly", { gain: amount(own.possible.total) })}</div>`}</td>
    <${Worth} gain=${own?.achieved.total} currency=${gains?.currency} />
  </tr>`;
}

export function ServicesView() {
  const { services: running, error } = useServices(allServices.value);
  const span = chosenSpan("hour");
  const reading = useGains(running, span, allServices.value);
  const { services, gains } = reading;
  const ordered = gainersFirst(services ?? []);
  return html`<section class="page">
    <${Heading}>${t("view-services")}<//>
    ${ordered.some(({ kind }) => kind.name === CITY_FIGURES) && html`<${IndicatorsLink} />`}
    <${ReadStatus} error=${error} />
    ${services && html`<p class="quiet">${t("gains-all-estimates")}</p><${SpanChoice} span=${span} gains=${gains} /><${GainsNotice} reading=${reading} />`}
    ${services?.length === 0 && html`<${Empty} icon="workflow" title=${t("services-no-services")} />`}
    ${ordered.length > 0 && html`<div class="card flush all-services" aria-busy=${!gains && ordered.some(hasBaseline)}><table>
      <thead><tr><th>${t("services-service")}</th><th class="gain">${t("gains-gain")}</th><th class="number">${t("gains-saved-money")}</th><th class="number">${t("gains-saved-co2")}</th></tr></thead>
      <tbody>
        ${gains && html`<tr class="total"><th scope="row" colspan="2">${t("gains-total")}</th>
          <${Worth} gain=${sum(summable(gains).map(({ achieved }) => achieved.total))} currency=${gains.currency} /></tr>`}
        ${ordered.map((service) => html`<${ServiceRow} key=${service.kind.name} service=${service} gains=${gains} unit=${span.unit} />`)}
      </tbody>
    </table></div>`}
  </section>`;
}
