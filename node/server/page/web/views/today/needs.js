// What needs a person: incidents, serious alarms, services with a problem, other new alarms as far as there is room, and work that nobody has.
import { acknowledge, isNew, isOpen, isSerious, lookAtAlarms, mayActOn, openAlarmsOf, ruleTitle, shownAlarms } from "../../alarms.js";
import { townCount } from "../../city.js";
import { ownName } from "../../holders.js";
import { admits } from "../../own_systems.js";
import { Act, InlineForm, ReadStatus, kindName, usePolled } from "../../parts.js";
import { Card, Empty, Row } from "../../parts/layout.js";
import { chosenDistrict, hasProblem, hasStopped, textOf } from "../../services.js";
import { iconOf, systemAddress, systemOf } from "../../systems.js";
import { districtOf } from "../../town.js";
import { useDevices } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { districtTitle, number, short, shortMoment, t, twinTitle } from "../../words.js";
import { Repairs } from "../alarms/repairs.js";
import { Handling, Severity, Source, kindOf, subjectOf } from "../alarms/wording.js";
import { IncidentRow } from "../incidents.js";
import { useIncidents } from "../incidents/record.js";
import { Said } from "../system/remarks.js";
import { KIND, mayAssign, readWorkOrders, taskTitle } from "../work/order.js";

/** @typedef {import("../../alarms.js").Alarm} Alarm @typedef {import("../work/order.js").WorkOrder} WorkOrder */

const ROWS_OF_EACH = 3;
const ROWS_MIN = 6;
const WORK_EVERY_MS = 15_000;

/** What has the same key is one row. @template T @param {T[]} items @param {(item: T) => string} keyOf */
function grouped(items, keyOf) {
  /** @type {Map<string, T[]>} */
  const groups = new Map(items.map((item) => [keyOf(item), []]));
  for (const item of items) groups.get(keyOf(item))?.push(item);
  return [...groups.values()];
}

/** @param {Alarm} alarm */
const alarmKey = (alarm) => `${alarm.rule} ${alarm.severity} ${kindOf({ alarm })} ${isNew(alarm)}`;

/** @param {unknown[]} group */
const othersText = ({ length }) => (length > 1 ? ` ${t("services-and-more", { count: length - 1 })}` : "");

/** @param {{group: Alarm[], device?: Device | null, hasActions: boolean}} props `device`: the cause of the first. */
function AlarmRow({ group, device, hasActions }) {
  const [alarm] = group;
  const kind = kindOf({ alarm, device });
  const action = group.length === 1 && isNew(alarm) && mayActOn(alarm)
    ? html`<${Act} work=${() => acknowledge(alarm).then(lookAtAlarms)}>${t("today-acknowledge")}<//>`
    : html`<a class="button" href="/alarms">${t("today-open")}</a>`;
  const subtitle = html`<${Severity} severity=${alarm.severity} /> · <${Source} alarm=${alarm} device=${device} />
    ${othersText(group)}
    ${isNew(alarm) ? group.length === 1 && ` · ${shortMoment(alarm.raisedMs)}` : html` · <${Handling} alarm=${alarm} />`}`;
  return html`<${Row} icon=${kind ? iconOf(kind) : "bell"} tone=${isSerious(alarm) ? "alarm" : "warning"} title=${ruleTitle(alarm, kind)}
    subtitle=${subtitle} action=${hasActions && action} />`;
}

/** @param {{twins: Twin[], hasActions: boolean}} props Those of one service that have a problem. */
function ServiceRow({ twins, hasActions }) {
  const [twin] = twins;
  const { kind } = twin.device;
  const district = districtOf(twin.device);
  const system = systemOf(kind);
  const href = system && systemAddress(system, "inputs") + (district === "city" || twins.length > 1 ? "" : `?district=${district}`);
  const where = twins.length > 1 ? t("services-district-count", { count: twins.length }) : districtTitle(district);
  const said = hasStopped(twin) ? t("services-stopped") : html`<${Said} service=${twin} name=${textOf(twin, "problem") ? "problem" : "refused"} />`;
  return html`<${Row} icon=${iconOf(kind)} tone="warning" title=${t("today-has-problem", { service: kindName(kind) })} subtitle=${html`${where} · ${said}`}
    action=${hasActions && html`<a class="button" href=${href}>${t("today-show")}</a>`} />`;
}

/** @param {{group: WorkOrder[], device?: Device | null, again: () => void, hasActions: boolean}} props */
function WorkRow({ group, device, again, hasActions }) {
  const [order] = group;
  const href = group.length === 1 ? `/device/${short(order.record.name)}` : "/work";
  const [isAssigning, setAssigning] = useState(false);
  const assign = (/** @type {FormData} */ form) => order.content.set({ assignedTo: { text: String(form.get("assignee")).trim() } }).then(again);
  const action = group.length === 1 && mayAssign(order)
    ? html`<button type="button" aria-expanded=${isAssigning} onClick=${() => setAssigning(!isAssigning)}>${t("work-assign")}</button>`
    : html`<a class="button" href="/work">${t("today-open")}</a>`;
  const form = isAssigning && html`<${InlineForm} submit=${assign} close=${() => setAssigning(false)}>
    <label>${t("work-assign-to")} <input name="assignee" size="16" required pattern=".*\\S.*" autocomplete="off" defaultValue=${ownName()} /></label>
  <//>`;
  const where = device ? [device.title && kindName(device.kind), twinTitle(device)].filter(Boolean).join(" · ") : districtTitle(districtOf(order.record));
  return html`<${Row} icon="wrench" title=${taskTitle(order)} href=${href} subtitle=${where + othersText(group)}
    action=${hasActions && action} children=${form} />`;
}

/** @param {boolean} isWanted */
function useUnassignedWork(isWanted) {
  const workCount = isWanted ? townCount(KIND) : 0;
  const { data, error, again } = usePolled(readWorkOrders, workCount > 0 ? { workCount, closedMax: 0 } : null, WORK_EVERY_MS);
  const work = /** @type {WorkOrder[]} */ (data ?? []).filter((order) => !order.isClosed && !order.assignee);
  return { work, isWorkKnown: workCount === 0 || data !== null, error, again };
}

/** A system's open alarms and unassigned work in the chosen district. @param {{system: import("../../systems.js").System}} props */
export function SystemNeeds({ system }) {
  const { work: allWork, again } = useUnassignedWork(system.kinds.includes(KIND));
  const isHere = (/** @type {string | undefined} */ district) => ["", district].includes(chosenDistrict());
  const work = allWork.filter(({ record }) => isHere(districtOf(record)));
  const groups = grouped(openAlarmsOf(system.kinds).filter(({ labels }) => isHere(labels?.about_district)), alarmKey);
  const listed = { groups: groups.slice(0, ROWS_OF_EACH), work: work.slice(0, ROWS_MIN) };
  const devices = useDevices([...listed.groups.map(([first]) => subjectOf(first)), ...listed.work.map(({ device }) => device)].filter(Boolean));
  return html`<ul class="needs" aria-label=${t("today-needs-person")}>
    ${listed.groups.map((group) => html`<${AlarmRow} key=${group[0].name} group=${group} device=${devices.get(subjectOf(group[0]))} hasActions />`)}
    ${groups.length > ROWS_OF_EACH && html`<li class="padded small"><a href="/alarms">${t("today-other-alarms", { count: groups.slice(ROWS_OF_EACH).flat().length })}</a></li>`}
    ${listed.work.map((order) => html`<${WorkRow} key=${order.record.name} group=${[order]} device=${devices.get(order.device)} again=${again} hasActions />`)}
    ${work.length > ROWS_MIN && html`<li class="padded small"><a href="/work">${t("today-other-work", { count: work.length - ROWS_MIN })}</a></li>`}
  </ul>`;
}

/** @param {{services: import("../../services.js").Service[] | null, hasActions: boolean}} props */
export function Needs({ services, hasActions }) {
  const { work, isWorkKnown, error, again } = useUnassignedWork(true);
  const { incidents } = useIncidents(0);
  const ongoing = new Set(incidents?.filter((one) => one.text("status") === "open").map(({ name }) => name));
  const troubled = services?.filter(({ kind }) => admits([kind.name])).map(({ twins }) => twins.filter(hasProblem)).filter((twins) => twins.length > 0) ?? [];
  // The alarm of a service repeats its problem.
  const repeated = new Set(troubled.flat().map(({ device }) => short(device.name)));
  const open = shownAlarms.value?.filter((alarm) => isOpen(alarm) && !repeated.has(alarm.source) && !ongoing.has(alarm.incident)) ?? [];
  const serious = grouped(open.filter(isSerious), alarmKey);
  const minor = grouped(open.filter((alarm) => !isSerious(alarm) && isNew(alarm)), alarmKey);
  const listed = { serious: serious.slice(0, ROWS_OF_EACH), troubled: troubled.slice(0, ROWS_OF_EACH), work: grouped(work, taskTitle).slice(0, ROWS_OF_EACH) };
  const filling = minor.slice(0, Math.max(0, ROWS_MIN - Object.values(listed).flat().length));
  const devices = useDevices([...[...listed.serious, ...filling].map(([first]) => subjectOf(first)), ...listed.work.map(([{ device }]) => device)].filter(Boolean));
  const alarmRow = (/** @type {Alarm[]} */ group) => html`<${AlarmRow} key=${group[0].name} group=${group} device=${devices.get(subjectOf(group[0]))} hasActions=${hasActions} />`;
  /** @type {{href: string, count: number, id: import("../../language.js").Member<"today-other">}[]} */
  const others = [
    { href: "/alarms", count: [...serious.slice(ROWS_OF_EACH), ...minor.slice(filling.length)].flat().length, id: "alarms" },
    { href: "/services", count: troubled.length - listed.troubled.length, id: "services" },
    { href: "/work", count: work.length - listed.work.flat().length, id: "work" },
  ];
  const rest = others.filter(({ count }) => count > 0);
  const total = (incidents?.length ?? 0) + [...serious, ...minor].flat().length + troubled.length + work.length;
  const isKnown = incidents !== null && shownAlarms.value !== null && services !== null && isWorkKnown;
  return html`<${Card} isFlush title=${t("today-needs-person")} aside=${total > 0 ? number(total) : undefined}>
    <div class="needs" tabindex="0" role="group" aria-label=${t("today-needs-person")}>
      <${ReadStatus} error=${error} isPadded />
      ${total === 0 && (isKnown ? html`<${Empty} icon="circle-check" title=${t("today-nothing-needed")} />` : html`<p class="padded quiet">${t("loading")}</p>`)}
      <ul>
        ${incidents?.map((incident) => html`<${IncidentRow} key=${incident.name} incident=${incident} />`)}
        ${listed.serious.map(alarmRow)}
        ${listed.troubled.map((twins) => html`<${ServiceRow} key=${twins[0].device.kind} twins=${twins} hasActions=${hasActions} />`)}
        ${filling.map(alarmRow)}
        ${listed.work.map((group) => html`<${WorkRow} key=${group[0].record.name} group=${group} device=${devices.get(group[0].device)} again=${again} hasActions=${hasActions} />`)}
      </ul>
      <${Repairs} />
    </div>
    ${rest.length > 0 && html`<p class="needs-rest small">${rest.map(({ href, count, id }) => html`<a key=${href} href=${href}>${t(`today-other-${id}`, { count })}</a>`)}</p>`}
  <//>`;
}
