// Who is logged in, with which roles.
import { caller } from "../access.js";
import { logOut } from "../api.js";
import { ownName } from "../holders.js";
import { Act, kindName } from "../parts.js";
import { Icon } from "../parts/icon.js";
import { html } from "../vendor/preact.js";
import { districtTitle, exactDuration, moment, optionalText, t } from "../words.js";

/** @param {string} role */
export function roleTitle(role) {
  return optionalText(`role-${role}`) ?? role;
}

/** @param {import("../access.js").Scope} [scope] */
export function scopeText({ districts = [], kinds: kindNames = [], labels = {} } = {}) {
  const parts = [
    kindNames.map(kindName).join(", "),
    districts.map(districtTitle).join(", "),
    Object.entries(labels).map(([label, value]) => `${label}=${value}`).join(", "),
  ];
  return parts.filter(Boolean).join(" · ") || t("frame-whole-city");
}

/** What limits a vendor; empty for other roles. @param {string} [holdMax] */
export function limitText(holdMax) {
  return holdMax ? t("frame-hold-limit", { time: exactDuration(Number.parseFloat(holdMax) * 1000) }) : "";
}

/** @param {{showHelp: () => void}} props */
export function Account({ showHelp }) {
  if (!caller.value) return null;
  const { bindings = [] } = caller.value;
  const roles = [...new Set(bindings.map((binding) => roleTitle(binding.role)))];
  return html`<details class="account">
    <summary><${Icon} name="circle-user" size=${20} /><span class="account-name">${ownName()} <span class="quiet">${roles.join(", ")}</span></span></summary>
    <div>
      <strong>${ownName()}</strong>
      <ul>${bindings.map(({ role, scope, untilTime, holdMax }) => html`<li>
        ${roleTitle(role)}: <span class="quiet">${scopeText(scope)}${holdMax && `, ${limitText(holdMax)}`}${untilTime && `, ${t("until", { time: moment(Date.parse(untilTime)) })}`}</span>
      </li>`)}</ul>
      <button type="button" onClick=${showHelp}>${t("frame-help")}</button>
      <${Act} work=${logOut}>${t("frame-log-out")}<//>
    </div>
  </details>`;
}
