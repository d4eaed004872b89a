// The log of an incident, the newest entry first, and the form for notes.
import { mayLeadIncidents } from "../../access.js";
import { city } from "../../city.js";
import { newRecord } from "../../content.js";
import { holderTitle } from "../../holders.js";
import { InlineForm, kinds } from "../../parts.js";
import { Card } from "../../parts/layout.js";
import { ofPair } from "../../sentences/templates.js";
import { TwinLink, isTwinName, register, useDevices } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { districtTitle, number, shortMoment, t, titleOf } from "../../words.js";
import { actionOf } from "./steps.js";

/** @typedef {import("./record.js").Incident} Incident @typedef {import("./record.js").Parts} Parts @typedef {Parts["entries"][0]} Entry */

const ABOUT_DEVICES = ["alarm", "rain", "doubted"];

/** What follows the title of the event. @param {Entry} entry @param {Parts} parts @param {ReturnType<typeof useDevices>} devices */
function detailOf(entry, parts, devices) {
  const subject = entry.text("subject");
  const detail = entry.text("detail");
  const device = devices.get(subject);
  const link = isTwinName(subject) && html`<${TwinLink} name=${subject} device=${device} />`;
  const ruleIn = (kind = "") => kinds.value.get(kind)?.alarmTitles?.[detail]?.title;
  const part = [...parts.steps, ...parts.warnings.all].find(({ name }) => name === subject);
  if (part) return part.kind === "warning" ? part.words("headline") : ofPair("playbook", actionOf(part).title);
  switch (entry.text("event")) {
    case "alarm": return [titleOf({ name: detail, title: ruleIn(city.value.kindOf(subject)) ?? ruleIn("alarm") }), link && " · ", link];
    case "rain": return [`${number(Number(detail))} mm · `, link];
    case "doubted": return link;
    case "report": return html`<a href=${`/device/${subject}`}>${titleOf({ name: detail, title: kinds.value.get("report_category")?.texts?.[detail]?.title })}</a>`;
    case "district": return districtTitle(detail);
    default: return detail;
  }
}

/** @param {{incident: Incident, again: () => void, close: () => void}} props */
function NoteForm({ incident, again, close }) {
  // The same name for each attempt, so that a repeat adds no second note.
  const [name] = useState(() => `${incident.twin.device.name}-note-${Date.now()}`);
  const submit = (/** @type {FormData} */ form) => {
    const detail = { text: String(form.get("note")).trim() };
    return register(newRecord("incident_entry", name, { status: { text: "written" }, incident: { text: incident.name }, event: { text: "note" }, detail })).then(again);
  };
  return html`<${InlineForm} submit=${submit} close=${close}>
    <label class="field">${t("incidents-note")}<input name="note" required pattern=".*\\S.*" autocomplete="off" /></label>
  <//>`;
}

/** @param {{incident: Incident, entries: Entry[], parts: Parts, again: () => void}} props */
export function Log({ incident, entries, parts, again }) {
  const [isWriting, setWriting] = useState(false);
  const subjects = entries.filter((entry) => ABOUT_DEVICES.includes(entry.text("event"))).map((entry) => entry.text("subject"));
  const devices = useDevices(subjects.filter(isTwinName));
  const row = (/** @type {Entry} */ entry) => {
    const detail = detailOf(entry, parts, devices);
    const person = entry.text("event") === "note" ? entry.holder("detail") : entry.text("person");
    return html`<li key=${entry.name}>
      <span class="quiet">${shortMoment(entry.registeredMs)}</span>
      <span>${entry.title("event")}${detail && ": "}${detail}${person && html`<span class="quiet"> · ${holderTitle(person)}</span>`}</span>
    </li>`;
  };
  const button = mayLeadIncidents() && html`<button type="button" aria-expanded=${isWriting} onClick=${() => setWriting(!isWriting)}>${t("incidents-add-note")}</button>`;
  return html`<${Card} title=${t("incidents-log")} aside=${button}>
    ${isWriting && html`<${NoteForm} incident=${incident} again=${again} close=${() => setWriting(false)} />`}
    <ol class="incident-log">${entries.map(row).reverse()}</ol>
  <//>`;
}
