// What the map of a system, or the overview, has to show.
import { isOpen, isSerious, openAlarmsOf, shownAlarms } from "../alarms.js";
import { twinCounts } from "../city.js";
import { isDeviceKind, kinds as catalog } from "../parts.js";
import { place } from "../place.js";
import { isLine, streets } from "../streets.js";
import { iconOf } from "../systems.js";
import { districtTitles } from "../town.js";
import { fromLonLat } from "../vendor/ol.js";
import { useMemo } from "../vendor/preact.js";
import { short } from "../words.js";
import { isInContact, pointOf, useDetails } from "./details.js";
import { FAINT_MIN, ICONS_MAX, isPoint, lookOf, shownResultOf } from "./looks.js";
import { routeOf, shapesOf } from "./shapes.js";

/** @typedef {import("./painter.js").Mark} Mark @typedef {import("../systems.js").System} System */

/** Of timetables and twins with a geometry. */
const RECORDS_MAX = 200;
const RECORDS_EVERY_MS = 60_000;
/** With more alarms than this, the marks of those that are serious, and of the others, are small. */
const ALARM_ICONS_MAX = { serious: 24, other: 10 };

/** The kinds that the address hides. */
export function hiddenKinds() {
  return (place.value.query.get("hide") ?? "").split(",").filter(Boolean);
}

/** Whether the twins of a kind are lines or areas above the streets. @param {string} kind */
const isShape = (kind) => kind === "timetable" || (isLine(kind) && kind !== "road_segment");

/** Whether the twins of a kind have their symbols in the overview. @param {string} kind */
function isInOverview(kind) {
  if (!lookOf(kind).isInSparseOverview) return Boolean(lookOf(kind).isInOverview);
  const faint = [...twinCounts.value].filter(([other]) => other !== kind && isPoint(other) && isDeviceKind(other) && !lookOf(other).isInOverview);
  return faint.reduce((sum, [, count]) => sum + count, 0) <= FAINT_MIN;
}

/** The kinds that have a place in the legend, hidden or not. @param {System | undefined} system */
export function kindsOf(system) {
  if (system) return system.kinds.filter((kind) => isPoint(kind) || isShape(kind));
  return [...twinCounts.value.keys()].filter((kind) => isInOverview(kind) || kind === "traffic_flow_sensor").sort();
}

/** Serious ones come last, and so lie on top. @param {System | undefined} system @returns {Mark[]} */
function alarmMarks(system) {
  const open = system ? openAlarmsOf(system.kinds) : (shownAlarms.value ?? []).filter(isOpen);
  const placed = open.filter((alarm) => pointOf(alarm.source) || alarm.place);
  return placed.sort((one, other) => Number(isSerious(one)) - Number(isSerious(other))).map((alarm) => {
    const icon = placed.length <= ALARM_ICONS_MAX[isSerious(alarm) ? "serious" : "other"] ? iconOf(alarm.labels?.about_kind ?? "alarm") : "";
    /** @type {Mark["symbol"]} */
    const symbol = isSerious(alarm) ? ["alarm", icon] : icon ? ["badge", icon, "yellow"] : ["warning"];
    if (pointOf(alarm.source)) return { symbol, name: alarm.source };
    return { symbol, name: short(alarm.name), at: fromLonLat([alarm.place?.longitude ?? 0, alarm.place?.latitude ?? 0]) };
  });
}

/** The next stop lies on top. @param {import("./tours.js").Tour} tour @returns {Mark[]} */
function tourMarks({ vehicle, twin, stops }) {
  /** @type {Mark[]} */
  const numbered = stops.map(({ subject, at, isServed }, index) => ({ symbol: ["stop", index + 1, isServed ? "quiet" : "strong"], name: subject, at }));
  const served = numbered.filter((_, index) => stops[index].isServed);
  return [...served, ...numbered.filter((mark) => !served.includes(mark)).reverse(), { symbol: isInContact(twin) ? ["badge", "truck", "ink"] : ["silent", "truck"], name: vehicle }];
}

/**
 * @param {System | undefined} system @param {import("./tours.js").Tours} tours @param {import("../streets.js").Box | undefined} box The view.
 * @returns {import("./painter.js").Scene & {crowded: string[]}} `crowded`: kinds with too many twins in view to read their values.
 */
export function useScene(system, { chosen: tour, foreign }, box) {
  const hidden = hiddenKinds();
  const listed = kindsOf(system).filter((kind) => !hidden.includes(kind));
  // In the overview, sensors only colour their roads.
  const kinds = listed.filter((kind) => isInOverview(kind) || (system && isPoint(kind)));
  const others = system ? [] : [...twinCounts.value.keys()].filter((kind) => isPoint(kind) && !kinds.includes(kind) && !hidden.includes(kind));
  const wanted = [
    ...listed.map((kind) => ({ kind, max: lookOf(kind).max ?? ICONS_MAX, everyMs: lookOf(kind).everyMs ?? 0 })).filter(({ everyMs }) => everyMs > 0),
    ...listed.filter(isShape).map((kind) => ({ kind, max: RECORDS_MAX, everyMs: RECORDS_EVERY_MS })),
  ];
  const { twins: details, crowded } = useDetails(catalog.value.size > 0 ? wanted : [], box);
  const districts = [...(districtTitles.value ?? [])].filter(([id]) => id !== "city");
  const lines = useMemo(() => shapesOf(details, !system), [details, streets.value, system?.id]);
  const alarmed = useMemo(() => alarmMarks(system), [shownAlarms.value, system]);
  /** @type {Mark[]} */
  const labels = districts.map(([id, title]) => ({ symbol: ["label", title], name: `${id}/district` }));
  return {
    kinds,
    faintKinds: others,
    omitted: foreign,
    details,
    shapes: tour ? [...lines, ...routeOf(tour)] : lines,
    labels,
    marks: [...(tour ? tourMarks(tour) : []), ...alarmed],
    crowded: crowded.filter((kind) => (system ? kind !== "timetable" : shownResultOf(kind))),
  };
}
