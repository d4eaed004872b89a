// Takes a device or its station out of service, shows that, and puts it back.
import { holdMaxMs, may } from "../../access.js";
import { ruleTitle } from "../../alarms.js";
import { change } from "../../api.js";
import { holderTitle } from "../../holders.js";
import { Badge, attributeOf, getTwins, isDeviceKind, useWork } from "../../parts.js";
import { DurationField, parseDuration } from "../../parts/duration.js";
import { Icon } from "../../parts/icon.js";
import { html, useEffect, useRef, useState } from "../../vendor/preact.js";
import { shortMoment, shown as written, t, titleOf, twinTitle } from "../../words.js";
import { heldText } from "./set.js";

/**
 * @typedef {import("./twin.js").Shown} Shown
 * @typedef {{device: Device, holds?: Desired[], alarmRules?: string[], outranked?: Desired[]}} Affected
 */

const TAKE_OUT = "AvailabilityService/TakeOutOfService";
const PUT_BACK = "AvailabilityService/PutBackInService";
/** The holder of the values that a device keeps while it is out of service. */
const KEPT = "repair";

/** A vendor may steer, but not for an unlimited time. @param {Device} device */
export function mayChangeAvailability(device) {
  return isDeviceKind(device.kind) && may("steer", device) && holdMaxMs(device) === Infinity;
}

/** Why, who, and for how long. @param {Twin} twin */
export function repairText({ outOfService }) {
  if (!outOfService) return "";
  const { note, caller, startTime, expectedEndTime } = outOfService;
  return t("repair-about", { note, who: holderTitle(caller), since: shortMoment(Date.parse(startTime)), end: shortMoment(Date.parse(expectedEndTime)) });
}

/** @param {Device} device @param {Desired} hold */
const fieldOf = (device, hold) => `${device.name} ${hold.attribute}`;

/** @param {{device: Device, hold: Desired, outranked: Desired[], isReturn: boolean}} props */
function Hold({ device, hold, outranked, isReturn }) {
  const attribute = attributeOf(device.kind, hold.attribute);
  const setting = `${titleOf(attribute ?? { name: hold.attribute })}: ${written(hold.value, attribute)}`;
  if (isReturn) {
    const earlier = outranked.filter((one) => one.attribute === hold.attribute);
    return html`<p>${t("repair-hold-ends", { setting })}</p>
      ${earlier.map((one) => html`<p data-tone="warning">${t("device-afterwards", { value: written(one.value, attribute) })} · ${heldText(one)}</p>`)}`;
  }
  return html`<fieldset>
    <legend>${setting} · ${t("device-set-by", { who: holderTitle(hold.caller ?? hold.holder) })}</legend>
    <label><input type="radio" name=${fieldOf(device, hold)} value="keep" required defaultChecked=${hold.holder === KEPT} /> ${t("repair-keep")}</label>
    <label><input type="radio" name=${fieldOf(device, hold)} value="handBack" /> ${t("repair-hand-back")}</label>
  </fieldset>`;
}

/** @param {{affected: Affected, isReturn: boolean}} props */
function AffectedDevice({ affected: { device, holds = [], alarmRules = [], outranked = [] }, isReturn }) {
  const alarms = [...new Set(alarmRules.map((rule) => ruleTitle({ rule }, device.kind)))].join(", ");
  return html`<li>
    <strong>${twinTitle(device)}</strong>
    ${alarms && html`<p class="small">${isReturn ? t("repair-alarms-on", { alarms }) : t("repair-alarms-off", { alarms })}</p>`}
    ${holds.map((hold) => html`<${Hold} key=${JSON.stringify([hold.attribute, hold.value])} device=${device} hold=${hold} outranked=${outranked} isReturn=${isReturn} />`)}
  </li>`;
}

/** Adds the earlier holds, which continue after the repair. @param {Affected[]} devices */
async function withOutranked(devices) {
  const twins = await getTwins(devices.filter(({ holds }) => holds).map(({ device }) => device.name));
  return devices.map((one) => ({ ...one, outranked: twins.find(({ device }) => device.name === one.device.name)?.outranked }));
}

/** The part of the request that the person has entered. @param {FormData} form @param {Affected[]} devices */
function entered(form, devices) {
  const choices = devices.flatMap(({ device, holds = [] }) => holds.map((hold) => {
    const choice = form.get(fieldOf(device, hold)) === "handBack" ? { handBack: true } : { keep: hold.value };
    return { device: device.name, attribute: hold.attribute, ...choice };
  }));
  const ms = parseDuration(String(form.get("duration")), t("repair-duration"));
  return { note: form.get("note"), expectedDuration: `${ms / 1000}s`, holds: choices };
}

/** @param {{shown: Shown, isReturn: boolean, action: string, close: () => void}} props */
function StepDialog({ shown: { twin, again }, isReturn, action, close }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const { isBusy, error, run, submitting } = useWork();
  const [station, setStation] = useState(Boolean(twin.outOfService?.station));
  const [devices, setDevices] = useState(/** @type {Affected[] | null} */ (null));
  const method = isReturn ? PUT_BACK : TAKE_OUT;
  const request = { name: twin.device.name, station };
  const preview = async () => {
    const affected = (await change(method, { ...request, dryRun: true })).devices ?? [];
    setDevices(isReturn ? await withOutranked(affected) : affected);
  };
  useEffect(() => dialog.current?.showModal(), []);
  useEffect(() => {
    setDevices(null);
    run(preview);
  }, [station]);
  const submit = async (/** @type {FormData} */ form) => {
    try {
      await change(method, isReturn ? request : { ...request, ...entered(form, devices ?? []) });
    } catch (refusal) {
      // A hold may have changed since the dialog opened.
      await preview();
      throw refusal;
    }
    dialog.current?.close();
    again();
  };
  return html`<dialog class="confirm repair" ref=${dialog} onClose=${close} aria-label=${action}>
    <form onSubmit=${submitting(submit)}>
      <h2>${action}</h2>
      <p data-tone="warning">${isReturn ? t("repair-may-start") : t("repair-no-lock-out")}</p>
      ${!isReturn && html`<label class="field">${t("repair-note")} <input name="note" required autocomplete="off" defaultValue=${twin.outOfService?.note} /></label>
        <${DurationField} name="duration" label=${t("repair-duration")} />`}
      <label><input type="checkbox" checked=${station} disabled=${isBusy} onChange=${() => setStation(!station)} /> ${t("repair-station")}</label>
      <ul>${devices?.map((one) => html`<${AffectedDevice} key=${one.device.name} affected=${one} isReturn=${isReturn} />`)}</ul>
      ${error && html`<p class="error" role="alert">${error}</p>`}
      <div class="actions">
        <button type="button" onClick=${() => dialog.current?.close()}>${t("cancel")}</button>
        <button class="main" disabled=${isBusy || !devices}>${action}</button>
      </div>
    </form>
  </dialog>`;
}

/** @param {{shown: Shown, action: string, isReturn?: boolean}} props */
export function RepairButton({ shown, action, isReturn = false }) {
  const [isOpen, setOpen] = useState(false);
  if (!mayChangeAvailability(shown.twin.device)) return null;
  return html`<button type="button" aria-haspopup="dialog" onClick=${() => setOpen(true)}><${Icon} name=${isReturn ? "undo-2" : "wrench"} />${action}</button>
    ${isOpen && html`<${StepDialog} shown=${shown} isReturn=${isReturn} action=${action} close=${() => setOpen(false)} />`}`;
}

/** @param {{shown: Shown}} props */
export function RepairNotice({ shown }) {
  if (!shown.twin.outOfService) return null;
  return html`<div class="repair-notice">
    <${Badge} state="warning">${t("repair-out")}<//>
    <p>${repairText(shown.twin)}</p>
    <${RepairButton} shown=${shown} action=${t("repair-change")} />
    <${RepairButton} shown=${shown} action=${t("repair-put-back")} isReturn />
  </div>`;
}
