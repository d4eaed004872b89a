// How often a device is expected to report, how late its readings may arrive and when it may be silent, with forms to set these.
import { Card } from "../../parts/layout.js";
import { html } from "../../vendor/preact.js";
import { exactDuration, t } from "../../words.js";
import { DeviceSettings } from "./settings.js";

/** @typedef {import("./twin.js").Shown} Shown */

/** @param {Twin} twin */
function silentHoursText({ device: { silentHours }, reporting }) {
  if (silentHours === "never") return t("device-silent-hours-never");
  if (silentHours) return t("device-silent-hours-set", { hours: silentHours });
  return reporting?.sleepsAtNight ? t("device-silent-hours-solar") : "";
}

/** @param {Twin} twin */
function delayText({ device: { expectedDelayS }, reporting }) {
  if (expectedDelayS) return t("device-delay-set", { delay: exactDuration(expectedDelayS * 1000) });
  return reporting?.delayS ? t("device-delay-connector", { delay: exactDuration(reporting.delayS * 1000) }) : "";
}

/** @param {Twin} twin */
function silenceText({ reporting }) {
  if (!reporting?.silentAfterS) return "";
  const time = exactDuration(reporting.silentAfterS * 1000);
  return reporting.delayS ? t("device-delay-silent", { time }) : t("device-interval-silent", { time });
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
  if (!twin.reporting && kind.attributes?.every((one) => one.property || one.derived)) return null;
  const delay = delayText(twin);
  const hours = silentHoursText(twin);
  return html`<${Card} title=${t("device-interval")}>
    <p>${expectation(twin)} ${delay} ${silenceText(twin)}</p>
    ${hours && html`<p>${hours} ${twin.reporting?.isInSilentHours && t("device-silent-hours-now")}</p>`}
    <${DeviceSettings} shown=${shown} />
  <//>`;
}
