// What a move or a retirement affects, as sentences.
import { readSlowly } from "../../api.js";
import { readAbandoned } from "../../connectors.js";
import { roleTitle } from "../../frame/account.js";
import { holderTitle, serviceOf } from "../../holders.js";
import { attributeOf, withCode } from "../../parts.js";
import { html, useState } from "../../vendor/preact.js";
import { districtTitle, shown, t, titleOf, valueTitle } from "../../words.js";

/** @typedef {{type: string, subject?: string, detail?: string, devices: string[], deviceCount: number, blocking?: boolean, kind?: string, hold?: Desired, holdId?: string}} Effect */

/** So many effects of one type are shown at first. */
const FIRST = 5;

/** @param {Effect} effect */
function sentence({ type, subject = "", detail = "", devices: names, deviceCount, kind = "", hold }) {
  const devices = deviceCount === 1 ? names[0] : t("devices-count", { count: deviceCount });
  const described = attributeOf(kind, detail);
  const attribute = described ? titleOf(described) : detail;
  const who = holderTitle(hold ? hold.caller ?? hold.holder : subject);
  const service = () => (serviceOf(subject) ? `${who} (${districtTitle(subject.split("/")[0])})` : who);
  const mode = () => valueTitle(attributeOf(serviceOf(subject), "mode"), detail);
  switch (type) {
    case "EFFECT_TYPE_NAME_TAKEN": return t("move-name-taken", { subject });
    case "EFFECT_TYPE_REFUSED": return t("move-refused", { subject, detail });
    case "EFFECT_TYPE_FORBIDDEN": return t("move-forbidden", { subject });
    case "EFFECT_TYPE_REFERENCE_BREAKS": return t("move-reference-breaks", { subject, attribute });
    case "EFFECT_TYPE_SCHEDULE_TOO_WIDE": return t("move-schedule-too-wide", { subject, devices, detail });
    case "EFFECT_TYPE_HOLD": return t("move-hold", { subject, attribute, value: shown(hold?.value, described), who });
    case "EFFECT_TYPE_HANDED_BACK": return t("move-handed-back", { service: service(), devices });
    case "EFFECT_TYPE_REFERENCE_SPLIT": return t("move-reference-split", { subject, attribute });
    case "EFFECT_TYPE_REFERENCE_LEFT": return t("move-reference-left", { subject, devices, attribute });
    case "EFFECT_TYPE_REFERENCE_FOLLOWS": return t("move-reference-follows", { subject, attribute });
    case "EFFECT_TYPE_REFERENCE_GAINS": return t("move-reference-gains", { subject, devices, attribute });
    case "EFFECT_TYPE_DATA_SET_GAINS": return t("move-data-set-gains", { subject, devices });
    case "EFFECT_TYPE_DATA_SET_LOSES": return t("move-data-set-loses", { subject, devices });
    case "EFFECT_TYPE_SCHEDULE_KEEPS_NAME": return t("move-schedule-keeps-name", { subject, devices });
    case "EFFECT_TYPE_SCHEDULE_FOLLOWS": return t("move-schedule-follows", { subject, devices, detail });
    case "EFFECT_TYPE_SCHEDULE_OUTRANKS": return t("move-schedule-outranks", { subject, detail, devices });
    case "EFFECT_TYPE_SCHEDULE_GAINS": return t("move-schedule-gains", { subject, devices });
    case "EFFECT_TYPE_SCHEDULE_LOSES": return t("move-schedule-loses", { subject, devices });
    case "EFFECT_TYPE_PLAYBOOK": return t("move-playbook", { subject, devices });
    case "EFFECT_TYPE_FORMULA_LOSES": return t("move-formula-loses", { subject, devices });
    case "EFFECT_TYPE_TRIAL": return t("move-trial", { subject, devices });
    case "EFFECT_TYPE_ROLE_GAINS": return t("move-role-gains", { role: roleTitle(detail), who, devices });
    case "EFFECT_TYPE_ROLE_LOSES": return t("move-role-loses", { role: roleTitle(detail), who, devices });
    case "EFFECT_TYPE_CONNECTOR_GAINS": return t("move-connector-gains", { who, devices });
    case "EFFECT_TYPE_CONNECTOR_LOSES": return t("move-connector-loses", { who, devices });
    case "EFFECT_TYPE_ROLES_HIDDEN": return t("move-roles-hidden", { devices });
    case "EFFECT_TYPE_SERVICE_LOSES": return t("move-service-loses", { service: service(), devices, mode: mode() });
    case "EFFECT_TYPE_SERVICE_LEARNS": return t("move-service-learns", { service: service(), devices, mode: mode() });
    case "EFFECT_TYPE_SERVICE_STARTS": return t("move-service-starts", { service: service(), devices });
    case "EFFECT_TYPE_ROTA_LOSES": return t("move-rota-loses", { subject, detail, devices });
    case "EFFECT_TYPE_RECEIVER_LOSES": return t("move-receiver-loses", { subject, detail, devices });
    case "EFFECT_TYPE_PRICE_NOT_CHOSEN": return t("move-price-not-chosen", { subject, devices });
    case "EFFECT_TYPE_OPEN_COMMAND": return t("move-open-command", { subject });
    case "EFFECT_TYPE_SCHEDULE_REMOVED": return t("move-schedule-removed", { subject });
    case "EFFECT_TYPE_STATION_CHANGES": return t("move-station-changes", { subject });
    case "EFFECT_TYPE_GATEWAY":
      if (detail === "bound") return t("move-gateway-bound", { subject, devices });
      if (detail === "own twin") return t("move-gateway-own-twin", { subject });
      return t("move-gateway", { devices });
    case "EFFECT_TYPE_NEVER_CONNECTED": return t("move-never-connected", { devices, subject });
    default: return `${subject}: ${devices}`;
  }
}

/** @param {{effects: Effect[]}} props All of one type. */
function Group({ effects }) {
  const [isUnfolded, setUnfolded] = useState(false);
  const visible = isUnfolded ? effects : effects.slice(0, FIRST);
  const count = effects.length - visible.length;
  return html`${visible.map((effect) => html`<li class=${effect.blocking ? "error" : undefined}>${sentence(effect)}</li>`)}
    ${count > 0 && html`<li><button type="button" class="plain" onClick=${() => setUnfolded(true)}>${t("more", { count })}</button></li>`}`;
}

/** @param {{effects: Effect[]}} props */
export function Effects({ effects }) {
  if (effects.length === 0) return html`<p>${t("move-no-effects")}</p>`;
  const types = [...new Set(effects.map(({ type }) => type))];
  return html`<ul class="effects">${types.map((type) => html`<${Group} key=${type} effects=${effects.filter((one) => one.type === type)} />`)}</ul>`;
}

/** What depends on a twin, for the question before its retirement. @param {Device} device */
export async function readDependents(device) {
  const [{ effects = [] }, abandoned] = await Promise.all([readSlowly("MoveService/ListDependents", { names: [device.name] }), readAbandoned(device)]);
  const list = html`<${Effects} effects=${effects} />`;
  if (!abandoned) return list;
  const command = `kvarter twin bind --from ${abandoned.connector} --connector DISTRICT/NEW --old-is-stopped`;
  return html`<p data-tone="warning">${withCode(t("binding-abandoned", { count: abandoned.count, command }))}</p>${effects.length > 0 && list}`;
}
