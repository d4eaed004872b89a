// How a twin is: its state, when it last reported, its alarms, and the problems of its services.
import { alarmsByDevice } from "../../alarms.js";
import { GONE, behindMs, deviceNow, present } from "../../city.js";
import { Badge, isRecord, isService } from "../../parts.js";
import { useDevices } from "../../twins.js";
import { html } from "../../vendor/preact.js";
import { duration, moment, short, t, valueTitle } from "../../words.js";
import { Handling, Problem, Severity, Source, subjectOf } from "../alarms/wording.js";
import { State } from "../devices.js";
import { ServiceProblems, Warnings } from "../system/remarks.js";
import { EquipmentNotice, OVERRIDE_RULES, OverrideConsequence, OverrideNotice } from "./override.js";
import { PartState, isPart } from "./part.js";
import { RepairNotice } from "./repair.js";
import { ageOf, valuesOf } from "./twin.js";

/** @typedef {import("./twin.js").Shown} Shown */

/** @param {{shown: Shown}} props */
export function Status({ shown }) {
  const { twin, kind, device } = shown;
  if (isPart(twin)) return html`<p class="facts"><${PartState} twin=${twin} /></p>`;
  const status = isRecord(kind.name) && valuesOf(twin, { name: "status" }).desired?.value?.text;
  if (status) {
    const isClosed = kind.closed?.includes(status);
    const title = isClosed ? t("devices-closed") : valueTitle(kind.attributes?.find((one) => one.name === "status"), status);
    return html`<p class="facts"><span class="state"><${Badge} state=${isClosed ? "gone" : "normal"}>${title}<//></span></p>`;
  }
  // The map leaves out some records that have no status, such as that of a district. That does not make them closed.
  if (isRecord(kind.name) && present().state[device] === GONE) return null;
  // What a service derives is no sign of life.
  const own = isService(kind.name) ? [] : (kind.attributes ?? []).filter((one) => !one.derived && !one.property);
  const newestMs = Math.min(...own.map((one) => ageOf(shown, one).ms));
  return html`<p class="facts">
    ${device >= 0 && !twin.outOfService && html`<${State} device=${device} />`}
    ${newestMs !== Infinity && html`<span class="quiet">${t("device-last-heard", { age: duration(newestMs) })}</span>`}
    ${behindMs(device) > 0 && present().behindMs === 0 && html`<span class="clock" title=${t("simulated-hint")}>${t("device-simulated", { time: moment(deviceNow(device)) })}</span>`}
  </p>`;
}

/** @param {{shown: Shown}} props */
export function Problems({ shown }) {
  const { twin, kind } = shown;
  const name = short(twin.device.name);
  // A service's alarm repeats its problem, which `Warnings` shows.
  const problem = isService(kind.name) && valuesOf(twin, { name: "problem" }).reported?.value?.text;
  const own = alarmsByDevice.value.get(name) ?? [];
  const subjects = useDevices(own.filter(({ source }) => source !== name).map(subjectOf).filter(Boolean));
  return html`<${RepairNotice} shown=${shown} />
    ${!own.some(({ rule }) => OVERRIDE_RULES.includes(rule)) && html`<${OverrideNotice} shown=${shown} />`}
    <${EquipmentNotice} shown=${shown} />
    ${own.map((alarm) => html`<div key=${alarm.name} class="twin-alarm">
      <${Severity} severity=${alarm.severity} />
      <span><${Problem} alarm=${alarm.description === problem ? { ...alarm, description: "" } : alarm} device=${twin.device} /></span>
      ${alarm.source !== name && html`<span><${Source} alarm=${alarm} device=${subjects.get(subjectOf(alarm))} /></span>`}
      ${OVERRIDE_RULES.includes(alarm.rule) && html`<${OverrideConsequence} shown=${shown} />`}
      <a class="small" href=${alarm.state === "shelved" ? "/alarms?show=shelved" : "/alarms"}>${t("view-alarms")}: <${Handling} alarm=${alarm} /></a>
    </div>`)}
    ${isService(kind.name) ? html`<${Warnings} service=${twin} />` : html`<${ServiceProblems} twin=${twin} />`}`;
}
