// Asks the cluster what services gained against their baselines, and adds up districts and periods. Nothing here knows a particular service.
import { mayEverywhere } from "./access.js";
import { read, readSlowly } from "./api.js";
import { deviceNow, isInDrillDistrict } from "./city.js";
import { timeZone } from "./clock.js";
import { bordersOf, periodOf } from "./gains/calendar.js";
import { Detail, ReadStatus, attributeOf, kinds, usePolled } from "./parts.js";
import { sum } from "./rules.js";
import { servicesOf } from "./services.js";
import { districtOf, readCurrency } from "./town.js";
import { html, signal } from "./vendor/preact.js";
import { currencySign, locale, t, translated, unit } from "./words.js";

/**
 * @typedef {import("./services.js").Service} Service
 * @typedef {{amount: number, unpriced: number, money: number | null, co2: number | null}} Gain
 *   `amount` is in the service's unit, and has no meaning in a sum of several services. `unpriced` is its part from periods without money.
 * @typedef {{total: Gain, periods: Gain[], districts: Record<string, Gain>}} Account
 * @typedef {{value: string, sentences: Title, districts: string[], first: number, last: number}} Baseline Each district had it from the first period to the last.
 * @typedef {{kind: string, achieved: Account, possible: Account, baselines: Baseline[]}} ServiceGains
 *   `possible` is from while it advised, and is never added to `achieved`.
 * @typedef {{
 *   borders: number[], current: number, currency: string, services: ServiceGains[], firstMs: number, warnings: string[],
 * }} Gains `current`: the index of the present period, or -1. `firstMs`: when history begins, or 0.
 * @typedef {import("./gains/calendar.js").Span} Span
 * @typedef {Partial<Record<"achieved" | "possible", {amount?: number, unpriced?: number, money?: number, co2Kg?: number}>>} PeriodGains
 * @typedef {{name: string, periods: PeriodGains[], firstTime?: string, warnings?: string[], baselines?: {value?: string, sentences?: Title, periods: number[]}[]}} DistrictGains
 * @typedef {{services: Service[] | null, gains: Gains | null, error: Error | null, unasked: number, lacksRetired: boolean}} Reading
 *   `services`: those that run, and without twins those that only have gains from before their retirement. `unasked`: so many twins are not read until the user asks.
 *   `lacksRetired`: retired twins are not looked for until the user asks.
 */

const SERVICES_MAX = 1000;
/** Each twin takes about three searches of history, so more than these are read only on request. */
const TWINS_MAX = 300;
const CURRENCY_EVERY_MS = 60_000;
/** Each read searches history, so many twins and long spans are read less often. */
const PAUSE_PER_TWIN_MS = { hour: 1000, day: 5000, month: 20_000 };
const PAUSE_MIN_MS = 4000;
/** No call lists retired twins, and each name that one may have had takes a search of history. More are searched only on request. */
const ABSENT_MAX = 300;
/** The search also begins anew when a twin appears or vanishes. */
const RETIRED_EVERY_MS = 600_000;

const isAskedFor = signal(false);
const areRetiredAskedFor = signal(false);

/** @param {string} kind */
export function countsGain(kind) {
  return kinds.value.get(kind)?.baseline !== undefined && attributeOf(kind, "gain") !== undefined;
}

/** @param {Service} service */
export function hasBaseline({ kind }) {
  return countsGain(kind.name);
}

/** @param {Service[]} services */
export function gainersFirst(services) {
  return services.toSorted((one, other) => Number(hasBaseline(other)) - Number(hasBaseline(one)));
}

/**
 * Also has the gains of the twins that were retired since the span began.
 * @param {Service[] | null} running @param {Span} span @param {string[]} kindNames Also those without a twin. @param {string} [district] Empty: anywhere.
 * @returns {Reading}
 */
export function useGains(running, span, kindNames, district = "") {
  const names = running?.filter(hasBaseline).flatMap(({ twins }) => twins.map(({ device }) => device.name)) ?? [];
  const unasked = names.length > TWINS_MAX && !isAskedFor.value ? names.length : 0;
  const search = { span, kindNames: kindNames.filter(countsGain), district, running: names, isAsked: areRetiredAskedFor.value };
  const retired = usePolled(findRetired, running && !unasked ? search : null, RETIRED_EVERY_MS);
  /** @type {(kind: Kind) => string[]} */
  const retiredOf = (kind) => retired.data?.byKind?.[kind.name] ?? [];
  const services = running && servicesOf(kindNames, running).filter(({ kind, twins }) => twins.length > 0 || retiredOf(kind).length > 0);
  const counted = services?.filter(hasBaseline).map(({ kind, twins }) => ({ kind: kind.name, names: [...twins.map(({ device }) => device.name), ...retiredOf(kind)] })) ?? [];
  const count = counted.flatMap((service) => service.names).length;
  const currency = usePolled((_, stop) => readCurrency(stop), {}, CURRENCY_EVERY_MS);
  // Until the search has ended, a total may be too low.
  const isSearched = retired.data !== null || retired.error !== null;
  const request = currency.data && count > 0 && isSearched ? { span, currency: currency.data, services: counted } : null;
  const { data, error } = usePolled(readGains, request, Math.max(PAUSE_MIN_MS, count * PAUSE_PER_TWIN_MS[span.unit]));
  return { services, gains: error ? null : data, error: error ?? currency.error ?? retired.error, unasked, lacksRetired: retired.data?.byKind === null };
}

/**
 * The names of retired twins with a gain in the span, by kind. As the report does, it asks for each name that no twin has now.
 * @param {{span: Span, kindNames: string[], district: string, running: string[], isAsked: boolean}} request @param {AbortSignal} stop
 * @returns {Promise<{byKind: Record<string, string[]> | null}>} `null`: there are too many such names.
 */
async function findRetired({ span, kindNames, district, running, isAsked }, stop) {
  // Only a role for the whole city reads the history of a retired twin.
  if (kindNames.length === 0 || !mayEverywhere("read")) return { byKind: {} };
  /** @type {ClusterStatus} */
  const { districts = [] } = await read("ClusterAdmin/GetClusterStatus", {}, stop);
  const chosen = districts.filter((one) => !isInDrillDistrict(one.name) && (!district || districtOf(one) === district));
  const namesOf = (/** @type {string} */ kind) => chosen.map(({ name }) => `${name}/devices/${kind.replaceAll("_", "-")}`).filter((name) => !running.includes(name));
  const absent = kindNames.flatMap(namesOf);
  if (absent.length > ABSENT_MAX && !isAsked) return { byKind: null };
  const borders = bordersOf(span, timeZone.value, deviceNow());
  const borderTimes = [borders[0], borders[borders.length - 1]].map((ms) => new Date(ms).toISOString());
  const answers = await listGains({ borderTimes }, absent, stop);
  const found = answers.filter(({ periods: [{ achieved, possible }] }) => achieved ?? possible).map(({ name }) => name);
  return { byKind: Object.fromEntries(kindNames.map((kind) => [kind, namesOf(kind).filter((name) => found.includes(name))])) };
}

/** An answer may have only the first of its names. @param {object} request @param {string[]} asked @param {AbortSignal} stop */
async function listGains(request, asked, stop) {
  /** @type {DistrictGains[]} */
  const all = [];
  while (all.length < asked.length) {
    const names = asked.slice(all.length, all.length + SERVICES_MAX);
    all.push(...(await readSlowly("ServiceResults/ListGains", { ...request, names }, stop)).services);
  }
  return all;
}

/**
 * @param {{span: Span, currency: Awaited<ReturnType<typeof readCurrency>>, services: {kind: string, names: string[]}[]}} request
 * @param {AbortSignal} stop @returns {Promise<Gains>}
 */
async function readGains({ span, currency, services }, stop) {
  const borders = bordersOf(span, timeZone.value, deviceNow());
  const request = { borderTimes: borders.map((ms) => new Date(ms).toISOString()), exchangeRate: currency.perEuro };
  const all = await listGains(request, services.flatMap(({ names }) => names), stop);
  all.sort((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
  const begins = all.flatMap(({ firstTime }) => (firstTime ? [Date.parse(firstTime)] : []));
  return {
    borders,
    current: periodOf(borders, deviceNow()),
    currency: currency.code,
    services: services.map(({ kind, names }) => {
      const districts = all.filter(({ name }) => names.includes(name));
      return { kind, achieved: accountOf(districts, "achieved"), possible: accountOf(districts, "possible"), baselines: baselinesOf(districts) };
    }),
    firstMs: begins.length > 0 ? Math.min(...begins) : 0,
    warnings: [...new Set(all.flatMap(({ warnings = [] }) => warnings))],
  };
}

/** @param {DistrictGains[]} districts @param {keyof PeriodGains} account @returns {Account} */
function accountOf(districts, account) {
  const rows = districts.map(({ periods }) => periods.map((period) => {
    const { amount = 0, unpriced = 0, money: worth = null, co2Kg = null } = period[account] ?? {};
    return { amount, unpriced, money: worth, co2: co2Kg };
  }));
  const periods = rows[0].map((_, period) => sum(rows.map((row) => row[period])));
  return { total: sum(periods), periods, districts: Object.fromEntries(districts.map((district, index) => [districtOf(district), sum(rows[index])])) };
}

/**
 * Those of the periods with a gain, as in the report, or of all periods if none has one. The earliest first.
 * Districts share an entry only if they had its baseline in the same periods.
 * @param {DistrictGains[]} districts @returns {Baseline[]}
 */
function baselinesOf(districts) {
  const hasGain = (/** @type {PeriodGains} */ { achieved, possible }) => achieved !== undefined || possible !== undefined;
  const isAnyCounted = districts.some(({ periods }) => periods.some(hasGain));
  /** @type {Map<string, Baseline>} */
  const found = new Map();
  for (const district of districts) {
    const counted = district.periods.flatMap((period, index) => (!isAnyCounted || hasGain(period) ? [index] : []));
    for (const { value = "", sentences = {}, periods } of district.baselines ?? []) {
      for (const { first, last } of spansOf(periods, counted)) {
        const key = `${first} ${last} ${value}`;
        found.set(key, { value, sentences, districts: [...(found.get(key)?.districts ?? []), districtOf(district)], first, last });
      }
    }
  }
  return [...found.values()].sort((one, other) => one.first - other.first || one.last - other.last);
}

/** A span ends before a counted period that is not among `periods`. @param {number[]} periods @param {number[]} counted */
function spansOf(periods, counted) {
  /** @type {{first: number, last: number}[]} */
  const spans = [];
  for (const [index, period] of counted.entries()) {
    if (!periods.includes(period)) continue;
    const open = spans.find(({ last }) => last === counted[index - 1]);
    if (open) open.last = period;
    else spans.push({ first: period, last: period });
  }
  return spans;
}

/** Whether the service's gain may be far from the truth. @param {string} kind */
export function isRough(kind) {
  return kinds.value.get(kind)?.rough === true;
}

/** The services whose gains may be in a total. @param {Gains | null} gains */
export function summable(gains) {
  return gains?.services.filter(({ kind }) => !isRough(kind)) ?? [];
}

/** Whether the service's own unit is money. @param {string} kind */
export function isMoney(kind) {
  return attributeOf(kind, "gain")?.unit === "EUR";
}

/** @param {Gain} gain */
export function isCounted({ amount, money: worth, co2 }) {
  return amount !== 0 || worth !== null || co2 !== null;
}

/** Keeps trailing zeros, and rounds as the report does: by the exact binary value, and a tie to even. @param {number} amount @param {number} decimals */
export function withDecimals(amount, decimals) {
  const isTie = Math.abs(amount * 2 ** (decimals + 1)) % 2 === 1;
  const rounded = isTie ? (2 * Math.round((amount * 10 ** decimals) / 2)) / 10 ** decimals : Number(amount.toFixed(decimals));
  return rounded.toLocaleString(locale(), { minimumFractionDigits: decimals, signDisplay: "negative" });
}

/** As `shown_decimals` in `node/api`: three digits, at most three decimals, and none for a whole number. @param {number} amount */
function decimalsOf(amount) {
  return Number.isInteger(amount) ? 0 : [100, 10, 1].filter((bound) => Math.abs(amount) < bound).length;
}

/** @param {number} amount @param {string} [code] UN/CEFACT */
export function gainFigure(amount, code) {
  return { value: withDecimals(amount, decimalsOf(amount)), unit: unit(code) };
}

/** A gain in the service's own unit. @param {string} kind @param {number} amount @param {string} currency */
export function amountFigure(kind, amount, currency) {
  return isMoney(kind) ? moneyFigure(amount, currency) : gainFigure(amount, attributeOf(kind, "gain")?.unit);
}

/** With cents below 100. @param {number | null} amount @param {string} currency */
export function moneyFigure(amount, currency) {
  if (amount === null) return { value: "–", unit: "" };
  return { value: withDecimals(amount, decimalsOf(amount) > 0 ? 2 : 0), unit: currencySign(currency) };
}

/** @param {number | null} kilograms */
export function co2Figure(kilograms) {
  return kilograms === null ? { value: "–", unit: "" } : gainFigure(kilograms, "KGM");
}

/** @param {{value: string, unit: string}} figure */
export function inLine({ value, unit }) {
  return `${value} ${unit}`.trim();
}

/**
 * Marks a gain as an estimate, and names the baselines that were in force, or else that of the kind.
 * @param {string} kind @param {{sentences?: Title}[]} [baselines] @param {(baseline: string) => string} [shorten]
 */
export function baselineNote(kind, baselines = [], shorten = (baseline) => baseline) {
  const named = baselines.length > 0 ? baselines.map(({ sentences }) => sentences) : [kinds.value.get(kind)?.baseline];
  const texts = new Set(named.map((sentences) => shorten(translated(sentences) ?? "")));
  const baseline = new Intl.ListFormat(locale(), { type: "disjunction" }).format(texts);
  return isRough(kind) ? t("gains-roughly-against", { baseline }) : t("gains-against", { baseline });
}

/** Why gains are missing or incomplete. @param {{reading: Reading}} props */
export function GainsNotice({ reading: { gains, error, unasked, lacksRetired } }) {
  if (error) return html`<${ReadStatus} error=${error} />`;
  if (unasked > 0) {
    return html`<p class="facts"><span class="quiet">${t("gains-too-many", { count: unasked })}</span>
      <button type="button" onClick=${() => { isAskedFor.value = true; }}>${t("gains-add-up")}</button></p>`;
  }
  const warnings = gains?.warnings ?? [];
  return html`${warnings.length > 0 && html`<p class="error" role="status">${t("gains-incomplete")} <${Detail} text=${warnings.join("; ")} /></p>`}
    ${lacksRetired && html`<p class="facts"><span class="quiet">${t("gains-without-retired")}</span>
      <button type="button" onClick=${() => { areRetiredAskedFor.value = true; }}>${t("gains-find-retired")}</button></p>`}`;
}
