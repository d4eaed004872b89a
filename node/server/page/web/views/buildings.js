// The use of each building or device beside the year before. A node computes the table, and this file has the choices.
// They are all in the address, under the names that `/compare.json` has for them.
import { readFile } from "../api.js";
import { isUse } from "../chart.js";
import { twinCounts } from "../city.js";
import { parseLabel } from "../filter.js";
import { isFieldbus } from "../fieldbus.js";
import { InputError } from "../parse.js";
import { Act, Heading, ReadStatus, isDeviceKind, kindName, kinds, usePolled } from "../parts.js";
import { Chips, Segmented } from "../parts/choices.js";
import { DistrictField } from "../parts/district.js";
import { MINUTE_MS } from "../parts/duration.js";
import { Icon } from "../parts/icon.js";
import { Card, Empty } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { saveFile } from "../spreadsheet.js";
import { useSettled } from "../twins.js";
import { html, useState } from "../vendor/preact.js";
import { decimalSign, t, titleOf, titled } from "../words.js";
import { Notes, periodText } from "./buildings/notes.js";
import { UseTable, isSortValid } from "./buildings/table.js";
import { DayField } from "./device/history.js";
import { SavedViews } from "./saved.js";

const EVERY_MS = 15 * MINUTE_MS;
/** The base temperature of Danish degree days, °C. The address can have another one. */
const BASE_C = "17";
/** The usual counters, as `KIND.ATTRIBUTE`. */
export const USES = new Map([["heat", "heat_meter.energy"], ["electricity", "electricity_meter.totalActiveEnergyImport"], ["water", "water_meter.waterConsumption"]]);
/** The units of properties that say how large something is: areas, volumes, lengths, counts and ratings. */
const SIZE_UNITS = ["MTK", "MTQ", "LTR", "MTR", "KMT", "C62", "KWT"];
/** On a screen of this size, the choices are folded, so that the figures come first. The style sheet has the same width. */
const PHONE = "(max-width: 700px)";

/** Whether an attribute counts an amount, and not events such as messages or errors. @param {Attribute} attribute */
const isMeteredUse = (attribute) => isUse(attribute) && Boolean(attribute.unit) && attribute.unit !== "C62";

/** @param {string} use as in the address */
const meterKindOf = (use) => (USES.get(use) ?? use).split(".")[0];

/** Whether the town has something for this view. */
export function hasMeters() {
  return ["building", "saved_view", ...[...USES.keys()].map(meterKindOf)].some((kind) => twinCounts.value.has(kind));
}

/** The usual counters, and then those of the town's other devices. @param {string} chosen */
function useChoices(chosen) {
  const present = [...kinds.value.values()].filter(({ name }) => isDeviceKind(name) && (twinCounts.value.has(name) || name === meterKindOf(chosen)));
  const others = present.flatMap(({ name, attributes = [] }) => attributes.map((one) => ({ id: `${name}.${one.name}`, title: `${kindName(name)}: ${titleOf(one)}`, one })));
  const isOffered = (/** @type {(typeof others)[number]} */ { id, one }) => id === chosen || (isMeteredUse(one) && ![...USES.values()].includes(id));
  return [...titled("buildings-use", ["heat", "electricity", "water"]), ...others.filter(isOffered)];
}

/** What the address chooses, with the defaults of the nodes. @param {URLSearchParams} query */
function choicesOf(query) {
  const use = query.get("use") ?? "heat";
  const meterKind = meterKindOf(use);
  const namesBuildings = kinds.value.get(meterKind)?.attributes?.some(({ name }) => name === "building") ?? false;
  const rows = query.get("rows") ?? (namesBuildings ? "buildings" : "devices");
  const rowKind = rows === "buildings" ? "building" : meterKind;
  const isSize = (/** @type {Attribute} */ one) => SIZE_UNITS.includes(one.unit ?? "") && !isFieldbus(one);
  const isDivisor = (/** @type {Attribute} */ one) => one.property && (isSize(one) || one.name === query.get("per"));
  const divisors = kinds.value.get(rowKind)?.attributes?.filter(isDivisor) ?? [];
  const per = query.get("per") ?? (divisors.some(({ name }) => name === "floorArea") ? "floorArea" : "none");
  return { use, namesBuildings, rows, rowKind, divisors, per, period: query.get("period") ?? "last-month" };
}

/** @param {{table: import("./buildings/table.js").Table | null}} props */
function Choices({ table }) {
  const { query } = place.value;
  const { use, namesBuildings, rows, divisors, per, period } = choicesOf(query);
  const shownDays = table?.days ? [table.first_day, table.last_day] : ["", ""];
  const [from, to] = period.includes("..") ? period.split("..") : shownDays;
  const chosenCount = query.getAll("device").length;
  const periods = [...titled("buildings-span", ["last-week"]), ...titled("compare-span", ["this-month", "last-month", "this-year", "last-year"])];
  const chooseUse = (/** @type {string} */ id) => {
    const keepsRows = rows === "buildings" && USES.has(id);
    refine(keepsRows ? { use: id } : { use: id, rows: "", per: "", device: "" });
  };
  return html`<${Chips} label=${t("device-period")} choices=${periods} chosen=${period} onChoose=${(/** @type {string} */ id) => refine({ period: id })} />
    <div class="fields">
      <label>${t("buildings-compared")} <select onChange=${(/** @type {any} */ event) => chooseUse(event.target.value)}>
        ${useChoices(use).map(({ id, title }) => html`<option key=${id} value=${id} selected=${id === use}>${title}</option>`)}
      </select></label>
      <label>${t("buildings-per")} <select onChange=${(/** @type {any} */ event) => refine({ per: event.target.value })}>
        <option value="none" selected=${per === "none"}>${t("buildings-per-nothing")}</option>
        ${divisors.map((one) => html`<option key=${one.name} value=${one.name} selected=${one.name === per}>${titleOf(one)}</option>`)}
      </select></label>
      <${DayField} label=${t("device-from")} day=${from} onChoose=${(/** @type {string} */ day) => refine({ period: `${day}..${to || day}` })} />
      <${DayField} label=${t("device-to")} day=${to} onChoose=${(/** @type {string} */ day) => refine({ period: `${from || day}..${day}` })} />
      <${DistrictField} value=${query.get("district") ?? ""} permission="read" none=${t("any")} onChange=${(/** @type {string} */ district) => refine({ district })} />
      <label>${t("label")} <input value=${query.get("label") ?? ""} placeholder=${t("buildings-label-hint")}
        onInput=${(/** @type {any} */ event) => refine({ label: event.target.value })} /></label>
    </div>
    <div class="fields use-switches">
      ${namesBuildings && html`<${Segmented} label=${t("buildings-subjects")} choices=${titled("buildings-rows", ["buildings", "devices"])} chosen=${rows}
        onChoose=${(/** @type {string} */ id) => refine({ rows: id, per: "", device: "" })} />`}
      <label><input type="checkbox" checked=${query.has("degree-days")}
        onChange=${(/** @type {any} */ event) => refine({ "degree-days": event.target.checked ? BASE_C : "", "hot-water": "" })} />${t("buildings-correct")}</label>
      ${query.has("degree-days") && html`<label>${t("buildings-hot-water")} <input type="number" min="0" max="100" placeholder="0" value=${query.get("hot-water") ?? ""}
        onInput=${(/** @type {any} */ event) => refine({ "hot-water": event.target.value })} /></label>`}
      ${query.getAll("label").slice(1).map((label) => html`<span>${t("label")}: <code>${label}</code></span>`)}
      ${chosenCount > 0 && html`<button type="button" onClick=${() => refine({ device: "" })}>${t("buildings-show-all", { count: chosenCount })}</button>`}
    </div>`;
}

/** Why the labels of the address cannot be used; empty if they can. @param {URLSearchParams} query */
function labelFault(query) {
  try {
    query.getAll("label").forEach(parseLabel);
    return "";
  } catch (error) {
    if (error instanceof InputError) return error.message;
    throw error;
  }
}

/** @param {{parameters: string}} request @param {AbortSignal} signal */
async function readTable({ parameters }, signal) {
  return JSON.parse(await (await readFile(`/compare.json?${parameters}`, signal)).text());
}

/** @param {import("./buildings/table.js").Table} table */
async function download(table) {
  const query = new URLSearchParams(place.value.query);
  query.set("decimal-comma", String(decimalSign() === ","));
  saveFile(`${t("view-buildings")} ${table.first_day}.csv`, await readFile(`/compare.csv?${query}`));
}

export function BuildingsView() {
  // A label is not read while it is being typed.
  const query = new URLSearchParams(useSettled(place.value.query.toString()));
  // Another order of the rows needs no new table. A node names the fault in a wrong one.
  if (isSortValid(query)) ["sort", "order"].forEach((name) => query.delete(name));
  const fault = labelFault(query);
  const { data, error } = usePolled(readTable, fault ? null : { parameters: query.toString() }, EVERY_MS);
  const table = /** @type {import("./buildings/table.js").Table | null} */ (data);
  const { use, rowKind } = choicesOf(query);
  const title = useChoices(use).find(({ id }) => id === use)?.title ?? use;
  const [startsOpen] = useState(() => !window.matchMedia(PHONE).matches);
  return html`<section class="page compare buildings">
    <${Heading}>${place.value.title ?? t("buildings-title")}<//>
    <details class="use-choices" open=${startsOpen}><summary>${t("buildings-choices")}</summary><div><${Choices} table=${table} /></div></details>
    ${fault ? html`<p class="error" role="alert">${fault}</p>` : html`<${ReadStatus} error=${error} isLoading=${!table} />`}
    ${table?.days === 0 && html`<${Empty} icon="calendar" title=${t("buildings-no-days")} />`}
    ${table && table.days > 0 && html`<${Card} title=${title}>
      <div class="verdict">
        <p class="quiet">${periodText(table)}</p>
        <${Act} work=${() => download(table)}><${Icon} name="download" />${t("device-download")}<//>
      </div>
      ${table.rows.length > 0
        ? html`<${UseTable} table=${table} rowKind=${rowKind} caption=${`${title}. ${periodText(table)}`} />`
        : html`<${Empty} icon="building-2" title=${t("buildings-no-rows")}>${t("buildings-no-rows-hint")}<//>`}
      <${Notes} table=${table} />
    <//>`}
    <${SavedViews} layout="table" query=${table && place.value.query} />
  </section>`;
}
