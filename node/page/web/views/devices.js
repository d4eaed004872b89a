// Devices as a table, found by name, title, street, kind, state, values and labels. It has all that the map has.
import { alarms, alarmsByDevice } from "../alarms.js";
import { GONE, NEVER_REPORTED, NO_CONTACT, NORMAL, present } from "../city.js";
import { Filter, selectionOf } from "../filter.js";
import { Badge, Heading, Quality, isDeviceKind, kindName, kinds, listTwins, usePolled, useRead } from "../parts.js";
import { place, refine } from "../place.js";
import { DeviceLink, useSettled } from "../twins.js";
import { html, useState } from "../vendor/preact.js";
import { ageMs, duration, full, short, shown, t, titleOf } from "../words.js";

const ROWS = 100;
/** The most devices that are listed for a search, a condition or a label. */
const MATCHES_MAX = 1000;

/** @typedef {import("../types.js").Kind} Kind @typedef {import("../types.js").Twin} Twin */

const STATES = /** @type {const} */ (["normal", "normal", "warning", "alarm", "noContact", "neverReported", "gone"]);

/** The state of a device: whether it has an alarm, and whether there is contact. @param {{device: number}} props */
export function State({ device }) {
  const { state, names, kind, kinds: kindNames } = present();
  const own = alarmsByDevice.value.get(names[device]) ?? [];
  const isSevere = own.some(({ severity }) => severity === "critical" || severity === "high");
  const isRecord = kinds.value.get(kindNames[kind[device]])?.class === "KIND_CLASS_RECORD";
  // "Normal" also says that there is no alarm, which is not known before the alarms are read.
  const isShown = state[device] !== NORMAL || (alarms.value !== null && own.length === 0);
  return html`<span class="state">
    ${own.length > 0 && html`<${Badge} state=${isSevere ? "alarm" : "warning"} />${" "}`}
    ${isShown && html`<${Badge} state=${STATES[state[device]]} children=${isRecord && state[device] === GONE ? t().closed : undefined} />`}
  </span>`;
}

/** The names of the devices whose titles, values and labels match, which only nodes know. @param {object} selection @param {AbortSignal} signal */
async function listMatches(selection, signal) {
  const { twins, isMore } = await listTwins(selection, { max: MATCHES_MAX, signal });
  return { names: twins.map((twin) => short(twin.device.name)), isMore };
}

/** Devices that the map knows, by kind, district and state. */
function known(/** @type {{kind: string, district: string, state: string}} */ { kind, district, state }) {
  const { count, names, kind: kindOf, kinds: all, state: states } = present();
  const devices = all.map((one) => (kind ? one === kind : isDeviceKind(one)));
  const found = [];
  for (let device = 0; device < count; device += 1) {
    const isQuiet = states[device] === NO_CONTACT || states[device] === NEVER_REPORTED;
    if (states[device] === GONE || !devices[kindOf[device]] || (state === "quiet" && !isQuiet)) continue;
    if (state === "alarm" && !alarmsByDevice.value.has(names[device])) continue;
    if (district && !names[device].startsWith(`${district}/`)) continue;
    found.push(device);
  }
  return found;
}

/**
 * The value that says most about a twin: its first reading, or else its first property or, of a record, its first value.
 * @param {Kind | undefined} kind @param {Twin | undefined} twin
 * @returns {{attribute: import("../types.js").Attribute, value?: import("../types.js").Value, observeTime?: string, quality?: string} | undefined}
 */
function mainValue(kind, twin) {
  const attributes = (kind?.attributes ?? []).filter(({ type }) => !["VALUE_TYPE_POINT", "VALUE_TYPE_GEOMETRY"].includes(type));
  const candidates = attributes.map((attribute) => {
    const isIt = (/** @type {{attribute: string}} */ one) => one.attribute === attribute.name;
    const reported = twin?.reported?.find((one) => isIt(one) && !one.sentences);
    if (attribute.property) return { attribute, value: twin?.device.properties?.[attribute.name] ?? reported?.value };
    if (kind?.class === "KIND_CLASS_RECORD") return { attribute, value: twin?.desired?.find(isIt)?.value };
    return { attribute, value: reported?.value, observeTime: reported?.observeTime, quality: reported?.quality };
  });
  return candidates.find((one) => one.observeTime) ?? candidates.find((one) => one.value);
}

/** @param {{twin: Twin | undefined, name: string, device: number}} props */
function Row({ twin, name, device }) {
  const kind = twin?.device.kind ?? present().kinds[present().kind[device]];
  const main = mainValue(kinds.value.get(kind), twin);
  const age = ageMs(main?.observeTime, device);
  return html`<tr>
    <td><${DeviceLink} name=${name} title=${twin?.device.title} /></td>
    <td>${kindName(kind)}</td>
    <td><${State} device=${device} /></td>
    <td>${main ? html`<span class="quiet">${titleOf(main.attribute)}</span> ${shown(main.value, main.attribute)}<${Quality} quality=${main.quality} />` : "–"}</td>
    <td class="number">${age === Infinity ? "–" : duration(age)}</td>
  </tr>`;
}

export function DevicesView() {
  const { query } = place.value;
  const [rows, setRows] = useState(ROWS);
  const name = query.get("name") ?? "";
  const state = query.get("state") ?? "";
  const { selection } = selectionOf(query);
  const search = useSettled(name.trim());
  const filter = search ? { ...selection?.filter, search } : selection?.filter;
  const request = selection && filter ? { ...selection, filter, class: selection.kind ? undefined : "KIND_CLASS_DEVICE" } : null;
  const { data: matches, error } = usePolled(listMatches, request, 15_000);
  const isKnown = selection !== null && (!filter || matches !== null);
  const isLoading = selection !== null && !isKnown && !error;
  const matching = matches && new Set(matches.names);
  const candidates = isKnown ? known({ kind: selection.kind, district: query.get("district") ?? "", state }) : [];
  const found = matching ? candidates.filter((device) => matching.has(present().names[device])) : candidates;
  const visible = found.slice(0, rows);
  const names = visible.map((device) => full(present().names[device]));
  const { data } = useRead("TwinService/BatchGetTwins", names.length > 0 ? { names, consistency: { stalenessMaxMs: 2000 } } : null, 3000);
  const twins = new Map((data?.twins ?? []).map((/** @type {Twin} */ twin) => [short(twin.device.name), twin]));

  return html`<section class="page">
    <${Heading}>${t().views.devices}<//>
    <div class="fields">
      <label>${t().searchHint} <input type="search" value=${name} onInput=${(/** @type {any} */ event) => refine({ name: event.target.value })} /></label>
      <label>${t().state} <select value=${state} onInput=${(/** @type {any} */ event) => refine({ state: event.target.value })}>
        <option value="">${t().any}</option>
        <option value="alarm">${t().states.alarm}</option>
        <option value="quiet">${t().states.noContact}</option>
      </select></label>
    </div>
    <${Filter} />
    ${error && html`<p class="error" role="alert">${error.message}</p>`}
    <p class="quiet" role="status">${isLoading && `${t().loading}…`}${isKnown && t().devicesCount(found.length)}${matches?.isMore && ` (${t().moreMatches})`}</p>
    ${found.length > 0 && html`<div class="scroll" tabindex="0" role="region" aria-label=${t().views.devices}><table>
      <thead><tr><th>${t().name}</th><th>${t().kind}</th><th>${t().state}</th><th>${t().value}</th><th class="number">${t().age}</th></tr></thead>
      <tbody>${visible.map((device) => html`<${Row} key=${device} device=${device} name=${present().names[device]} twin=${twins.get(present().names[device])} />`)}</tbody>
    </table></div>`}
    ${found.length === 0 && isKnown && present().isComplete && html`<p class="empty">${t().noDevices}</p>`}
    ${found.length > rows && html`<button type="button" onClick=${() => setRows(rows + ROWS)}>${t().more(found.length - rows)}</button>`}
  </section>`;
}

