// The tab Settings: the value in force of each setting of a system's services, its range, and where the value comes from.
import { may } from "../../access.js";
import { holderTitle } from "../../holders.js";
import { Act, InlineForm, kindName } from "../../parts.js";
import { Row } from "../../parts/layout.js";
import { SettingInput, typedSetting } from "../../parts/setting.js";
import { chosenDistrict, useServices } from "../../services.js";
import { districtOf } from "../../town.js";
import { Prose } from "../../sentences.js";
import { html, useId, useState } from "../../vendor/preact.js";
import { districtTitle, shortMoment, shown, t, titleOf } from "../../words.js";
import { Modes, changesTown, patchEach, setSetting, updateTown, whereText } from "./mode.js";
import { ServiceSections } from "./tab.js";

/** What people set. Services and schedules withdraw their own values. */
const RESETTABLE = ["PRIORITY_OPERATOR", "PRIORITY_DEFAULT"];
/** The holder of a value that a service has inherited. */
const TOWN = "town";
const DISTRICTS_SHOWN = 12;

/** @param {Attribute} attribute */
function rangeText(attribute) {
  const { minimum, maximum } = attribute;
  const bound = (/** @type {number} */ number) => shown({ number }, attribute);
  if (minimum !== undefined && maximum !== undefined) return t("services-range", { low: bound(minimum), high: bound(maximum) });
  if (minimum !== undefined) return t("services-at-least", { low: bound(minimum) });
  return maximum === undefined ? "" : t("services-at-most", { high: bound(maximum) });
}

/** @param {Desired | undefined} desired */
function sourceText(desired) {
  if (!desired || desired.holder === "safe state") return t("services-by-default");
  if (desired.holder === TOWN) return t("services-from-town");
  const { holder, untilTime } = desired;
  const state = t("services-set-by", { who: holderTitle(holder) });
  return untilTime ? t("with-end", { state, time: shortMoment(Date.parse(untilTime)) }) : state;
}

/** @param {{service: import("../../services.js").Service, attribute: Attribute}} props */
function Setting({ service: { kind, twins }, attribute }) {
  const [isOpen, setOpen] = useState(false);
  const id = useId();
  const title = titleOf(attribute);
  const isIt = (/** @type {Desired} */ one) => one.attribute === attribute.name;
  const states = twins.map(({ device, desired }) => {
    const inForce = desired?.find(isIt);
    const value = inForce?.value ?? kind.safeState?.[attribute.name];
    return { district: districtOf(device), value, text: value ? shown(value, attribute) : t("services-not-set"), source: sourceText(inForce) };
  });
  const isSame = new Set(states.map(({ value }) => JSON.stringify(value))).size === 1;
  const sources = [...new Set(states.map(({ source }) => source))];
  const resets = twins.flatMap(({ device, desired = [], outranked = [] }) => [...desired, ...outranked]
    .filter((one) => isIt(one) && one.holder !== "safe state" && (one.holder !== TOWN || changesTown()) && RESETTABLE.includes(one.priority ?? ""))
    .map(({ priority }) => ({ name: device.name, clear: [attribute.name], priority })));
  const mayChange = twins.every(({ device }) => may("configure", device));
  const submit = async (/** @type {FormData} */ form) => {
    await setSetting({ kind, twins }, attribute.name, typedSetting(form, attribute));
  };
  // One district returns to the town's value. All districts together return to the default.
  const reset = async () => {
    await updateTown({ kind: kind.name, clear: [attribute.name] });
    await patchEach(resets);
  };
  const action = html`<strong class="setting-value">${isSame ? states[0].text : t("services-differs")}</strong>
    ${mayChange && html`<button type="button" class="plain" aria-expanded=${isOpen} aria-label=${`${t("services-change")}: ${title}`} onClick=${() => setOpen(!isOpen)}>${t("services-change")}</button>`}`;
  const subtitle = html`${[isSame && sources.join(", "), rangeText(attribute)].filter(Boolean).join(" · ")}${" "}
    ${mayChange && resets.length > 0 && html`<${Act} class="plain" label=${`${t("services-reset")}: ${title}`} work=${reset}>${t("services-reset")}<//>`}`;
  const byDistrict = !isSame && html`<ul class="small">
    ${states.slice(0, DISTRICTS_SHOWN).map(({ district, text, source }) => html`<li key=${district}>${districtTitle(district)}: ${text} <span class="quiet">· ${source}</span></li>`)}
    ${states.length > DISTRICTS_SHOWN && html`<li class="quiet">${t("more", { count: states.length - DISTRICTS_SHOWN })}</li>`}
  </ul>`;
  const form = isOpen && mayChange && html`<${InlineForm} submit=${submit} close=${() => setOpen(false)}>
    ${attribute.description && html`<p class="small quiet"><${Prose} english=${attribute.description} others=${attribute.descriptionIn} kinds=${[kind.name]} /></p>`}
    ${changesTown() && !attribute.personalDays && html`<p class="small quiet">${t("services-also-for-town")}</p>`}
    <label for=${id}>${t("services-value-for", { where: whereText(twins) })}</label>
    <span><${SettingInput} attribute=${attribute} id=${id} initial=${states[0].value} district=${states[0].district} /></span>
  <//>`;
  return html`<${Row} title=${title} subtitle=${subtitle} action=${action} children=${(byDistrict || form) && [byDistrict, form]} />`;
}

/** @param {{system: import("../../systems.js").System}} props */
export function Settings({ system }) {
  const district = chosenDistrict();
  const { services, error } = useServices(system.services, district);
  /** @param {import("../../services.js").Service} service */
  const ownSwitch = (service) => system.services.length > 1 && html`<${Modes} key=${district} services=${[service]} label=${kindName(service.kind.name)} />`;
  /** @param {import("../../services.js").Service} service */
  const content = (service) => {
    const settings = service.kind.attributes?.filter(({ name, writable }) => writable && name !== "mode") ?? [];
    if (settings.length === 0) return html`<p class="quiet">${t("services-no-settings")}</p>`;
    return html`<ul class="settings">${settings.map((attribute) => html`<${Setting} key=${`${district} ${attribute.name}`} service=${service} attribute=${attribute} />`)}</ul>`;
  };
  return html`<${ServiceSections} services=${services} error=${error} aside=${ownSwitch} content=${content} />`;
}
