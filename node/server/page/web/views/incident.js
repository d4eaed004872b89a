// One incident: who leads it, its next steps, its map and its log.
import { mayLeadIncidents } from "../access.js";
import { CityMap } from "../map.js";
import { Act, Heading, InlineForm, ReadStatus, withCode } from "../parts.js";
import { Confirmed } from "../parts/confirm.js";
import { Empty } from "../parts/layout.js";
import { go } from "../place.js";
import { TwinLink, useDevices } from "../twins.js";
import { html, useState } from "../vendor/preact.js";
import { t } from "../words.js";
import { ServiceNotice, Summary, incidentTitle } from "./incidents.js";
import { Log } from "./incidents/log.js";
import { useParts, useService } from "./incidents/record.js";
import { Steps, readClosingEffects } from "./incidents/steps.js";

const STAGES = [2, 3, 4, 5];

/** @param {{incident: import("./incidents/record.js").Incident, again: () => void}} props */
function Actions({ incident, again }) {
  const [isStaging, setStaging] = useState(false);
  const setStage = (/** @type {FormData} */ form) => incident.set({ stage: { integer: String(form.get("stage")) } }).then(again);
  return html`<div class="actions">
    <${Act} class=${incident.holder("takenAt") ? "" : "main"} work=${() => incident.set({ takenAt: { number: Math.floor(Date.now() / 1000) } }).then(again)}>${t("incidents-take")}<//>
    <button type="button" aria-expanded=${isStaging} onClick=${() => setStaging(!isStaging)}>${t("incidents-set-stage")}</button>
    <${Confirmed} action=${t("incidents-close")} question=${t("incidents-close-question")} consequence=${t("incidents-close-consequence")}
      readDetails=${() => readClosingEffects(incident)}
      work=${() => incident.set({ status: { text: "closed" } }).then(again)} />
  </div>
  ${isStaging && html`<${InlineForm} submit=${setStage} close=${() => setStaging(false)}>
    ${STAGES.map((stage) => html`<label><input type="radio" name="stage" value=${stage} required /> ${t("incidents-stage", { stage })}</label>`)}
  <//>`}`;
}

/** @param {{names: string[]}} props */
function Doubted({ names }) {
  const devices = useDevices(names);
  return names.length > 0 && html`<div class="notice warning">
    ${t("incidents-doubted")}
    <div class="actions">${names.map((name) => html`<${TwinLink} key=${name} name=${name} device=${devices.get(name)} />`)}</div>
  </div>`;
}

/** @param {{number: string}} props */
export function IncidentView({ number }) {
  const { parts, error, again } = useParts(`city/incident-${number}`);
  const service = useService();
  const failure = error && html`<${ReadStatus} error=${error} />`;
  if (!parts?.incident) return html`<section class="page">${failure || (parts ? html`<${Empty} icon="siren" title=${t("incidents-missing")} />` : t("loading"))}</section>`;

  const { incident, steps, entries, warnings } = parts;
  const isClosed = incident.isClosed();
  const places = /** @type {number[][]} */ (JSON.parse(incident.text("places") || "{}").coordinates ?? []);
  return html`<section class="page incident">
    <div class="inbox-head">
      <div><${Heading}>${incidentTitle(incident)}<//><p class="quiet"><${Summary} incident=${incident} /></p></div>
      ${mayLeadIncidents() && !isClosed && html`<${Actions} incident=${incident} again=${again} />`}
    </div>
    ${failure}
    ${isClosed ? html`<p class="notice">${withCode(t("incidents-report", { number }))}</p>` : html`<${ServiceNotice} service=${service} /><${Doubted} names=${incident.rows("doubted").map(({ sensor }) => sensor)} />`}
    <div class="incident-columns">
      <div><${Steps} incident=${incident} steps=${steps} warnings=${warnings} service=${service} again=${again} /></div>
      <div>
        <div class="card flush incident-map">
          <${CityMap} spots=${places.map(([longitude, latitude]) => ({ latitude, longitude }))} onSelect=${(/** @type {string} */ name) => name && go(`/device/${name}`)} />
        </div>
        <${Log} incident=${incident} entries=${entries} parts=${parts} again=${again} />
      </div>
    </div>
  </section>`;
}
