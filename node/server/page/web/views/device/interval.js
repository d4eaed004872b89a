// How often a device is expected to report, how late its readings may arrive and when it may be silent, with forms to set these.
import { may } from "../../access.js";
import { CallError } from "../../api.js";
import { InputError } from "../../parse.js";
import { InlineForm } from "../../parts.js";
import { Card } from "../../parts/layout.js";
import { readRegistration, register } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { exactDuration, t } from "../../words.js";

/** @typedef {import("./twin.js").Shown} Shown */

/** 31 days, as in the API. */
const SECONDS_MAX = 31 * 86_400;
/** @type {Record<string, number>} */
const UNIT_SECONDS = { d: 86_400, h: 3600, m: 60, s: 1 };
const PART = /(\d+(?:[.,]\d{1,2})?)\s*(days?|d|hours?|hrs?|h|minutes?|mins?|m|seconds?|secs?|s)\s*/g;

/** The seconds of a time such as `1h 30m`, as on the command line. Zero means automatic. @param {string} text */
function parseInterval(text) {
  const typed = text.trim().toLowerCase();
  if (typed === "" || typed === "auto") return 0;
  const parts = [...typed.matchAll(PART)].map(([, number, unit]) => Number(number.replace(",", ".")) * UNIT_SECONDS[unit[0]]);
  const seconds = Number(parts.reduce((sum, part) => sum + part, 0).toFixed(2));
  const isValid = typed.replace(PART, "") === "" && Number.isInteger(seconds) && seconds >= 1 && seconds <= SECONDS_MAX;
  if (!isValid) throw new InputError(t("device-interval-invalid"));
  return seconds;
}

/** In the largest unit that is exact. @param {number} seconds */
function intervalText(seconds) {
  const [unit, size] = Object.entries(UNIT_SECONDS).find(([, one]) => seconds % one === 0) ?? ["s", 1];
  return `${seconds / size}${unit}`;
}

/**
 * Sets the expected interval or the expected delay.
 * @param {{shown: Shown, field: "expectedIntervalS" | "expectedDelayS", label: string, close: () => void}} props
 */
function TimeForm({ shown: { twin, again }, field, label, close }) {
  const { name, [field]: setS } = twin.device;
  const [initial] = useState(setS ? intervalText(setS) : "");
  const submit = async (/** @type {FormData} */ form) => {
    const seconds = parseInterval(String(form.get("interval")));
    await register({ ...(await readRegistration(name)), [field]: seconds });
    again();
  };
  return html`<${InlineForm} submit=${submit} close=${close}>
    <label>${label} <input name="interval" autocomplete="off" defaultValue=${initial} /></label>
  <//>`;
}

/** The node checks the hours. @param {{shown: Shown, close: () => void}} props */
function SilentHoursForm({ shown: { twin, again }, close }) {
  const { name, silentHours } = twin.device;
  const [initial] = useState(silentHours ?? "");
  const submit = async (/** @type {FormData} */ form) => {
    const registration = await readRegistration(name);
    try {
      await register({ ...registration, silentHours: String(form.get("hours")) });
    } catch (failure) {
      const isInvalid = failure instanceof CallError && failure.code === "invalid_argument";
      throw isInvalid ? new InputError(t("device-silent-hours-invalid"), { cause: failure }) : failure;
    }
    again();
  };
  return html`<${InlineForm} submit=${submit} close=${close}>
    <label>${t("device-silent-hours-input")} <input name="hours" autocomplete="off" defaultValue=${initial} /></label>
    <p class="hint">${t("device-silent-hours-words")}</p>
  <//>`;
}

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
  const [isEditing, setEditing] = useState(false);
  const [isEditingDelay, setEditingDelay] = useState(false);
  const [isEditingHours, setEditingHours] = useState(false);
  if (!twin.reporting && kind.attributes?.every((one) => one.property || one.derived)) return null;
  const delay = delayText(twin);
  const hours = silentHoursText(twin);
  return html`<${Card} title=${t("device-interval")}>
    <p>${expectation(twin)} ${delay} ${silenceText(twin)}</p>
    ${hours && html`<p>${hours} ${twin.reporting?.isInSilentHours && t("device-silent-hours-now")}</p>`}
    ${may("register", twin.device) && html`<p><button type="button" aria-expanded=${isEditing} onClick=${() => setEditing(!isEditing)}>${t("device-interval-adjust")}</button>${" "}
      <button type="button" aria-expanded=${isEditingDelay} onClick=${() => setEditingDelay(!isEditingDelay)}>${t("device-delay-adjust")}</button>${" "}
      <button type="button" aria-expanded=${isEditingHours} onClick=${() => setEditingHours(!isEditingHours)}>${t("device-silent-hours-adjust")}</button></p>`}
    ${isEditing && html`<${TimeForm} shown=${shown} field="expectedIntervalS" label=${t("device-interval-time")} close=${() => setEditing(false)} />`}
    ${isEditingDelay && html`<${TimeForm} shown=${shown} field="expectedDelayS" label=${t("device-delay-time")} close=${() => setEditingDelay(false)} />`}
    ${isEditingHours && html`<${SilentHoursForm} shown=${shown} close=${() => setEditingHours(false)} />`}
  <//>`;
}
