// The buttons and forms for the settings of a device, which follow from the node's table of them.
import { may } from "../../access.js";
import { CallError, session } from "../../api.js";
import { optionalText } from "../../language.js";
import { InputError } from "../../parse.js";
import { InlineForm } from "../../parts.js";
import { readRegistration, register } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { t } from "../../words.js";

/** @typedef {import("./twin.js").Shown} Shown */

/** 31 days, as in the API. */
const SECONDS_MAX = 31 * 86_400;
/** @type {Record<string, number>} */
const UNIT_SECONDS = { d: 86_400, h: 3600, m: 60, s: 1 };
const PART = /(\d+(?:[.,]\d{1,2})?)\s*(days?|d|hours?|hrs?|h|minutes?|mins?|m|seconds?|secs?|s)\s*/g;

/** The seconds of a time such as `1h 30m`, as on the command line. @param {string} typed In small letters. */
function parseInterval(typed) {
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

/** @param {string} typed @param {DeviceSetting} setting */
function parseInteger(typed, { min = 0, max = 0 }) {
  if (!/^\d+$/.test(typed) || Number(typed) < min || Number(typed) > max) throw new InputError(t("device-setting-invalid", { min, max }));
  return Number(typed);
}

export const deviceSettings = () => session.value?.deviceSettings ?? [];

/** @param {DeviceSetting} setting */
export const settingTitle = ({ name }) => optionalText(`import-field-${name}`) ?? name;

/** The name that a field of a message has in JSON. @param {string} field */
const jsonName = (field) => field.replace(/_(\w)/g, (_, letter) => letter.toUpperCase());

/** The value of a setting as people type it, or an empty text. @param {Device} device @param {DeviceSetting} setting */
function typedValue(device, { name, field, format }) {
  const value = field ? /** @type {Record<string, unknown>} */ (device)[jsonName(field)] : Object.values(device.settings?.[name] ?? {})[0];
  if (value === undefined) return "";
  return format === "seconds" ? intervalText(Number(value)) : String(value);
}

/** The part of a registration that sets or removes a setting. The node checks hours. @param {DeviceSetting} setting @param {string} text */
function changeOf(setting, text) {
  const { name, field, format } = setting;
  const typed = text.trim().toLowerCase();
  if (format === "hours") return field ? { [jsonName(field)]: text } : { settings: { [name]: { text } } };
  if (typed === "" || typed === "auto") return field ? { [jsonName(field)]: 0 } : { settings: { [name]: {} } };
  const integer = format === "seconds" ? parseInterval(typed) : parseInteger(typed, setting);
  return field ? { [jsonName(field)]: integer } : { settings: { [name]: { integer: String(integer) } } };
}

/** @param {{shown: Shown, setting: DeviceSetting, close: () => void}} props */
function SettingForm({ shown: { twin, again }, setting, close }) {
  const [initial] = useState(typedValue(twin.device, setting));
  const isHours = setting.format === "hours";
  const submit = async (/** @type {FormData} */ form) => {
    const change = changeOf(setting, String(form.get(setting.name)));
    const registration = await readRegistration(twin.device.name);
    try {
      await register({ ...registration, ...change });
    } catch (failure) {
      const areHoursInvalid = isHours && failure instanceof CallError && failure.code === "invalid_argument";
      throw areHoursInvalid ? new InputError(t("device-silent-hours-invalid"), { cause: failure }) : failure;
    }
    again();
  };
  return html`<${InlineForm} submit=${submit} close=${close}>
    <label>${optionalText(setting.inputText)} <input name=${setting.name} autocomplete="off" defaultValue=${initial} /></label>
    ${isHours && html`<p class="hint">${t("device-silent-hours-words")}</p>`}
  <//>`;
}

/** Also shows the values in `Device.settings`. The card has sentences of its own about the others. @param {{shown: Shown}} props */
export function DeviceSettings({ shown }) {
  const { device } = shown.twin;
  const [isOpen, setOpen] = useState(/** @type {Record<string, boolean>} */ ({}));
  const show = (/** @type {string} */ name, /** @type {boolean} */ isShown) => setOpen((before) => ({ ...before, [name]: isShown }));
  const settings = deviceSettings();
  return html`${settings.filter(({ name }) => device.settings?.[name]).map((one) => html`<p key=${one.name}>${settingTitle(one)}: ${typedValue(device, one)}</p>`)}
    ${may("register", device) && html`<p>${settings.map(({ name, buttonText }) => html`<button type="button" aria-expanded=${Boolean(isOpen[name])}
      onClick=${() => show(name, !isOpen[name])}>${optionalText(buttonText)}</button>${" "}`)}</p>`}
    ${settings.filter(({ name }) => isOpen[name]).map((one) => html`<${SettingForm} key=${one.name} shown=${shown} setting=${one} close=${() => show(one.name, false)} />`)}`;
}
