// The list of incidents, and the stages of the districts.
import { twinCounts } from "../city.js";
import { holderTitle } from "../holders.js";
import { Badge, Heading, attributeOf, errorText, kindName, withCode } from "../parts.js";
import { Tabs } from "../parts/choices.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { CLOSED_MAX } from "../records.js";
import { hasStopped } from "../services.js";
import { html } from "../vendor/preact.js";
import { districtTitle, shortMoment, t, titleOf } from "../words.js";
import { useIncidents, useService } from "./incidents/record.js";

/** @typedef {import("./incidents/record.js").Content} Content */

const EMERGENCY = 4;

/** @param {{stage: number}} props */
function Stage({ stage }) {
  return html`<${Badge} state=${stage >= EMERGENCY ? "alarm" : "warning"}>${t().incidents.stage(stage)}<//>`;
}

/** @param {Content} incident */
export function incidentTitle(incident) {
  const districts = incident.cells("districts").map(districtTitle).join(", ");
  return [incident.words("cause") || kindName("incident"), districts].filter(Boolean).join(": ");
}

/** @param {{incident: Content}} props */
export function Summary({ incident }) {
  const lead = incident.holder("takenAt");
  const status = incident.text("status");
  return html`<span class="dotted">
    <span>${status === "open" ? html`<${Stage} stage=${incident.number("stage")} />` : incident.title("status")}</span>
    <span>${shortMoment(incident.registeredMs)}</span>
    <span>${t().incidents.signs(incident.number("alarms"), incident.number("reports"))}</span>
    ${status !== "closed" && html`<span>${lead ? t().incidents.ledBy(holderTitle(lead)) : t().incidents.noLead}</span>`}
  </span>`;
}

/** @param {{incident: Content}} props */
export function IncidentRow({ incident }) {
  return html`<${Row} icon="siren" tone=${incident.text("status") === "open" ? "alarm" : "quiet"} title=${incidentTitle(incident)}
    href=${incident.name.replace("city/incident-", "/incidents/")} subtitle=${html`<${Summary} incident=${incident} />`} />`;
}

/** @param {{service?: Content}} props */
export function ServiceNotice({ service }) {
  const isIdle = service && (service.text("mode") !== "automatic" || hasStopped(service.twin));
  return isIdle && html`<p class="notice warning" role="status">${t().incidents.notRunning}</p>`;
}

/** @param {{service: Content}} props */
function Stages({ service }) {
  const cells = service.cells("stages");
  return html`<${Card} isFlush title=${titleOf(attributeOf("operations", "stages") ?? { name: "stages" })}>
    ${cells.length === 0 && html`<p class="padded quiet">${t().incidents.allNormal}</p>`}
    <ul>${cells.map((district, index) => index % 2 === 0 && html`
      <${Row} key=${district} icon="map" title=${districtTitle(district)} action=${html`<${Stage} stage=${cells[index + 1]} />`} />`)}
    </ul>
  <//>`;
}

export function IncidentsView() {
  const showsClosed = place.value.query.get("show") === "closed";
  const { incidents, error } = useIncidents(showsClosed ? CLOSED_MAX : 0);
  const service = useService();
  const listed = incidents?.filter((incident) => (incident.text("status") === "closed") === showsClosed);
  const tabs = Object.entries(t().incidents.groups).map(([id, title]) => ({ id, title }));
  return html`<section class="page">
    <${Heading}>${t().views.incidents}<//>
    <${ServiceNotice} service=${service} />
    <${Tabs} label=${t().state} choices=${tabs} chosen=${showsClosed ? "closed" : "open"} onChoose=${(/** @type {string} */ id) => refine({ show: id === "open" ? "" : id })} />
    ${error && html`<p class="error" role="alert">${errorText(error)}</p>`}
    ${!listed && !error && html`<p class="quiet">${t().loading}…</p>`}
    ${listed && html`<${Card} isFlush>
      ${listed.length === 0 && html`<${Empty} icon="siren" title=${t().incidents.none}>${!twinCounts.value.get("playbook") && withCode(t().incidents.noPlaybooks)}<//>`}
      <ul>${listed.map((incident) => html`<${IncidentRow} key=${incident.name} incident=${incident} />`)}</ul>
    <//>`}
    ${listed && listed.length >= CLOSED_MAX && html`<p class="quiet">${t().device.onlyNewest(CLOSED_MAX)}</p>`}
    ${service && html`<${Stages} service=${service} />`}
  </section>`;
}
