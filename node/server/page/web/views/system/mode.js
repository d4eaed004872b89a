// The mode of a system's services as one switch, for the whole city or a district.
import { may, mayEverywhere } from "../../access.js";
import { change } from "../../api.js";
import { InputError } from "../../parse.js";
import { InlineForm, attributeOf, kindName, patch, useWork } from "../../parts.js";
import { Segmented } from "../../parts/choices.js";
import { refine } from "../../place.js";
import { chosenDistrict, lookAtServices, modeOf, useServices } from "../../services.js";
import { districtOf } from "../../town.js";
import { html, useState } from "../../vendor/preact.js";
import { districtTitle, locale, t, valueTitle } from "../../words.js";

/** @typedef {import("../../services.js").Service} Service */

/** From the least active. */
const MODES = ["off", "advise", "automatic"];

/** @param {Twin} twin @param {string} mode */
const modeTitle = (twin, mode) => valueTitle(attributeOf(twin.device.kind, "mode"), mode);

/** "Automatic", or the most active mode with its share: "Automatic in 3 of 5". @param {Twin[]} twins */
export function modesText(twins) {
  const modes = twins.map(modeOf);
  const mode = MODES.findLast((one) => modes.includes(one)) ?? modes[0];
  const count = modes.filter((one) => one === mode).length;
  return count === twins.length ? modeTitle(twins[0], mode) : t("services-mode-share", { mode: modeTitle(twins[0], mode), count, all: twins.length });
}

/** Where a change of these twins takes effect. @param {Twin[]} twins */
export function whereText(twins) {
  const districts = [...new Set(twins.map(({ device }) => districtOf(device)))];
  if (districts.includes("city")) return t("services-whole-city");
  return districts.length === 1 ? districtTitle(districts[0]) : t("services-district-count", { count: districts.length });
}

/** Patches one twin after the other, and stops at the first failure. @param {object[]} requests */
export async function patchEach(requests) {
  let done = 0;
  try {
    for (const request of requests) {
      await patch(request);
      done += 1;
    }
  } catch (error) {
    throw done === 0 ? error : new InputError(t("services-partly-changed", { count: done, all: requests.length }), { cause: error });
  } finally {
    lookAtServices();
  }
}

/** Whether a change applies to the whole town, and so to the districts that are added later. */
export function changesTown() {
  return !chosenDistrict() && mayEverywhere("configure");
}

/** Changes the town's values if `changesTown`, and returns whether it did. @param {object} request */
export async function updateTown(request) {
  if (!changesTown()) return false;
  await change("TownService/UpdateTownSettings", request);
  return true;
}

/** Gives the twins of a service a value. If the town gets it too, they inherit it. @param {Service} service @param {string} attribute @param {Value} value */
export async function setSetting({ kind, twins }, attribute, value) {
  const isPersonal = Boolean(attributeOf(kind.name, attribute)?.personalDays);
  const isOfTown = !isPersonal && (await updateTown({ kind: kind.name, set: { [attribute]: value } }));
  const isInherited = isOfTown && !(attribute === "mode" && value.text === "automatic");
  await patchEach(twins.map(({ device }) => ({ name: device.name, ...(isInherited ? { clear: [attribute] } : { set: [{ attribute, value }] }) })));
}

/** A change of more than one twin is confirmed first. @param {{services: Service[], label: string}} props */
export function Modes({ services, label }) {
  const [asked, setAsked] = useState("");
  const { isBusy, error, run } = useWork();
  const twins = services.flatMap((service) => service.twins);
  if (twins.length === 0) return null;
  if (!twins.every(({ device }) => may("configure", device))) return html`<span class="modes quiet">${modesText(twins)}</span>`;
  const modes = new Set(twins.map(modeOf));
  const set = async (/** @type {string} */ mode) => {
    for (const service of services) await setSetting(service, "mode", { text: mode });
  };
  const choose = (/** @type {string} */ mode) => (twins.length > 1 ? setAsked(mode) : run(() => set(mode)));
  const choices = MODES.map((id) => ({ id, title: modeTitle(twins[0], id) }));
  const names = new Intl.ListFormat(locale()).format(services.map(({ kind }) => kindName(kind.name)));
  return html`<span class="modes" aria-busy=${isBusy}>
      <${Segmented} label=${`${t("services-mode")}: ${label}`} choices=${choices} chosen=${modes.size === 1 ? [...modes] : []} onChoose=${choose} />
    </span>
    ${modes.size > 1 && html`<p class="mode-note small quiet">${modesText(twins)}</p>`}
    ${error && html`<p class="mode-note error" role="alert">${error}</p>`}
    ${asked && html`<div class="mode-note"><${InlineForm} key=${asked} submit=${() => set(asked)} close=${() => setAsked("")}>
      <p>${t("services-confirm-mode", { names, mode: modeTitle(twins[0], asked), where: whereText(twins) })}</p>
    <//></div>`}`;
}

/** @param {{system: import("../../systems.js").System}} props */
export function ModeSwitch({ system }) {
  const district = chosenDistrict();
  return html`<${Modes} key=${district} services=${useServices(system.services, district).services ?? []} label=${system.title} />`;
}

/** The district for the switch and the tabs. @param {{system: import("../../systems.js").System}} props */
export function DistrictChoice({ system }) {
  const district = chosenDistrict();
  const everywhere = useServices(system.services).services ?? [];
  const districts = new Set(everywhere.flatMap(({ twins }) => twins.map(({ device }) => districtOf(device))));
  districts.delete("city");
  const hasChoice = districts.size > 1 || district !== "";
  if (district) districts.add(district);
  return hasChoice && html`<select class="district-choice" aria-label=${t("district")} value=${district} onInput=${(/** @type {any} */ event) => refine({ district: event.target.value })}>
    <option value="">${t("all-districts")}</option>
    ${[...districts].map((name) => html`<option key=${name} value=${name}>${districtTitle(name)}</option>`)}
  </select>`;
}
