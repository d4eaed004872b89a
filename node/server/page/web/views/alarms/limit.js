// Lets a person limit the page's alarms to their own systems, and says on every view what that hides.
import { alarms, hiddenIncidents, isOpen, shownAlarms } from "../../alarms.js";
import { chooseOwnSystems, ownSystems } from "../../own_systems.js";
import { Chips } from "../../parts/choices.js";
import { SYSTEM_IDS, systems } from "../../systems.js";
import { html } from "../../vendor/preact.js";
import { t } from "../../words.js";

export function OwnSystemsChoice() {
  const chosen = /** @type {string[]} */ (ownSystems.value);
  const offered = SYSTEM_IDS.filter((id) => id === "other" || chosen.includes(id) || systems.value.some((system) => system.id === id));
  const choices = offered.map((id) => ({ id, title: t(`system-title-${id}`) }));
  const toggle = (/** @type {string} */ id) => chooseOwnSystems(chosen.includes(id) ? chosen.filter((other) => other !== id) : [...chosen, id]);
  return html`<${Chips} label=${t("alarms-own-systems")} choices=${choices} chosen=${chosen} onChoose=${toggle} />
    <p class="small quiet">${t("alarms-own-systems-hint")}</p>`;
}

/** Screen readers do not announce its changes, since those are about hidden alarms. @param {{hasAction: boolean}} props */
export function LimitNotice({ hasAction }) {
  if (ownSystems.value.length === 0) return null;
  const names = ownSystems.value.map((id) => t(`system-title-${id}`)).join(", ");
  const count = (alarms.value?.filter(isOpen).length ?? 0) - (shownAlarms.value?.filter(isOpen).length ?? 0);
  const incidentCount = hiddenIncidents.value.length;
  const sentences = [
    t("alarms-limited", { names }),
    alarms.value && t("alarms-hidden", { count }),
    incidentCount > 0 && t("alarms-hidden-incidents", { count: incidentCount }),
  ];
  return html`<p class="notice limit" aria-live="off">
    <span>${sentences.filter(Boolean).join(" ")}</span>
    ${hasAction && html`<button type="button" onClick=${() => chooseOwnSystems([])}>${t("alarms-end-limit")}</button>`}
  </p>`;
}
