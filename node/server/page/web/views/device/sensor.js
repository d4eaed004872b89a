// Shows which sensor or meter a device has, and exchanges it.
import { may } from "../../access.js";
import { CallError, change } from "../../api.js";
import { useConnectors } from "../../connectors.js";
import { rowsOf } from "../../content.js";
import { InputError, parseValue } from "../../parse.js";
import { attributeOf, getTwins, useWork } from "../../parts.js";
import { Card } from "../../parts/layout.js";
import { html, useEffect, useRef, useState } from "../../vendor/preact.js";
import { moment, plainValue, relative, shown as written, t, titleOf, twinTitle, unitOf } from "../../words.js";

/**
 * @typedef {import("./twin.js").Shown} Shown
 * @typedef {{message: string, isConfirmable: boolean}} Objection Why the cluster has refused the counts.
 */

const EXCHANGE = "SensorService/ExchangeSensor";
/** @type {Attribute} */
const TIME = { name: "time", type: "VALUE_TYPE_NUMBER", time: true };

/** The counts that were typed for one of the two meters. @param {FormData} form @param {Attribute[]} counters @param {"old" | "new"} meter */
function countsOf(form, counters, meter) {
  return Object.fromEntries(counters.flatMap((counter) => {
    const typed = String(form.get(`${meter} ${counter.name}`)).trim();
    return typed ? [[counter.name, Number(plainValue(parseValue(counter, typed, titleOf(counter))))]] : [];
  }));
}

/** The time of the exchange, if one was typed. @param {FormData} form */
function exchangeTimeOf(form) {
  const typed = String(form.get(TIME.name));
  if (!typed) return undefined;
  const seconds = Number(plainValue(parseValue(TIME, typed, t("sensor-time"))));
  return new Date(seconds * 1000).toISOString();
}

/** @param {{counter: Attribute, onInput: () => void}} props */
function Counts({ counter, onInput }) {
  return html`<fieldset onInput=${onInput}>
    <legend>${[titleOf(counter), unitOf(counter)].filter(Boolean).join(", ")}</legend>
    <label class="field">${t("sensor-old-count")} <input name=${`old ${counter.name}`} inputmode="decimal" autocomplete="off" /></label>
    <label class="field">${t("sensor-new-count")} <input name=${`new ${counter.name}`} inputmode="decimal" autocomplete="off" /></label>
  </fieldset>`;
}

/** The unknown senders of all connectors, each with the second of its last message. */
function useSenders() {
  const { data } = useConnectors();
  const rows = (data?.twins ?? []).flatMap((twin) => rowsOf("connector", "unknownSenders", twin));
  // Sorted by id, so that a new message does not move the choices.
  return new Map(rows.sort((one, other) => one.sender.localeCompare(other.sender) || one.time - other.time).map(({ sender, time }) => [sender, time]));
}

/** @param {{senders: Map<string, number>, id: string, pick: (id: string) => void}} props */
function SenderPicker({ senders, id, pick }) {
  if (senders.size === 0) return html`<p class="small quiet">${t("sensor-no-senders")}</p>`;
  return html`<label class="field">${t("sensor-pick")}
    <select value=${senders.has(id) ? id : ""} onChange=${(/** @type {any} */ event) => pick(event.target.value)}>
      <option value="">–</option>
      ${[...senders].map(([sender, time]) => html`<option key=${sender} value=${sender}>${sender} · ${relative(time * 1000)}</option>`)}
    </select>
  </label>`;
}

/** Labels print a DevEUI in either case, and often in groups. @param {string} id */
const plainId = (id) => id.toLowerCase().replace(/^eui-|[\s:-]/g, "");

/** Whether a connector has registered it, and nobody has set it up since. @param {Twin} twin */
function isUntouched({ device, sensor, desired, formerNames }) {
  return Boolean(device.labels?.connector) && !device.labels?.dev_eui && !device.properties && !sensor && !desired && !formerNames;
}

/**
 * Returns the cluster's objection to the counts, and throws any other failure. A final count that is implausible and also resembles
 * the last exchange cannot be confirmed.
 * @param {unknown} failure @returns {Objection}
 */
function objectionOf(failure) {
  if (!(failure instanceof CallError)) throw failure;
  if (failure.field === "exchange_time") throw new InputError(t("sensor-time-refused"), { cause: failure });
  const isConfirmable = failure.errorCause === "ERROR_CAUSE_UNCONFIRMED_COUNT";
  if (!isConfirmable && failure.field !== "old_counts") throw failure;
  return { message: failure.message, isConfirmable };
}

/** @param {{objection: Objection, mayBeRepeat: boolean}} props */
function CountObjection({ objection: { message, isConfirmable }, mayBeRepeat }) {
  const details = html`<br /><span class="small" lang="en">${message}</span>`;
  if (!isConfirmable) return html`<p class="error" role="alert">${t("sensor-refused")} ${mayBeRepeat && t("sensor-use-correction")} ${details}</p>`;
  return html`<p data-tone="warning" role="alert">${t("sensor-doubt")} ${details}</p>
    <label><input type="checkbox" name="confirmed" required /> ${t("sensor-confirm")}</label>`;
}

/** @param {{shown: Shown, correct: boolean, close: () => void}} props */
function ExchangeDialog({ shown: { twin, kind, again }, correct, close }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const { isBusy, error, submitting } = useWork();
  const senders = useSenders();
  const [id, setId] = useState("");
  const [duplicate, setDuplicate] = useState(/** @type {Device | null} */ (null));
  const [objection, setObjection] = useState(/** @type {Objection | null} */ (null));
  const title = t(correct ? "sensor-correct" : "sensor-exchange");
  const isRecent = [...senders.keys()].map(plainId).includes(plainId(id));
  const allCounters = (kind.attributes ?? []).filter((one) => one.summary === "counter" && !one.derived && !one.property);
  // The OCPP connector continues a charger's counter by itself.
  const counters = twin.reported?.some((one) => one.attribute === "meterOffsets") ? [] : allCounters;
  useEffect(() => dialog.current?.showModal(), []);
  useEffect(() => setDuplicate(null), [id]);
  const submit = async (/** @type {FormData} */ form) => {
    const counts = { oldCounts: countsOf(form, counters, "old"), newCounts: countsOf(form, counters, "new") };
    const request = { name: twin.device.name, sensorId: id, ...counts, exchangeTime: exchangeTimeOf(form), correct, confirmed: form.has("confirmed") };
    const { otherDevice, refusal } = await change(EXCHANGE, { ...request, dryRun: true }).catch((failure) => ({ refusal: objectionOf(failure) }));
    if (refusal) return setObjection(refusal);
    const [other] = otherDevice ? await getTwins([otherDevice]) : [];
    const mayRetire = other && isRecent && other.device.kind === kind.name && isUntouched(other) && may("configure", other.device);
    if (other && !mayRetire) throw new InputError(t("sensor-in-use", { device: twinTitle(other.device) }));
    if (other && form.get("retire") !== otherDevice) return setDuplicate(other.device);
    if (other) await change("TwinService/RetireDevice", { name: otherDevice });
    await change(EXCHANGE, request);
    dialog.current?.close();
    again();
  };
  return html`<dialog class="confirm repair" ref=${dialog} onClose=${close} aria-label=${title}>
    <form onSubmit=${submitting(submit)}>
      <h2>${title}</h2>
      <p>${correct ? t("sensor-correction") : t("sensor-continues")}</p>
      <label class="field">${t("sensor-new-id")}
        <input value=${id} required=${allCounters.length === 0} autocomplete="off" spellcheck=${false} onInput=${(/** @type {any} */ event) => setId(event.target.value)} />
      </label>
      ${id && !isRecent && html`<p class="small" data-tone="warning">${t("sensor-not-heard")}</p>`}
      <${SenderPicker} senders=${senders} id=${id} pick=${setId} />
      <label class="field">${t("sensor-time")} <input name=${TIME.name} type="datetime-local" onInput=${() => setObjection(null)} /></label>
      ${!correct && html`<p class="small quiet">${t("sensor-time-hint")}</p>`}
      ${counters.length > 0 && !correct && html`<p class="small quiet">${t("sensor-counts-hint")}</p>`}
      ${counters.map((counter) => html`<${Counts} key=${counter.name} counter=${counter} onInput=${() => setObjection(null)} />`)}
      ${objection && html`<${CountObjection} objection=${objection} mayBeRepeat=${Boolean(twin.sensor) && !correct} />`}
      ${duplicate && html`<p data-tone="warning" role="alert">${t("sensor-duplicate", { device: twinTitle(duplicate) })}</p>
        <label><input type="checkbox" name="retire" value=${duplicate.name} required /> ${t("sensor-retire")}</label>`}
      ${error && html`<p class="error" role="alert">${error}</p>`}
      <div class="actions">
        <button type="button" onClick=${() => dialog.current?.close()}>${t("cancel")}</button>
        <button class="main" disabled=${isBusy}>${title}</button>
      </div>
    </form>
  </dialog>`;
}

/** @param {{shown: Shown}} props */
export function SensorCard({ shown }) {
  const { twin: { device, sensor }, kind } = shown;
  const [open, setOpen] = useState(/** @type {"exchange" | "correct" | null} */ (null));
  const id = sensor?.id ?? device.labels?.dev_eui;
  const hasReadings = kind.name !== "connector" && kind.attributes?.some((one) => !one.property && !one.derived);
  const mayExchange = hasReadings && may("configure", device);
  if (!id && !sensor && !mayExchange) return null;
  const offsets = Object.entries(sensor?.offsets ?? {}).map(([name, number]) => {
    const attribute = attributeOf(kind.name, name);
    return t("sensor-offset", { counter: titleOf(attribute ?? { name }), offset: written({ number }, attribute) });
  });
  return html`<${Card} title=${t("sensor-title")}>
    ${id && html`<p><code>${id}</code></p>`}
    ${sensor && html`<p>${t("sensor-exchanged", { when: moment(Date.parse(sensor.exchangeTime)) })}</p>`}
    ${sensor?.formerIds && html`<p class="small quiet">${t("sensor-former", { ids: sensor.formerIds.join(", ") })}</p>`}
    ${offsets.map((text) => html`<p key=${text} class="small quiet">${text}</p>`)}
    ${mayExchange && html`<p>
      <button type="button" aria-haspopup="dialog" onClick=${() => setOpen("exchange")}>${t("sensor-exchange")}</button>${" "}
      ${sensor && html`<button type="button" aria-haspopup="dialog" onClick=${() => setOpen("correct")}>${t("sensor-correct")}</button>`}
    </p>`}
    ${open && html`<${ExchangeDialog} shown=${shown} correct=${open === "correct"} close=${() => setOpen(null)} />`}
  <//>`;
}
