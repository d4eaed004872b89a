// Alarms, grouped by what has to be done with them. Several can be selected, and acknowledged or shelved together.
import { acknowledge, alarms, areAlarmsOld, isNew, isOpen, isSerious, lookAtAlarms, mayActOn, ruleTitle, shownAlarms, unshelve } from "../alarms.js";
import { Act, Heading, kindName } from "../parts.js";
import { Chips, Tabs } from "../parts/choices.js";
import { Card, Empty } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { CLOSED_MAX } from "../records.js";
import { TwinLink, useDevices } from "../twins.js";
import { html, useState } from "../vendor/preact.js";
import { districtTitle, locale, shortMoment, t, titleOfName, titled } from "../words.js";
import { OwnSystemsChoice } from "./alarms/limit.js";
import { Repairs } from "./alarms/repairs.js";
import { Selection } from "./alarms/selection.js";
import { Handling, Problem, Severity, Source, kindOf, subjectOf } from "./alarms/wording.js";
import { maySeeRotas } from "./rotas/rota.js";
import { NotifiedLink } from "./rotas/selection.js";

const ROWS = 100;

/** @typedef {import("../alarms.js").Alarm} Alarm */

/** An alarm that is raised again is another one, which nobody has selected. @param {Alarm} alarm */
const idOf = (alarm) => `${alarm.name} ${alarm.raisedMs}`;

/** @param {Alarm} alarm */
const causeOf = (alarm) => ruleTitle(alarm, kindOf({ alarm }));

/** @param {{alarm: Alarm}} props */
function Members({ alarm: { members, memberCount } }) {
  const [isOpen, setOpen] = useState(false);
  const names = isOpen ? members.slice(0, ROWS) : [];
  const devices = useDevices(names);
  return html`<details class="small" onToggle=${(/** @type {any} */ event) => setOpen(event.target.open)}>
    <summary>${t("alarms-affected")}</summary>
    <p class="members">${names.map((name) => html`<${TwinLink} name=${name} device=${devices.get(name)} /> `)}${isOpen && memberCount > names.length && t("more", { count: memberCount - names.length })}</p>
  </details>`;
}

/** @param {{alarm: Alarm, device?: Device | null, isSelected: boolean, toggle: () => void}} props */
function AlarmRow({ alarm, device, isSelected, toggle }) {
  const canAct = mayActOn(alarm);
  const label = t("alarms-select", { alarm: `${causeOf(alarm)}, ${subjectOf(alarm) ? titleOfName(subjectOf(alarm), device) : shortMoment(alarm.raisedMs)}` });
  return html`<li class=${`alarm ${alarm.state}`}>
    ${canAct && html`<label class="pick"><input type="checkbox" aria-label=${label} checked=${isSelected} onChange=${toggle} /></label>`}
    <div class="alarm-text">
      <p><${Problem} alarm=${alarm} device=${device} /></p>
      <p class="dotted small quiet">
        <span class="cause"><${Source} alarm=${alarm} device=${device} /></span>
        ${device?.title && html`<span>${kindName(device.kind)}</span><span>${districtTitle(subjectOf(alarm).split("/")[0])}</span>`}
      </p>
      ${alarm.state !== "active" && html`<p class="handling small"><${Handling} alarm=${alarm} />${alarm.note && html` <q>${alarm.note}</q>`}</p>`}
      ${alarm.members.some((name) => name !== subjectOf(alarm)) && html`<${Members} alarm=${alarm} />`}
    </div>
    <p class="alarm-level small"><${Severity} severity=${alarm.severity} /> <time>${shortMoment(alarm.raisedMs)}</time></p>
    <div class="alarm-action">
      ${canAct && isNew(alarm) && html`<${Act} work=${() => acknowledge(alarm).then(lookAtAlarms)}>${t("alarms-acknowledge")}<//>`}
      ${canAct && alarm.state === "shelved" && !alarm.isOutOfService && html`<${Act} work=${() => unshelve(alarm).then(lookAtAlarms)}>${t("alarms-unshelve")}<//>`}
    </div>
  </li>`;
}

/** @param {{group: string, grouped: Alarm[]}} props */
function AlarmList({ group, grouped }) {
  const [cause, setCause] = useState("");
  const [rows, setRows] = useState(ROWS);
  const [selectedIds, setSelectedIds] = useState(new Set());
  /** @type {Map<string, Alarm[]>} */
  const byCause = new Map(grouped.map((alarm) => [causeOf(alarm), []]));
  for (const alarm of grouped) byCause.get(causeOf(alarm))?.push(alarm);
  const listed = byCause.get(cause) ?? grouped;
  const visible = listed.slice(0, rows);
  const devices = useDevices(visible.map(subjectOf).filter(Boolean));
  const selectable = listed.filter(mayActOn);
  const selected = selectable.filter((alarm) => selectedIds.has(idOf(alarm)));
  const select = (/** @type {Alarm[]} */ some) => setSelectedIds(new Set(some.map(idOf)));
  const toggle = (/** @type {Alarm} */ alarm) => select(selected.includes(alarm) ? selected.filter((one) => one !== alarm) : [...selected, alarm]);
  const isAllSelected = selected.length === selectable.length;
  const causes = [...byCause].map(([title, some]) => ({ id: title, title, count: some.length })).sort((one, other) => one.title.localeCompare(other.title, locale()));
  return html`
    ${causes.length > 1 && html`<${Chips} label=${t("alarms-causes")} choices=${causes} chosen=${cause} onChoose=${(/** @type {string} */ id) => setCause(id === cause ? "" : id)} />`}
    <${Card} isFlush>
      ${listed.length === 0 && html`<${Empty} icon=${group === "open" ? "circle-check" : "bell-off"} title=${group === "open" ? t("no-alarms") : t("none")} />`}
      ${selectable.length > 1 && html`<label class="pick-all">
        <input type="checkbox" checked=${isAllSelected} indeterminate=${selected.length > 0 && !isAllSelected} onChange=${() => select(isAllSelected ? [] : selectable)} />
        ${t("alarms-select-all", { count: selectable.length })}
      </label>`}
      <ul class="alarms">${visible.map((alarm) => html`
        <${AlarmRow} key=${alarm.name} alarm=${alarm} device=${devices.get(subjectOf(alarm))} isSelected=${selected.includes(alarm)} toggle=${() => toggle(alarm)} />`)}
      </ul>
    <//>
    ${listed.length > rows && html`<button type="button" onClick=${() => setRows(rows + ROWS)}>${t("more", { count: listed.length - rows })}</button>`}
    ${group === "cleared" && grouped.length >= CLOSED_MAX && html`<p class="quiet">${t("device-only-newest", { count: CLOSED_MAX })}</p>`}
    ${selected.length > 0 && html`<div class="inbox-bar"><${Selection} selected=${selected} keep=${select} /></div>`}`;
}

/** One alarm in any state. Notifications link to it. @param {{name: string}} parameters */
export function AlarmView({ name }) {
  const alarm = alarms.value?.find((one) => one.name.endsWith(`/${name}`));
  return html`<section class="page inbox">
    <div class="inbox-head"><${Heading}>${kindName("alarm")}<//><a href="/alarms">${t("alarms-all")}</a></div>
    ${areAlarmsOld.value && html`<p role="alert" data-tone="warning">${t("frame-alarms-old")}</p>`}
    ${alarm ? html`<${AlarmList} group="" grouped=${[alarm]} />` : html`<p class="quiet">${alarms.value ? t("alarms-not-found") : t("loading")}</p>`}
    ${alarm && html`<div class="actions"><${NotifiedLink} name=${alarm.name} /></div>`}
  </section>`;
}

export function AlarmsView() {
  const [isChoosing, setChoosing] = useState(false);
  const all = shownAlarms.value ?? [];
  const groups = new Map([
    ["open", all.filter(isOpen)],
    ["shelved", all.filter((alarm) => alarm.state === "shelved")],
    ["cleared", all.filter((alarm) => alarm.state === "cleared")],
  ]);
  const asked = place.value.query.get("show") ?? "";
  const group = groups.has(asked) ? asked : "open";
  const tone = groups.get("open")?.some(isSerious) ? "alarm" : "warning";
  const tabs = titled("alarms-group", ["open", "shelved", "cleared"]).map(({ id, title }) => ({ id, title, count: groups.get(id)?.length, tone: id === "open" ? tone : undefined }));
  return html`<section class="page inbox">
    <div class="title-bar">
      <${Heading}>${t("view-alarms")}<//>
      <div class="actions">
        <button type="button" aria-expanded=${isChoosing} onClick=${() => setChoosing(!isChoosing)}>${t("alarms-own-systems")}</button>
        ${maySeeRotas() && html`<a class="button" href="/on-call">${t("rotas-title")}</a>`}
      </div>
    </div>
    ${isChoosing && html`<${OwnSystemsChoice} />`}
    ${areAlarmsOld.value && html`<p role="alert" data-tone="warning">${t("frame-alarms-old")}</p>`}
    <${Tabs} label=${t("state")} choices=${tabs} chosen=${group} onChoose=${(/** @type {string} */ id) => refine({ show: id === "open" ? "" : id })} />
    ${alarms.value ? html`<${AlarmList} key=${group} group=${group} grouped=${groups.get(group)} />` : html`<p class="quiet">${t("loading")}</p>`}
    <${Repairs} />
  </section>`;
}
