// The lines and areas below the devices of the map: those of the file `page.map`, or of the twins that have a geometry.
import { read, readStreets, session } from "./api.js";
import { city, twinCounts, version } from "./city.js";
import { valueOf } from "./map/details.js";
import { isDeviceKind, kinds } from "./parts.js";
import { namesOf } from "./town.js";
import { fromLonLat, toLonLat } from "./vendor/ol.js";
import { signal } from "./vendor/preact.js";
import { t } from "./words.js";

/** Of a kind with more twins than this, only those around the view are read, and at most this many. */
const TWINS_MAX = 50_000;
/** Twins are read again once their number has not changed for this long, so that an import is not read for each batch. */
const SETTLED_MS = 1500;
const RETRY_MS = 10_000;
/** The label `credit` of streets that were imported from OpenStreetMap. */
const OPENSTREETMAP = "© OpenStreetMap contributors";

/** West, south, east and north in Web Mercator. @typedef {number[]} Box */
/** @typedef {{points: Float64Array, box: Box} & Details} Line */
/** @typedef {{isMain?: boolean, name?: string, limitKmh?: number, area?: Area}} Details Only a polygon has `area`. */
/** @typedef {"water" | "park" | "blocks" | "buildings"} Area */

/** @type {import("./vendor/preact.js").Signal<Line[]>} */
export const streets = signal([]);
/** Why streets are missing. */
export const streetsProblem = signal("");
/** The sources of the streets. */
const credits = signal(/** @type {string[]} */ ([]));

/** What was last asked for. It outlasts a map, so that the next one need not read it again. */
let asked = { contents: "", box: /** @type {Box | undefined} */ (undefined), isWhole: false, abort: new AbortController() };

/** Names the sources of the streets. */
export function streetsCredit() {
  return credits.value.map((credit) => (credit === OPENSTREETMAP ? t("map-streets-by") : credit)).join(" · ");
}

/** @param {string} kind */
function geometryOf(kind) {
  return kinds.value.get(kind)?.attributes?.find((attribute) => attribute.type === "VALUE_TYPE_GEOMETRY")?.name;
}

/** Whether the twins of a kind are drawn as lines, not as dots. @param {string} kind */
export function isLine(kind) {
  return geometryOf(kind) !== undefined;
}

/** @param {number[][]} coordinates @param {Details} details @returns {Line} */
function line(coordinates, details) {
  const points = new Float64Array(coordinates.length * 2);
  let box = [Infinity, Infinity, -Infinity, -Infinity];
  coordinates.forEach((coordinate, index) => {
    const [x, y] = fromLonLat(coordinate);
    points.set([x, y], index * 2);
    box = [Math.min(box[0], x), Math.min(box[1], y), Math.max(box[2], x), Math.max(box[3], y)];
  });
  return { isMain: false, ...details, points, box };
}

/** @param {any} geometry @param {Details} details @param {Area} area if it is one @returns {Line[]} */
function lines({ type, coordinates }, details, area) {
  switch (type) {
    case "LineString":
      return [line(coordinates, details)];
    case "MultiLineString":
      return coordinates.map((/** @type {number[][]} */ one) => line(one, details));
    case "Polygon":
      return [line(coordinates[0] ?? [], { area })];
    case "MultiPolygon":
      return coordinates.map((/** @type {number[][][]} */ one) => line(one[0] ?? [], { area }));
    default:
      return [];
  }
}

const isMainRoad = (/** @type {string} */ road) => /HIGHWAY|MAJOR|^(motorway|trunk|primary|secondary)/.test(road);

/** @param {Record<string, any>} tags of OpenStreetMap @returns {Area} */
function areaOf({ natural, waterway, leisure, landuse, man_made: structure }) {
  if (natural === "water" || waterway || /^(basin|reservoir)$/.test(landuse)) return "water";
  if (/^(park|garden|pitch)$/.test(leisure) || natural === "wood" || /^(grass|forest|meadow|cemetery)$/.test(landuse)) return "park";
  return landuse || structure === "pier" ? "blocks" : "buildings";
}

async function loadFile() {
  const { features = [], attribution = OPENSTREETMAP } = await readStreets();
  streets.value = features.flatMap((/** @type {any} */ { geometry, properties }) => {
    const tags = properties ?? {};
    return geometry ? lines(geometry, { isMain: isMainRoad(tags.highway ?? ""), name: tags.name, limitKmh: Number(tags.maxspeed) }, areaOf(tags)) : [];
  });
  credits.value = attribution ? [String(attribution)] : [];
}

/** None for a twin without a geometry. @param {Twin} twin */
export function linesOf(twin) {
  const text = (/** @type {string} */ name) => String(valueOf(twin, name) ?? "");
  const shape = text(geometryOf(twin.device.kind) ?? "");
  const details = { isMain: isMainRoad(text("roadClass")), name: text("roadName"), limitKmh: Number(text("maximumAllowedSpeed")) };
  return shape ? lines(JSON.parse(shape), details, "buildings") : [];
}

/** The filter of the API for a box. @param {Box} box */
function within([west, south, east, north]) {
  const corner = (/** @type {number[]} */ point) => {
    const [longitude, latitude] = toLonLat(point);
    return { latitude, longitude };
  };
  return { box: { southWest: corner([west, south]), northEast: corner([east, north]) } };
}

/** Draws each page as it arrives, unless the map still has more from before. @param {Map<string, number>} counts */
async function loadTwins(counts) {
  const request = asked;
  const found = /** @type {Line[]} */ ([]);
  const sources = new Set();
  for (const [kind, count] of counts) {
    const filter = count > TWINS_MAX && request.box ? within(request.box) : undefined;
    let pageToken = "";
    let twinCount = 0;
    do {
      const message = { parent: "districts/-", kind, filter, pageSize: 1000, pageToken };
      const { twins = [], nextPageToken = "" } = await read("TwinService/ListTwins", message, request.abort.signal);
      if (request.abort.signal.aborted) return;
      for (const twin of twins) {
        found.push(...linesOf(twin));
        if (twin.device.labels?.credit) sources.add(twin.device.labels.credit);
      }
      if (found.length > streets.value.length) streets.value = [...found];
      if (sources.size > credits.value.length) credits.value = [...sources];
      twinCount += twins.length;
      pageToken = nextPageToken;
    } while (pageToken && twinCount < TWINS_MAX);
    if (pageToken && count > TWINS_MAX) streetsProblem.value = t("map-too-many-streets", { count: twinCount });
  }
  request.isWhole = !streetsProblem.value;
  streets.value = found;
  credits.value = [...sources];
}

/** The number of twins of each kind with a geometry, and a text that changes when one is registered or retired. */
function countLines() {
  const counts = new Map([...twinCounts.value].filter(([kind]) => isLine(kind) && isDeviceKind(kind)));
  const newest = namesOf((kind) => counts.has(kind)).at(-1);
  return { counts, contents: `${[...counts]} ${newest}` };
}

/** Whether what was asked for has all that can be shown in a view. @param {Box} view */
function covers([west, south, east, north]) {
  const { box, isWhole } = asked;
  if (!box) return true;
  const isInside = west >= box[0] && south >= box[1] && east <= box[2] && north <= box[3];
  const isZoomedIn = east - west < (box[2] - box[0]) / 2;
  return isInside && (isWhole || !isZoomedIn);
}

/** A view with a margin, since a twin's location is only the middle of its line. @param {Box} view */
function widened([west, south, east, north]) {
  const [across, up] = [east - west, north - south].map((side) => side / 4);
  return [west - across, south - up, east + across, north + up];
}

/**
 * Keeps `streets` up to date for a map, until `stop`. Call `update` when the map has moved.
 * @param {() => Box} viewed
 */
export function followStreets(viewed) {
  let timer = 0;
  let seen = "";

  const update = () => {
    const hasFile = Boolean(session.value?.streets);
    if (!hasFile && !(city.value.isComplete && kinds.value.size > 0)) return;
    const { counts, contents } = hasFile ? { counts: new Map(), contents: "file" } : countLines();
    if (contents === asked.contents && covers(viewed())) return;
    asked.abort.abort();
    const box = [...counts.values()].some((count) => count > TWINS_MAX) ? widened(viewed()) : undefined;
    const request = { contents, box, isWhole: false, abort: new AbortController() };
    asked = request;
    streetsProblem.value = "";
    (hasFile ? loadFile() : loadTwins(counts)).catch((error) => {
      if (request.abort.signal.aborted) return;
      streetsProblem.value = t("map-no-streets", { cause: error.message });
      request.contents = "";
      if (!hasFile) updateAfter(RETRY_MS);
    });
  };
  const updateAfter = (/** @type {number} */ delayMs) => {
    window.clearTimeout(timer);
    timer = window.setTimeout(update, delayMs);
  };
  const onChange = () => {
    const contents = `${city.value.isComplete} ${kinds.value.size} ${countLines().contents}`;
    if (contents !== seen) updateAfter(asked.contents ? SETTLED_MS : 0);
    seen = contents;
  };
  const subscriptions = [version.subscribe(onChange), kinds.subscribe(onChange)];

  const stop = () => {
    window.clearTimeout(timer);
    subscriptions.forEach((unsubscribe) => unsubscribe());
  };
  return { update, stop };
}
