// The history of one attribute of a twin, and what people and services did to it meanwhile.
import { Chart, isCharted, isUse } from "../../chart.js";
import { behindMs, deviceNow } from "../../city.js";
import { dayOf } from "../../clock.js";
import { holderTitle } from "../../holders.js";
import { Act, Badge, Detail, ReadStatus, isService, useRead, withCode } from "../../parts.js";
import { Chips } from "../../parts/choices.js";
import { DAY_MS } from "../../parts/duration.js";
import { Icon } from "../../parts/icon.js";
import { Card } from "../../parts/layout.js";
import { place, refine } from "../../place.js";
import { Sentences, reasonText } from "../../sentences.js";
import { districtOf } from "../../town.js";
import { html, useEffect, useMemo, useState } from "../../vendor/preact.js";
import { datedMoment, moment, optionalText, short, shown as written, t, titleOf, titled } from "../../words.js";
import { downloadHistory, summaryNotes } from "./download.js";
import { POINTS_MAX, periodOf, timesOf, withRecentPeriod } from "./period.js";
import { ageOf, isComparable, valuesOf } from "./twin.js";

/**
 * @typedef {import("./twin.js").Shown} Shown
 * @typedef {import("./period.js").Period} Period @typedef {import("../../chart.js").Point} Point
 * @typedef {{time: string, event: string, who?: string, value?: Value}} Event
 * @typedef {{beginTime: string, endTime: string}} ErasedSpan
 */

const LINES_MAX = 50;
const EVERY_MS = 5000;
/** The gap of an erasure reaches from the reading before it to the one after it. Most meters are read at least daily. */
const ERASURE_MARGIN_MS = DAY_MS;

/** @param {Event} event @param {Shown} shown @param {Attribute} attribute */
function eventText({ event, who, value }, { kind }, attribute) {
  if (event === "retired") return t("device-retired-before");
  if (event === "released") return t("device-given-back-by", { who: holderTitle(who) });
  if (event !== "command") return t("device-set-to-by", { value: written(value, attribute), who: holderTitle(who) });
  const [name, ...given] = (value?.text ?? "").split(" ");
  const command = kind.commands?.find((one) => one.name === name);
  const values = given.map((part) => {
    const [argumentName, text = part] = part.split("=");
    return written(Number.isNaN(Number(text)) ? { text } : { number: Number(text) }, command?.arguments?.find((one) => one.name === argumentName));
  });
  return t("device-sent-by", { command: [titleOf(command ?? { name }), ...values].join(" "), who: holderTitle(who) });
}

/** The newest of some things that happened. @param {{items: {time: string}[], text: (item: any) => unknown, nowMs?: number, label: string}} props */
function Lines({ items, text, nowMs, label }) {
  return html`<div class="lines" tabindex="0" role="group" aria-label=${label}>
    <ol class="events">${items.slice(-LINES_MAX).reverse().map((item) => html`<li><time>${moment(Date.parse(item.time), nowMs)}</time> <span>${text(item)}</span></li>`)}</ol>
    ${items.length > LINES_MAX && html`<p class="small quiet">${t("device-only-newest", { count: LINES_MAX })}</p>`}
  </div>`;
}

/** A mark of a later release is shown by its name. @param {string} mark */
export function markText(mark) {
  return optionalText(`device-mark-${mark.replaceAll("_", "-")}`) ?? mark;
}

/** The time that a mark of a point is about. A gap ends where stated use begins. @param {Point} point @param {string} mark */
function spanOfMark({ beginTime, endTime, statedUse }, mark) {
  const gapEndTime = mark === "missing" ? statedUse?.beginTime : undefined;
  return { beginMs: Date.parse(beginTime ?? ""), endMs: Date.parse(gapEndTime ?? endTime ?? "") };
}

/** Whether an erasure explains a gap in the readings. @param {{beginMs: number, endMs: number}} gap @param {ErasedSpan} erased */
function isGapOf(gap, erased) {
  const beginMs = Date.parse(erased.beginTime);
  const endMs = Date.parse(erased.endTime);
  const overlaps = gap.beginMs <= endMs && beginMs <= gap.endMs;
  return overlaps && beginMs - gap.beginMs <= ERASURE_MARGIN_MS && gap.endMs - endMs <= ERASURE_MARGIN_MS;
}

/**
 * What a counter did besides plain counting, from the first such time to the last. An erased span has a note of its own.
 * @param {{points: Point[], erased: ErasedSpan[]}} props
 */
function CounterMarks({ points, erased }) {
  const names = [...new Set(points.flatMap(({ marks = [] }) => marks))];
  return names.map((name) => {
    const marked = points.filter(({ marks }) => marks?.includes(name)).map((point) => spanOfMark(point, name));
    const spans = name === "missing" ? marked.filter((gap) => !erased.some((span) => isGapOf(gap, span))) : marked;
    if (spans.length === 0) return null;
    const times = [spans[0].beginMs, spans[spans.length - 1].endMs].map((ms) => moment(ms));
    return html`<p key=${name}><${Badge} state="warning">${times.join(" – ")}<//> ${markText(name)}</p>`;
  });
}

/** The API lets an erasure of all earlier readings begin in the year 2000. @param {ErasedSpan} span */
export function erasedText({ beginTime, endTime }) {
  const until = datedMoment(Date.parse(endTime));
  return beginTime < "2000-01-02" ? t("device-history-erased-before", { until }) : t("device-history-erased", { from: datedMoment(Date.parse(beginTime)), until });
}

/** Why a period has no points. @param {{firstTime?: string, retentionDays?: string, hoursUntilTime?: string, sumsUntilTime?: string}} history @param {Period} period @param {Shown} shown */
function absenceText({ firstTime, retentionDays, hoursUntilTime, sumsUntilTime }, { beginMs }, { kind, twin }) {
  const expiredMs = retentionDays ? Date.now() - Number(retentionDays) * DAY_MS : -Infinity;
  const keptFromMs = Math.max(firstTime ? Date.parse(firstTime) : -Infinity, expiredMs);
  if (hoursUntilTime || sumsUntilTime || beginMs >= Date.now() - DAY_MS) return t("device-no-history");
  const text = beginMs >= keptFromMs ? t("device-no-history") : t("device-history-not-kept", { time: datedMoment(keptFromMs) });
  const isPersonal = kind.about === "people" && !twin.device.labels?.not_personal;
  return isPersonal ? html`<span>${text} ${withCode(t("device-history-select-summaries"))}</span>` : text;
}

/** @param {{shown: Shown, attribute: Attribute, period: Period, query: URLSearchParams}} props `query` names the period. */
function Course({ shown, attribute, period, query }) {
  const { twin, device } = shown;
  const request = { name: twin.device.name, attribute: attribute.name, ...timesOf(period), pointsMax: POINTS_MAX };
  const { data, error } = useRead("TwinService/GetTwinHistory", request, EVERY_MS);
  // What people did has the time of their clocks, which differ from those of simulated devices.
  const wallPeriod = behindMs(device) > 0 ? periodOf(query, Date.now()) : null;
  const wall = useRead("TwinService/GetTwinHistory", wallPeriod && { ...request, ...timesOf(wallPeriod), pointsMax: 1 }, EVERY_MS);
  // The last answer stays while a span moves on.
  const [kept, keep] = useState({ data: /** @type {any} */ (null), period });
  useEffect(() => {
    if (data) keep({ data, period });
  }, [data]);
  const allPoints = /** @type {Point[]} */ (kept.data?.points ?? []);
  // One value such as -999 would flatten the line.
  const points = useMemo(() => allPoints.filter((point) => !point.outOfRange), [kept.data]);
  const outOfRange = allPoints.length - points.length;
  const isInPeriod = (/** @type {ErasedSpan} */ span) => Date.parse(span.beginTime) < kept.period.endMs && kept.period.beginMs < Date.parse(span.endTime);
  const erased = /** @type {ErasedSpan[]} */ (kept.data?.erasedSpans ?? []).filter(isInPeriod);
  const events = /** @type {Event[]} */ ((wallPeriod ? wall.data : kept.data)?.events ?? []);
  const label = `${titleOf(attribute)}, ${moment(period.beginMs)} – ${moment(period.endMs)}`;
  const isSaid = isService(shown.kind.name) && attribute.type === "VALUE_TYPE_TEXT";
  const pointText = (/** @type {Point} */ { sentences, value }) => {
    if (isSaid && !sentences) return html`<${Sentences} text=${value?.text ?? ""} kind=${shown.kind.name} district=${districtOf(shown.twin.device)} />`;
    return reasonText(shown.kind.name, { value, sentences }) ?? written(value, attribute);
  };
  return html`
    <${ReadStatus} error=${error} />
    ${kept.data?.warnings && html`<p class="error" role="status">${t("device-history-incomplete")} <${Detail} text=${kept.data.warnings.join("; ")} /></p>`}
    ${allPoints.length === 0 && erased.length === 0 && !kept.data?.cutUntilTime && html`<p class="no-history quiet">${kept.data ? absenceText(kept.data, kept.period, shown) : !error && t("loading")}</p>`}
    ${points.length > 0 && (isCharted(attribute)
      ? html`<${Chart} points=${points} attribute=${kept.data.attribute ?? attribute} staleAfterS=${kept.data.staleAfterS} from=${kept.period.beginMs / 1000} to=${kept.period.endMs / 1000} label=${label} />`
      : html`<${Lines} items=${points} text=${pointText} nowMs=${deviceNow(device)} label=${label} />`)}
    ${[...erased.map(erasedText), ...summaryNotes(kept.data ?? {})].map((note) => html`<p class="quiet">${note}</p>`)}
    ${kept.data?.uncertainCount && html`<p><${Badge} state="warning">${t("device-uncertain-values", { count: Number(kept.data.uncertainCount) })}<//></p>`}
    <${CounterMarks} points=${points} erased=${erased} />
    ${outOfRange > 0 && html`<p><${Badge} state="warning">${t("device-values-out-of-range", { count: outOfRange })}<//></p>`}
    ${events.length > 0 && html`<details><summary>${t("device-events")}</summary>
      <${Lines} items=${events} text=${(/** @type {Event} */ event) => eventText(event, shown, attribute)} label=${t("device-events")} />
    </details>`}`;
}

/** A field that keeps a half-typed date while the page is drawn again. @param {{label: string, day: string, onChoose: (day: string) => void}} props */
export function DayField({ label, day, onChoose }) {
  const [text, setText] = useState(day);
  useEffect(() => setText(day), [day]);
  const type = (/** @type {any} */ event) => {
    setText(event.target.value);
    // While a year is typed, it is 0002, 0020 and 0202.
    if (event.target.value >= "1970") onChoose(event.target.value);
  };
  return html`<label>${label} <input type="date" value=${text} onInput=${type} /></label>`;
}

/** What a history opens with: a chart if possible. Of a list, it would only show the length. @param {Shown} shown @param {Attribute[]} attributes */
function firstShown({ twin }, attributes) {
  const single = attributes.filter((one) => one.type !== "VALUE_TYPE_LIST");
  const reported = single.filter((one) => valuesOf(twin, one).reported);
  const charted = reported.filter(isCharted);
  // Imported readings are not in the twin, and most are of a counter.
  const imported = single.find(isUse) ?? single.find(isComparable);
  return charted.find((one) => one.unit) ?? charted[0] ?? reported[0] ?? imported ?? single[0] ?? attributes[0];
}

/** @param {{device: Device, attribute: Attribute}} props */
function CompareLink({ device, attribute }) {
  const href = `/compare/${short(device.name)}?attribute=${attribute.name}`;
  return html`<p><a class="button" href=${href}><${Icon} name="chart-line" />${t("compare-title")}</a></p>`;
}

/** @param {{shown: Shown, attributes: Attribute[]}} props */
export function History({ shown, attributes }) {
  const attribute = attributes.find((one) => one.name === place.value.query.get("attribute")) ?? firstShown(shown, attributes);
  const nowMs = deviceNow(shown.device);
  // The readings of meters often come days later, and so do the results that follow from them.
  const mayBeLate = attribute.summary === "counter" || Boolean(attribute.formula ?? shown.twin.reporting?.delayS);
  const query = mayBeLate ? withRecentPeriod(place.value.query, ageOf(shown, attribute).ms, nowMs) : place.value.query;
  const period = periodOf(query, nowMs);
  const from = period ? dayOf(period.beginMs) : (query.get("from") ?? "");
  const to = period ? dayOf(period.endMs - 1) : (query.get("to") ?? "");
  const spans = titled("device-span", ["hour", "night", "day", "week", "month"]);
  const download = period && html`<${Act} work=${() => downloadHistory(shown.twin.device, attribute, period)}><${Icon} name="download" />${t("device-download")}<//>`;
  return html`<${Card} title=${t("device-history")}>
    <div class="history">
      <${Chips} label=${t("device-period")} choices=${spans} chosen=${period?.span} onChoose=${(/** @type {string} */ span) => refine({ span, from: "", to: "" })} />
      <div class="fields">
        <label>${t("device-shown-value")} <select onChange=${(/** @type {any} */ event) => refine({ attribute: event.target.value })}>
          ${attributes.map((one) => html`<option value=${one.name} selected=${one === attribute}>${titleOf(one)}</option>`)}
        </select></label>
        <${DayField} label=${t("device-from")} day=${from} onChoose=${(/** @type {string} */ day) => refine({ span: "", from: day, to })} />
        <${DayField} label=${t("device-to")} day=${to} onChoose=${(/** @type {string} */ day) => refine({ span: "", from, to: day })} />
        ${download}
      </div>
      ${period
        ? html`<${Course} key=${`${attribute.name} ${period.span || from + to}`} shown=${shown} attribute=${attribute} period=${period} query=${query} />`
        : html`<p class="error" role="alert">${t("device-wrong-days")}</p>`}
    </div>
    ${isComparable(attribute) && html`<${CompareLink} device=${shown.twin.device} attribute=${attribute} />`}
  <//>`;
}
