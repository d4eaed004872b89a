// The form that sets one attribute of a twin, and the words for who has set one.
import { holdMaxMs } from "../../access.js";
import { ScheduleLink, holderTitle } from "../../holders.js";
import { InlineForm, isRecord, patch } from "../../parts.js";
import { DAY_MS, DurationField, HOUR_MS, MINUTE_MS, parseDuration } from "../../parts/duration.js";
import { SettingInput, typedSetting } from "../../parts/setting.js";
import { scheduleOf } from "../../schedules.js";
import { districtOf } from "../../town.js";
import { html } from "../../vendor/preact.js";
import { ELEMENT, shortMoment, t, titleOf, withElement } from "../../words.js";
import { OPERATOR, allowedPriorities, isControl } from "./twin.js";

const HOLDS_MS = [15 * MINUTE_MS, HOUR_MS, 4 * HOUR_MS, DAY_MS];

/** Such as "Set by you until 14:00". @param {Desired} desired */
export function heldText({ holder, caller, priority, untilTime }, isTakeover = false) {
  const schedule = scheduleOf(holder);
  // Like a service, a schedule renews its values before they end.
  if (schedule) return withElement(t("device-set-by", { who: t("device-the-schedule", { title: ELEMENT }) }), html`<${ScheduleLink} name=${schedule} />`);
  const who = holderTitle(caller ?? holder);
  const byWhom = isTakeover ? t("device-taken-by", { who }) : t("device-set-by", { who });
  // A value without a holder stays for a while after its holder has released it.
  const state = !holder && untilTime ? t("device-last-value-kept") : byWhom;
  // A service renews its values before they end.
  return untilTime && priority !== "PRIORITY_SERVICE" ? t("with-end", { state, time: shortMoment(Date.parse(untilTime)) }) : state;
}

/**
 * A control is given back after an hour, unless another time is chosen. Other values stay.
 * @param {{shown: import("./twin.js").Shown, attribute: Attribute, initial: Value | undefined, close: () => void}} props
 */
export function SetForm({ shown, attribute, initial, close }) {
  const { twin, kind, again } = shown;
  const [priority] = allowedPriorities(shown, attribute);
  const id = `set-${attribute.name}`;
  const isTakeover = isControl(shown, attribute);
  const canEnd = attribute.writable && priority === OPERATOR && !isRecord(kind.name);
  const maxMs = holdMaxMs(twin.device);
  const mustEnd = maxMs < Infinity && !isRecord(kind.name);
  const submit = async (/** @type {FormData} */ form) => {
    const set = [{ attribute: attribute.name, value: typedSetting(form, attribute) }];
    const hold = String(form.get("hold-time") ?? "").trim();
    const holdTime = hold ? `${parseDuration(hold, t("device-hold-for")) / 1000}s` : undefined;
    await patch({ name: twin.device.name, set, priority, holdTime });
    again();
  };
  return html`<${InlineForm} submit=${submit} close=${close} action=${isTakeover ? t("device-take-over") : t("set")}>
    <div class="set-value">
      <label for=${id}>${t("device-set", { name: titleOf(attribute) })}</label>
      <${SettingInput} attribute=${attribute} initial=${initial} id=${id} district=${isRecord(kind.name) ? undefined : districtOf(twin.device)} />
    </div>
    ${canEnd && html`<${DurationField} name="hold-time" label=${t("device-hold-for")} initialMs=${isTakeover || mustEnd ? Math.min(HOUR_MS, maxMs) : undefined}
      commonMs=${HOLDS_MS.filter((ms) => ms <= maxMs)} emptyTitle=${mustEnd ? undefined : t("device-until-given-back")} />`}
  <//>`;
}
