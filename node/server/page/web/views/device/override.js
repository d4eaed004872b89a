// Says that a plant is overridden on site, has other equipment or was not released, and lets an operator confirm it.
// The alarm of an override comes later, and then takes the place of its notice.
import { change } from "../../api.js";
import { connectionOf, isOverridden } from "../../fieldbus.js";
import { Badge } from "../../parts.js";
import { Confirmed } from "../../parts/confirm.js";
import { html } from "../../vendor/preact.js";
import { t, twinTitle } from "../../words.js";
import { mayChangeAvailability } from "./repair.js";

/** @typedef {import("./twin.js").Shown} Shown */

/** As in `actors/model/src/fieldbus`. */
export const OVERRIDE_RULES = ["overridden_on_site", "modbus_overridden"];

/** One confirmation covers all that the plant's record has, so the question says the most dangerous of it. @param {{shown: Shown}} props */
function ConfirmButton({ shown: { twin, again } }) {
  if (!mayChangeAvailability(twin.device)) return null;
  const { identity = "", otherIdentity, overridden } = twin.binding?.plant ?? {};
  const title = twinTitle(twin.device);
  const work = async () => {
    const { outcomes } = await change("ConnectorService/ConfirmPlants", { names: [twin.device.name], newEquipment: Boolean(otherIdentity) });
    if (outcomes[0].state !== "BINDING_STATE_DONE") throw new Error(outcomes[0].error);
    again();
  };
  if (otherIdentity) {
    return html`<${Confirmed} work=${work} action=${t("device-accept-equipment")} question=${t("device-accept-equipment-question", { title })}
      consequence=${`${t("device-other-equipment-consequence", { identity, other: otherIdentity })} ${t("device-resume-consequence")}`} />`;
  }
  if (overridden?.length) {
    return html`<${Confirmed} work=${work} action=${t("device-resume")} question=${t("device-resume-question", { title })} consequence=${t("device-resume-consequence")} />`;
  }
  return html`<${Confirmed} work=${work} action=${t("device-checked")} question=${t("device-checked-question", { title })} consequence=${t("device-checked-consequence")} />`;
}

/** @param {{shown: Shown}} props */
export function OverrideConsequence({ shown }) {
  const { twin } = shown;
  if (!isOverridden(twin)) return null;
  const { error } = connectionOf(twin);
  const { overridden, otherIdentity } = twin.binding?.plant ?? {};
  return html`<p>${t("device-overridden-consequence")} ${error && html`<span class="small quiet" lang="en">${error}</span>`}</p>
    ${overridden?.length && !otherIdentity ? html`<${ConfirmButton} shown=${shown} />` : null}`;
}

/** @param {{shown: Shown}} props */
export function OverrideNotice({ shown }) {
  if (!isOverridden(shown.twin)) return null;
  return html`<div class="repair-notice">
    <${Badge} state="warning">${t("device-overridden")}<//>
    <${OverrideConsequence} shown=${shown} />
  </div>`;
}

/** Other equipment at the plant's address, and what its connector could not release. @param {{shown: Shown}} props */
export function EquipmentNotice({ shown }) {
  const { identity = "", otherIdentity, leftBehind, overridden } = shown.twin.binding?.plant ?? {};
  if (!otherIdentity && !leftBehind) return null;
  return html`<div class="repair-notice">
    <${Badge} state="warning">${otherIdentity ? t("device-other-equipment") : t("device-left-behind")}<//>
    ${otherIdentity && html`<p>${t("device-other-equipment-consequence", { identity, other: otherIdentity })}</p>`}
    ${leftBehind && html`<p>${t("device-left-behind-consequence")} <span class="small quiet" lang="en">${leftBehind}</span></p>`}
    ${otherIdentity || !overridden?.length ? html`<${ConfirmButton} shown=${shown} />` : null}
  </div>`;
}
