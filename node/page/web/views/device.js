// One twin: its title, state and alarms, its values, the twins that refer to it, its history and its commands.
import { may } from "../access.js";
import { alarmsByDevice, ruleTitle } from "../alarms.js";
import { CallError, change, read } from "../api.js";
import { behindMs, deviceNow, present } from "../city.js";
import { Heading, InlineForm, kindName, kinds, listTwins, usePolled, useRead, withCode } from "../parts.js";
import { DeviceLink } from "../twins.js";
import { html, useState } from "../vendor/preact.js";
import { ageMs, duration, full, moment, short, t, translated } from "../words.js";
import { Severity, Source } from "./alarms.js";
import { Facts, Readings } from "./device/attributes.js";
import { Commands } from "./device/commands.js";
import { History } from "./device/history.js";
import { State } from "./devices.js";
import { ServiceProblems, WARNINGS, Warnings } from "./services.js";

/** @typedef {import("../types.js").Device} Device @typedef {import("../types.js").Twin} Twin */

const REFERRERS_MAX = 100;

/** @param {{device: Device, again: () => void, close: () => void}} props */
function TitleForm({ device: { name, title }, again, close }) {
  const [initial] = useState(title);
  const submit = async (/** @type {FormData} */ form) => {
    // A registration replaces the location and the labels, so they have to be the current ones.
    const { kind, location, labels } = (await read("TwinService/GetTwin", { name })).twin.device;
    const devices = [{ name, kind, location, labels, title: String(form.get("title")).trim() }];
    const [{ error }] = (await change("TwinService/BatchRegisterDevices", { devices })).registrations;
    if (error) throw new CallError("invalid_argument", error);
    again();
  };
  return html`<${InlineForm} submit=${submit} close=${close}>
    <label>${t().title} <input name="title" size="40" autocomplete="off" defaultValue=${initial} /></label>
  <//>`;
}

/** @param {{name: string}} request @param {AbortSignal} signal */
async function listReferrers({ name }, signal) {
  const request = { parent: "districts/-", pageSize: REFERRERS_MAX + 1, filter: { refersTo: name } };
  const { twins } = await listTwins(request, { max: REFERRERS_MAX + 1, signal });
  return twins.map((twin) => twin.device);
}

/** The twins that refer to one. @param {{name: string}} props */
function Referrers({ name }) {
  const { data, error } = usePolled(listReferrers, { name }, 60_000);
  const devices = /** @type {Device[]} */ (data ?? []);
  if (devices.length === 0 && !error) return null;
  return html`<h2>${t().referrers}</h2>
    ${error && html`<p class="error" role="alert">${error.message}</p>`}
    <ul class="referrers">${devices.slice(0, REFERRERS_MAX).map((one) => html`<li key=${one.name}>
      <${DeviceLink} name=${short(one.name)} title=${one.title} /> <span class="quiet">${kindName(one.kind)}</span>
    </li>`)}</ul>
    ${devices.length > REFERRERS_MAX && html`<p class="quiet">${t().onlyFirst(REFERRERS_MAX)}</p>`}`;
}

/** @param {{name: string}} props `{district}/{device}` */
export function DeviceView({ name }) {
  // `GetTwin` would count as a denial, each second, if the address names a twin that the user may not read.
  const { data, error, again } = useRead("TwinService/BatchGetTwins", { names: [full(name)] }, 1000);
  const twin = /** @type {Twin | undefined} */ (data?.twins?.[0]);
  const kind = twin && kinds.value.get(twin.device.kind);
  const device = present().names.indexOf(name);
  const [isRenaming, setRenaming] = useState(false);
  const isRecord = kind?.class === "KIND_CLASS_RECORD";
  const isService = kind?.class === "KIND_CLASS_SERVICE";
  const attributes = kind?.attributes ?? [];
  const facts = attributes.filter((one) => isRecord || one.property);
  const readings = attributes.filter((one) => !facts.includes(one));
  const reason = twin?.reported?.find((one) => one.sentences);
  // The reason, and the warnings of a service, are above the table.
  const tabled = readings.filter((one) => one.name !== reason?.attribute && !(isService && WARNINGS.includes(one.name)));
  const reported = (twin?.reported ?? []).filter((one) => readings.some(({ name }) => name === one.attribute));
  // What a service derives is no sign of life.
  const own = reported.filter((one) => !readings.find(({ name }) => name === one.attribute)?.derived);
  const newest = Math.min(...own.map((one) => ageMs(one.observeTime, device)), Infinity);
  const at = twin?.device.location;
  const title = twin?.device.title;
  // A service's alarm repeats its problem, which is shown below.
  const problem = isService && twin?.reported?.find((one) => one.attribute === "problem")?.value?.text;
  const isGone = Boolean(data) && !twin;
  const wouldBeVisible = may("read", { name: full(name), kind: "" });
  const canRename = twin && !isService && may(isRecord ? "edit-records" : "register", twin.device);
  return html`<section class="page">
    <${Heading}>${title ? html`${title} <span class="name">${name.split("/")[1]}</span>` : name.split("/")[1]}<//>
    ${isGone && html`<p class="empty">${wouldBeVisible ? t().notFound : t().notFoundOrForeign}</p><${Referrers} name=${full(name)} />`}
    ${error && html`<p class="error" role="alert">${error.message}</p>`}
    ${!data && !error && html`<p class="quiet">${t().loading}…</p>`}
    ${twin && html`<p class="facts">
      ${device >= 0 && html`<${State} device=${device} />`}
      <a href=${`/devices?kind=${twin.device.kind}`}>${kindName(twin.device.kind)}</a>
      <a href=${`/devices?district=${name.split("/")[0]}`}>${name.split("/")[0]}</a>
      ${!isService && newest !== Infinity && html`<span>${t().lastHeard(duration(newest))}</span>`}
      ${behindMs(device) > 0 && present().behindMs === 0 && html`<span class="clock" title=${t().simulatedHint}>${t().simulated(moment(deviceNow(device)))}</span>`}
      ${at && html`<a href=${`/?at=${at.latitude},${at.longitude},18&device=${name}`}>${t().onMap}</a>`}
      ${Object.entries(twin.device.labels ?? {}).map(([label, value]) => html`<span class="quiet">${label} ${value}</span>`)}
      ${canRename && html`<button type="button" class="plain" aria-expanded=${isRenaming} onClick=${() => setRenaming(!isRenaming)}>${t().setTitle}</button>`}
    </p>`}
    ${canRename && isRenaming && html`<${TitleForm} device=${twin.device} again=${again} close=${() => setRenaming(false)} />`}
    ${(alarmsByDevice.value.get(name) ?? []).map((alarm) => html`<p key=${alarm.name} class="facts">
      <${Severity} severity=${alarm.severity} />
      <strong>${ruleTitle(alarm, twin?.device.kind)}</strong>
      ${alarm.source !== name && html`<span><${Source} alarm=${alarm} /></span>`}
      <a href=${alarm.state === "shelved" ? "/alarms?show=shelved" : "/alarms"}>${alarm.description === problem ? t().views.alarms : withCode(alarm.description)}</a>
      <span class="quiet">${t().alarmStates[alarm.state]}</span>
    </p>`)}
    ${twin && kind && html`
      ${isService ? html`<${Warnings} service=${twin} />` : html`<${ServiceProblems} twin=${twin} />`}
      ${reason && html`<p><strong>${t().why}:</strong> ${translated(reason.sentences)?.replaceAll("`", "")}</p>`}
      <${Readings} twin=${twin} attributes=${tabled} heading=${isService ? t().figuresAndSettings : t().readings} device=${device} again=${again} />
      <${Facts} twin=${twin} attributes=${facts} heading=${isRecord ? t().details : t().properties} again=${again} />
      <${Referrers} name=${twin.device.name} />
      <div class="columns">
        ${reported.length > 0 && html`<${History} name=${twin.device.name} attributes=${readings} device=${device} />`}
        ${may("steer", twin.device) && html`<${Commands} key=${name} name=${twin.device.name} kind=${kind} />`}
      </div>`}
  </section>`;
}
