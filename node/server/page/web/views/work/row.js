// One work order, with the buttons that assign and close it.
import { dayOf, parseLocalTime } from "../../clock.js";
import { holderTitle, ownName, serviceOf } from "../../holders.js";
import { InputError } from "../../parse.js";
import { Act, Badge, InlineForm, attributeOf, kindName } from "../../parts.js";
import { Icon } from "../../parts/icon.js";
import { Card, Row } from "../../parts/layout.js";
import { WithTitles } from "../../reason.js";
import { Sentences, idsIn, isByService, twinsIn } from "../../sentences.js";
import { iconOf } from "../../systems.js";
import { districtOf } from "../../town.js";
import { TwinLink, useDevices } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { day, districtTitle, short, t, valueTitle } from "../../words.js";
import { KIND, mayAssign, mayChange, reopen, taskTitle, workOrderOf } from "./order.js";

/** @typedef {import("./order.js").WorkOrder} WorkOrder @typedef {ReturnType<typeof useDevices>} Devices */

/** The names of the devices that a service's description names. @param {WorkOrder} order */
export function namesIn(order) {
  return isByService(order.askedBy) ? twinsIn(order.description, districtOf(order.record)) : [];
}

/** @param {{order: WorkOrder, devices: Devices}} props */
function Description({ order, devices }) {
  const { description, askedBy, record } = order;
  if (isByService(askedBy)) return html`<p class="task"><${Sentences} text=${description} district=${districtOf(order.record)} devices=${devices} /></p>`;
  return html`<p class="task"><${WithTitles} text=${description} ids=${idsIn([description])} twin=${{ device: record }} /></p>`;
}

/** @param {{order: WorkOrder, again: () => void, close: () => void}} props */
function DueForm({ order, again, close }) {
  const [initial] = useState(() => (order.dueMs ? dayOf(order.dueMs) : ""));
  const submit = async (/** @type {FormData} */ form) => {
    // The time 0 means that there is none.
    const endMs = form.get("due") ? parseLocalTime(`${form.get("due")}T23:59:59`) : 0;
    await order.content.set({ expectedBy: { number: endMs / 1000 } });
    again();
  };
  return html`<${InlineForm} submit=${submit} close=${close}>
    <label>${t("work-due-date")} <input type="date" name="due" min="2000-01-01" max="2999-12-31" defaultValue=${initial} /></label>
  <//>`;
}

/** @param {{order: WorkOrder}} props */
function Due({ order: { dueMs, isClosed } }) {
  if (dueMs && dueMs < Date.now() && !isClosed) return html`<${Badge} state="warning">${t("work-overdue", { day: day(dueMs) })}<//>`;
  return html`<${Icon} name="calendar" />${dueMs ? t("work-due", { day: day(dueMs) }) : t("work-set-due")}`;
}

/** @param {{order: WorkOrder, devices: Devices, assignee: string, again: () => void, onClosed: () => void}} props */
export function OrderRow({ order, devices, assignee, again, onClosed }) {
  const [isDating, setDating] = useState(false);
  const device = devices.get(order.device);
  const canChange = mayChange(order) && !order.isClosed;
  const assign = async () => {
    if (!assignee) throw new InputError(t("work-nobody-named"));
    await order.content.set({ assignedTo: { text: assignee } });
    again();
  };
  const title = html`<a href=${`/device/${short(order.record.name)}`}>${taskTitle(order)}</a>`;
  const subtitle = html`<span class="dotted">
    ${order.device && html`<span><${TwinLink} name=${order.device} device=${device} /></span>`}
    ${device?.title && html`<span>${kindName(device.kind)}</span>`}
    <span>${order.record.labels?.street ?? districtTitle(districtOf(order.record))}</span>
    ${order.askedBy && html`<span>${t("work-asked-by", { who: holderTitle(order.askedBy) })}</span>`}
  </span>`;
  const action = mayChange(order) && (order.isClosed
    ? html`<${Act} work=${() => reopen(order).then(again)}>${t("work-reopen")}<//>`
    : html`${mayAssign(order) && (!order.assignee || order.assignee !== assignee) && html`<${Act} work=${assign}><${Icon} name="user-plus" />${t("work-assign")}<//>`}
      <${Act} work=${() => order.content.set({ status: { text: "done" } }).then(onClosed)}><${Icon} name="check" />${t("close")}<//>`);
  const outcome = valueTitle(attributeOf(KIND, "status"), order.status).toLowerCase();
  return html`<${Row} icon=${device ? iconOf(device.kind) : "wrench"} title=${title} subtitle=${subtitle} action=${action}>
    ${order.description && html`<${Description} order=${order} devices=${devices} />`}
    <div class="task-facts small">
      ${serviceOf(order.askedBy) === "reports" && html`<a href=${`/reports?report=${short(order.record.name)}`}>${t("reports-show-report")}</a>`}
      ${order.isClosed && html`<span><${Icon} name="circle-check" />${t("work-closed-by", { outcome, who: holderTitle(order.closedBy) })}</span>`}
      ${order.isInaccessible && !order.isClosed && html`<${Badge} state="warning">${t("work-inaccessible")}<//>`}
      ${order.assignee && html`<span><${Icon} name="user" />${t("work-assigned-to", { who: order.assignee })}</span>`}
      ${canChange && html`<button type="button" class="plain" aria-expanded=${isDating} onClick=${() => setDating(!isDating)}><${Due} order=${order} /></button>`}
      ${!canChange && order.dueMs > 0 && html`<span><${Due} order=${order} /></span>`}
    </div>
    ${canChange && isDating && html`<${DueForm} order=${order} again=${again} close=${() => setDating(false)} />`}
  <//>`;
}

/** A work order outside of the inbox. Its button assigns it to the user. @param {{twin: Twin, again: () => void}} props */
export function WorkCard({ twin, again }) {
  const order = workOrderOf(twin);
  const devices = useDevices([order.device, ...namesIn(order)].filter(Boolean));
  return html`<${Card} isFlush><ul class="work"><${OrderRow} order=${order} devices=${devices} assignee=${ownName()} again=${again} onClosed=${again} /></ul><//>`;
}
