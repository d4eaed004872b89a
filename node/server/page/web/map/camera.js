// Moves the map, with OpenLayers, and has it painted.
import { city, version } from "../city.js";
import { followStreets, streets } from "../streets.js";
import { scheme } from "../theme.js";
import { Layer, Map as OpenMap, ScaleLine, View, boundingExtent, defaultControls, defaultInteractions, fromLonLat, toLonLat } from "../vendor/ol.js";
import { t } from "../words.js";
import { pointOf } from "./details.js";
import { cornersOf, inTown } from "./extent.js";
import { Painter } from "./painter.js";
import { hasFont } from "./symbols.js";

/** Shows a street with its name. */
const CLOSE_ZOOM = 17.5;
const FIT_ZOOM_MAX = 17;
/** Shows a neighbourhood. */
const ENCLOSE_ZOOM_MAX = 15;
const PADDING = 44;
/** The city stands lower by so many pixels, since chips lie over the top of the map. */
const CHIPS_SHIFT = 12;
/** The overview fills its frame, and may be this much closer than a view of the whole city, unless that has only a few devices. */
const CROP_MAX = 1.2;
const FEW_DEVICES = 100;

/**
 * Imported streets often reach far beyond the devices, so they count only for their own system, or while nothing else has a place.
 * @param {string[]} kinds Those of the system.
 */
function framedTwins(kinds) {
  const hasPlace = (/** @type {number} */ twin) => !Number.isNaN(city.value.x[twin]);
  const devices = city.value.twinsOf((kind) => kind !== "road_segment" || kinds.includes(kind)).filter(hasPlace);
  return devices.length > 0 ? devices : city.value.twinsOf(() => true).filter(hasPlace);
}

export class Camera {
  /**
   * @param {HTMLElement} target
   * @param {{at: string, selected: string, hasControls: boolean, needsFocus: boolean, onMove: () => void}} options
   *   `needsFocus`: the wheel and a finger scroll the page until the map has the focus.
   */
  constructor(target, { at, selected, hasControls, needsFocus, onMove }) {
    /** @type {string[]} */
    this.kinds = [];
    /** Where `fit` has put the view. */
    this.fittedAt = "";
    /** The points of `enclose`, and where it has put the view. */
    this.enclosed = { points: /** @type {number[][]} */ ([]), at: "" };
    this.painter = new Painter();
    this.layer = new Layer({ render: (frame) => this.painter.paint(/** @type {any} */ (frame)) });
    this.view = new View({ center: fromLonLat([10.2, 56.15]), zoom: 13, maxZoom: 20, minZoom: 5, enableRotation: false });
    const zoomOptions = { zoomInTipLabel: t("map-zoom-in"), zoomOutTipLabel: t("map-zoom-out") };
    const controls = defaultControls({ attribution: false, rotate: false, zoom: hasControls, zoomOptions }).extend([new ScaleLine()]);
    // Two quick clicks pick two devices.
    const interactions = defaultInteractions({ doubleClickZoom: false, onFocusOnly: needsFocus });
    this.map = new OpenMap({ target, layers: [this.layer], view: this.view, controls, interactions, maxTilesLoading: 0 });
    /** It shows the city, or a place that was asked for. */
    this.isPlaced = false;
    /** The twin to show as soon as its place is known. */
    this.awaited = selected;
    this.goTo(at);
    const following = followStreets(() => this.box());
    this.stops = [following.stop, ...[version, streets, scheme, hasFont].map((signal) => signal.subscribe(() => this.update()))];
    this.map.on("change:size", () => {
      this.update();
      this.frame(this.kinds);
      if (this.at() === this.enclosed.at) this.enclose(this.enclosed.points);
    });
    this.map.on("moveend", () => {
      following.update();
      if (this.isPlaced) onMove();
    });
  }

  update() {
    if (city.value.isComplete && this.map.getSize()?.[0]) {
      const point = pointOf(this.awaited);
      if (point) this.reveal(point);
      this.awaited = "";
      if (!this.isPlaced) this.fit();
    }
    this.layer.changed();
  }

  /** @param {import("./painter.js").Scene} scene */
  show(scene) {
    this.painter.scene = scene;
    this.layer.changed();
  }

  /** Whether the user or the address has chosen the view. */
  isChosen() {
    return this.isPlaced && this.at() !== this.fittedAt;
  }

  box() {
    return this.view.calculateExtent(this.map.getSize());
  }

  /** Latitude, longitude and zoom. */
  at() {
    const [longitude, latitude] = toLonLat(this.view.getCenter() ?? [0, 0]);
    return `${latitude.toFixed(5)},${longitude.toFixed(5)},${(this.view.getZoom() ?? 13).toFixed(2)}`;
  }

  /** @param {string} at as `at()` gives it */
  goTo(at) {
    const [latitude, longitude, zoom] = at.split(",").map(Number);
    if (!Number.isFinite(latitude + longitude) || at === this.at()) return;
    this.view.setCenter(fromLonLat([longitude, latitude]));
    this.view.setZoom(zoom || 13);
    this.isPlaced = true;
  }

  /** Moves to where a twin is now, unless it is in view. @param {string} name */
  seek(name) {
    this.awaited = name;
    this.update();
  }

  /** @param {number[]} point */
  reveal([x, y]) {
    const [west, south, east, north] = this.box();
    if (this.isPlaced && x > west && x < east && y > south && y < north) return;
    this.view.setCenter([x, y]);
    if (!this.isPlaced) this.view.setZoom(CLOSE_ZOOM);
    this.isPlaced = true;
  }

  /** Shows all of these points, if there are any. @param {number[][]} points */
  enclose(points) {
    if (points.length === 0) return;
    this.view.fit(boundingExtent(points), { padding: Array(4).fill(PADDING), maxZoom: ENCLOSE_ZOOM_MAX });
    this.enclosed = { points, at: this.at() };
    this.isPlaced = true;
  }

  /** Shows the city and the twins of these kinds, unless another place was chosen. @param {string[]} kinds None: the overview. */
  frame(kinds) {
    this.kinds = kinds;
    if (!this.isChosen() && city.value.isComplete && this.map.getSize()?.[0]) this.fit();
  }

  fit() {
    const { kind, kinds } = city.value;
    const placed = inTown(framedTwins(this.kinds), city.value);
    if (placed.length === 0) return;
    const isOwn = kinds.map((name) => this.kinds.includes(name));
    const box = boundingExtent([placed, placed.filter((device) => isOwn[kind[device]])].flatMap((devices) => cornersOf(devices, city.value)));
    const [width, height] = /** @type {number[]} */ (this.map.getSize()).map((side) => Math.max(side - 2 * PADDING, 1));
    const sides = [(box[2] - box[0]) / width, (box[3] - box[1]) / height];
    const isFilling = this.kinds.length === 0 && placed.length > FEW_DEVICES;
    const resolution = isFilling ? Math.max(Math.min(...sides), Math.max(...sides) / CROP_MAX) : Math.max(...sides);
    this.view.setCenter([(box[0] + box[2]) / 2, (box[1] + box[3]) / 2 + CHIPS_SHIFT * resolution]);
    this.view.setResolution(Math.max(resolution, this.view.getResolutionForZoom(FIT_ZOOM_MAX)));
    this.fittedAt = this.at();
    this.isPlaced = true;
  }

  dispose() {
    for (const stop of this.stops) stop();
    this.map.setTarget(undefined);
    this.map.dispose();
  }
}
