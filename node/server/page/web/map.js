// The map: the town and one system on a canvas, without WebGL and without tiles.
//
// `map/scene.js` says what there is to show, `map/looks.js` how each kind looks, `map/painter.js` draws it, and `map/camera.js` moves it.
import { city } from "./city.js";
import { Camera } from "./map/camera.js";
import { Legend } from "./map/legend.js";
import { Picker, usePicker } from "./map/picker.js";
import { useScene } from "./map/scene.js";
import { useTours } from "./map/tours.js";
import { kindName } from "./parts.js";
import { streetsCredit, streetsProblem } from "./streets.js";
import { useDevices, useSettled } from "./twins.js";
import { fromLonLat, toLonLat } from "./vendor/ol.js";
import { html, useEffect, useRef, useSignal, useState } from "./vendor/preact.js";
import { language, t, twinTitle } from "./words.js";

/** @typedef {{latitude?: number, longitude?: number}} Location @typedef {import("./map/painter.js").Mark} Mark */

/** How far beside a device a click may be that picks it or its street, pixels. */
const PICK_REACH = 40;
/** A click on a street may be this far from its nearest device, at any zoom. Web Mercator: about 110 m in Denmark. */
const STREET_REACH = 200;
/** More large spots would hide the streets. */
const LARGE_SPOTS_MAX = 50;

/** A mouse does not scroll the page by dragging, so its first drag may move the map. @param {PointerEvent} event */
function focusForMouse({ pointerType, currentTarget }) {
  if (pointerType === "mouse" && currentTarget instanceof HTMLElement) currentTarget.focus({ preventScroll: true, focusVisible: false });
}

/** The title of the twin below the pointer. @param {{hovered: import("./vendor/preact.js").Signal<{name: string, pixel: number[]}>}} props */
function Tip({ hovered }) {
  const { name, pixel } = hovered.value;
  const settled = useSettled(name);
  const device = useDevices(settled ? [settled] : []).get(name);
  if (!device) return null;
  return html`<div class="tip" style=${{ left: `${pixel[0]}px`, top: `${pixel[1]}px` }}>
    ${twinTitle(device)}${device.title && html` <span class="quiet">${kindName(device.kind)}</span>`}
  </div>`;
}

/**
 * @typedef {object} Props
 * @property {import("./systems.js").System} [system] Absent: the overview.
 * @property {import("./map/tours.js").Tours} [tours] Those of the system, if the view has read them.
 * @property {string} [selected] `{district}/{device}`. The map moves there.
 * @property {(name: string) => void} [onSelect] With an empty name after a click on nothing.
 * @property {string} [at] Latitude, longitude and zoom.
 * @property {(at: string) => void} [onMove]
 * @property {Location} [pin]
 * @property {Location[]} [spots] Places of devices that are not registered yet.
 * @property {(location: Location) => void} [onPlace] Gets the clicks instead of `onSelect`.
 * @property {boolean} [isWall] It has no controls.
 * @property {any} [children] They lie over the top left corner.
 */

/** @param {Props} props */
export function CityMap({ system, tours, selected = "", onSelect, at = "", onMove, pin, spots = [], onPlace, isWall = false, children }) {
  const element = useRef(/** @type {HTMLDivElement | null} */ (null));
  const [camera, setCamera] = useState(/** @type {Camera | null} */ (null));
  const [box, setBox] = useState(/** @type {number[] | undefined} */ (undefined));
  /** Where the last move ended. The next may have begun when it comes back as `at`. */
  const reported = useRef("");
  const hovered = useSignal({ name: "", pixel: [0, 0] });
  const ownTours = useTours(tours ? undefined : system);
  const scene = useScene(system, tours ?? ownTours, box);
  const picker = usePicker(isWall || onPlace ? [] : scene.kinds);
  const latest = useRef({ onSelect, onMove, onPlace, picker });
  latest.current = { onSelect, onMove, onPlace, picker };

  useEffect(() => {
    const moved = () => {
      setBox(own.box());
      reported.current = own.at();
      if (own.isChosen()) latest.current.onMove?.(reported.current);
    };
    // The click that gives the focus would move the pin.
    const isPinning = Boolean(onPlace) && spots.length === 0;
    const options = { at: camera?.isChosen() ? camera.at() : at, selected, hasControls: !isWall, needsFocus: !isPinning, onMove: moved };
    const own = new Camera(/** @type {HTMLElement} */ (element.current), options);
    const resolution = () => own.view.getResolution() ?? 1;
    own.map.on("click", ({ coordinate }) => {
      const { onSelect, onPlace, picker } = latest.current;
      if (onPlace) {
        const [longitude, latitude] = toLonLat(coordinate);
        onPlace({ latitude, longitude });
      } else if (picker.picked) {
        const { names, kind, kinds } = city.value;
        const reach = Math.max(PICK_REACH * resolution(), picker.picked.by === "street" ? STREET_REACH : 0);
        const device = own.painter.nearest(coordinate, reach, (one) => picker.pickable.includes(one));
        if (device >= 0) picker.pick(names[device], kinds[kind[device]]);
      } else {
        onSelect?.(own.painter.twinAt(coordinate, resolution()));
      }
    });
    own.map.on("pointermove", ({ coordinate, pixel, dragging }) => {
      hovered.value = { name: dragging ? "" : own.painter.twinAt(coordinate, resolution()), pixel };
      element.current?.classList.toggle("over-device", hovered.value.name !== "");
    });
    setCamera(own);
    return () => own.dispose();
  }, [language.value]);

  useEffect(() => {
    if (at !== reported.current) camera?.goTo(at);
  }, [at]);
  useEffect(() => camera?.seek(selected), [camera, selected]);
  useEffect(() => camera?.frame(system?.kinds ?? []), [camera, system?.id]);

  const pinned = pin && fromLonLat([pin.longitude ?? 0, pin.latitude ?? 0]);
  useEffect(() => pinned && camera?.reveal(pinned), [camera, String(pinned)]);
  const spotted = spots.map(({ latitude = 0, longitude = 0 }) => fromLonLat([longitude, latitude]));
  useEffect(() => camera?.enclose(spotted), [camera, String(spotted)]);

  useEffect(() => {
    /** @type {Mark[]} */
    const marks = spotted.map((spot) => ({ symbol: ["dot", "strong", spots.length > LARGE_SPOTS_MAX ? 3 : 6], at: spot, isInert: true }));
    marks.push(...scene.marks, { symbol: ["ring", 19], name: selected, isInert: true });
    for (const name of picker.picked ? picker.members : []) marks.push({ symbol: ["ring", 6], name, isInert: true });
    if (pinned) marks.push({ symbol: ["badge", "map-pin", "strong"], at: pinned });
    camera?.show({ ...scene, selected, shapes: [...scene.shapes, ...picker.shapes], marks });
  });

  const press = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Escape" || !(picker.picked || selected)) return;
    // The frame would go back.
    event.stopPropagation();
    if (picker.picked) picker.setPicked(null);
    else onSelect?.("");
  };
  const leave = () => (hovered.value = { name: "", pixel: [0, 0] });
  return html`<div class=${picker.picked || onPlace ? "map picking" : "map"} onKeyDown=${press}>
    <div class="map-view">
      <div class="map-canvas" ref=${element} tabindex="0" role="application" aria-label=${t("map-map-label")}
        onPointerDownCapture=${focusForMouse} onPointerLeave=${leave}></div>
      <div class="map-top">
        ${children}
        ${streetsProblem.value && html`<p class="notice error" role="status">${streetsProblem.value}</p>`}
        ${scene.crowded.length > 0 && html`<p class="tag">${t("map-zoom-for-details", { kinds: scene.crowded.map(kindName).join(", ") })}</p>`}
      </div>
      <div class="map-bottom"><${Picker} picker=${picker} /></div>
      <${Tip} hovered=${hovered} />
      ${streetsCredit() && html`<div class="credit">${streetsCredit()}</div>`}
    </div>
    ${!onPlace && html`<${Legend} system=${system} />`}
  </div>`;
}
