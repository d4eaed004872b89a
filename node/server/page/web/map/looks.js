// How the twins of each kind look on the map. A kind that is not listed here has its icon, in a ring that shows its level.
import { attributeOf, isDeviceKind, isService, kindName, kinds } from "../parts.js";
import { place } from "../place.js";
import { iconOf } from "../systems.js";
import { isLine } from "../streets.js";
import { number, quantity, t, unit } from "../words.js";
import { valueOf } from "./details.js";

/**
 * @typedef {import("./symbols.js").MapSymbol} MapSymbol
 * @typedef {{kind: string, level: number, twin?: Twin, metresPerPixel: number}} Seen `level` is above 100 if it is not known.
 * @typedef {object} Look
 * @property {(seen: Seen) => MapSymbol | undefined} symbol Without one, the twin is a small dot.
 * @property {number} [max] With more in view, they are small dots.
 * @property {number} [everyMs] The symbol or a line needs the twin, which is read at this interval.
 * @property {boolean} [isInOverview] Others are faint dots there.
 * @property {boolean} [isInSparseOverview] It is in the overview of a town with few other faint dots.
 * @property {MapSymbol} [silent] Without contact, in place of a hollow dot.
 * @property {boolean} [isOnTop]
 * @property {boolean} [isOnLine] It never moves aside for another icon.
 * @property {string} [attribute] The value that it is known by, also in lists.
 * @property {() => [MapSymbol, string][]} [legend] Replaces the kind's icon and title.
 */

/** More icons of one kind hide the town. */
export const ICONS_MAX = 36;
/** Up to this many dots hide nothing, so they need not be faint. */
export const FAINT_MIN = 300;
/** A bin is shown as full from this level on. */
export const FULL_PERCENT = 85;

const SECOND_MS = 1000;

/** Fewer sprites. @param {number} level */
const inSteps = (level) => Math.ceil(level / 5) * 5;

/** @type {Look} */
const ICON = { symbol: ({ kind }) => ["badge", iconOf(kind), "panel"] };

/** @type {Look} */
const GAUGE = { symbol: (seen) => (seen.level > 100 ? ICON.symbol(seen) : ["gauge", iconOf(seen.kind), inSteps(seen.level)]) };

/** The icon with the value of an attribute. @param {string} attribute @returns {Look} */
function reading(attribute) {
  return {
    attribute,
    everyMs: 10 * SECOND_MS,
    symbol(seen) {
      const value = valueOf(seen.twin, attribute);
      if (typeof value !== "number") return ICON.symbol(seen);
      const { unit: code, formula } = attributeOf(seen.kind, attribute) ?? {};
      const amount = formula ? quantity(value, "", true).value : number(value, Math.abs(value) < 10 ? 1 : 0);
      const text = `${amount} ${code === "C62" ? "" : unit(code)}`;
      return ["pill", text.trim(), "panel", iconOf(seen.kind)];
    },
  };
}

/** @type {Record<string, Look>} */
const LOOKS = {
  luminaire: {
    max: 1500,
    isInOverview: true,
    symbol: ({ level, metresPerPixel }) => ["lamp", level > 100 ? 0 : inSteps(level), 2 * Math.round(Math.min(18, Math.max(3, 14 / metresPerPixel ** 0.7)))],
    legend: () => [[["lamp", 100, 11], t("map-legend-lamps")]],
  },
  bus: {
    attribute: "line",
    max: 300,
    everyMs: 15 * SECOND_MS,
    isInOverview: true,
    isOnTop: true,
    symbol({ twin }) {
      const line = valueOf(twin, "line");
      const isInService = (valueOf(twin, "serviceStatus") ?? "onRoute") === "onRoute";
      return line && isInService ? ["pill", String(line).slice(0, 8), "strong", "bus"] : ["badge", "bus", isInService ? "strong" : "panel"];
    },
    legend: () => [[["badge", "bus", "strong"], t("map-legend-buses")]],
  },
  bus_stop: { isOnLine: true, everyMs: 60 * SECOND_MS, symbol: ({ twin }) => ["station", twin?.device.title?.slice(0, 24) ?? ""] },
  fleet_vehicle: { max: 100, isInOverview: true, isOnTop: true, symbol: () => ["badge", "truck", "green"] },
  waste_container: {
    max: 1000,
    isInSparseOverview: true,
    silent: ["unknownBin"],
    symbol: ({ level }) => (level > 100 ? ["unknownBin"] : ["bin", inSteps(level), level >= FULL_PERCENT ? "alarm" : "quiet"]),
    legend: () => [[["unknownBin"], t("map-legend-unknown-bins")], [["bin", 50, "quiet"], t("map-legend-bins")]],
  },
  traffic_signal: {
    max: 80,
    everyMs: 2 * SECOND_MS,
    isOnTop: true,
    symbol(seen) {
      const phase = valueOf(seen.twin, "cyclePhase");
      return typeof phase === "number" && valueOf(seen.twin, "controlMode") !== "failure" ? ["signal", phase] : ICON.symbol(seen);
    },
    legend: () => [[["signal", 1], t("map-legend-signals")]],
  },
  traffic_flow_sensor: {
    attribute: "averageVehicleSpeed",
    max: 300,
    everyMs: 20 * SECOND_MS,
    symbol: () => undefined,
    legend: () => [[["line", "good"], t("map-legend-flowing")], [["line", "warning"], t("map-legend-slow")], [["line", "alarm"], t("map-legend-jam")]],
  },
  parking_bay: {
    max: 300,
    everyMs: 10 * SECOND_MS,
    symbol: ({ twin }) => ["dot", valueOf(twin, "status") === "free" ? "good" : "edge", 4],
    legend: () => [[["dot", "good", 4], t("map-legend-free-bay")]],
  },
  water_pipe: { max: 1000, everyMs: 60 * SECOND_MS, symbol: () => undefined, legend: () => [[["line", "main"], t("map-legend-mains")]] },
  water_gauge: { ...ICON, max: 8 },
  basin: { everyMs: 10 * SECOND_MS, symbol: ICON.symbol },
  garage: { ...reading("availableSpotNumber"), legend: () => [[["badge", iconOf("garage"), "panel"], t("map-legend-garages")]] },
  sharing_station: reading("numVehiclesAvailable"),
  ev_charger: {
    everyMs: 10 * SECOND_MS,
    symbol(seen) {
      const power = Number(valueOf(seen.twin, "powerActiveImport"));
      return power > 0 ? ["pill", `${number(power, 0)} ${unit(attributeOf(seen.kind, "powerActiveImport")?.unit)}`, "strong", iconOf(seen.kind)] : ICON.symbol(seen);
    },
  },
  transformer: reading("activePower"),
  wind_turbine: reading("activePower"),
  building: reading("temperature"),
  heat_plant: reading("supplyTemperature"),
  flood_level: reading("currentLevel"),
  air_quality: reading("no2"),
  noise: reading("LAeq"),
  weather: reading("temperature"),
  battery: GAUGE,
  water_tank: GAUGE,
  pump: GAUGE,
  timetable: { ...ICON, legend: () => [[["line", "accent"], t("map-legend-lines")]] },
  zone: { ...ICON, legend: () => [[["line", "good"], kindName("zone")]] },
  work_order: { ...ICON, isInOverview: true },
};

/** Kinds that have a place, but are drawn in other ways or not at all. */
const UNSEEN = ["alarm", "district", "electricity_price", "forecast", "tour", "timetable"];

/** The numbers that formulas give to the devices of a kind. @param {string} kind */
export function resultsOf(kind) {
  return (kinds.value.get(kind)?.attributes ?? []).filter(({ name, formula, type }) => formula === name && type === "VALUE_TYPE_NUMBER");
}

/** The result that the address shows on the devices of a kind, if it has that formula. @param {string} kind */
export function shownResultOf(kind) {
  const name = place.value.query.get("result");
  return name ? resultsOf(kind).find((one) => one.name === name) : undefined;
}

/** @param {string} kind @returns {Look} */
export function lookOf(kind) {
  const result = shownResultOf(kind);
  if (result) return { ...reading(result.name), isInOverview: true };
  const isUnknown = iconOf(kind) === iconOf("");
  return Object.hasOwn(LOOKS, kind) ? LOOKS[kind] : isUnknown && isDeviceKind(kind) ? GAUGE : ICON;
}

/** Whether the symbols of a kind are large, so that they cover others. @param {string} kind */
export function isIcon(kind) {
  const { max = ICONS_MAX, isOnTop = false } = lookOf(kind);
  return isOnTop || max <= ICONS_MAX;
}

/** Whether the twins of a kind are points on the map. @param {string} kind */
export function isPoint(kind) {
  return !isService(kind) && !isLine(kind) && !UNSEEN.includes(kind);
}
