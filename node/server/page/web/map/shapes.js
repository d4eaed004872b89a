// Lines and areas that show a state: roads by their delay, bus lines, water mains, basins, zones and tours.
import { Content } from "../content.js";
import { linesOf } from "../streets.js";
import { resolved } from "../town.js";
import { short } from "../words.js";
import { isInContact, pointOf, valueOf } from "./details.js";
import { streetAt, wayThrough } from "./network.js";

/**
 * @typedef {import("./network.js").Point} Point
 * @typedef {{points: ArrayLike<number>, colour: import("./palette.js").Colour, width: number, fillOpacity?: number, isDashed?: boolean}} Shape
 *   `points` are x and y in turn, and `width` is in pixels. With `fillOpacity` it is an area.
 */

/** Traffic below this share of the speed limit is slow. */
const SLOW_SHARE = 0.5;
/** For a street without a known limit. */
const URBAN_LIMIT_KMH = 50;
/** What is further from every street is at none, in units of the map. */
export const ROADSIDE = 60;
/** A basin is drawn as a round pond of this depth. */
const POND_DEPTH_M = 0.3;

/** @param {Twin} twin */
const placeOf = (twin) => pointOf(short(twin.device.name));

/** The worst are drawn last. @param {Twin[]} sensors @param {boolean} isOverview Only jams are shown. @returns {Shape[]} */
function roads(sensors, isOverview) {
  const graded = sensors.filter(isInContact).flatMap((sensor) => {
    const speed = valueOf(sensor, "averageVehicleSpeed");
    const isJam = valueOf(sensor, "congested") === true || (valueOf(sensor, "jam") ?? "none") !== "none";
    const at = placeOf(sensor);
    if (!at || (!isJam && (isOverview || typeof speed !== "number"))) return [];
    const street = streetAt(at, ROADSIDE);
    const isSlow = valueOf(sensor, "intensity") !== 0 && Number(speed) < SLOW_SHARE * (street?.limitKmh || URBAN_LIMIT_KMH);
    // Without a street, the line is a dot.
    return [{ points: street?.points ?? [...at, ...at], width: street ? 5 : 10, colour: isJam ? "alarm" : isSlow ? "warning" : "good" }];
  });
  return /** @type {const} */ (["good", "warning", "alarm"]).flatMap((colour) => graded.filter((road) => road.colour === colour).map((road) => ({ ...road, colour })));
}

/** @param {Twin[]} timetables @returns {Shape[]} */
function busLines(timetables) {
  const patterns = new Map(timetables.map((twin) => new Content("timetable", twin)).map((one) =>
    [one.text("stops"), one.rows("stops").map(({ stop }) => pointOf(resolved(stop, one.twin)))]));
  return [...patterns.values()].map((stops) => ({ points: wayThrough(stops.filter((stop) => stop !== undefined)), colour: "accent", width: 3 }));
}

/** A main has a place but no line, so those that share a node are joined along the streets. @param {Twin[]} pipes @returns {Shape[]} */
function mains(pipes) {
  /** The first main at each node. @type {Map<string, Point>} */
  const nodes = new Map();
  const widestFirst = pipes.map((pipe) => ({ pipe, diameter: Number(valueOf(pipe, "diameter")) })).sort((one, other) => other.diameter - one.diameter);
  return widestFirst.flatMap(({ pipe, diameter }) => ["startNode", "endNode"].flatMap((end) => {
    const at = placeOf(pipe);
    // Node 0 stands for all tanks.
    if (!at || valueOf(pipe, end) === 0) return [];
    const id = valueOf(pipe, `${end}Id`) ?? valueOf(pipe, end);
    if (id === null) return [];
    const node = resolved(`node ${id}`, pipe);
    const other = nodes.get(node);
    if (other) return [{ points: wayThrough([other, at]), colour: /** @type {const} */ ("main"), width: diameter >= 150 ? 4 : 2.5 }];
    nodes.set(node, at);
    return [];
  }));
}

/** The outer area is the capacity, and the inner one the water. @param {Twin[]} basins @returns {Shape[]} */
function ponds(basins) {
  return basins.flatMap((basin) => {
    const at = placeOf(basin);
    if (!at) return [];
    const unitsPerMetre = 1 / Math.cos(((basin.device.location?.latitude ?? 0) * Math.PI) / 180);
    const pond = (/** @type {string} */ volume, /** @type {number} */ fillOpacity, /** @type {number} */ width) => {
      const radius = Math.sqrt(Number(valueOf(basin, volume)) / POND_DEPTH_M / Math.PI) * unitsPerMetre;
      const angles = Array.from({ length: 41 }, (_, index) => (index * Math.PI) / 20);
      const points = angles.flatMap((angle) => [at[0] + radius * Math.cos(angle), at[1] + radius * Math.sin(angle)]);
      return { points, colour: /** @type {const} */ ("main"), width, fillOpacity };
    };
    return [pond("capacity", 0.16, 1), ...(isInContact(basin) ? [pond("volume", 0.6, 0)] : [])];
  });
}

/** Zones, and other kinds with a geometry. @param {Twin[]} twins @returns {Shape[]} */
function geometries(twins) {
  return twins.flatMap(linesOf).map(({ points, area }) => (area ? { points, colour: "good", width: 1.5, fillOpacity: 0.05, isDashed: true } : { points, colour: "accent", width: 3 }));
}

/** @param {Map<string, Twin>} details @param {boolean} isOverview */
export function shapesOf(details, isOverview) {
  const twins = [...details.values()];
  const of = (/** @type {string} */ kind) => twins.filter((twin) => twin.device.kind === kind);
  return [...geometries(twins), ...ponds(of("basin")), ...mains(of("water_pipe")), ...busLines(of("timetable")), ...roads(of("traffic_flow_sensor"), isOverview)];
}

/** What is driven is grey, and what remains is blue. @param {import("./tours.js").Tour} tour @returns {Shape[]} */
export function routeOf({ vehicle, stops, beginMs }) {
  const here = beginMs ? undefined : pointOf(vehicle);
  const places = (/** @type {boolean} */ isServed) => stops.filter((stop) => stop.isServed === isServed).map(({ at }) => at);
  const now = here ? [here] : [];
  return [
    { points: wayThrough([...places(true), ...now]), colour: "edge", width: 4 },
    { points: wayThrough([...now, ...places(false)]), colour: "accent", width: 4 },
  ];
}
