// A schedule in people's words.
import { formatTime } from "../../clock.js";
import { Badge, attributeOf, kinds } from "../../parts.js";
import { MINUTE_MS } from "../../parts/duration.js";
import { Icon } from "../../parts/icon.js";
import { KIND, districtOfSchedule } from "../../schedules.js";
import { Sentences } from "../../sentences.js";
import { TwinLink, useDevices } from "../../twins.js";
import { html } from "../../vendor/preact.js";
import { day, exactDuration, locale, shown, t, timeOfDay, titleOf } from "../../words.js";
import { HOLIDAYS, WEEKDAYS, delayMs, endsOf, isYearly, stopLimit, weekdaysOf, windowOf } from "./syntax.js";

/** @typedef {import("../../schedules.js").Stored} Stored @typedef {import("../../schedules.js").Preview} Preview */

export const DAY_MINUTES = 1440;
/** It has 29 February, and begins on a Monday. */
const MODEL_YEAR = 2024;
const DEVICES_SHOWN = 5;

const STATES = /** @type {const} */ ({
  SCHEDULE_STATE_UNSPECIFIED: { icon: "clock", tone: "quiet" },
  SCHEDULE_STATE_ON: { icon: "zap", tone: "good" },
  SCHEDULE_STATE_OFF: { icon: "circle-stop", tone: "quiet" },
  SCHEDULE_STATE_HANDED_BACK: { icon: "undo-2", tone: "warning" },
  SCHEDULE_STATE_PAUSED: { icon: "pause", tone: "quiet" },
});

/** @param {{stored: Stored}} props */
export function State({ stored }) {
  const state = /** @type {keyof typeof STATES} */ (stored.state ?? "SCHEDULE_STATE_UNSPECIFIED");
  const { icon, tone } = STATES[state];
  return html`<span class="standing"><${Icon} name=${icon} tone=${tone} />${t(`schedules-state-${state}`)}</span>`;
}

/** @param {{stored: Stored}} props */
export function Problem({ stored: { schedule, problem } }) {
  return html`<p><${Badge} state="warning">${t("schedules-problem")}<//>${" "}
    <${Sentences} text=${problem} kind=${KIND} district=${districtOfSchedule(schedule)} /></p>`;
}

/** Such as "On from Saturday 1 May, 08:00". @param {import("../../schedules.js").Switching} switching @param {Stored["schedule"]} schedule */
export function switchingText({ time, on }, { when }) {
  const ms = Date.parse(time);
  const moment = { day: day(ms), time: timeOfDay(ms) };
  if (!on) return t("schedules-next-off", moment);
  return when?.length ? t("schedules-next-on-if", moment) : t("schedules-next-on", moment);
}

/** Empty if nothing is due. @param {Stored} stored */
export function nextText({ nextSwitching, schedule }) {
  return nextSwitching ? switchingText(nextSwitching, schedule) : "";
}

/** A date without a time zone. @param {string} date such as `2027-05-01` @param {Intl.DateTimeFormatOptions} options */
export function dateText(date, options) {
  return formatTime(Date.parse(date), locale(), options, "UTC");
}

/** @param {string} date of each year, such as `05-01` @param {Intl.DateTimeFormatOptions} options */
export function yearlyText(date, options) {
  return dateText(`${MODEL_YEAR}-${date}`, options);
}

/** @param {string} weekday one of `WEEKDAYS` @param {"short" | "long"} length */
export function weekdayText(weekday, length) {
  return yearlyText(`01-0${WEEKDAYS.indexOf(weekday) + 1}`, { weekday: length });
}

/** @param {string[]} entries */
export function weekdaysText(entries) {
  const names = weekdaysOf(entries).map((weekday) => weekdayText(weekday, "short"));
  return [...names, ...(entries.includes(HOLIDAYS) ? [t("schedules-holidays")] : [])].join(", ");
}

/** An entry of `days` or `except`. @param {string} entry */
export function daysText(entry) {
  if (entry === HOLIDAYS) return t("schedules-holidays");
  const ends = [...new Set(endsOf(entry))];
  if (isYearly(entry)) return ends.map((end) => yearlyText(end, { day: "numeric", month: "long" })).join(" – ");
  return ends.map((end) => dateText(end, { dateStyle: "long" })).join(" – ");
}

/** Minutes after 00:00 on a clock of 24 hours, which ends with 24:00. @param {number} minutes */
export function clockText(minutes) {
  return formatTime(minutes * MINUTE_MS, locale(), { hour: "2-digit", minute: "2-digit", hourCycle: minutes === DAY_MINUTES ? "h24" : "h23" }, "UTC");
}

/** @param {import("./syntax.js").Moment} moment */
function momentText({ event, minutes }) {
  if (event === "clock") return clockText(minutes);
  const offset = { event: t(`schedules-event-${event}`), length: exactDuration(Math.abs(minutes) * MINUTE_MS) };
  if (minutes === 0) return offset.event;
  return minutes < 0 ? t("schedules-before-event", offset) : t("schedules-after-event", offset);
}

/** An entry of `hours`. @param {string} entry */
export function hoursText(entry) {
  const window = windowOf(entry);
  return window ? t("schedules-from-to", { begin: momentText(window.begin), end: momentText(window.end) }) : entry;
}

/** What happens to an attribute that has no value for "otherwise". @param {string} kind @param {string} name */
export function releaseText(kind, name) {
  const safe = kinds.value.get(kind)?.safeState?.[name];
  return safe ? t("schedules-released-to-safe", { value: shown(safe, attributeOf(kind, name)) }) : t("schedules-released");
}

/** A line for each attribute that a schedule sets. @param {Stored["schedule"]} schedule @param {"set" | "otherwise"} part */
export function valueTexts(schedule, part) {
  const { kind = "", set = {}, [part]: values = {} } = schedule;
  return Object.keys(set).sort().map((name) => {
    const attribute = attributeOf(kind, name);
    return `${titleOf(attribute ?? { name })}: ${values[name] ? shown(values[name], attribute) : releaseText(kind, name)}`;
  });
}

/** Such as "Water level: starts above 1.8 m and stops below 0.6 m." @param {import("../../schedules.js").Condition} condition @param {string} kind of the sensor */
function conditionText(condition, kind) {
  const { comparison, limit, limitAttribute, hysteresis, startDelay, stopDelay } = condition;
  const attribute = attributeOf(kind, condition.attribute);
  const isAbove = comparison === "COMPARISON_GREATER";
  const reading = titleOf(attribute ?? { name: condition.attribute });
  const start = limitAttribute ? titleOf(attributeOf(kind, limitAttribute) ?? { name: limitAttribute }) : shown(limit, attribute);
  const margin = hysteresis ? ` ${isAbove ? "−" : "+"} ${shown({ number: hysteresis }, attribute)}` : "";
  const limits = { reading, start, stop: limitAttribute ? start + margin : shown({ number: stopLimit(condition) }, attribute) };
  const withStop = isAbove ? t("schedules-while-above", limits) : t("schedules-while-below", limits);
  const withoutStop = isAbove ? t("schedules-only-above", { reading, start }) : t("schedules-only-below", { reading, start });
  const beyond = hysteresis ? withStop : withoutStop;
  return [
    comparison === "COMPARISON_EQUAL" ? t("schedules-while-equal", { reading, value: start }) : beyond,
    delayMs(startDelay) > 0 && t("schedules-starts-after", { length: exactDuration(delayMs(startDelay)) }),
    delayMs(stopDelay) > 0 && t("schedules-stops-after", { length: exactDuration(delayMs(stopDelay)) }),
    condition.reading && t("schedules-reading-now", { value: shown(condition.reading, attribute) }),
  ].filter(Boolean).join(" ");
}

/** Conditions that the cluster cannot read are shown as they are stored. @param {{preview: Preview}} props */
export function Conditions({ preview: { conditions, schedule } }) {
  const sensors = useDevices(conditions?.map(({ sensor }) => sensor) ?? []);
  if (!conditions) return schedule.when?.map((text) => html`<p><code>${text}</code></p>`);
  return conditions.map((condition) => {
    if (condition.text) return html`<p><code>${condition.text}</code></p>`;
    const device = sensors.get(condition.sensor);
    return html`<div><${TwinLink} name=${condition.sensor} device=${device} /><p>${device !== undefined && conditionText(condition, device?.kind ?? "")}</p></div>`;
  });
}

/** The first devices that a schedule selects. @param {{preview: Preview}} props */
export function Selected({ preview: { devices = [], deviceCount = 0 } }) {
  const names = devices.slice(0, DEVICES_SHOWN);
  const known = useDevices(names);
  return html`<ul class="selected-devices">
    ${names.map((name) => html`<li key=${name}><${TwinLink} name=${name} device=${known.get(name)} /></li>`)}
    ${deviceCount > names.length && html`<li>${t("more", { count: deviceCount - names.length })}</li>`}
    ${deviceCount === 0 && html`<li class="quiet">${t("no-devices")}</li>`}
  </ul>`;
}
