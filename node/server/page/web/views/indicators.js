// The city's indicators by group, each with its formula and how complete its data are. All their words come from the kind.
import { baselineNote, hasBaseline } from "../gains.js";
import { Heading, ReadStatus, kindName, kinds } from "../parts.js";
import { Card, Empty } from "../parts/layout.js";
import { Prose } from "../sentences.js";
import { hasStopped, reportedOf, useServices } from "../services.js";
import { html } from "../vendor/preact.js";
import { number, plainValue, shownBriefly, t, titleOf } from "../words.js";

export const CITY_FIGURES = "city_figures";

/** @param {{twin: Twin, attribute: Attribute}} props */
function Indicator({ twin, attribute }) {
  const { name, description, descriptionIn, standard, summary } = attribute;
  const completeness = hasStopped(twin) ? 0 : Number(plainValue(reportedOf(twin, `${name}Completeness`)?.value));
  const isTotal = summary === "counter" || summary === "balance";
  return html`<tr>
    <th scope="row">${titleOf(attribute)}
      <div class="small quiet"><${Prose} english=${description} others=${descriptionIn} kinds=${[]} /> ${isTotal && t("indicators-total")}</div>
      ${standard && html`<div class="small quiet" lang="en"><cite translate=${false}>${standard}</cite></div>`}</th>
    <td class="number">${completeness > 0
      ? html`<strong>${shownBriefly(reportedOf(twin, name)?.value, attribute)}</strong>
        <div class="small quiet">${t("indicators-complete", { percent: number(Math.floor(completeness)) })}</div>`
      : html`<span class="quiet">${t("indicators-no-data")}</span>`}</td>
  </tr>`;
}

/** @param {import("../services.js").Service} service */
function Groups({ kind: { attributes = [], texts }, twins: [twin] }) {
  const groups = [...new Set(attributes.flatMap(({ group }) => group || []))];
  return groups.map((name) => html`<${Card} key=${name} isFlush title=${titleOf({ name, title: texts?.[name]?.title })}>
    <table><tbody>
      ${attributes.filter(({ group }) => group === name).map((attribute) => html`<${Indicator} twin=${twin} attribute=${attribute} />`)}
    </tbody></table>
  <//>`);
}

/** What the savings among the indicators are counted against now. @param {{services: import("../services.js").Service[]}} props */
function Baselines({ services }) {
  return services.length > 0 && html`<${Card} title=${t("indicators-baselines")}>
    ${services.map(({ kind, twins }) => html`<p key=${kind.name} class="small">
      ${kindName(kind.name)}: ${baselineNote(kind.name, twins.flatMap((twin) => reportedOf(twin, "baseline") ?? []))}.</p>`)}
  <//>`;
}

export function IndicatorsLink() {
  return html`<p><a href="/indicators">${t("indicators-title")}</a></p>`;
}

export function IndicatorsView() {
  const gainers = [...kinds.value.values()].filter(({ baseline }) => baseline).map(({ name }) => name);
  const { services: all, error } = useServices([CITY_FIGURES, ...gainers]);
  const services = all?.filter(({ kind }) => kind.name === CITY_FIGURES);
  return html`<section class="page indicators">
    <${Heading}>${t("indicators-title")}<//>
    <p class="quiet">${t("indicators-lead")}</p>
    <${ReadStatus} error=${error} />
    ${services?.length === 0 && html`<${Empty} icon="chart-column" title=${t("indicators-no-data")} />`}
    ${services?.map((service) => html`<${Groups} ...${service} />`)}
    ${services?.[0] && html`<${Baselines} services=${all?.filter(hasBaseline)} />`}
  </section>`;
}
