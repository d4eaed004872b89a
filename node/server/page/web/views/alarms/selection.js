// What is done with the selected alarms, all at once.
import { acknowledge, actOn, isNew, shelve, unshelve } from "../../alarms.js";
import { InputError } from "../../parse.js";
import { useWork } from "../../parts.js";
import { DAY_MS, DurationField, HOUR_MS, parseDuration } from "../../parts/duration.js";
import { Icon } from "../../parts/icon.js";
import { html, useState } from "../../vendor/preact.js";
import { t } from "../../words.js";

/** @typedef {import("../../alarms.js").Alarm} Alarm */

const SHELVINGS_MS = [HOUR_MS, 8 * HOUR_MS, DAY_MS, 7 * DAY_MS];

/** @param {{selected: Alarm[], keep: (alarms: Alarm[]) => void}} props `keep` replaces the selection. */
export function Selection({ selected, keep }) {
  const { isBusy, error, run, submitting } = useWork();
  const [note, setNote] = useState("");
  const [isShelving, setShelving] = useState(false);
  const unacknowledged = selected.filter(isNew);
  const shelved = selected.filter((alarm) => alarm.state === "shelved" && !alarm.isOutOfService);
  const apply = async (/** @type {Alarm[]} */ alarms, /** @type {(alarm: Alarm) => Promise<unknown>} */ change) => {
    const { left, failure } = await actOn(alarms, change);
    keep(left);
    if (left.length > 0) throw new InputError(t("alarms-some-failed", { count: left.length }), { cause: failure });
  };
  const submit = submitting((form) => {
    const untilMs = Date.now() + parseDuration(String(form.get("shelving")), t("alarms-shelve-for"));
    return apply(selected, (alarm) => shelve(alarm, untilMs, note));
  });
  return html`<div role="group" aria-label=${t("actions")}>
    <strong>${t("alarms-selected", { count: selected.length })}</strong>
    <input class="note" aria-label=${t("note")} placeholder=${t("note")} maxlength="500" value=${note} onInput=${(/** @type {any} */ event) => setNote(event.target.value)} />
    ${isShelving ? html`<form onSubmit=${submit}>
      <${DurationField} name="shelving" label=${t("alarms-shelve-for")} initialMs=${8 * HOUR_MS} commonMs=${SHELVINGS_MS} />
      <button class="main" disabled=${isBusy}>${t("alarms-shelve")}</button>
      <button type="button" class="plain" onClick=${() => setShelving(false)}>${t("cancel")}</button>
      <p class="small quiet">${t("alarms-shelve-hint")}</p>
    </form>` : html`<div class="actions">
      ${unacknowledged.length > 0 && html`<button type="button" class="main" disabled=${isBusy} onClick=${() => run(() => apply(unacknowledged, (alarm) => acknowledge(alarm, note)))}>
        <${Icon} name="check-check" />${t("alarms-acknowledge")}
      </button>`}
      <button type="button" onClick=${() => setShelving(true)}><${Icon} name="bell-off" />${t("alarms-shelve")}…</button>
      ${shelved.length > 0 && html`<button type="button" disabled=${isBusy} onClick=${() => run(() => apply(shelved, (alarm) => unshelve(alarm, note)))}>${t("alarms-unshelve")}</button>`}
    </div>`}
    ${error && html`<p class="error" role="alert">${error}</p>`}
  </div>`;
}
