// The tours of a system's vehicles: those under way, from their records, and those planned, from the bins.
import { twinCounts, version } from "../city.js";
import { isDoubted, useList } from "../parts.js";
import { place } from "../place.js";
import { Content, rowsOf } from "../content.js";
import { namesOf, resolved } from "../town.js";
import { fromLonLat } from "../vendor/ol.js";
import { useMemo } from "../vendor/preact.js";
import { short } from "../words.js";
import { pointOf, useTwins, valueOf } from "./details.js";

/**
 * @typedef {{subject: string, action: string, at: number[], isServed: boolean, timeMs?: number, expectedLevel?: number}} Stop
 *   `subject` is a bin or a job, if any. Only a planned stop has a time, and the level that its bin will have then, from 0 to 1.
 * @typedef {{id: string, vehicle: string, twin: Twin, stops: Stop[], lengthKm: number, endMs: number, beginMs?: number}} Tour
 *   `twin` is the vehicle's. Only a tour that is not under way has `beginMs`.
 * @typedef {{all: Tour[], chosen?: Tour, foreign: string[], isCut: boolean, error: Error | null}} Tours
 *   `foreign`: the vehicles of other systems. `isCut`: there are more vehicles or bins than were read.
 */

const VEHICLES_MAX = 200;
const BINS_MAX = 5000;
const VEHICLES_EVERY_MS = 5000;
const BINS_EVERY_MS = 30_000;
const PLANNED_BINS = {
  parent: "districts/-",
  kind: "waste_container",
  filter: { where: [{ attribute: "plannedEmptyings", comparison: "COMPARISON_NOT_EQUAL", value: { text: "[]" } }] },
};

/** @param {Twin} vehicle @param {Twin[]} records @returns {Tour[]} */
function underWay(vehicle, records) {
  const name = short(vehicle.device.name);
  const record = records.map((one) => new Content("tour", one)).find((one) => one.text("assignedTo") === name && one.status() === "underway");
  if (!record) return [];
  const served = new Set([...record.rows("servedStops"), ...rowsOf("fleet_vehicle", "servedStops", vehicle)].map(({ id }) => id));
  const stops = record.rows("stops").map(({ id, action, subject, latitude, longitude }) =>
    ({ subject: subject && resolved(subject, vehicle), action, at: fromLonLat([longitude, latitude]), isServed: served.has(id) }));
  return [{ id: name, vehicle: name, twin: vehicle, stops, lengthKm: record.number("length"), endMs: record.ms("expectedBy") }];
}

/** Without their stops. @param {Twin} vehicle @param {number} afterMs @returns {Tour[]} */
function planned(vehicle, afterMs) {
  const name = short(vehicle.device.name);
  return rowsOf("fleet_vehicle", "plannedTours", vehicle).filter(({ begin, bins }) => bins > 0 && begin * 1000 > afterMs).map(({ begin, end, length }) =>
    ({ id: `${name}@${begin}`, vehicle: name, twin: vehicle, stops: [], lengthKm: length, beginMs: begin * 1000, endMs: end * 1000 }));
}

/** @param {Tour} tour @param {Twin[]} bins @returns {Stop[]} */
function plannedStops({ vehicle, twin, beginMs = 0, endMs }, bins) {
  const { latitude = 0, longitude = 0 } = twin.device.location ?? {};
  const stops = bins.flatMap((bin) => rowsOf("waste_container", "plannedEmptyings", bin).flatMap((row) => {
    const subject = short(bin.device.name);
    const at = pointOf(subject);
    if (!at || resolved(row.vehicle, bin) !== vehicle || row.time * 1000 < beginMs || row.time * 1000 > endMs) return [];
    const reported = bin.reported?.find(({ attribute }) => attribute === "fillingLevel");
    const expectedLevel = isDoubted(reported) ? undefined : row.level / 100;
    const emptying = { subject, action: "empty", at, isServed: false, timeMs: row.time * 1000, expectedLevel };
    const unloading = { subject: "", action: "unload", at: fromLonLat([longitude, latitude]), isServed: false, timeMs: row.unloading * 1000 };
    return row.unloading && twin.device.location ? [emptying, unloading] : [emptying];
  }));
  return stops.sort((one, other) => one.timeMs - other.timeMs);
}

/** The address chooses one, by `tour`. @param {import("../systems.js").System | undefined} system @returns {Tours} */
export function useTours(system) {
  const counts = ["fleet_vehicle", "tour"].map((kind) => (system?.kinds.includes("fleet_vehicle") && twinCounts.value.get(kind)) || 0);
  const names = useMemo(() => ["fleet_vehicle", "tour"].flatMap((kind, index) => (counts[index] ? namesOf((one) => one === kind).slice(0, VEHICLES_MAX) : [])), [...counts, version.value]);
  const twins = useTwins(names, VEHICLES_EVERY_MS);
  const of = (/** @type {string} */ kind) => [...twins.values()].filter((twin) => twin.device.kind === kind);
  const isOwn = (/** @type {Twin} */ vehicle) => (valueOf(vehicle, "serviceProvided") === "garbageCollection") === (system?.id === "waste");
  const foreign = of("fleet_vehicle").filter((vehicle) => !isOwn(vehicle)).map(({ device }) => short(device.name));
  const all = useMemo(() => {
    const tours = of("fleet_vehicle").filter(isOwn).flatMap((vehicle) => {
      const present = underWay(vehicle, of("tour"));
      return [...present, ...planned(vehicle, present[0]?.endMs ?? 0)];
    });
    return tours.sort((one, other) => (one.beginMs ?? 0) - (other.beginMs ?? 0) || one.vehicle.localeCompare(other.vehicle, "en", { numeric: true }));
  }, [twins, system?.id]);
  const asked = place.value.query.get("tour");
  const tour = all.find(({ id }) => id === asked) ?? all[0];
  const { data: bins, error } = useList(tour?.beginMs ? PLANNED_BINS : null, BINS_MAX, BINS_EVERY_MS);
  const chosen = useMemo(() => (tour?.beginMs ? { ...tour, stops: plannedStops(tour, bins?.twins ?? []) } : tour), [tour, bins]);
  return { all, chosen, foreign, error, isCut: counts.some((count) => count > VEHICLES_MAX) || Boolean(bins?.isMore) };
}
