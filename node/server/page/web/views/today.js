// The first view: what the town gained today, a map, what needs a person, and the state of each system.
import { ReadStatus } from "../parts.js";
import { CityMap } from "../map.js";
import { isDeviceKind } from "../parts.js";
import { Chips } from "../parts/choices.js";
import { place, refine } from "../place.js";
import { useServices } from "../services.js";
import { systems } from "../systems.js";
import { html, useEffect } from "../vendor/preact.js";
import { optionalText, t } from "../words.js";
import { TwinPanel } from "./device/panel.js";
import { CITY_FIGURES, IndicatorsLink } from "./indicators.js";
import { Needs } from "./today/needs.js";
import { SystemStates } from "./today/states.js";
import { GainTiles } from "./today/tiles.js";

/** @param {{isWall?: boolean, children?: any}} props A wall has no controls. `children` replace the heading. */
export function TodayView({ isWall = false, children }) {
  const { query } = place.value;
  const { services, error } = useServices(systems.value.flatMap((system) => system.services));
  const system = systems.value.find(({ id }) => id === query.get("system"));
  const selected = query.get("device") ?? "";
  useEffect(() => {
    // On a phone, the map and the panel move to the top.
    if (selected) document.querySelector("main")?.scrollTo(0, 0);
  }, [selected]);
  const mapped = systems.value.filter(({ kinds }) => kinds.some(isDeviceKind)).map(({ id, title }) => ({ id, title: optionalText(`today-chip-${id}`) ?? title }));
  const choices = [{ id: "", title: t("today-overview") }, ...mapped];
  return html`<div class=${isWall ? "today wall" : "today"}>
    ${children ?? html`<h1 class="unseen">${t("view-today")}</h1>`}
    <${ReadStatus} error=${error} />
    <${GainTiles} services=${error ? null : services} />
    <div class="today-middle">
      <div class="card flush">
        <${CityMap} system=${system} isWall=${isWall} selected=${selected} onSelect=${(/** @type {string} */ device) => refine({ device })}
          at=${query.get("at") ?? ""} onMove=${(/** @type {string} */ at) => refine({ at })}>
          ${!isWall && html`<${Chips} label=${t("today-map-shows")} choices=${choices} chosen=${system?.id ?? ""} onChoose=${(/** @type {string} */ id) => refine({ system: id })} />`}
        <//>
      </div>
      ${selected && !isWall ? html`<${TwinPanel} name=${selected} onClose=${() => refine({ device: "" })} />` : html`<${Needs} services=${services} hasActions=${!isWall} />`}
    </div>
    <${SystemStates} services=${error ? [] : services} />
    ${!isWall && services?.some(({ kind }) => kind.name === CITY_FIGURES) && html`<${IndicatorsLink} />`}
  </div>`;
}
