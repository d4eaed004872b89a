// The devices of a new order. The address has them, so that the map and the table can link here.
import { mayAllVisible, maySome } from "../../access.js";
import { selectionOf } from "../../filter.js";
import { InputError } from "../../parse.js";
import { KindChoice, kinds, usePolled } from "../../parts.js";
import { DistrictField } from "../../parts/district.js";
import { Icon } from "../../parts/icon.js";
import { place, refine } from "../../place.js";
import { systemAddress, systemOf } from "../../systems.js";
import { isTwinName, searchDevices, useSettled } from "../../twins.js";
import { html, useId, useRef } from "../../vendor/preact.js";
import { full, locale, t } from "../../words.js";

/**
 * @typedef {{kind: string, parent?: string, filter?: {labels: Record<string, string>, where?: import("../../filter.js").Condition[], search?: string}, devices?: string[]}} Selection
 *   As in `OrderPlan`.
 */

/** Parameters of the address that narrow a kind. */
const FILTERS = ["street", "name", "district", "where", "label"];
/** The streets of so many matching devices are suggested. */
const DEVICES_READ = 200;
const STREETS_EVERY_MS = 60_000;

/** Whether the user may send commands to some devices of a kind. @param {Kind} kind */
export function isOrderable(kind) {
  return Boolean(kind.commands?.length) && maySome("steer", { kind: kind.name });
}

/**
 * If any part is not understood there is no selection, since the rest would choose too many.
 * @param {URLSearchParams} query @param {string[]} streets A typed street gets the letter case of one of these.
 * @returns {{selection: Selection | null, error: string}}
 */
function read(query, streets) {
  const refusal = (/** @type {string} */ error) => ({ selection: null, error });
  const repeated = ["devices", ...FILTERS].find((name) => query.getAll(name).length > 1);
  if (repeated) return refusal(t("forms-repeated-in-address", { name: repeated }));
  const { selection, error } = selectionOf(query);
  if (!selection?.kind) return refusal(error);
  const { kind, parent } = selection;
  if (query.has("devices")) {
    const names = String(query.get("devices")).split(",");
    if (!names.every(isTwinName) || FILTERS.some((name) => query.has(name))) return refusal(t("orders-bad-devices"));
    return { selection: { kind, devices: [...new Set(names)].map(full) }, error: "" };
  }
  const labels = { ...selection.filter?.labels };
  const typed = query.get("street")?.trim();
  if (typed && labels.street) return refusal(t("orders-two-streets"));
  if (typed) labels.street = streets.find((one) => one === typed) ?? streets.find((one) => one.toLowerCase() === typed.toLowerCase()) ?? typed;
  if (!mayAllVisible("steer", { district: query.get("district")?.trim(), kind, labels })) return refusal(t("orders-too-wide"));
  return { selection: { kind, parent, filter: { ...selection.filter, labels, search: query.get("name")?.trim() } }, error: "" };
}

/** @param {{kind: string, search: string}} request @param {AbortSignal} [signal] */
async function findStreets({ kind, search }, signal) {
  const devices = await searchDevices({ search, max: DEVICES_READ, kinds: [kind] }, signal);
  return [...new Set(devices.flatMap(({ labels }) => labels?.street ?? []))].sort(new Intl.Collator(locale()).compare);
}

/** The selection for a review. It looks the street up itself, since the suggestions lag behind the typing. @param {URLSearchParams} query */
export async function readSelection(query) {
  const search = query.get("street")?.trim();
  const { selection, error } = read(query, search ? await findStreets({ kind: query.get("kind") ?? "", search }) : []);
  if (!selection) throw new InputError(error);
  return selection;
}

/** What the address selects, and the streets that fit what is typed. */
export function useSelection() {
  const { query } = place.value;
  const kind = query.get("kind") ?? "";
  const request = { kind, search: useSettled(query.get("street")?.trim() ?? "") };
  const { data } = usePolled(findStreets, kinds.value.has(kind) && !query.has("devices") ? request : null, STREETS_EVERY_MS);
  const streets = /** @type {string[]} */ (data ?? []);
  return { ...read(query, streets), streets };
}

/** @param {{name: string, label: string, hint: string, list?: string}} props */
function AddressField({ name, label, hint, list }) {
  return html`<label class="field">${label} <input autocomplete="off" placeholder=${hint} list=${list} value=${place.value.query.get(name) ?? ""}
    onInput=${(/** @type {any} */ event) => refine({ [name]: event.target.value })} /></label>`;
}

/** @param {ReturnType<typeof useSelection>} props */
export function SelectionFields({ selection, streets }) {
  const { query } = place.value;
  const kind = query.get("kind") ?? "";
  const listId = useId();
  // Their fields stay open when they are emptied.
  const hasConditions = useRef(false);
  hasConditions.current ||= query.has("where") || query.has("label");
  const system = systemOf(kind);
  const onMap = system && html`<a href=${systemAddress(system)}><${Icon} name="map" /> ${t("orders-pick-on-map")}</a>`;
  const kindField = html`<label class="field">${t("kind")} <${KindChoice} value=${kind} filter=${isOrderable} any="–"
    onChange=${(/** @type {string} */ chosen) => refine({ kind: chosen, command: "", devices: "", new: "1" })} /></label>`;
  if (selection?.devices) {
    return html`<div class="order-fields">${kindField}</div>
      <p class="facts">${t("orders-picked", { count: selection.devices.length })}
        <button type="button" class="plain" onClick=${() => refine({ devices: "" })}>${t("orders-choose-otherwise")}</button></p>`;
  }
  return html`<div class="order-fields">
      ${kindField}
      <${AddressField} name="street" label=${t("orders-street")} hint=${t("orders-any-street")} list=${listId} />
      <datalist id=${listId}>${streets.map((street) => html`<option key=${street} value=${street} />`)}</datalist>
      <${DistrictField} value=${query.get("district") ?? ""} permission="steer" none=${t("all-districts")} onChange=${(/** @type {string} */ district) => refine({ district })} />
      <${AddressField} name="name" label=${t("orders-search")} hint=${t("search-hint")} />
    </div>
    <div class="order-more">
      <details open=${hasConditions.current}><summary>${t("orders-more-filters")}</summary><div class="order-fields">
        <${AddressField} name="where" label=${t("forms-condition")} hint=${t("orders-condition-hint")} />
        <${AddressField} name="label" label=${t("label")} hint=${t("forms-label-hint")} />
      </div></details>
      ${onMap}
    </div>`;
}
