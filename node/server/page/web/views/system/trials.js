// The tab Trials: what a system's services saved by the meters, and the trials that run. `trials/trial.js` shows one, and `trials/start.js` starts one.
import { ReadStatus, readPages, usePolled } from "../../parts.js";
import { chosenDistrict, servicesOf, useServices } from "../../services.js";
import { readCurrency } from "../../town.js";
import { html } from "../../vendor/preact.js";
import { short, t } from "../../words.js";
import { ServiceSections } from "./tab.js";
import { Start } from "./trials/start.js";
import { TrialCard, isOpen } from "./trials/trial.js";

/** @typedef {import("./trials/trial.js").Trial} Trial */

const LIST_EVERY_MS = 10_000;
const CURRENCY_EVERY_MS = 60_000;
/** Each unfolded trial is read with its blocks. */
const UNFOLDED_MAX = 3;

/** The services that have trials, and the kinds of their meters, as their `TRIAL` in `actors/services` declares. @type {Record<string, string[]>} */
const METER_KINDS = {
  buildings: ["building", "electricity_meter", "heat_meter"],
  charging: ["ev_charger", "electricity_meter"],
  grid: ["electricity_meter"],
  lighting: ["cabinet", "electricity_meter"],
  water_supply: ["water_pump", "electricity_meter"],
};

/** @param {string} kind */
export function hasTrials(kind) {
  return Object.hasOwn(METER_KINDS, kind);
}

/** The newest first, and those of the same age by district. @param {{parent: string}} request @param {AbortSignal} signal @returns {Promise<Trial[]>} */
async function listTrials(request, signal) {
  const { items } = await readPages("TrialService/ListTrials", "trials", request, { signal });
  const beginMs = (/** @type {Trial} */ { beginTime }) => (beginTime ? Date.parse(beginTime) : Number.MAX_SAFE_INTEGER);
  /** @type {(one: Trial, other: Trial) => number} */
  const byService = (one, other) => one.plan.service.localeCompare(other.plan.service, "en", { numeric: true });
  return items.reverse().sort((one, other) => Number(isOpen(other)) - Number(isOpen(one)) || beginMs(other) - beginMs(one) || byService(one, other));
}

/** @param {{system: import("../../systems.js").System}} props */
export function Trials({ system }) {
  const { services: running, error } = useServices(system.services, chosenDistrict());
  const list = usePolled(listTrials, { parent: `districts/${chosenDistrict() || "-"}` }, LIST_EVERY_MS);
  const currency = usePolled((_, stop) => readCurrency(stop), {}, CURRENCY_EVERY_MS);
  /** @type {(kind: Kind) => Trial[]} */
  const trialsOf = (kind) => /** @type {Trial[]} */ (list.data ?? []).filter(({ plan }) => plan.kind === kind.name);
  const services = running && servicesOf(system.allServices.filter(hasTrials), running).filter(({ kind, twins }) => twins.length > 0 || trialsOf(kind).length > 0);
  const content = (/** @type {import("../../services.js").Service} */ { kind, twins }) => {
    if (!list.data || !currency.data) return html`<${ReadStatus} error=${list.error ?? currency.error} isLoading />`;
    const trials = trialsOf(kind);
    const free = twins.filter(({ device }) => !trials.some((trial) => isOpen(trial) && trial.plan.service === short(device.name)));
    const latest = trials.find(({ state }) => state === "TRIAL_STATE_FINISHED") ?? trials[0];
    const unfolded = [latest, ...trials.slice(0, UNFOLDED_MAX).filter(({ state }) => state !== "TRIAL_STATE_STOPPED")];
    return html`<${ReadStatus} error=${list.error} />
      ${trials.length === 0 && html`<p>${t("trials-none")}</p>`}
      <${Start} twins=${free} meterKinds=${METER_KINDS[kind.name]} onStart=${list.again} />
      ${trials.map((trial) => html`<${TrialCard} key=${trial.name} listed=${trial} currency=${currency.data} isUnfolded=${unfolded.includes(trial)} onStop=${list.again} />`)}`;
  };
  return html`<p class="padded small quiet">${t("trials-lead")}</p>
    <${ServiceSections} services=${services} error=${error} content=${content} />`;
}
