// Devices as a table, found by name, title, street, kind, state, values and labels.
import { maySome } from "../access.js";
import { alarms, alarmsByDevice, isSerious } from "../alarms.js";
import { GONE, NORMAL, isInDrillDistrict, present, twinCounts } from "../city.js";
import { selectionOf } from "../filter.js";
import { lookOf } from "../map/looks.js";
import { isFieldbus } from "../fieldbus.js";
import { Badge, Heading, KindChoice, Quality, errorText, getTwins, isDeviceKind, isRecord, kindName, kinds, listTwins, usePolled } from "../parts.js";
import { Chips } from "../parts/choices.js";
import { DistrictField } from "../parts/district.js";
import { Icon } from "../parts/icon.js";
import { Card, Empty } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { iconOf } from "../systems.js";
import { useSettled } from "../twins.js";
import { html, useState } from "../vendor/preact.js";
import { ageMs, districtTitle, full, relative, short, shownBriefly, t, titleOf, twinTitle } from "../words.js";
import { MoveButton } from "./device/move.js";
import { isMissingCount } from "./formulas/formula.js";

const ROWS = 100;
/** The most devices that are listed for a search, a condition or a label. */
const MATCHES_MAX = 1000;

const STATES = /** @type {const} */ (["normal", "normal", "warning", "alarm", "noContact", "neverReported", "gone", "outOfService", "silentHours"]);

/** The state of a device: whether it has an alarm, and whether there is contact. @param {{device: number}} props */
export function State({ device }) {
  const { state, names, kind, kinds: kindNames } = present();
  const own = alarmsByDevice.value.get(names[device])?.filter((alarm) => !alarm.isOutOfService) ?? [];
  const isSevere = own.some(isSerious);
  // "Normal" also says that there is no alarm, which is not known before the alarms are read.
  const isShown = state[device] !== NORMAL || (alarms.value !== null && own.length === 0);
  return html`<span class="state">
    ${own.length > 0 && html`<${Badge} state=${isSevere ? "alarm" : "warning"} />${" "}`}
    ${isShown && html`<${Badge} state=${STATES[state[device]]} children=${isRecord(kindNames[kind[device]]) && state[device] === GONE ? t("devices-closed") : undefined} />`}
  </span>`;
}

/** The names of the devices whose titles, values and labels match, which only nodes know. @param {object} selection @param {AbortSignal} signal */
async function listMatches(selection, signal) {
  const { twins, isMore } = await listTwins(selection, { max: MATCHES_MAX, signal });
  return { names: twins.map((twin) => short(twin.device.name)), isMore };
}

/**
 * The devices that the map knows, of a kind and in a district.
 * @param {string} kind @param {string} district @param {boolean} hasDrills Whether the whole city includes drill districts.
 */
function known(kind, district, hasDrills) {
  const all = present();
  const ofKind = all.twinsOf((one) => (kind ? one === kind : isDeviceKind(one)));
  return ofKind.filter((device) => (district ? all.names[device].startsWith(`${district}/`) : hasDrills || !all.inDrill[device]));
}

/** By the values of `state` in the address. @param {number[]} devices @returns {Record<string, number[]>} */
function byState(devices) {
  const all = present();
  const alarmed = alarmsByDevice.value;
  return {
    "": devices,
    "alarm": devices.filter((device) => alarmed.has(all.names[device])),
    "quiet": devices.filter((device) => all.isSilent(device)),
  };
}

/**
 * The value that says most about a twin: that of the map, its first reading, or else its first property or, of a record, its first value.
 * @param {Kind | undefined} kind @param {Twin | undefined} twin
 * @returns {{attribute: Attribute, value?: Value, observeTime?: string, quality?: string} | undefined}
 */
export function mainValue(kind, twin) {
  const attributes = (kind?.attributes ?? []).filter((one) => !["VALUE_TYPE_POINT", "VALUE_TYPE_GEOMETRY"].includes(one.type) && !isFieldbus(one) && !isMissingCount(one));
  const candidates = attributes.map((attribute) => {
    const isIt = (/** @type {{attribute: string}} */ one) => one.attribute === attribute.name;
    const reported = twin?.reported?.find((one) => isIt(one) && !one.sentences);
    if (attribute.property) return { attribute, value: twin?.device.properties?.[attribute.name] ?? reported?.value };
    if (kind?.class === "KIND_CLASS_RECORD") return { attribute, value: twin?.desired?.find(isIt)?.value };
    return { attribute, value: reported?.value, observeTime: reported?.observeTime, quality: reported?.quality };
  });
  const mapped = candidates.find(({ attribute, value }) => value && attribute.name === lookOf(kind?.name ?? "").attribute);
  return mapped ?? candidates.find((one) => one.observeTime) ?? candidates.find((one) => one.value);
}

/** @param {{twin: Twin | undefined, name: string, device: number}} props */
function Row({ twin, name, device }) {
  const kind = present().kinds[present().kind[device]];
  const main = mainValue(kinds.value.get(kind), twin);
  const age = ageMs(main?.observeTime, device);
  const title = twinTitle(twin?.device ?? { name: full(name), kind });
  const facts = [kindName(kind), twin?.device.labels?.street, districtTitle(name.split("/")[0])].filter((fact) => fact && !title.includes(fact));
  return html`<tr>
    <td><div class="device-title">
      <${Icon} name=${iconOf(kind)} tone="quiet" />
      <div><a class="cover" href=${`/device/${name}`}>${title}</a><div class="small quiet">${facts.join(" · ")}</div></div>
    </div></td>
    <td><${State} device=${device} /></td>
    <td>${main && html`<span class="quiet">${titleOf(main.attribute)}</span> ${shownBriefly(main.value, main.attribute)}<${Quality} quality=${main.quality} />`}</td>
    <td class="number quiet">${age !== Infinity && relative(Date.now() - age)}</td>
  </tr>`;
}

/** The fields keep their content in the address. */
export function Filters() {
  const { query } = place.value;
  const valueOf = (/** @type {string} */ name) => query.get(name) ?? "";
  const input = (/** @type {string} */ name) => ({ value: valueOf(name), onInput: (/** @type {any} */ event) => refine({ [name]: event.target.value }) });
  const isOffered = (/** @type {Kind} */ { name }) => name === valueOf("kind") || (isDeviceKind(name) && twinCounts.value.has(name));
  const [isUnfolded, setUnfolded] = useState(false);
  const hasMore = isUnfolded || query.has("where") || query.has("label");
  return html`<div class="device-filters">
    <label class="field">${t("search-hint")} <input type="search" ...${input("name")} /></label>
    <label class="field">${t("kind")} <${KindChoice} value=${valueOf("kind")} filter=${isOffered} onChange=${(/** @type {string} */ kind) => refine({ kind })} /></label>
    <${DistrictField} value=${valueOf("district")} permission="read" none=${t("any")} onChange=${(/** @type {string} */ district) => refine({ district })} />
    ${hasMore
      ? html`<label class="field">${t("forms-condition")} <input ...${input("where")} placeholder=${t("forms-condition-hint")} onFocus=${() => setUnfolded(true)} /></label>
        <label class="field">${t("label")} <input ...${input("label")} placeholder=${t("forms-label-hint")} onFocus=${() => setUnfolded(true)} /></label>`
      : html`<button type="button" class="plain" onClick=${() => setUnfolded(true)}><${Icon} name="funnel" />${t("add-more-filters")}</button>`}
  </div>`;
}

export function mayAdd() {
  return maySome("register");
}

export function DevicesView() {
  const { query } = place.value;
  const [rows, setRows] = useState(ROWS);
  const state = query.get("state") ?? "";
  const district = query.get("district") ?? "";
  const { selection, error: refusal } = selectionOf(query);
  const search = useSettled((query.get("name") ?? "").trim());
  const filter = search ? { ...selection?.filter, search } : selection?.filter;
  const request = selection && filter ? { ...selection, filter, class: selection.kind ? undefined : "KIND_CLASS_DEVICE" } : null;
  const { data: matches, error } = usePolled(listMatches, request, 15_000);
  const isKnown = selection !== null && (!filter || matches !== null);
  const isLoading = selection !== null && !isKnown && !error;
  const matching = matches && new Set(matches.names);
  const hasDrills = isInDrillDistrict(search) || /^\s*drill\s*=/.test(query.get("label") ?? "");
  const candidates = isKnown ? known(selection.kind, district, hasDrills) : [];
  const groups = byState(matching ? candidates.filter((device) => matching.has(present().names[device])) : candidates);
  const found = Object.hasOwn(groups, state) ? groups[state] : [];
  const visible = found.slice(0, rows);
  const names = visible.map((device) => full(present().names[device]));
  const { data } = usePolled((asked, signal) => getTwins(asked, signal, { stalenessMaxMs: 2000 }), names.length > 0 ? names : null, 3000);
  const twins = new Map((data ?? []).map((/** @type {Twin} */ twin) => [short(twin.device.name), twin]));
  const states = [
    { id: "", title: t("add-all") },
    { id: "alarm", title: t("add-with-alarm"), count: groups.alarm.length },
    { id: "quiet", title: t("state-noContact"), count: groups.quiet.length },
  ];
  const suggestion = new URLSearchParams(Object.entries({ kind: selection?.kind ?? "", district }).filter(([, value]) => value));
  const hasDevices = [...twinCounts.value.keys()].some(isDeviceKind);
  const isWhole = found.length > 0 && present().isComplete && !matches?.isMore;
  const isWholeDistrict = !state && !search && !selection?.kind && !selection?.filter;
  const mayMove = isWhole && district !== "" && maySome("configure", { district });

  return html`<section class="page">
    <div class="title-bar">
      <${Heading}>${t("view-devices")}<//>
      ${!state && html`<a class="button" href=${`/compare?${query}`}><${Icon} name="chart-line" />${t("compare-title")}</a>`}
      <${MoveButton} action=${t("move-these")} isOffered=${mayMove} merges=${isWholeDistrict} names=${() => found.map((device) => present().names[device])} />
      ${mayAdd() && html`<a class="button" href="/import"><${Icon} name="upload" />${t("add-import-list")}</a>
        <a class="button main" href=${`/add?${suggestion}`}><${Icon} name="plus" />${t("add-add-device")}</a>`}
    </div>
    <${Filters} />
    ${(refusal || error) && html`<p class="error" role="alert">${refusal || (error && errorText(error))}</p>`}
    <${Card} isFlush>
      <div class="padded verdict">
        <${Chips} label=${t("state")} choices=${states} chosen=${state} onChoose=${(/** @type {string} */ id) => refine({ state: id })} />
        <p class="quiet" role="status">${isLoading && t("loading")}${isKnown && t("devices-count", { count: found.length })}${matches?.isMore && ` (${t("devices-more-matches")})`}</p>
      </div>
      ${found.length > 0 && html`<table class="device-list">
        <thead><tr><th>${t("add-device")}</th><th>${t("state")}</th><th>${t("value")}</th><th class="number">${t("add-last-reading")}</th></tr></thead>
        <tbody>${visible.map((device) => html`<${Row} key=${device} device=${device} name=${present().names[device]} twin=${twins.get(present().names[device])} />`)}</tbody>
      </table>`}
      ${found.length === 0 && isKnown && present().isComplete && html`<${Empty} icon="cpu" title=${hasDevices ? t("no-devices") : t("add-no-devices-yet")} />`}
    <//>
    ${found.length > rows && html`<button type="button" onClick=${() => setRows(rows + ROWS)}>${t("more", { count: found.length - rows })}</button>`}
  </section>`;
}
