// The history of one attribute of a twin, and what people and services did to it meanwhile.
import { Chart, isCharted } from "../../chart.js";
import { behindMs, deviceNow } from "../../city.js";
import { Badge, useRead } from "../../parts.js";
import { place, refine } from "../../place.js";
import { html, useEffect, useState } from "../../vendor/preact.js";
import { moment, shown, t, titleOf, translated } from "../../words.js";

/** @typedef {import("../../types.js").Attribute} Attribute */

const SPANS_S = { hour: 3600, day: 86400, week: 604800, month: 2592000 };
const EVENTS_SHOWN = 12;

/** @param {{name: string, attributes: Attribute[], device: number}} props */
export function History({ name, attributes, device }) {
  const numeric = attributes.filter((one) => ["VALUE_TYPE_NUMBER", "VALUE_TYPE_INTEGER"].includes(one.type));
  const { query } = place.value;
  const attribute = attributes.find((one) => one.name === query.get("attribute")) ?? numeric[0] ?? attributes[0];
  const span = /** @type {keyof typeof SPANS_S} */ (query.get("span") ?? "hour");
  // The span moves on in steps, so that equal requests have equal answers.
  const step = Math.max(5, SPANS_S[span] / 500);
  const end = Math.ceil(deviceNow(device) / 1000 / step) * step;
  const begin = end - SPANS_S[span];
  const time = (/** @type {number} */ seconds) => new Date(seconds * 1000).toISOString();
  const request = attribute && { name, attribute: attribute.name, beginTime: time(begin), endTime: time(end), pointsMax: 500 };
  const { data, error } = useRead("TwinService/GetTwinHistory", request ?? null, 5000);
  // What people did has the time of their clocks, which differ from those of simulated devices.
  const wallEnd = Math.ceil(Date.now() / 1000 / step) * step;
  const isSimulated = behindMs(device) > 0;
  const wall = isSimulated && request ? { ...request, beginTime: time(wallEnd - SPANS_S[span]), endTime: time(wallEnd), pointsMax: 1 } : null;
  const done = useRead("TwinService/GetTwinHistory", wall, 5000).data;
  const [last, setLast] = useState({ key: "", data: /** @type {any} */ (null), begin, end });
  const key = `${name} ${attribute?.name} ${span}`;
  useEffect(() => {
    if (data) setLast({ key, data, begin, end });
  }, [data]);
  if (!attribute) return null;
  const kept = last.key === key ? last : null;
  const points = kept?.data.points ?? [];
  const events = ((isSimulated ? done : kept?.data)?.events ?? []).slice(-EVENTS_SHOWN).reverse();
  return html`<section>
    <h2>${t().history}</h2>
    <div class="fields">
      <label>${t().attribute} <select onChange=${(/** @type {any} */ event) => refine({ attribute: event.target.value })}>
        ${attributes.map((one) => html`<option value=${one.name} selected=${one === attribute}>${titleOf(one)}</option>`)}
      </select></label>
      <span class="tabs" role="group" aria-label=${t().history}>${Object.keys(SPANS_S).map((one) => html`<button type="button" aria-pressed=${one === span} onClick=${() => refine({ span: one === "hour" ? "" : one })}>
        ${t().spans[/** @type {keyof typeof SPANS_S} */ (one)]}</button>`)}</span>
    </div>
    ${error && html`<p class="error" role="alert">${error.message}</p>`}
    ${kept?.data.warnings && html`<p class="error" role="status">${t().historyIncomplete} (${kept.data.warnings.join("; ")})</p>`}
    ${kept && points.length === 0 && html`<p class="empty">${t().noHistory}</p>`}
    ${points.length > 0 && isCharted(attribute) && html`<${Chart} points=${points} attribute=${kept?.data.attribute ?? attribute} from=${kept?.begin ?? begin} to=${kept?.end ?? end} label=${`${titleOf(attribute)}, ${t().spans[span]}`} />`}
    ${kept?.data.uncertainCount && html`<p><${Badge} state="warning">${t().uncertainValues(Number(kept.data.uncertainCount))}<//></p>`}
    ${points.length > 0 && !isCharted(attribute) && html`<ol class="events">${points.slice(-EVENTS_SHOWN).reverse().map((/** @type {any} */ point) => html`<li><time>${moment(Date.parse(point.time), deviceNow(device))}</time> ${translated(point.sentences) ?? shown(point.value, attribute)}</li>`)}</ol>`}
    ${events.length > 0 && html`<h3>${t().events}</h3>
      <ol class="events">${events.map((/** @type {any} */ event) => html`<li><time>${moment(Date.parse(event.time))}</time> ${eventText(event, attribute)}</li>`)}</ol>`}
  </section>`;
}

/** @param {{event: string, who?: string, value?: import("../../types.js").Value}} event @param {Attribute} attribute */
function eventText({ event, who = "", value }, attribute) {
  if (event === "retired") return t().retiredBefore;
  if (event === "command") return t().commanded(who, value?.text ?? "");
  return event === "released" ? t().released(who) : t().wants(who, shown(value, attribute));
}
