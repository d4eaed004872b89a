// The list of incidents, and the stages of the districts.
import { twinCounts } from "../city.js";
import { labelOf } from "../content.js";
import { holderTitle } from "../holders.js";
import { Badge, Heading, ReadStatus, kindName, withCode } from "../parts.js";
import { Tabs } from "../parts/choices.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { CLOSED_MAX } from "../records.js";
import { hasStopped, modeOf } from "../services.js";
import { html } from "../vendor/preact.js";
import { districtTitle, shortMoment, t, titled } from "../words.js";
import { useIncidents, useService } from "./incidents/record.js";

/** @typedef {import("./incidents/record.js").Incident} Incident @typedef {import("../content.js").Content<"operations">} Service */

const EMERGENCY = 4;

/** @param {{stage: number}} props */
function Stage({ stage }) {
  return html`<${Badge} state=${stage >= EMERGENCY ? "alarm" : "warning"}>${t("incidents-stage", { stage })}<//>`;
}

/** @param {Incident} incident */
export function incidentTitle(incident) {
  const districts = incident.rows("districts").map(({ district }) => districtTitle(district)).join(", ");
  return [incident.words("cause") || kindName("incident"), districts].filter(Boolean).join(": ");
}

/** @param {{incident: Incident}} props */
export function Summary({ incident }) {
  const lead = incident.holder("takenAt");
  const status = incident.text("status");
  return html`<span class="dotted">
    <span>${status === "open" ? html`<${Stage} stage=${incident.number("stage")} />` : incident.title("status")}</span>
    <span>${shortMoment(incident.registeredMs)}</span>
    <span>${t("incidents-signs", { alarms: incident.number("alarms"), reports: incident.number("reports") })}</span>
    ${status !== "closed" && html`<span>${lead ? t("incidents-led-by", { name: holderTitle(lead) }) : t("incidents-no-lead")}</span>`}
  </span>`;
}

/** @param {{incident: Incident}} props */
export function IncidentRow({ incident }) {
  return html`<${Row} icon="siren" tone=${incident.text("status") === "open" ? "alarm" : "quiet"} title=${incidentTitle(incident)}
    href=${incident.name.replace("city/incident-", "/incidents/")} subtitle=${html`<${Summary} incident=${incident} />`} />`;
}

/** @param {{service?: Service}} props */
export function ServiceNotice({ service }) {
  const isIdle = service && (modeOf(service.twin) !== "automatic" || hasStopped(service.twin));
  return isIdle && html`<p class="notice warning" role="status">${t("incidents-not-running")}</p>`;
}

/** @param {{service: Service}} props */
function Stages({ service }) {
  const stages = service.rows("stages");
  return html`<${Card} isFlush title=${labelOf("operations", "stages")}>
    ${stages.length === 0 && html`<p class="padded quiet">${t("incidents-all-normal")}</p>`}
    <ul>${stages.map(({ district, stage }) => html`
      <${Row} key=${district} icon="map" title=${districtTitle(district)} action=${html`<${Stage} stage=${stage} />`} />`)}
    </ul>
  <//>`;
}

export function IncidentsView() {
  const showsClosed = place.value.query.get("show") === "closed";
  const { incidents, error } = useIncidents(showsClosed ? CLOSED_MAX : 0);
  const service = useService();
  const listed = incidents?.filter((incident) => incident.isClosed() === showsClosed);
  const tabs = titled("incidents-group", ["open", "closed"]);
  return html`<section class="page">
    <${Heading}>${t("view-incidents")}<//>
    <${ServiceNotice} service=${service} />
    <${Tabs} label=${t("state")} choices=${tabs} chosen=${showsClosed ? "closed" : "open"} onChoose=${(/** @type {string} */ id) => refine({ show: id === "open" ? "" : id })} />
    <${ReadStatus} error=${error} isLoading=${!listed} />
    ${listed && html`<${Card} isFlush>
      ${listed.length === 0 && html`<${Empty} icon="siren" title=${t("incidents-none")}>${!twinCounts.value.get("playbook") && withCode(t("incidents-no-playbooks"))}<//>`}
      <ul>${listed.map((incident) => html`<${IncidentRow} key=${incident.name} incident=${incident} />`)}</ul>
    <//>`}
    ${listed && listed.length >= CLOSED_MAX && html`<p class="quiet">${t("device-only-newest", { count: CLOSED_MAX })}</p>`}
    ${service && html`<${Stages} service=${service} />`}
  </section>`;
}
