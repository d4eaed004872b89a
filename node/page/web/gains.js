// What services gained against their baselines, as `kvarter report` counts it. Nothing here knows a particular service.
import { deviceNow } from "./city.js";
import { timeZone } from "./clock.js";
import { bordersOf, periodOf } from "./gains/calendar.js";
import { readCounter } from "./gains/counter.js";
import { Detail, attributeOf, errorText, kinds, usePolled } from "./parts.js";
import { modeOf } from "./services.js";
import { districtOf, readCurrency } from "./town.js";
import { html, signal, useRef } from "./vendor/preact.js";
import { money, quantity, t, translated } from "./words.js";

/**
 * @typedef {import("./services.js").Service} Service
 * @typedef {{amount: number, unpriced: number, money: number | null, co2: number | null}} Gain
 *   `amount` is in the service's unit, and has no meaning in a sum of several services. `unpriced` is its part from periods without money.
 * @typedef {{total: Gain, periods: Gain[], districts: Record<string, Gain>}} Account
 * @typedef {{kind: string, achieved: Account, possible: Account}} ServiceGains `possible` is from while it advised, and is never added to `achieved`.
 * @typedef {{
 *   borders: number[], current: number, currency: string, services: ServiceGains[], firstMs: number, warnings: string[],
 * }} Gains `current`: the index of the present period, or -1. `firstMs`: when history begins, or 0.
 * @typedef {import("./gains/calendar.js").Span & {isBrief?: boolean}} Scope `isBrief`: possible gains are read only where a service advises now.
 * @typedef {{gains: Gains | null, error: Error | null, unasked: number}} Reading `unasked`: so many twins are not read until the user asks.
 */

const COUNTERS = { achieved: ["gain", "gainMoney", "gainCo2"], possible: ["possibleGain", "possibleGainMoney", "possibleGainCo2"] };
const SEARCHES_AT_ONCE = 3;
/** Each twin takes about three searches of history, so more than these are read only on request. */
const TWINS_MAX = 300;
const CURRENCY_EVERY_MS = 60_000;
/** Adding up asks no node, unless a period has begun. */
const SUM_EVERY_MS = 4000;

const isAskedFor = signal(false);

/** @param {Service} service */
export function hasBaseline({ kind }) {
  return kind.baseline !== undefined && attributeOf(kind.name, "gain") !== undefined;
}

/** @param {Service[]} services */
export function gainersFirst(services) {
  return services.toSorted((one, other) => Number(hasBaseline(other)) - Number(hasBaseline(one)));
}

/**
 * @param {Service[] | null} services @param {Scope} span
 * @returns {Reading}
 */
export function useGains(services, span) {
  const counted = useRef(/** @type {Service[]} */ ([]));
  counted.current = services?.filter(hasBaseline) ?? [];
  const names = counted.current.flatMap(({ twins }) => twins.map(({ device }) => device.name));
  const unasked = names.length > TWINS_MAX && !isAskedFor.value ? names.length : 0;
  const currency = usePolled((_, stop) => readCurrency(stop), {}, CURRENCY_EVERY_MS);
  const request = currency.data && names.length > 0 && !unasked ? { span, currency: currency.data, names } : null;
  const { data, error } = usePolled((_, stop) => readGains(counted.current, span, currency.data, stop), request, SUM_EVERY_MS);
  return { gains: error ? null : data, error: error ?? currency.error, unasked };
}

/**
 * @param {Service[]} services @param {Scope} span
 * @param {Awaited<ReturnType<typeof readCurrency>>} currency @param {AbortSignal} stop
 * @returns {Promise<Gains>}
 */
async function readGains(services, span, currency, stop) {
  const borders = bordersOf(span, timeZone.value, deviceNow());
  const countersOf = (/** @type {import("./types.js").Twin} */ twin) =>
    (span.isBrief && modeOf(twin) !== "advise" ? COUNTERS.achieved : Object.values(COUNTERS).flat());
  const queue = services.flatMap(({ twins }) => twins.flatMap((twin) => countersOf(twin).map((name) => ({ twin, name })))).values();
  /** @type {Map<string, import("./gains/counter.js").Counter>} */
  const counters = new Map();
  const work = async () => {
    for (const { twin, name } of queue) {
      const counter = await readCounter(twin, name, borders, stop);
      if (counter) counters.set(`${twin.device.name} ${name}`, counter);
    }
  };
  await Promise.all(Array.from({ length: SEARCHES_AT_ONCE }, work));
  const account = (/** @type {Service} */ { kind, twins }, /** @type {string[]} */ names) => {
    const rows = twins.map(({ device }) => borders.slice(1).map((_, period) => {
      const changes = names.map((name) => counters.get(`${device.name} ${name}`)?.changes[period] ?? 0);
      return valued(changes, isMoney(kind.name), currency.perEuro);
    }));
    const periods = rows[0].map((_, period) => sum(rows.map((row) => row[period])));
    return { total: sum(periods), periods, districts: Object.fromEntries(twins.map(({ device }, index) => [districtOf(device), sum(rows[index])])) };
  };
  const begins = [...counters.values()].flatMap((counter) => counter.firstMs ?? []);
  return {
    borders,
    current: periodOf(borders, deviceNow()),
    currency: currency.code,
    services: services.map((one) => ({ kind: one.kind.name, achieved: account(one, COUNTERS.achieved), possible: account(one, COUNTERS.possible) })),
    firstMs: begins.length > 0 ? Math.min(...begins) : 0,
    warnings: [...new Set([...counters.values()].flatMap((counter) => counter.warnings))],
  };
}

/** Whether the service's own unit is money. @param {string} kind */
export function isMoney(kind) {
  return attributeOf(kind, "gain")?.unit === "EUR";
}

/** @param {number[]} changes of the three counters @param {boolean} isInEuros @param {number} perEuro @returns {Gain} */
function valued([amount, euros, co2], isInEuros, perEuro) {
  const worth = (isInEuros ? amount : euros) * perEuro;
  return { amount: isInEuros ? worth : amount, unpriced: worth ? 0 : amount, money: worth || null, co2: co2 || null };
}

/** @param {Gain[]} gains @returns {Gain} */
export function sum(gains) {
  const add = (/** @type {number | null} */ one, /** @type {number | null} */ other) => (one === null ? other : one + (other ?? 0));
  return gains.reduce((all, gain) => ({
    amount: all.amount + gain.amount,
    unpriced: all.unpriced + gain.unpriced,
    money: add(all.money, gain.money),
    co2: add(all.co2, gain.co2),
  }), { amount: 0, unpriced: 0, money: null, co2: null });
}

/** @param {Gain} gain */
export function isCounted({ amount, money: worth, co2 }) {
  return amount !== 0 || worth !== null || co2 !== null;
}

/** A gain in the service's own unit. @param {string} kind @param {number} amount @param {string} currency */
export function amountFigure(kind, amount, currency) {
  return isMoney(kind) ? moneyFigure(amount, currency) : quantity(amount, attributeOf(kind, "gain")?.unit);
}

/** @param {number | null} amount @param {string} currency */
export function moneyFigure(amount, currency) {
  if (amount === null) return { value: "–", unit: "" };
  const text = money(amount, currency);
  const unit = text.replace(/^[-−]|[-−]?\d+([.,]\d+)*/g, "").trim();
  return { value: text.replace(unit, "").replace(/\s/g, ""), unit };
}

/** @param {number | null} kilograms */
export function co2Figure(kilograms) {
  return kilograms === null ? { value: "–", unit: "" } : quantity(kilograms, "KGM");
}

/** @param {{value: string, unit: string}} figure */
export function inLine({ value, unit }) {
  return `${value} ${unit}`.trim();
}

/** Marks a gain as an estimate, and names its baseline. @param {string} kind */
export function baselineNote(kind) {
  return t().gains.against(translated(kinds.value.get(kind)?.baseline) ?? "");
}

/** Why gains are missing or incomplete. @param {{reading: Reading}} props */
export function GainsNotice({ reading: { gains, error, unasked } }) {
  if (error) return html`<p class="error" role="alert">${errorText(error)}</p>`;
  if (unasked > 0) {
    return html`<p class="facts"><span class="quiet">${t().gains.tooMany(unasked)}</span>
      <button type="button" onClick=${() => { isAskedFor.value = true; }}>${t().gains.addUp}</button></p>`;
  }
  return gains && gains.warnings.length > 0 ? html`<p class="error" role="status">${t().gains.incomplete} <${Detail} text=${gains.warnings.join("; ")} /></p>` : null;
}
