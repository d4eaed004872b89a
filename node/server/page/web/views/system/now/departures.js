// The departure board of a bus stop.
import { deviceNow, present, twinCounts } from "../../../city.js";
import { rowsOf } from "../../../content.js";
import { isInContact, useTwins, valueOf } from "../../../map/details.js";
import { useList } from "../../../parts.js";
import { MINUTE_MS } from "../../../parts/duration.js";
import { Row } from "../../../parts/layout.js";
import { place, refine } from "../../../place.js";
import { reasonOf } from "../../../sentences.js";
import { html } from "../../../vendor/preact.js";
import { locale, short, t, timeOfDay, twinTitle } from "../../../words.js";
import { AllOf, useSample } from "./decisions.js";

const ROWS_MAX = 6;
const STOPS_MAX = 50;
const STOP_EVERY_MS = 5000;
const SELDOM_MS = 30_000;
/** A bus that is less late than this is on time. */
const LATE_S = 120;

/** @param {{trip: string}} props */
function Punctuality({ trip }) {
  const request = { parent: "districts/-", kind: "bus", filter: { where: [{ attribute: "tripId", comparison: "COMPARISON_EQUAL", value: { text: trip } }] } };
  const { data, error } = useList(twinCounts.value.has("bus") ? request : null, 1, SELDOM_MS);
  const bus = error ? undefined : data?.twins[0];
  const delayS = bus && isInContact(bus) ? valueOf(bus, "delay") : null;
  if (typeof delayS !== "number") return null;
  return delayS < LATE_S ? html`<span data-tone="good">${t("system-on-time")}</span>` : html`<span data-tone="warning">${t("system-late", { minutes: Math.round(delayS / 60) })}</span>`;
}

/** @param {{twin: Twin}} props */
export function Departures({ twin }) {
  const now = deviceNow(present().numberOf(short(twin.device.name)));
  const rows = rowsOf("bus_stop", "arrivals", twin).filter(({ arrival }) => arrival * 1000 > now - MINUTE_MS).slice(0, ROWS_MAX);
  if (rows.length === 0) return html`<p class="padded quiet">${t("system-no-bus")}</p>`;
  return html`<ol class="departures" aria-label=${t("system-departures")}>${rows.map(({ line, destination, trip, arrival }) => {
    const minutes = Math.round((arrival * 1000 - now) / MINUTE_MS);
    const wait = html`<time>${timeOfDay(arrival * 1000)}</time><strong>${minutes > 0 ? t("duration-minutes", { count: minutes }) : t("system-tab-now")}</strong>`;
    return html`<${Row} key=${trip} lead=${html`<span class="marker">${line}</span>`} title=${destination} subtitle=${html`<${Punctuality} trip=${trip} />`} action=${wait} />`;
  })}</ol>`;
}

/** The board of the stop that the address chooses, by `stop`. */
export function StopBoard() {
  const { names, total } = useSample("bus_stop", STOPS_MAX);
  const stops = useTwins(names, 2 * SELDOM_MS);
  const name = place.value.query.get("stop") ?? names.find((one) => rowsOf("bus_stop", "arrivals", stops.get(one)).length > 0) ?? names[0];
  const twin = useTwins(name ? [name] : [], STOP_EVERY_MS).get(name);
  const choices = [...new Map([...stops, ...(twin ? [/** @type {const} */ ([name, twin])] : [])])].map(([id, { device }]) => ({ id, title: twinTitle(device) }));
  choices.sort((one, other) => one.title.localeCompare(other.title, locale()));
  return choices.length > 0 && html`<section>
    <div class="now-head">
      <h2>${t("system-departures")}</h2>
      <${AllOf} kind="bus_stop" shownCount=${names.length} total=${total} />
      <select aria-label=${t("system-stop")} value=${name} onInput=${(/** @type {any} */ event) => refine({ stop: event.target.value })}>
        ${choices.map(({ id, title }) => html`<option key=${id} value=${id}>${title}</option>`)}
      </select>
    </div>
    ${twin && html`<${Departures} twin=${twin} />`}
    ${reasonOf(twin) && html`<p class="padded small quiet">${reasonOf(twin)}</p>`}
  </section>`;
}
