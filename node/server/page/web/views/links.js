// The links with which drivers and crews open their work on a phone.
import { may } from "../access.js";
import { session } from "../api.js";
import { present } from "../city.js";
import { Heading, ReadStatus, attributeOf, listTwins, usePolled, useWork } from "../parts.js";
import { Segmented } from "../parts/choices.js";
import { Confirmed } from "../parts/confirm.js";
import { DAY_MS, DurationField, parseDuration } from "../parts/duration.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { useDevices } from "../twins.js";
import { html, useId, useState } from "../vendor/preact.js";
import { full, moment, short, t, titled, twinTitle, valueTitle } from "../words.js";
import { KIND, createLink, readLinks } from "./links/link.js";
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
  const listId = useId();
  const [sort, setSort] = useState("vehicle");
  const [address, setAddress] = useState("");
  const [initialPortal] = useState(portal);
  const { isBusy, error, submitting } = useWork();
  /** @type {Awaited<ReturnType<typeof readChoices>>} */
  const { vehicles, crews } = usePolled(readChoices, {}, CHOICES_EVERY_MS).data ?? { vehicles: [], crews: [] };
  const submit = submitting(async (form) => {
    const text = (/** @type {string} */ name) => String(form.get(name)).trim();
    const validMs = text("length") ? parseDuration(text("length"), t("links-length")) : DAY_MS;
    setAddress(await createLink({ sort, whose: text("whose"), validMs, portal: text("portal") }));
    onCreated();
  });
  return html`<form class="stacked" onSubmit=${submit} onInput=${() => setAddress("")}>
    <${Segmented} label=${t("links-sort")} choices=${titled("links-for", ["vehicle", "crew"])} chosen=${sort} onChoose=${setSort} />
    ${sort === "vehicle" && html`<label class="field">${t("links-vehicle")} <select name="whose" required>
      ${vehicles.map((device) => html`<option key=${device.name} value=${short(device.name)}>${twinTitle(device)}</option>`)}
    </select></label><p class="hint">${t("links-vehicle-hint")}</p>`}
    ${sort === "crew" && html`<label class="field">${t("links-crew")} <input name="whose" required pattern=".*[^ ].*" autocomplete="off" list=${listId} /></label>`}
    <datalist id=${listId}>${crews.map((crew) => html`<option value=${crew} />`)}</datalist>
    <${DurationField} name="length" label=${t("links-length")} commonMs=${[7 * DAY_MS, 30 * DAY_MS]} emptyTitle=${t("links-one-day")} />
    <label class="field">${t("links-portal")} <input name="portal" type="url" required pattern="https?:.*" placeholder="https://" defaultValue=${initialPortal} /></label>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions"><button class="main" disabled=${isBusy}>${t("links-create")}</button></div>
    <div class="stacked" role="status">${address && html`
      <label class="field">${t("links-address")} <input readonly value=${address} onFocus=${(/** @type {any} */ event) => event.target.select()} /></label>
      <p class="hint">${t("links-address-hint")}</p>`}
    </div>
  </form>`;
}

/** @param {{link: Link, vehicle?: Device | null, again: () => void}} props */
function LinkRow({ link, vehicle, again }) {
  const title = vehicle ? twinTitle(vehicle) : link.crew || (link.vehicle ? t("links-for-vehicle") : t("links-for-crew"));
  const status = valueTitle(attributeOf(KIND, "status"), link.status);
  const isActive = link.status === "active";
  const revoke = html`<${Confirmed} action=${t("links-revoke")} label=${`${t("links-revoke")}: ${title}`} question=${t("links-revoke-question", { who: title })}
    consequence=${t("links-revoke-consequence")} work=${() => link.content.set({ status: { text: "revoked" } }).then(again)} />`;
  return html`<${Row} icon=${link.vehicle ? "truck" : "users"} title=${title} action=${isActive && revoke}
    subtitle=${isActive ? t("with-end", { state: status, time: moment(link.untilMs) }) : status} />`;
}

export function LinksView() {
  const { data, error, again } = usePolled(readLinks, present().isComplete ? {} : null, 2000);
  const links = /** @type {Link[]} */ (data ?? []);
  const vehicles = useDevices(links.map(({ vehicle }) => vehicle).filter(Boolean));
  return html`<section class="page">
    <${Heading}>${t("links-title")}<//>
    <${ReadStatus} error=${error} />
    ${data && html`<div class="with-aside">
      <${Card} isFlush>
        ${links.length === 0 && html`<${Empty} icon="key-round" title=${t("links-none")}>${t("links-none-hint")}<//>`}
        <ul>${links.map((link) => html`<${LinkRow} key=${link.content.name} link=${link} vehicle=${vehicles.get(link.vehicle)} again=${again} />`)}</ul>
      <//>
      <${Card} title=${t("links-new-link")} icon="plus"><${LinkForm} portal=${session.value?.portal ?? links[0]?.portal ?? ""} onCreated=${again} /><//>
    </div>`}
  </section>`;
}
