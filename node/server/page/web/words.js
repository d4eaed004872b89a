// How the page's language writes numbers, units, times and names. Views get the texts of `language.js` from here too.
import { session } from "./api.js";
import { deviceNow } from "./city.js";
import { dayOf, formatTime } from "./clock.js";
import { language, locale, t } from "./language.js";
import { tableOf } from "./list.js";
import { isRecord, isService, kindName } from "./parts.js";
import { districtTitles } from "./town.js";

export * from "./language.js";

/** Stands for a title that is still being read. The name would be an English word in every language. */
export const PENDING = "…";

/** @param {number} value @param {number} [digits] after the decimal sign, at most */
export function number(value, digits = 2) {
  return value.toLocaleString(locale(), { maximumFractionDigits: digits, signDisplay: "negative" });
}

/** @param {string} currency ISO 4217 */
export function currencySign(currency) {
  const parts = new Intl.NumberFormat(locale(), { style: "currency", currency, currencyDisplay: "narrowSymbol" }).formatToParts(1);
  return parts.find(({ type }) => type === "currency")?.value ?? currency;
}

/** @param {number} amount */
function briefDecimals(amount) {
  const size = Math.abs(amount);
  return size >= 100 ? 0 : size >= 1 ? 1 : 2;
}

/** Two decimals, and up to six where that leaves fewer than two digits. A formula's result can have any size. @param {number} amount */
export function fineDecimals(amount) {
  return Math.min(6, Math.max(2, 1 - Math.floor(Math.log10(Math.abs(amount)))));
}

/**
 * A number to be read at a glance, with about three digits, and its unit apart.
 * @param {number} amount @param {string} [code] UN/CEFACT @param {boolean} [isResult] of a formula
 */
export function quantity(amount, code, isResult = false) {
  if (code === "HUR" && Math.abs(amount) < 1) return { value: number(amount * 60, 1), unit: "min" };
  return { value: number(amount, isResult && Math.abs(amount) < 1 ? fineDecimals(amount) : briefDecimals(amount)), unit: unit(code) };
}

/** The symbol of a UN/CEFACT code. @param {string} [code] */
export function unit(code = "") {
  return session.value?.units[code] ?? code;
}

/** The symbol of an attribute's unit. A time has none. @param {Attribute | undefined} attribute */
export function unitOf(attribute) {
  return attribute?.time ? "" : unit(attribute?.unit);
}

/** As people write it, with its unit. A list or a geometry is summarised. @param {Value | undefined} value @param {Attribute} [attribute] */
export function shown(value, attribute) {
  const plain = plainValue(value);
  if (plain === null) return "–";
  if (typeof plain === "boolean") return plain ? t("yes") : t("no");
  if (typeof plain === "string") return attribute ? shownText(plain, attribute) : plain;
  if (attribute?.time) return plain > 0 ? moment(plain * 1000) : "–";
  // Older kinds of operators do not mark their times.
  if (attribute?.unit === "SEC" && plain > 1e9) return moment(plain * 1000);
  if (attribute?.unit === "SEC" && Math.abs(plain) >= 60) return (plain < 0 ? "-" : "") + exactDuration(Math.abs(plain) * 1000);
  if (isCapped(plain, attribute)) return `> ${duration(Math.floor(plain / 60) * 3_600_000)}`;
  const symbol = unitOf(attribute);
  // Such integers are mostly ids.
  if (attribute?.type === "VALUE_TYPE_INTEGER" && !attribute.unit) return String(plain);
  const decimals = attribute?.formula ? fineDecimals(plain) : 2;
  // Degrees may be a latitude or a longitude.
  return number(plain, attribute?.unit === "DD" ? 5 : decimals) + (symbol ? ` ${symbol}` : "");
}

/** Whether a predicted time is at its maximum, which stands for later or never. @param {number} amount @param {Attribute} [attribute] */
export function isCapped(amount, attribute) {
  return Boolean(attribute?.derived) && attribute?.unit === "MIN" && amount === attribute.maximum;
}

/** Whether it is a reading from 0 to 1, which people know as a percentage. @param {Attribute} attribute */
export function isShare({ type, unit: code, minimum, maximum, writable }) {
  return type === "VALUE_TYPE_NUMBER" && !code && minimum === 0 && maximum === 1 && !writable;
}

/** Like `shown`, with about three digits, for lists. @param {Value | undefined} value @param {Attribute} attribute */
export function shownBriefly(value, attribute) {
  if (value?.number === undefined || attribute.unit === "DD" || attribute.formula) return shown(value, attribute);
  return shown({ number: Number(value.number.toFixed(briefDecimals(value.number))) }, attribute);
}

/** @param {string} text @param {Attribute} attribute */
function shownText(text, attribute) {
  if (attribute.type === "VALUE_TYPE_ENUM") return valueTitle(attribute, text);
  if (attribute.type === "VALUE_TYPE_LIST") {
    const table = tableOf(attribute, { text });
    return table ? t("row-count", { count: table.rows.length }) : t("not-rows");
  }
  if (attribute.type === "VALUE_TYPE_GEOMETRY") {
    const { type, coordinates } = JSON.parse(text);
    return `${shapeName(type)}, ${t("point-count", { count: pointCount(coordinates) })}`;
  }
  return text;
}

/** @param {string} type of a GeoJSON geometry */
function shapeName(type) {
  if (type.endsWith("Polygon")) return t("shape-area");
  return type.endsWith("LineString") ? t("shape-line") : t("shape-points");
}

/** @param {any[]} coordinates of GeoJSON @returns {number} */
function pointCount(coordinates) {
  return typeof coordinates[0] === "number" ? 1 : coordinates.reduce((count, part) => count + pointCount(part), 0);
}

/** @param {Value | undefined} value @returns {number | string | boolean | null} */
export function plainValue(value) {
  if (!value) return null;
  if (value.point) return `${number(value.point.latitude ?? 0, 5)}, ${number(value.point.longitude ?? 0, 5)}`;
  if (value.integer !== undefined) return Number(value.integer);
  return value.number ?? value.text ?? value.boolean ?? null;
}

/** `dimmingLevel` and `ev_charger` as words. @param {string} name */
function asWords(name) {
  const spaced = name.replace(/([a-zæøå0-9])([A-ZÆØÅ])/g, "$1 $2").replaceAll("_", " ").replaceAll("-", " ").toLowerCase();
  return spaced.charAt(0).toUpperCase() + spaced.slice(1);
}

/** The text of a title in the page's language, or in the parent of a regional one. @param {Title} title @returns {string | undefined} */
export function ownText(title) {
  return title[language.value] ?? title[language.value.split("-")[0]];
}

/** The text of a title in the page's language, or else in another one. @param {Title} [title] @returns {string | undefined} */
export function translated(title = {}) {
  return ownText(title) ?? title.en ?? Object.values(title)[0];
}

/** The title of a kind, an attribute or a command; without one, its name as words. @param {{name: string, title?: Title}} item */
export function titleOf({ name, title }) {
  return translated(title) ?? asWords(name);
}

/** The title of an enum's value; without one, the value, as words if it is a code. @param {Attribute | undefined} attribute @param {string} value */
export function valueTitle(attribute, value) {
  return translated(attribute?.valueTitles?.[value]?.title) ?? (/_|[a-z][A-Z]/.test(value) ? asWords(value) : value);
}

/** @param {string} name `harbour` or `districts/harbour` */
export function districtTitle(name) {
  const district = name.replace("districts/", "");
  if (district === "city") return t("all-districts");
  return districtTitles.value ? (districtTitles.value.get(district) ?? asWords(district)) : PENDING;
}

/** The number at the end of an id: "12" of `lamp-12`, "L5" of `l5`, "B-4-07" of `pole-b-4-07`. Empty if there is none. @param {string} id */
function numberIn(id) {
  const afterWords = id.replace(/^(.*-)?[a-z]{2,}(-|$)/, "");
  return /\d/.test(afterWords) ? afterWords.toUpperCase() : "";
}

/** "North" of `north-lamp-`, which tells merged devices apart. The last word and those of the kind say only what it is. @param {string} beforeNumber @param {string} kind */
function prefixIn(beforeNumber, kind) {
  const words = beforeNumber.split("-").slice(0, -2);
  return asWords(words.filter((word) => !kind.split("_").includes(word)).join("-"));
}

/** What people call a twin: its own title, or else such as "Street lamp 12, Algade". @param {Device} device */
export function twinTitle({ name, kind, title, labels }) {
  if (title) return title;
  const [district, id] = short(name).split("/");
  if (isService(kind)) return `${kindName(kind)}, ${districtTitle(district)}`;
  // As on its driver's phone.
  if (kind === "fleet_vehicle") return asWords(id);
  const ordinal = isRecord(kind) ? /-(\d{1,6})$/.exec(id)?.[1] : numberIn(id);
  // A name without a number, such as `north-gate`, was chosen by a person. Those of records are generated.
  const isChosen = !ordinal && !isRecord(kind) && asWords(id) !== asWords(kind);
  const where = [isChosen && asWords(id), labels?.street].filter(Boolean).join(", ") || districtTitle(district);
  if (!ordinal) return `${kindName(kind)}, ${where}`;
  const prefix = !isRecord(kind) && prefixIn(id.slice(0, -ordinal.length), kind);
  return [`${kindName(kind)} ${ordinal}`, prefix, where].filter(Boolean).join(", ");
}

/** The title of a twin that may not exist. @param {string} name `{district}/{device}` @param {Device | null} [device] as `useDevices` has it */
export function titleOfName(name, device) {
  if (device === undefined) return PENDING;
  return device ? twinTitle(device) : asWords(name.split("/")[1] ?? name);
}

/** `districts/harbour/devices/lamp-1` as `harbour/lamp-1`. @param {string} name */
export function short(name) {
  const [, district, , device] = name.split("/");
  return device ? `${district}/${device}` : name;
}

/** `harbour/lamp-1` in full. @param {string} name */
export function full(name) {
  const [district, device] = name.split("/");
  return `districts/${district}/devices/${device}`;
}

/** Days, hours, minutes and seconds, from the first that is not 0; later ones that are 0 are empty. @param {number} ms */
function durationParts(ms) {
  if (ms < 9950) return [t("duration-seconds", { count: Math.round(Math.max(0, ms) / 100) / 10 })];
  const seconds = Math.round(ms / 1000);
  const amounts = [Math.floor(seconds / 86400), Math.floor(seconds / 3600) % 24, Math.floor(seconds / 60) % 60, seconds % 60];
  const units = /** @type {const} */ (["days", "hours", "minutes", "seconds"]);
  const parts = amounts.map((count, index) => (count === 0 ? "" : t(`duration-${units[index]}`, { count })));
  return parts.slice(parts.findIndex(Boolean));
}

/** A length of time in its two largest units, such as "2 h 15 min". @param {number} ms */
export function duration(ms) {
  return durationParts(ms).slice(0, 2).join(" ").trim();
}

/** A length of time to the second, for settings. @param {number} ms */
export function exactDuration(ms) {
  return durationParts(ms).filter(Boolean).join(" ");
}

/** "5 min ago" or "in 2 h", in the largest unit. @param {number} ms @param {number} [now] */
export function relative(ms, now = Date.now()) {
  const [length] = durationParts(Math.round(Math.abs(ms - now) / 1000) * 1000);
  return ms > now ? t("time-from-now", { time: length }) : t("time-ago", { time: length });
}

/** "06:52" @param {number} ms */
export function timeOfDay(ms) {
  return formatTime(ms, locale(), { hour: "2-digit", minute: "2-digit" });
}

/** "Wed 06:52" @param {number} ms */
export function weekdayTime(ms) {
  return `${formatTime(ms, locale(), { weekday: "short" })} ${timeOfDay(ms)}`;
}

/** @param {number} ms @param {number} now */
const yearStyle = (ms, now) => (dayOf(ms).slice(0, 4) === dayOf(now).slice(0, 4) ? undefined : "numeric");

/** "Friday 8 January", with the year if that is another one. @param {number} ms */
export function day(ms) {
  return formatTime(ms, locale(), { weekday: "long", day: "numeric", month: "long", year: yearStyle(ms, Date.now()) });
}

/** The time of day, with the date if that is another one. @param {number} ms @param {number} [now] */
export function moment(ms, now = Date.now()) {
  /** @type {Intl.DateTimeFormatOptions} */
  const rest = dayOf(ms) === dayOf(now) ? { second: "2-digit" } : { day: "numeric", month: "short", year: yearStyle(ms, now) };
  return formatTime(ms, locale(), { hour: "2-digit", minute: "2-digit", ...rest });
}

/** The date with its year and the time of day, also for today. @param {number} ms */
export function datedMoment(ms) {
  return formatTime(ms, locale(), { day: "numeric", month: "short", year: "numeric", hour: "2-digit", minute: "2-digit" });
}

/** Like `moment`, without seconds. @param {number} ms */
export function shortMoment(ms) {
  return dayOf(ms) === dayOf(Date.now()) ? timeOfDay(ms) : moment(ms);
}

/** The time of what a service reports before its first reading. */
const NO_TIME_MS = Date.UTC(2000, 0, 1);

/** How long ago a device observed something, by its own clock; `Infinity` if that is not known. @param {string | undefined} time @param {number} device */
export function ageMs(time, device) {
  const observedMs = Date.parse(time ?? "");
  return observedMs > NO_TIME_MS ? Math.max(0, deviceNow(device) - observedMs) : Infinity;
}
