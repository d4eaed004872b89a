// The links with which drivers and crews open their work on a phone.
import { may } from "../access.js";
import { session } from "../api.js";
import { present } from "../city.js";
import { Heading, attributeOf, errorText, listTwins, usePolled, useWork } from "../parts.js";
import { Segmented } from "../parts/choices.js";
import { Confirmed } from "../parts/confirm.js";
import { DAY_MS, DurationField, parseDuration } from "../parts/duration.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { useDevices } from "../twins.js";
import { html, useId, useState } from "../vendor/preact.js";
import { full, moment, short, t, twinTitle, valueTitle } from "../words.js";
import { KIND, createLink, readLinks, revokeLink } from "./links/link.js";
import { readWorkOrders } from "./work/order.js";

/** @typedef {import("./links/link.js").Link} Link */

const CHOICES_EVERY_MS = 30_000;

export const mayMakeLinks = () => may("edit-records", { name: full("city/link"), kind: KIND });

/** @param {object} _ @param {AbortSignal} signal */
async function readChoices(_, signal) {
  const { twins } = await listTwins({ parent: "districts/-", kind: "fleet_vehicle" }, { signal });
  const orders = await readWorkOrders({ closedMax: 0 }, signal);
  return { vehicles: twins.map(({ device }) => device), crews: [...new Set(orders.map(({ assignee }) => assignee).filter(Boolean))] };
}

/** @param {{portal: string, onCreated: () => void}} props `portal` is the node's setting, or else that of the previous link. */
function LinkForm({ portal, onCreated }) {
  const words = t().links;
  const listId = useId();
  const [sort, setSort] = useState("vehicle");
  const [address, setAddress] = useState("");
  const [initialPortal] = useState(portal);
  const { isBusy, error, run } = useWork();
  /** @type {Awaited<ReturnType<typeof readChoices>>} */
  const { vehicles, crews } = usePolled(readChoices, {}, CHOICES_EVERY_MS).data ?? { vehicles: [], crews: [] };
  const submit = (/** @type {any} */ event) => {
    event.preventDefault();
    const form = new FormData(event.target);
    const text = (/** @type {string} */ name) => String(form.get(name)).trim();
    run(async () => {
      const validMs = text("length") ? parseDuration(text("length"), words.length) : DAY_MS;
      setAddress(await createLink({ sort, whose: text("whose"), validMs, portal: text("portal") }));
      onCreated();
    });
  };
  return html`<form class="stacked" onSubmit=${submit} onInput=${() => setAddress("")}>
    <${Segmented} label=${words.sort} choices=${Object.entries(words.sorts).map(([id, title]) => ({ id, title }))} chosen=${sort} onChoose=${setSort} />
    ${sort === "vehicle" && html`<label class="field">${words.vehicle} <select name="whose" required>
      ${vehicles.map((device) => html`<option key=${device.name} value=${short(device.name)}>${twinTitle(device)}</option>`)}
    </select></label><p class="hint">${words.vehicleHint}</p>`}
    ${sort === "crew" && html`<label class="field">${words.crew} <input name="whose" required pattern=".*[^ ].*" autocomplete="off" list=${listId} /></label>`}
    <datalist id=${listId}>${crews.map((crew) => html`<option value=${crew} />`)}</datalist>
    <${DurationField} name="length" label=${words.length} commonMs=${[7 * DAY_MS, 30 * DAY_MS]} emptyTitle=${words.oneDay} />
    <label class="field">${words.portal} <input name="portal" type="url" required pattern="https?:.*" placeholder="https://" defaultValue=${initialPortal} /></label>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions"><button class="main" disabled=${isBusy}>${words.create}</button></div>
    <div class="stacked" role="status">${address && html`
      <label class="field">${words.address} <input readonly value=${address} onFocus=${(/** @type {any} */ event) => event.target.select()} /></label>
      <p class="hint">${words.addressHint}</p>`}
    </div>
  </form>`;
}

/** @param {{link: Link, vehicle?: import("../types.js").Device | null, again: () => void}} props */
function LinkRow({ link, vehicle, again }) {
  const words = t().links;
  const title = vehicle ? twinTitle(vehicle) : link.crew || words.sorts[link.vehicle ? "vehicle" : "crew"];
  const status = valueTitle(attributeOf(KIND, "status"), link.status);
  const isActive = link.status === "active";
  const revoke = html`<${Confirmed} action=${words.revoke} label=${`${words.revoke}: ${title}`} question=${words.revokeQuestion(title)}
    consequence=${words.revokeConsequence} work=${() => revokeLink(link).then(again)} />`;
  return html`<${Row} icon=${link.vehicle ? "truck" : "users"} title=${title} action=${isActive && revoke}
    subtitle=${isActive ? `${status} ${t().until(moment(link.untilMs))}` : status} />`;
}

export function LinksView() {
  const { data, error, again } = usePolled(readLinks, present().isComplete ? {} : null, 2000);
  const links = /** @type {Link[]} */ (data ?? []);
  const vehicles = useDevices(links.map(({ vehicle }) => vehicle).filter(Boolean));
  return html`<section class="page">
    <${Heading}>${t().links.title}<//>
    ${error && html`<p class="error" role="alert">${errorText(error)}</p>`}
    ${data && html`<div class="with-aside">
      <${Card} isFlush>
        ${links.length === 0 && html`<${Empty} icon="key-round" title=${t().links.none}>${t().links.noneHint}<//>`}
        <ul>${links.map((link) => html`<${LinkRow} key=${link.name} link=${link} vehicle=${vehicles.get(link.vehicle)} again=${again} />`)}</ul>
      <//>
      <${Card} title=${t().links.newLink} icon="plus"><${LinkForm} portal=${session.value?.portal ?? links[0]?.portal ?? ""} onCreated=${again} /><//>
    </div>`}
  </section>`;
}
