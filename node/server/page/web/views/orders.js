// Orders: commands to many devices, which the cluster carries out. An address with a selection also shows the form of a new one.
import { twinCounts } from "../city.js";
import { Heading, errorText, kinds, readPages, usePolled } from "../parts.js";
import { Icon } from "../parts/icon.js";
import { Card, Empty } from "../parts/layout.js";
import { go, place } from "../place.js";
import { html, useState } from "../vendor/preact.js";
import { t } from "../words.js";
import { Draft } from "./orders/draft.js";
import { OrderRow } from "./orders/row.js";
import { isOrderable } from "./orders/selection.js";
import { hasEnded } from "./orders/wording.js";

/** @typedef {import("./orders/wording.js").Order} Order */

const PAGE_SIZE = 20;
const EVERY_MS = 1000;

/** @param {{count: number}} request @param {AbortSignal} signal */
const readNewest = ({ count }, signal) => readPages("OrderService/ListOrders", "orders", { pageSize: PAGE_SIZE }, { max: count, signal });

/** The kind with the most devices, among those that the user may steer. */
function usualKind() {
  const countOf = (/** @type {{name: string}} */ { name }) => twinCounts.value.get(name) ?? 0;
  return [...kinds.value.values()].filter(isOrderable).sort((one, other) => countOf(other) - countOf(one)).at(0);
}

export function OrdersView() {
  const [count, setCount] = useState(PAGE_SIZE);
  const { data, error, again } = usePolled(readNewest, { count }, EVERY_MS);
  const orders = /** @type {Order[]} */ (data?.items ?? []);
  const running = orders.filter((order) => !hasEnded(order)).length;
  const kind = usualKind();
  const isDrafting = kind && place.value.query.size > 0;
  const close = () => {
    go("/orders");
    again();
  };
  return html`<section class="page orders">
    <div class="orders-head">
      <div><${Heading}>${t("view-orders")}<//><p class="quiet">${t("orders-hint")}</p></div>
      ${kind && !isDrafting && html`<a class="button main" href=${`/orders?kind=${kind.name}`}><${Icon} name="plus" /> ${t("orders-new")}</a>`}
    </div>
    <div class="orders-body">
      ${isDrafting && html`<${Draft} onClose=${close} />`}
      <${Card} key="list" title=${t("orders-latest")} aside=${running > 0 ? t("orders-running", { count: running }) : undefined} isFlush>
        ${error && html`<p class="error padded" role="alert">${t("orders-not-current")} ${errorText(error)}</p>`}
        ${data && orders.length === 0 && html`<${Empty} icon="list-checks" title=${t("orders-none")}>${kind && t("orders-none-hint")}<//>`}
        <ul>${orders.map((order) => html`<${OrderRow} key=${order.name} order=${order} onChange=${again} />`)}</ul>
        ${data?.isMore && html`<p class="padded"><button type="button" onClick=${() => setCount(count + PAGE_SIZE)}>${t("orders-older")}</button></p>`}
      <//>
    </div>
  </section>`;
}
