// The tab Now: what a system does at present, and why. Its parts follow from the kinds, so a new service has them too.
import { tallies, townCount } from "../../city.js";
import { attributeOf, kindName } from "../../parts.js";
import { Row } from "../../parts/layout.js";
import { chosenDistrict, modeOf, useServices } from "../../services.js";
import { iconOf } from "../../systems.js";
import { html } from "../../vendor/preact.js";
import { number, t } from "../../words.js";
import { Advice } from "../device/advice.js";
import { IdeasEntry } from "../ideas.js";
import { SystemNeeds } from "../today/needs.js";
import { DataSets } from "./now/data_sets.js";
import { Decisions, Plan } from "./now/decisions.js";
import { StopBoard } from "./now/departures.js";
import { TourStops } from "./now/tours.js";

/** @typedef {import("../../systems.js").System} System */

/** Of so many districts and services, the advice is shown. The others have it in their own views. */
const ADVISERS_MAX = 4;
/** Their reasons are in the parts that show them. */
const SHOWN_ELSEWHERE = ["bus_stop"];

/** @param {{system: System}} props */
function Advised({ system }) {
  const advising = useServices(system.services, chosenDistrict()).services?.flatMap(({ twins }) => twins).filter((twin) => modeOf(twin) === "advise" && twin.advice) ?? [];
  return advising.length > 0 && html`<section>
    <h2 class="now-head">${t("system-advice")}${advising.length > ADVISERS_MAX && html`<a href="/services">${t("more", { count: advising.length - ADVISERS_MAX })}</a>`}</h2>
    ${advising.slice(0, ADVISERS_MAX).map((twin) => html`<${Advice} key=${twin.device.name} service=${twin} />`)}
  </section>`;
}

/** @param {{system: System}} props */
function Stock({ system }) {
  return system.kinds.length > 0 && html`<section>
    <h2 class="now-head">${t("system-stock")}</h2>
    <ul class="stock">${system.kinds.map((name) => {
      const silentCount = tallies.value.get(name)?.silent ?? 0;
      const action = html`${silentCount > 0 && html`<a class="small" href=${`/devices?kind=${name}&state=quiet`}>${t("map-out-of-contact", { count: silentCount })}</a>`}
        <span class="number">${number(townCount(name))}</span>`;
      return html`<${Row} key=${name} icon=${iconOf(name)} title=${kindName(name)} href=${`/devices?kind=${name}`} action=${action} />`;
    })}</ul>
  </section>`;
}

/** @param {{system: System, tours: import("../../map/tours.js").Tours}} props */
export function Now({ system, tours }) {
  const having = (/** @type {string} */ attribute) => system.kinds.filter((kind) => attributeOf(kind, attribute));
  // A system without a service shows what its devices report.
  const decided = (system.services.length > 0 ? having("reason") : system.kinds).filter((kind) => !SHOWN_ELSEWHERE.includes(kind));
  return html`<${SystemNeeds} system=${system} />
    ${system.id === "citizens" && html`<${IdeasEntry} />`}
    ${tours.chosen && html`<${TourStops} key=${tours.chosen.id} tour=${tours.chosen} tours=${tours} />`}
    ${system.kinds.includes("bus_stop") && html`<${StopBoard} />`}
    ${system.services.includes("open_data") && html`<${DataSets} />`}
    <${Advised} system=${system} />
    ${having("plan").map((kind) => html`<${Plan} key=${kind} kind=${kind} />`)}
    ${decided.map((kind, index) => html`<${Decisions} key=${kind} kind=${kind} omitted=${tours.foreign} isFirst=${index === 0 && !tours.chosen} />`)}
    <${Stock} system=${system} />`;
}
