// A vehicle's tour as numbered stops, the same numbers as on the map.
import { deviceNow } from "../../../city.js";
import { dayOf } from "../../../clock.js";
import { Content } from "../../../content.js";
import { isInContact, useTwins, valueOf } from "../../../map/details.js";
import { FULL_PERCENT } from "../../../map/looks.js";
import { streetAt } from "../../../map/network.js";
import { ROADSIDE } from "../../../map/shapes.js";
import { ReadStatus, attributeOf } from "../../../parts.js";
import { Chips } from "../../../parts/choices.js";
import { Bar } from "../../../parts/figures.js";
import { refine } from "../../../place.js";
import { Reason } from "../../../reason.js";
import { RecordText, reasonOf } from "../../../sentences.js";
import { streets } from "../../../streets.js";
import { html, useMemo, useState } from "../../../vendor/preact.js";
import { number, t, timeOfDay, twinTitle, valueTitle, weekdayTime } from "../../../words.js";
import { OnMap, WhyRow } from "./decisions.js";

/** @typedef {import("../../../map/tours.js").Tour} Tour */

const CHIPS_MAX = 6;
const STOPS_EVERY_MS = 15_000;
/** So many stops are listed at first. */
const STOPS_MAX = 30;

/** @param {number} ms */
const timeOf = (ms) => (dayOf(ms) === dayOf(deviceNow()) ? timeOfDay(ms) : weekdayTime(ms));

/** @param {Tour} tour */
const titleOf = ({ twin, beginMs }) => twinTitle(twin.device) + (beginMs ? ` · ${timeOf(beginMs)}` : "");

/** @param {{tours: import("../../../map/tours.js").Tours}} props */
export function TourChoice({ tours: { all, chosen } }) {
  const choices = all.map((tour) => ({ id: tour.id, title: titleOf(tour), icon: tour.beginMs ? "calendar-clock" : "truck" }));
  const choose = (/** @type {string} */ tour) => refine({ tour, device: "" });
  if (all.length <= CHIPS_MAX) return all.length > 0 && html`<${Chips} label=${t("system-tours")} choices=${choices} chosen=${chosen?.id} onChoose=${choose} />`;
  return html`<select aria-label=${t("system-tours")} value=${chosen?.id} onInput=${(/** @type {any} */ event) => choose(event.target.value)}>
    ${choices.map(({ id, title }) => html`<option key=${id} value=${id}>${title}</option>`)}
  </select>`;
}

/** @param {{stop: import("../../../map/tours.js").Stop, position: number, twin?: Twin, isNext: boolean}} props */
function StopRow({ stop: { action, at, timeMs, expectedLevel }, position, twin, isNext }) {
  const street = useMemo(() => (action === "empty" ? "" : streetAt(at, ROADSIDE)?.name), [action, String(at), streets.value]);
  const verb = valueTitle(attributeOf("tour", "stops")?.columns?.find(({ name }) => name === "action"), action);
  const actionTitle = street ? `${verb} · ${street}` : verb;
  const level = expectedLevel ?? (twin && isInContact(twin) ? valueOf(twin, "fillingLevel") : null);
  const percent = Math.round(Number(level) * 100);
  const fill = typeof level === "number" && html`<${Bar} share=${level} tone=${percent >= FULL_PERCENT ? "alarm" : "accent"} /><span class="small fill">${number(percent)} %</span>`;
  const task = twin && new Content("job", twin).text("description");
  const isBin = action === "empty" && twin;
  return html`<${WhyRow} twin=${twin} isOpenAtFirst=${isNext} lead=${html`<span class="marker">${position}</span>`}
    title=${isBin ? html`<${OnMap} device=${twin.device} />` : actionTitle} subtitle=${twin && !isBin && (task ? html`<${RecordText} twin=${twin} text=${task} />` : twinTitle(twin.device))}
    action=${html`${fill}${timeMs && html`<time class="small">${timeOfDay(timeMs)}</time>`}`} />`;
}

/** @param {{tour: Tour, tours: import("../../../map/tours.js").Tours}} props */
export function TourStops({ tour, tours: { isCut, error } }) {
  const [max, setMax] = useState(STOPS_MAX);
  const left = tour.stops.map((stop, index) => ({ stop, position: index + 1 })).filter(({ stop }) => !stop.isServed);
  const listed = left.slice(0, max);
  const twins = useTwins(listed.map(({ stop }) => stop.subject).filter(Boolean), STOPS_EVERY_MS);
  const planned = left.length > 0 ? t("system-stop-count", { count: left.length }) : "…";
  const progress = tour.beginMs ? planned : t("system-stops-served", { count: tour.stops.length - left.length, total: tour.stops.length });
  // Bins have reasons of their own.
  const hasReason = !tour.beginMs && !tour.stops.some(({ action }) => action === "empty") && reasonOf(tour.twin);
  return html`<section>
    <div class="tour-head">
      <h2>${titleOf(tour)}</h2>
      <p class="small quiet">${progress} · ${number(tour.lengthKm, 1)} km${tour.endMs > 0 && ` · ${t("system-done-about", { time: timeOfDay(tour.endMs) })}`}</p>
      ${hasReason && html`<${Reason} twin=${tour.twin} />`}
      <${ReadStatus} error=${error} />
      ${isCut && html`<p class="small" data-tone="warning">${t("system-tours-cut")}</p>`}
    </div>
    <ol class="stops">${listed.map(({ stop, position }, index) =>
      html`<${StopRow} key=${`${position} ${stop.subject}`} stop=${stop} position=${position} twin=${twins.get(stop.subject)} isNext=${index === 0 && !tour.beginMs} />`)}</ol>
    ${left.length > max && html`<p class="padded"><button type="button" onClick=${() => setMax(left.length)}>${t("more", { count: left.length - max })}</button></p>`}
  </section>`;
}
