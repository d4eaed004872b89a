// The inbox of work orders: one click assigns one, and one closes it.
import { maySome } from "../access.js";
import { present } from "../city.js";
import { ownName } from "../holders.js";
import { Act, Heading, ReadStatus, kinds, usePolled } from "../parts.js";
import { Tabs } from "../parts/choices.js";
import { Icon } from "../parts/icon.js";
import { Card, Empty } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { CLOSED_MAX } from "../records.js";
import { useDevices } from "../twins.js";
import { html, useId, useRef, useState } from "../vendor/preact.js";
import { t, titled } from "../words.js";
import { mayMakeLinks } from "./links.js";
import { KIND, mayAssign, readWorkOrders, reopen, taskTitle } from "./work/order.js";
import { OrderRow, namesIn } from "./work/row.js";

/** @typedef {import("./work/order.js").WorkOrder} WorkOrder */

const ROWS = 100;

/** Who gets the orders that are assigned next. @param {{orders: WorkOrder[], value: string, onChange: (name: string) => void}} props */
function AssigneeField({ orders, value, onChange }) {
  const listId = useId();
  const known = new Set([ownName(), ...orders.map((order) => order.assignee)].filter(Boolean));
  return html`<label class="assignee">${t("work-assign-to")}
      <input list=${listId} size="20" autocomplete="off" value=${value} onInput=${(/** @type {any} */ event) => onChange(event.target.value)} />
    </label>
    <datalist id=${listId}>${[...known].map((name) => html`<option value=${name} />`)}</datalist>`;
}

export function WorkView() {
  const isReady = present().isComplete && kinds.value.has(KIND);
  const { data, error, again } = usePolled(readWorkOrders, isReady ? {} : null, 2000);
  const all = /** @type {WorkOrder[]} */ (data ?? []);
  const [assignee, setAssignee] = useState(ownName);
  const [rows, setRows] = useState(ROWS);
  const [closedName, setClosedName] = useState("");
  const status = useRef(/** @type {HTMLElement | null} */ (null));
  const open = all.filter((order) => !order.isClosed);
  const personal = { unassigned: open.filter((order) => !order.assignee), mine: open.filter((order) => order.assignee.toLowerCase() === ownName().toLowerCase()) };
  const groups = new Map(Object.entries({ open, ...(maySome("read-personal", { kind: KIND }) && personal), closed: all.filter((order) => order.isClosed) }));
  const asked = place.value.query.get("show") ?? "";
  const group = groups.has(asked) ? asked : "open";
  const listed = groups.get(group) ?? [];
  const visible = listed.slice(0, rows);
  const devices = useDevices(visible.flatMap((order) => [order.device, ...namesIn(order)]).filter(Boolean));
  const tabs = titled("work-group", ["open", "unassigned", "mine", "closed"]).filter(({ id }) => groups.has(id)).map(({ id, title }) => ({ id, title, count: groups.get(id)?.length }));
  const justClosed = all.find((order) => order.isClosed && order.record.name === closedName);
  const onClosed = (/** @type {WorkOrder} */ order) => () => {
    setClosedName(order.record.name);
    // The button that had the focus leaves with its row.
    status.current?.focus({ preventScroll: true });
    again();
  };
  return html`<section class="page inbox">
    <div class="inbox-head">
      <${Heading}>${t("view-work")}<//>
      ${mayMakeLinks() && html`<a href="/links">${t("links-title")}</a>`}
      ${open.some(mayAssign) && html`<${AssigneeField} orders=${all} value=${assignee} onChange=${setAssignee} />`}
    </div>
    <${Tabs} label=${t("state")} choices=${tabs} chosen=${group} onChoose=${(/** @type {string} */ id) => refine({ show: id === "open" ? "" : id })} />
    <${ReadStatus} error=${error} isLoading=${!data} />
    ${data && html`<${Card} isFlush>
      ${listed.length === 0 && html`<${Empty} icon="clipboard-list" title=${group === "open" ? t("work-no-work") : t("none")}>${group === "open" && t("work-no-work-hint")}<//>`}
      <ul class="work">${visible.map((order) => html`
        <${OrderRow} key=${order.record.name} order=${order} devices=${devices} assignee=${assignee.trim()} again=${again} onClosed=${onClosed(order)} />`)}
      </ul>
    <//>`}
    ${listed.length > rows && html`<button type="button" onClick=${() => setRows(rows + ROWS)}>${t("more", { count: listed.length - rows })}</button>`}
    ${group === "closed" && listed.length >= CLOSED_MAX && html`<p class="quiet">${t("device-only-newest", { count: CLOSED_MAX })}</p>`}
    <div class="inbox-bar" role="status" tabindex="-1" ref=${status}>${justClosed && html`<div>
      <span>${t("work-has-closed", { title: taskTitle(justClosed) })}</span>
      <${Act} work=${() => reopen(justClosed).then(again)}><${Icon} name="undo-2" />${t("work-undo")}<//>
    </div>`}</div>
  </section>`;
}
