// Moves the pin by a tap, a drag, the arrow keys or the phone's position. The portal draws each new map.
import { fetchPage } from "./portal.js";

/** A pointer that has moved less has tapped. */
const TAP_PX = 8;
/** The ids of the map's links. @type {Record<string, string | undefined>} */
const KEYS = { ArrowLeft: "west", ArrowUp: "north", ArrowDown: "south", ArrowRight: "east", "+": "closer", "-": "wider" };

/** Tells screen readers where the pin is. */
const spoken = Object.assign(document.createElement("p"), { className: "spoken", role: "status" });
let latest = "";

const currentQuery = () => document.querySelector(".picker")?.getAttribute("data-query") ?? "";

/** @param {string} url */
async function show(url) {
  latest = url;
  const page = await fetchPage(url).catch(() => null);
  if (latest !== url) return;
  if (!page) return location.assign(url);
  const focused = document.activeElement?.id ?? "";
  for (const part of page.querySelectorAll("main, footer")) document.querySelector(part.localName)?.replaceWith(part);
  document.title = page.title;
  history.replaceState(null, "", currentQuery());
  enhance();
  document.getElementById(focused)?.focus({ preventScroll: true });
  spoken.textContent = [...document.querySelectorAll("header p, h2")].map((line) => line.textContent).join(". ");
}

/** @param {SVGSVGElement} map @param {PointerEvent} down */
function followPointer(map, down) {
  const box = map.getBoundingClientRect();
  const unitsPerPixel = map.viewBox.baseVal.width / box.width;
  map.setPointerCapture(down.pointerId);
  map.onpointermove = ({ x, y }) => (map.style.translate = `${x - down.x}px ${y - down.y}px`);
  map.onpointercancel = () => (map.style.translate = "");
  map.onlostpointercapture = () => (map.onpointermove = map.onpointerup = null);
  map.onpointerup = ({ x, y }) => {
    const dragged = [down.x - x, down.y - y];
    const tapped = [x - box.x - box.width / 2, y - box.y - box.height / 2];
    const offset = Math.hypot(...dragged) < TAP_PX ? tapped : dragged;
    show(`${currentQuery()}&move=${offset.map((pixels) => Math.round(pixels * unitsPerPixel))}`);
  };
}

function locate() {
  navigator.geolocation.getCurrentPosition(
    ({ coords }) => show(`?at=${coords.latitude},${coords.longitude}`),
    () => document.getElementById("no-position")?.removeAttribute("hidden"),
    { enableHighAccuracy: true, timeout: 15_000 },
  );
}

function enhance() {
  const button = document.getElementById("locate");
  // Browsers give the position only to pages with HTTPS.
  button?.toggleAttribute("hidden", !window.isSecureContext);
  button?.addEventListener("click", locate);
  const map = /** @type {SVGSVGElement | null} */ (document.querySelector(".picker .map > svg"));
  map?.addEventListener("pointerdown", (event) => event.isPrimary && event.button === 0 && followPointer(map, event));
  for (const link of document.querySelector(".controls")?.querySelectorAll("a") ?? []) {
    link.addEventListener("click", (event) => {
      event.preventDefault();
      show(link.href);
    });
    link.addEventListener("keydown", (event) => {
      const id = KEYS[event.key];
      if (!id || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      document.getElementById(id)?.click();
    });
  }
}

document.body.prepend(spoken);
enhance();
