// The fields of a schedule's hours, weekdays, season and exceptions.
import { InputError } from "../../parse.js";
import { Chips } from "../../parts/choices.js";
import { html } from "../../vendor/preact.js";
import { locale, t, titled } from "../../words.js";
import { Entries, TextEditor, entryOf, useTyped } from "./entries.js";
import { HOLIDAYS, SUN_EVENTS, WEEKDAYS, encodeMoment, endsOf, isYearly, twoDigits, weekdaysOf, windowOf } from "./syntax.js";
import { DAY_MINUTES, clockText, weekdayText, yearlyText } from "./wording.js";

/** @typedef {import("./entries.js").EditorProps<string, string>} EditorProps @typedef {import("./syntax.js").Moment} Moment */

const OFFSET_MINUTES_MAX = 360;
const MONTH_DAYS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** Minutes after 00:00 of `8`, `8:00`, `08.00` or `0800`. @param {string} typed @throws {InputError} */
function parseClock(typed) {
  const [, hour, minute = "0"] = /^(\d\d?)[:., ]?([0-5]\d)?$/.exec(typed) ?? [];
  const minutes = Number(hour) * 60 + Number(minute);
  if (!(minutes <= DAY_MINUTES)) throw new InputError(t("schedules-not-clock", { typed }));
  return minutes;
}

/** @param {string} event @param {string} clock @param {string} offset @param {string} sign @throws {InputError} */
function typedMoment(event, clock, offset, sign) {
  const sunEvent = SUN_EVENTS.find((one) => one === event);
  if (!sunEvent) return clock.trim() && encodeMoment({ event: "clock", minutes: parseClock(clock.trim()) });
  if (!/^\d*$/.test(offset.trim())) throw new InputError(t("schedules-not-offset", { typed: offset, limit: OFFSET_MINUTES_MAX }));
  if (Number(offset) > OFFSET_MINUTES_MAX) throw new InputError(t("forms-at-most", { label: t("schedules-offset"), limit: OFFSET_MINUTES_MAX }));
  return encodeMoment({ event: sunEvent, minutes: sign === "-" ? -Number(offset) : Number(offset) });
}

/** @param {"begin" | "end"} end @param {Moment} [moment] @returns {Record<string, string>} */
function momentFields(end, moment) {
  const offset = moment && moment.event !== "clock" ? moment.minutes : 0;
  return {
    [end]: moment?.event ?? "clock",
    [`${end}Clock`]: moment?.event === "clock" ? clockText(moment.minutes) : "",
    [`${end}Offset`]: String(Math.abs(offset)),
    [`${end}Sign`]: offset > 0 ? "+" : "-",
  };
}

/** @param {Record<string, string>} typed */
function typedWindow(typed) {
  const ends = ["begin", "end"].map((end) => typedMoment(typed[end], typed[`${end}Clock`], typed[`${end}Offset`], typed[`${end}Sign`]));
  return ends.every(Boolean) ? ends.join("..") : undefined;
}

/** @param {EditorProps} props */
function WindowEditor({ initial = "", onEdit }) {
  const window = windowOf(initial);
  const { typed, field } = useTyped({ ...momentFields("begin", window?.begin), ...momentFields("end", window?.end) }, typedWindow, onEdit);
  const events = titled("schedules-event", ["clock", ...SUN_EVENTS]);
  const moment = (/** @type {string} */ end, /** @type {string} */ label) => html`<fieldset class="joined">
    <legend>${label}</legend>
    <select aria-label=${t("schedules-clock-or-sun")} ...${field(end)}>${events.map(({ id, title }) => html`<option value=${id}>${title}</option>`)}</select>
    ${typed[end] === "clock"
      ? html`<input key="clock" aria-label=${t("device-time")} size="5" inputmode="decimal" placeholder=${t("schedules-clock-hint")} ...${field(`${end}Clock`)} />`
      : html`<input key="offset" aria-label=${t("schedules-offset")} size="2" inputmode="numeric" ...${field(`${end}Offset`)} />
        <select aria-label=${t("schedules-before-or-after")} ...${field(`${end}Sign`)}>
          <option value="-">${t("schedules-minutes-before")}</option>
          <option value="+">${t("schedules-minutes-after")}</option>
        </select>`}
  </fieldset>`;
  return [moment("begin", t("device-from")), moment("end", t("device-to"))];
}

/** An entry of `days` from its first and last day. @param {string} first @param {string} last may be empty */
function range(first, last) {
  return last && last !== first ? `${first}..${last}` : first;
}

/** A month without a day counts whole. @param {{firstMonth: string, firstDay: string, lastMonth: string, lastDay: string}} typed */
function typedYearly({ firstMonth, firstDay, lastMonth, lastDay }) {
  if (!firstMonth || (lastDay && !lastMonth)) return undefined;
  if (firstDay && !lastMonth) return `${firstMonth}-${firstDay}`;
  const month = lastMonth || firstMonth;
  return range(`${firstMonth}-${firstDay || "01"}`, `${month}-${lastDay || MONTH_DAYS[Number(month) - 1]}`);
}

/** @param {EditorProps} props */
function YearlyEditor({ initial = "", onEdit }) {
  const [firstMonth = "", firstDay = "", lastMonth = "", lastDay = ""] = initial.split(/-|\.\./);
  const { field } = useTyped({ firstMonth, firstDay, lastMonth, lastDay }, typedYearly, onEdit);
  const upTo = (/** @type {number} */ length) => Array.from({ length }, (_, index) => twoDigits(index + 1));
  const day = (/** @type {"first" | "last"} */ end, /** @type {string} */ label) => html`<fieldset class="joined">
    <legend>${label}</legend>
    <select aria-label=${t("schedules-day")} ...${field(`${end}Day`)}>
      <option value="">–</option>${upTo(31).map((one) => html`<option value=${one}>${Number(one)}</option>`)}
    </select>
    <select aria-label=${t("schedules-month")} ...${field(`${end}Month`)}>
      <option value="">–</option>${upTo(12).map((one) => html`<option value=${one}>${yearlyText(`${one}-01`, { month: "long" })}</option>`)}
    </select>
  </fieldset>`;
  return [day("first", t("schedules-each-year-from")), day("last", t("schedules-last-day-or-month"))];
}

/** @param {EditorProps} props */
function DatesEditor({ initial = "", onEdit }) {
  const [first, last] = endsOf(initial);
  const { field } = useTyped({ first, last: last === first ? "" : last }, (typed) => (typed.first ? range(typed.first, typed.last) : undefined), onEdit);
  return html`<label>${t("schedules-once-from")} <input type="date" ...${field("first")} /></label>
    <label>${t("schedules-last-day")} <input type="date" ...${field("last")} /></label>`;
}

function HolidaysEditor() {
  return html`<p>${t("schedules-holidays")}</p>`;
}

/** @param {string} text of `hours` */
export function hoursEntry(text) {
  return entryOf(windowOf(text) ? WindowEditor : TextEditor, text);
}

/** @param {string} text of `days` or `except` */
export function daysEntry(text) {
  if (text === HOLIDAYS) return entryOf(HolidaysEditor, text);
  return entryOf(isYearly(text) ? YearlyEditor : DatesEditor, text);
}

/** @param {import("./draft.js").SectionProps} props */
function WeekdayFields({ draft: { weekdays }, write, errorsAt }) {
  const chosen = [...weekdaysOf(weekdays), ...weekdays.filter((one) => one === HOLIDAYS)];
  const choices = [...WEEKDAYS.map((id) => ({ id, title: weekdayText(id, "short") })), { id: HOLIDAYS, title: t("schedules-holidays") }];
  const toggle = (/** @type {string} */ id) => {
    const next = choices.map((choice) => choice.id).filter((one) => chosen.includes(one) !== (one === id));
    // An empty list stands for all days.
    if (next.length > 0) write({ weekdays: WEEKDAYS.every((one) => next.includes(one)) ? [] : next });
  };
  return html`<fieldset class="entries">
    <legend>${t("schedules-weekdays")}</legend>
    <${Chips} label=${t("schedules-weekdays")} choices=${weekdays.length > 0 ? choices : choices.slice(0, -1)} chosen=${chosen} onChoose=${toggle} />
    ${errorsAt("weekdays")}
  </fieldset>`;
}

/** @param {{value: string, preview: import("../../schedules.js").Preview | null, onChange: (country: string) => void}} props */
function CountryField({ value, preview, onChange }) {
  const names = new Intl.DisplayNames(locale(), { type: "region" });
  const countries = (preview?.countries ?? []).map((code) => ({ code, title: names.of(code) ?? code }));
  countries.sort((one, other) => one.title.localeCompare(other.title, locale()));
  const chosen = value || preview?.schedule.country || "";
  return html`<label class="field">${t("schedules-country")} <select value=${chosen} onInput=${(/** @type {any} */ event) => onChange(event.target.value)}>
    <option value="">${t("schedules-town-calendar")}</option>
    ${countries.map(({ code, title }) => html`<option key=${code} value=${code}>${title}</option>`)}
  </select></label>`;
}

/** @param {import("./draft.js").SectionProps} props */
export function TimeFields(props) {
  const { draft, write, errorsAt, preview } = props;
  const list = (/** @type {"hours" | "days" | "except"} */ field) => ({ field, entries: draft[field], errorsAt, onChange: (/** @type {unknown} */ entries) => write({ [field]: entries }) });
  const hasHolidays = (/** @type {typeof draft.days} */ entries) => entries.some(({ value }) => value === HOLIDAYS);
  const dayAdditions = [
    { title: t("schedules-add-yearly"), make: () => entryOf(YearlyEditor) },
    { title: t("schedules-add-dates"), make: () => entryOf(DatesEditor) },
  ];
  const holidays = hasHolidays(draft.except) ? [] : [{ title: t("schedules-holidays"), make: () => daysEntry(HOLIDAYS) }];
  const usesHolidays = hasHolidays([...draft.days, ...draft.except]) || draft.weekdays.includes(HOLIDAYS);
  const usesSun = draft.hours.some(({ value }) => SUN_EVENTS.some((event) => value?.includes(event)));
  const { latitude, longitude } = preview?.schedule.at ?? {};
  return html`
    <${Entries} ...${list("hours")} label=${t("schedules-hours")} empty=${t("schedules-all-day")} additions=${[{ title: t("schedules-add-hours"), make: () => entryOf(WindowEditor) }]} />
    <div>
      ${(usesSun || draft.at) && html`<label class="field">${t("schedules-place")} <input autocomplete="off" value=${draft.at}
        placeholder=${latitude === undefined ? t("add-position-hint") : `${latitude}, ${longitude ?? 0}`} onInput=${(/** @type {any} */ event) => write({ at: event.target.value })} /></label>`}
      ${errorsAt("at")}
    </div>
    <${WeekdayFields} ...${props} />
    <${Entries} ...${list("days")} label=${t("schedules-season")} empty=${t("schedules-all-year")} additions=${dayAdditions} />
    <${Entries} ...${list("except")} label=${t("schedules-except")} additions=${[...dayAdditions, ...holidays]} />
    <div>
      ${usesHolidays && html`<${CountryField} value=${draft.country} preview=${preview} onChange=${(/** @type {string} */ country) => write({ country })} />`}
      ${errorsAt("country")}
    </div>`;
}
