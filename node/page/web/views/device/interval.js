// How often a device is expected to report, and a form to set that.
import { may } from "../../access.js";
import { InlineForm } from "../../parts.js";
import { Card } from "../../parts/layout.js";
import { readRegistration, register } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { exactDuration, t } from "../../words.js";

/** @typedef {import("./twin.js").Shown} Shown */

/** From a second to 31 days, as in the API. */
const MINUTES_MIN = 0.01;
const MINUTES_MAX = 31 * 24 * 60;

/** @param {{shown: Shown, close: () => void}} props */
function IntervalForm({ shown: { twin, again }, close }) {
  const { name, expectedIntervalS } = twin.device;
  const [initial] = useState(expectedIntervalS ? expectedIntervalS / 60 : "");
  const submit = async (/** @type {FormData} */ form) => {
    await register({ ...(await readRegistration(name)), expectedIntervalS: Math.round(Number(form.get("minutes")) * 60) });
    again();
  };
  return html`<${InlineForm} submit=${submit} close=${close}>
    <label>${t("device-interval-minutes")} <input name="minutes" type="number" step="any" min=${MINUTES_MIN} max=${MINUTES_MAX} defaultValue=${initial} /></label>
  <//>`;
}

/** @param {Twin} twin */
function expectation({ reporting }) {
  if (!reporting?.intervalS) return t("device-interval-none");
  const interval = exactDuration(reporting.intervalS * 1000);
  switch (reporting.source) {
    case "INTERVAL_SOURCE_SET": return t("device-interval-set", { interval });
    case "INTERVAL_SOURCE_LEARNT": return t("device-interval-learnt", { interval });
    case "INTERVAL_SOURCE_LEARNING": return t("device-interval-learning");
    case "INTERVAL_SOURCE_STEERING": return t("device-interval-steering", { interval });
    default: return t("device-interval-kind", { interval });
  }
}

/** @param {{shown: Shown}} props */
export function Interval({ shown }) {
  const { twin, kind } = shown;
  const [isEditing, setEditing] = useState(false);
  if (!twin.reporting && kind.attributes?.every((one) => one.property || one.derived)) return null;
  const silentAfterS = twin.reporting?.silentAfterS;
  return html`<${Card} title=${t("device-interval")}>
    <p>${expectation(twin)} ${silentAfterS && t("device-interval-silent", { time: exactDuration(silentAfterS * 1000) })}</p>
    ${may("register", twin.device) && html`<p><button type="button" aria-expanded=${isEditing} onClick=${() => setEditing(!isEditing)}>${t("device-interval-adjust")}</button></p>`}
    ${isEditing && html`<${IntervalForm} shown=${shown} close=${() => setEditing(false)} />`}
  <//>`;
}
