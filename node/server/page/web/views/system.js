// One system of the city: its map, and beside it the mode, the main figures and the tabs. A twin that is selected takes their place.
import { present } from "../city.js";
import { countsGain } from "../gains.js";
import { CityMap } from "../map.js";
import { useTours } from "../map/tours.js";
import { Badge, ReadStatus, kinds } from "../parts.js";
import { Tabs } from "../parts/choices.js";
import { Empty, Panel } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { chosenDistrict, hasProblem, textOf, useServices } from "../services.js";
import { systemAddress, systems } from "../systems.js";
import { html, useEffect } from "../vendor/preact.js";
import { t } from "../words.js";
import { TwinPanel } from "./device/panel.js";
import { Inputs } from "./system/inputs.js";
import { DistrictChoice, ModeSwitch } from "./system/mode.js";
import { Now } from "./system/now.js";
import { TourChoice } from "./system/now/tours.js";
import { Headline, Results } from "./system/results.js";
import { Settings } from "./system/settings.js";
import { Trials, hasTrials } from "./system/trials.js";

const TABS = { now: Now, results: Results, trials: Trials, inputs: Inputs, settings: Settings };

/** Gains and trials outlast their service. @param {import("../systems.js").System} system */
function tabsOf({ services, allServices }) {
  const hasService = services.length > 0;
  const isOffered = { now: true, results: hasService || allServices.some(countsGain), trials: allServices.some(hasTrials), inputs: hasService, settings: hasService };
  return /** @type {(keyof typeof TABS)[]} */ (Object.keys(TABS)).filter((id) => isOffered[id]);
}

/** @param {{system: import("../systems.js").System, tab: string, tours: import("../map/tours.js").Tours}} props */
function SystemPanel({ system, tab, tours }) {
  const { services, error } = useServices(system.services, chosenDistrict());
  const twins = services?.flatMap((service) => service.twins) ?? [];
  const problemCount = twins.filter(hasProblem).length;
  const failed = twins.filter(({ activity }) => activity?.failed);
  const refusal = twins.some((twin) => textOf(twin, "refused")) && t("services-refused");
  const trouble = failed.length > 0 ? t("services-failed", { count: failed.length }) : refusal;
  const ids = tabsOf(system);
  const chosen = ids.find((id) => id === tab) ?? "now";
  const search = String(place.value.query);
  const choices = ids.map((id) => ({
    id,
    title: t(`system-tab-${id}`),
    href: systemAddress(system, id) + (search && `?${search}`),
    count: id === "inputs" ? problemCount : 0,
    tone: "warning",
  }));
  return html`<${Panel} isMain title=${system.title} subtitle=${html`<${DistrictChoice} system=${system} />`} aside=${html`<${ModeSwitch} system=${system} />`}>
    ${chosen === "now" && html`<${ReadStatus} error=${error} isPadded />`}
    ${trouble && html`<p class="notice warning" role="status">
      <a href=${systemAddress(system, "inputs")}><${Badge} state="warning">${trouble}<//></a>
    </p>`}
    ${system.services.length > 0 && html`<div class="system-figures"><${Headline} system=${system} /></div>`}
    ${ids.length > 1 && html`<${Tabs} label=${system.title} choices=${choices} chosen=${chosen} />`}
    <${TABS[chosen]} system=${system} tours=${tours} />
  <//>`;
}

/** @param {{system: string, tab?: string}} parameters */
export function SystemView({ system: id, tab = "now" }) {
  const system = systems.value.find((one) => one.id === id);
  const tours = useTours(system);
  const { query } = place.value;
  const selected = query.get("device") ?? "";
  useEffect(() => {
    // The button that was used has gone with its panel.
    if (selected && document.activeElement === document.body) /** @type {HTMLElement | null} */ (document.querySelector(".system > .panel"))?.focus({ preventScroll: true });
  }, [selected]);
  if (!system) return present().isComplete && kinds.value.size > 0 && html`<h1 class="unseen">${t("view-systems")}</h1><${Empty} icon="shapes" title=${t("system-unknown")} />`;
  return html`<div class=${tab === "now" || selected ? "split system" : "split system panel-first"}>
    <${CityMap} system=${system} tours=${tours} selected=${selected} onSelect=${(/** @type {string} */ device) => refine({ device })}
      at=${query.get("at") ?? ""} onMove=${(/** @type {string} */ at) => refine({ at })}>
      ${selected && html`<h1 class="unseen">${system.title}</h1>`}
      <${TourChoice} tours=${tours} />
    <//>
    ${selected ? html`<${TwinPanel} name=${selected} onClose=${() => refine({ device: "" })} />` : html`<${SystemPanel} system=${system} tab=${tab} tours=${tours} />`}
  </div>`;
}
