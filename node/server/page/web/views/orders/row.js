// One order in the list: its progress, and Halt and Undo.
import { change } from "../../api.js";
import { holderTitle } from "../../holders.js";
import { Act, withCode } from "../../parts.js";
import { Bar } from "../../parts/figures.js";
import { Icon } from "../../parts/icon.js";
import { Row } from "../../parts/layout.js";
import { TwinLink, useDevices } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { short, shortMoment, t } from "../../words.js";
import { commandText, countOf, haltText, hasEnded, holdMs, holdText, selectionText, undoText } from "./wording.js";

/** @typedef {import("./wording.js").Order} Order */

const ICONS = {
  ORDER_STATE_RUNNING: "send",
  ORDER_STATE_HALTING: "circle-stop",
  ORDER_STATE_UNDOING: "undo-2",
  ORDER_STATE_COMPLETED: "circle-check",
  ORDER_STATE_HALTED: "circle-stop",
  ORDER_STATE_UNDONE: "undo-2",
};

/** An order lists a device that is out of service among its failures, with the state of a cancelled command. @param {{state?: string}} failure */
const isSkipped = ({ state }) => state === "COMMAND_STATE_CANCELLED";

/** @param {{order: Order, count: number}} props */
function Failures({ order: { failures = [], haltCause, haltDetail }, count }) {
  const [isOpen, setOpen] = useState(false);
  const devices = useDevices(isOpen ? failures.map(({ device }) => short(device)) : []);
  const named = failures.filter((failure) => !isSkipped(failure)).length;
  return html`<details onToggle=${(/** @type {any} */ event) => setOpen(event.target.open)}>
    <summary>${count > 0 ? t("orders-failed", { count }) : failures.some(isSkipped) ? t("orders-some-skipped") : t("details")}</summary>
    ${haltCause === "HALT_CAUSE_REFUSED" && html`<p>${withCode(haltDetail ?? "")}</p>`}
    <ul>${failures.map(({ device: name, state, detail = "" }) => {
      const why = state === "COMMAND_STATE_EXPIRED" ? t("orders-no-answer") : html`${state ? t("orders-device-failed") : t("orders-refused")} ${withCode(detail)}`;
      return html`<li><${TwinLink} name=${short(name)} device=${devices.get(short(name))} />: ${isSkipped({ state }) ? t("repair-out") : why}</li>`;
    })}</ul>
    ${count > named && html`<p class="quiet">${t("only-first", { count: named })}</p>`}
  </details>`;
}

/** @param {{order: Order, onChange: () => void}} props */
export function OrderRow({ order, onChange }) {
  const { name, plan, state, deviceCount, steerable, undoable, restoresFailed = 0 } = order;
  const title = plan.title || commandText(plan);
  const succeeded = countOf(order, "succeeded");
  const failed = countOf(order, "failed", "expired", "refused") + restoresFailed;
  const isEnded = hasEnded(order);
  const isUndone = state === "ORDER_STATE_UNDOING" || state === "ORDER_STATE_UNDONE";
  const lastSetMs = isEnded ? Date.parse(order.stateTime) : Date.now();
  const hasSet = undoable && !isUndone && (!isEnded || succeeded > 0);
  const isHolding = hasSet && lastSetMs + holdMs(plan) > Date.now();
  const hasStopped = state === "ORDER_STATE_HALTED" && order.haltCause !== "HALT_CAUSE_REQUESTED";
  const needsPerson = hasStopped || (state === "ORDER_STATE_UNDONE" ? restoresFailed : failed) > 0;
  const tone = needsPerson ? "warning" : isEnded ? "quiet" : "accent";
  const ask = (/** @type {string} */ method) => () => change(`OrderService/${method}`, { name }).then(onChange);
  const actions = steerable && html`
    ${state === "ORDER_STATE_RUNNING" && html`<${Act} label=${`${t("orders-halt")}: ${title}`} work=${ask("HaltOrder")}><${Icon} name="circle-stop" /> ${t("orders-halt")}<//>`}
    ${(isHolding || (isEnded && restoresFailed > 0)) && html`<${Act} label=${`${t("orders-undo")}: ${title}`} work=${ask("UndoOrder")}><${Icon} name="undo-2" /> ${t("orders-undo")}<//>`}`;
  const about = [plan.title && commandText(plan), selectionText(plan), t("orders-started", { time: shortMoment(Date.parse(order.createTime)), who: holderTitle(order.author) })];
  const sentences = [haltText(order), hasSet && holdText(plan, lastSetMs), undoText(order)].filter(Boolean);
  return html`<${Row} icon=${needsPerson ? "triangle-alert" : ICONS[state]} tone=${tone} title=${title} subtitle=${about.filter(Boolean).join(" · ")} action=${actions}>
    <p class="order-progress" role="status">
      <strong>${t(`orders-state-${state}`)}</strong>
      <${Bar} share=${succeeded / deviceCount} tone=${isUndone ? "quiet" : "accent"} />
      <span>${t("orders-progress", { done: succeeded, all: deviceCount })}</span>
    </p>
    ${sentences.length > 0 && html`<p class="small quiet">${sentences.join(" ")}</p>`}
    ${(failed > 0 || hasStopped || order.failures?.some(isSkipped)) && html`<${Failures} order=${order} count=${failed} />`}
  <//>`;
}
