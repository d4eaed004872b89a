// Who would be told about an alarm or a work order, and when. The node computes the answer by the notifier's own rules.
import { Detail, Heading, ReadStatus, useRead } from "../parts.js";
import { Card, Row } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { html } from "../vendor/preact.js";
import { day, full, t, timeOfDay } from "../words.js";
import { SEVERITIES, systemTitle } from "./rotas/selection.js";

/**
 * @typedef {{receiver: import("./rotas/selection.js").Receiver, reason?: string, time?: string, rota?: string}} Routed
 * @typedef {{receivers?: Routed[], severity?: string, systems?: string[], state?: string, incident?: string, time: string}} Answer
 */

const EVERY_MS = 5000;
const WORK_ORDER = "work-order";
const REASONS = /** @type {const} */ (["selected", "everything", "rest", "cluster", "fallback", "not-selected", "severity", "off-duty", "other-crew", "same-cause"]);
const STATES = /** @type {const} */ (["acknowledged", "shelved", "cleared"]);

/** @param {Routed} routed @param {number} nowMs */
function whenOf({ time, receiver }, nowMs) {
  if (!time) return t("notified-never");
  if (!receiver.served) return t("notified-without-notifier");
  const ms = Date.parse(time);
  if (receiver.error) return ms <= nowMs ? t("notified-now-failing") : t("notified-at-failing", { day: day(ms), time: timeOfDay(ms) });
  return ms <= nowMs ? t("notified-now") : t("notified-at", { day: day(ms), time: timeOfDay(ms) });
}

/** @param {{routed: Routed, nowMs: number}} props */
function ReceiverRow({ routed, nowMs }) {
  const reason = REASONS.find((one) => routed.reason === `ROUTING_REASON_${one.toUpperCase().replaceAll("-", "_")}`);
  const about = [whenOf(routed, nowMs), reason && t(`notified-reason-${reason}`), routed.rota && t("notified-rota", { name: routed.rota })];
  return html`<${Row} icon=${routed.time && routed.receiver.served && !routed.receiver.error ? "bell" : "bell-off"} title=${routed.receiver.name} subtitle=${about.filter(Boolean).join(" · ")} />`;
}

/** @param {{receiver: Routed["receiver"]}} props */
function Warning({ receiver: { name, served, error, severity, selectionProblem } }) {
  if (!served) return html`<p data-tone="warning">${t("notified-unserved", { name })}</p>`;
  if (error) return html`<p data-tone="warning">${t("notified-failing", { name })} <${Detail} text=${error} /></p>`;
  if (!severity) return html`<p data-tone="warning">${t("notified-unknown", { name })}</p>`;
  return selectionProblem && html`<p data-tone="warning">${t("selection-problem", { name })} <${Detail} text=${selectionProblem} /></p>`;
}

/** @param {{answer: Answer}} props */
function Receivers({ answer: { receivers = [], severity, systems = [], state, incident, time } }) {
  const special = STATES.find((one) => one === state);
  return html`
    ${incident && html`<p>${t("notified-incident")} <a href=${`/incidents/${incident.replace("incident-", "")}`}>${incident}</a></p>`}
    ${systems.length > 0 && html`<p class="quiet">${t("notified-systems", { names: systems.map(systemTitle).join(", ") })}</p>`}
    ${special ? html`<p class="quiet">${t(`notified-state-${special}`)}</p>` : severity && html`<p class="quiet">${t("notified-unacknowledged")}</p>`}
    ${!receivers.some((routed) => routed.time) && html`<p role="status" data-tone="warning">${t("notified-nobody")}</p>`}
    ${receivers.length > 0 && html`<${Card} isFlush><ol>${receivers.map((routed) => html`<${ReceiverRow} routed=${routed} nowMs=${Date.parse(time)} />`)}</ol><//>`}
    ${receivers.map(({ receiver }) => html`<${Warning} receiver=${receiver} />`)}`;
}

export function NotifiedView() {
  const name = place.value.query.get("name") ?? "";
  const assumed = place.value.query.get("case") ?? "";
  const request = { name: full(name.includes("/") ? name : `city/${name}`), workOrder: assumed === WORK_ORDER, severity: assumed === WORK_ORDER ? "" : assumed };
  const { data, error } = useRead("RotaService/RouteAlarm", name ? request : null, EVERY_MS);
  const isHypothetical = assumed !== "" || (data && !data.state);
  const submit = (/** @type {any} */ event) => {
    event.preventDefault();
    refine({ name: event.target.elements.subject.value.trim(), case: "" });
  };
  return html`<section class="page notified">
    <${Heading}>${t("notified-title")}<//>
    <form class="stacked" onSubmit=${submit}>
      <label class="field">${t("notified-subject")} <input key=${name} name="subject" required autocomplete="off" defaultValue=${name} /></label>
      <p class="hint">${t("notified-hint")}</p>
      ${isHypothetical && html`<label class="field">${t("notified-case")}
        <select value=${assumed || "high"} onChange=${(/** @type {any} */ event) => refine({ case: event.target.value })}>
          ${SEVERITIES.map((severity) => html`<option value=${severity}>${t(`notified-alarm-${severity}`)}</option>`)}
          <option value=${WORK_ORDER}>${t("notified-work-order")}</option>
        </select>
      </label>`}
      <div class="actions"><button class="main">${t("notified-ask")}</button></div>
    </form>
    ${name && html`<${ReadStatus} error=${error} isLoading=${!data} />`}
    ${data && html`<${Receivers} answer=${data} />`}
  </section>`;
}
