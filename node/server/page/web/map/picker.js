// Picks a street, or single devices, for an order.
import { maySome } from "../access.js";
import { kindName, kinds, useList } from "../parts.js";
import { Segmented } from "../parts/choices.js";
import { Icon } from "../parts/icon.js";
import { streets } from "../streets.js";
import { useDevices } from "../twins.js";
import { html, useState } from "../vendor/preact.js";
import { short, t } from "../words.js";

/** @typedef {{by: string, kind: string, names: string[]}} Picked `by` is `street` or `devices`. A street is that of the one device in `names`. */

const MEMBERS_MAX = 1000;
const MEMBERS_EVERY_MS = 60_000;
/** Their names have to fit into an address. */
const DEVICES_MAX = 100;

/** @param {string[]} shownKinds */
export function usePicker(shownKinds) {
  const [picked, setPicked] = useState(/** @type {Picked | null} */ (null));
  const pickable = shownKinds.filter((kind) => kinds.value.get(kind)?.commands?.length && maySome("steer", { kind }));
  const clicked = picked?.by === "street" ? picked.names : [];
  const device = useDevices(clicked).get(clicked[0]);
  const street = device?.labels?.street;
  const request = street ? { parent: "districts/-", kind: picked?.kind, filter: { labels: { street } } } : null;
  const { data } = useList(request, MEMBERS_MAX, MEMBERS_EVERY_MS);
  const members = picked?.by === "devices" ? picked.names : (data?.twins.map((twin) => short(twin.device.name)) ?? []);
  return {
    picked: pickable.length > 0 ? picked : null,
    setPicked,
    pickable,
    street,
    members,
    isMore: Boolean(data?.isMore),
    lacksStreet: Boolean(device) && !street,
    /** @type {import("./shapes.js").Shape[]} */
    shapes: street ? streets.value.filter(({ name }) => name === street).map(({ points }) => ({ points, colour: "accent", width: 4 })) : [],
    /** An order is for one kind, so a device of another kind begins anew. @param {string} name @param {string} kind */
    pick(name, kind) {
      if (!picked) return;
      const before = picked.by === "devices" && picked.kind === kind ? picked.names : [];
      setPicked({ ...picked, kind, names: before.includes(name) ? before.filter((one) => one !== name) : [...before, name].slice(0, DEVICES_MAX) });
    },
  };
}

/** @param {{picker: ReturnType<typeof usePicker>}} props */
export function Picker({ picker: { picked, setPicked, pickable, street, members, isMore, lacksStreet } }) {
  const begin = (/** @type {string} */ by) => setPicked({ by, kind: "", names: [] });
  if (pickable.length === 0) return null;
  if (!picked) return html`<button type="button" class="chip map-pick" onClick=${() => begin("street")}><${Icon} name="lasso" /><span>${t("map-pick-begin")}</span></button>`;
  const query = new URLSearchParams({ kind: picked.kind, ...(street ? { street } : { devices: members.join() }) });
  const count = `${kindName(picked.kind)}, ${isMore ? t("map-pick-more-than", { count: members.length }) : t("devices-count", { count: members.length })}`;
  const hint = picked.by === "street" ? (lacksStreet ? t("map-pick-no-street") : t("map-pick-click-street")) : t("map-pick-click-devices");
  const isFull = !street && members.length === DEVICES_MAX;
  return html`<div class="map-picker card" role="group" aria-label=${t("map-pick-begin")}>
    <${Segmented} label=${t("map-pick-begin")} choices=${[{ id: "street", title: t("map-pick-street") }, { id: "devices", title: t("map-pick-devices") }]} chosen=${picked.by} onChoose=${begin} />
    <p role="status">${members.length > 0 ? html`${street && html`<strong>${street}</strong> · `}${count}${isFull && ` ${t("map-pick-is-full")}`}` : hint}</p>
    ${members.length > 0 && html`<a class="button main" href=${`/orders?${query}`}>${t("map-pick-order")}</a>`}
    <button type="button" class="bare" aria-label=${t("cancel")} onClick=${() => setPicked(null)}><${Icon} name="x" /></button>
  </div>`;
}
