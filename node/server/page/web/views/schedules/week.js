// Seven days of a schedule as a picture, with the same times in words. The cluster calculates them: see `PreviewSchedule`.
import { tick } from "../../city.js";
import { dayOf, toWall } from "../../clock.js";
import { useRead } from "../../parts.js";
import { DAY_MS, MINUTE_MS } from "../../parts/duration.js";
import { Icon } from "../../parts/icon.js";
import { html, useRef, useState } from "../../vendor/preact.js";
import { t, timeOfDay } from "../../words.js";
import { twoDigits } from "./syntax.js";
import { DAY_MINUTES, clockText, dateText, switchingText } from "./wording.js";

/** @typedef {import("../../schedules.js").Preview} Preview @typedef {import("../../schedules.js").Day} Day @typedef {import("../../schedules.js").Span} Span */

/** A preview reads each selected device, so one of many devices is repeated less often. */
const FEW_DEVICES = 200;
const FEW_EVERY_MS = 3000;
const MANY_EVERY_MS = 30_000;
const MARKED_HOURS = [0, 6, 12, 18, 24];

/** Empty for other texts, such as a date whose year is still being typed. @param {string | null} text */
export function validDate(text) {
  return text && /^2\d{3}-\d\d-\d\d$/.test(text) && !Number.isNaN(Date.parse(text)) ? text : "";
}

/** The last answer stays while the next is read. @param {{name?: string, schedule?: object, firstDay: string}} request */
export function usePreview(request) {
  const latest = useRef(/** @type {Preview | null} */ (null));
  const everyMs = (latest.current?.deviceCount ?? 0) <= FEW_DEVICES ? FEW_EVERY_MS : MANY_EVERY_MS;
  const { data, error, again } = useRead("ScheduleService/PreviewSchedule", request, everyMs);
  if (data) latest.current = data;
  return { preview: latest.current, error, again };
}

/** @param {number} minutes */
const share = (minutes) => `${(minutes / DAY_MINUTES) * 100}%`;

/** @param {Span} span */
const extent = ({ beginMinute = 0, endMinute = 0 }) => ({ left: share(beginMinute), width: share(Math.max(endMinute - beginMinute, 0)) });

/** @param {Span} span */
function spanText({ beginMinute = 0, endMinute = 0 }) {
  return endMinute - beginMinute === DAY_MINUTES ? t("schedules-all-day") : `${clockText(beginMinute)}–${clockText(endMinute)}`;
}

/** @param {Day} day */
function sunText({ sunriseTime, sunsetTime }) {
  const rise = sunriseTime && t("schedules-sunrise-at", { time: timeOfDay(Date.parse(sunriseTime)) });
  const set = sunsetTime && t("schedules-sunset-at", { time: timeOfDay(Date.parse(sunsetTime)) });
  return [rise, set].filter(Boolean).join(" ");
}

/** @param {{day: Day, hasSun: boolean, isConditional: boolean}} props */
function DayRow({ day, hasSun, isConditional }) {
  void tick.value;
  const { date, holiday, daylight = [], windows = [] } = day;
  const isToday = date === dayOf(Date.now());
  const nowMinutes = Math.floor((toWall(Date.now()) % DAY_MS) / MINUTE_MS);
  const times = windows.map(spanText).join(", ");
  const text = times && isConditional ? t("schedules-times-if", { times }) : times;
  return html`<li aria-current=${isToday ? "date" : undefined}>
    <div class="week-date">${dateText(date, { weekday: "short", day: "numeric", month: "short" })}${holiday && html` <span class="week-holiday">${t("schedules-holiday")}</span>`}</div>
    <div class=${hasSun ? "week-track week-night" : "week-track"} aria-hidden="true" title=${sunText(day)}>
      ${daylight.map((span) => html`<span class="week-day" style=${extent(span)}></span>`)}
      ${windows.map((span) => html`<span class="week-on" style=${extent(span)}></span>`)}
      ${isToday && html`<span class="week-now" style=${{ left: share(nowMinutes) }}></span>`}
    </div>
    <div class="week-times">${text || html`<span class="quiet">${t("schedules-state-SCHEDULE_STATE_OFF")}</span>`}</div>
    <span class="unseen">${sunText(day)}</span>
  </li>`;
}

/** @typedef {{firstDay: string, onMove: (firstDay: string) => void}} Position An empty `firstDay` is today. */

/** @param {Position} props */
function Steps({ firstDay, onMove }) {
  const [typed, setTyped] = useState(/** @type {string | null} */ (null));
  const date = firstDay || dayOf(Date.now());
  const step = (/** @type {number} */ days) => () => onMove(new Date(Date.parse(date) + days * DAY_MS).toJSON().slice(0, 10));
  const type = (/** @type {any} */ { target }) => {
    setTyped(validDate(target.value) ? null : target.value);
    if (validDate(target.value)) onMove(target.value);
  };
  return html`<div class="actions">
    <button type="button" aria-label=${t("schedules-previous-week")} onClick=${step(-7)}><${Icon} name="chevron-left" /></button>
    <input type="date" aria-label=${t("schedules-first-day")} value=${typed ?? date} onInput=${type} onBlur=${() => setTyped(null)} />
    <button type="button" aria-label=${t("schedules-next-week")} onClick=${step(7)}><${Icon} name="chevron-right" /></button>
    <button type="button" class="plain" onClick=${() => onMove("")}>${t("schedules-today")}</button>
  </div>`;
}

/** @param {Position & {preview: Preview}} props While its days or hours have an error, the last days stay, without windows. */
export function Week({ preview, firstDay, onMove }) {
  const { schedule, laterSwitching } = preview;
  const complete = useRef(preview);
  if (preview.days) complete.current = preview;
  const { days = [] } = complete.current;
  // No daylight is either the polar night, or no place is known.
  const hasSun = Boolean(complete.current.schedule.at) || days.some(({ daylight }) => daylight);
  const isConditional = Boolean(schedule.when);
  const isIdle = preview.days?.every(({ windows }) => !windows);
  const key = (/** @type {string} */ look, /** @type {string} */ title) => html`<span><span class=${look}></span>${title}</span>`;
  return html`<div class=${isConditional ? "week week-conditional" : "week"}>
    <${Steps} firstDay=${firstDay} onMove=${onMove} />
    <div class=${preview.days ? "" : "week-unknown"}>
      <div class="week-hours" aria-hidden="true"><div>${MARKED_HOURS.map((hour) => html`<span>${twoDigits(hour)}</span>`)}</div></div>
      <ol aria-label=${t("schedules-week")}>${days.map((day) => html`<${DayRow} key=${day.date} day=${day} hasSun=${hasSun} isConditional=${isConditional} />`)}</ol>
    </div>
    <p class="week-legend" aria-hidden="true">
      ${key("week-on", isConditional ? t("schedules-on-if") : t("schedules-state-SCHEDULE_STATE_ON"))}
      ${hasSun && key("week-night", t("schedules-night"))}
      ${key("week-now", t("device-now"))}
    </p>
    ${!preview.days && html`<p class="quiet">${t("schedules-times-incomplete")}</p>`}
    ${isIdle && laterSwitching && html`<p class="facts">${switchingText(laterSwitching, schedule)}
      <button type="button" onClick=${() => onMove(dayOf(Date.parse(laterSwitching.time)))}>${t("schedules-show-week")}</button></p>`}
  </div>`;
}
