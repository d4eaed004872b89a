// The town's calendar: the country whose public holidays apply, the town's own days, and the holidays of the coming year.
import { mayEverywhere } from "../access.js";
import { change } from "../api.js";
import { Act, Heading, InlineForm, ReadStatus, useRead } from "../parts.js";
import { Card, Row } from "../parts/layout.js";
import { html, useId, useState } from "../vendor/preact.js";
import { locale, t } from "../words.js";

/** @typedef {{country?: string, days?: string[], upcomingDates?: string[], countries?: string[], entered?: boolean}} Calendar As `TownCalendar` in `town.proto`. */
/** @typedef {{calendar: Calendar, update: ((request: object) => Promise<void>) | null}} Props `update` is `null` if the user may only read. */

const EVERY_MS = 10_000;
/** It has every day that any year has. */
const LEAP_YEAR = 2028;

/** @param {string} code */
function countryTitle(code) {
  return new Intl.DisplayNames(locale(), { type: "region" }).of(code) ?? code;
}

/** @param {string} date Such as `2027-12-24`. @param {Intl.DateTimeFormatOptions} options */
function dateText(date, options) {
  return new Intl.DateTimeFormat(locale(), { ...options, timeZone: "UTC" }).format(Date.parse(date));
}

/** @param {string} entry Such as `12-24` or `2027-06-07..2027-06-11`. */
function entryText(entry) {
  const ends = entry.split("..");
  const isYearly = ends[0].length === "12-24".length;
  const endText = (/** @type {string} */ end) => (isYearly ? dateText(`${LEAP_YEAR}-${end}`, { day: "numeric", month: "long" }) : dateText(end, { dateStyle: "long" }));
  const days = ends.map(endText).join(" – ");
  return isYearly ? t("holidays-each-year", { days }) : days;
}

/** @param {Props} props */
function CountryChoice({ calendar: { country = "", countries = [] }, update }) {
  const [isOpen, setOpen] = useState(false);
  const id = useId();
  const choices = countries.map((code) => ({ code, title: countryTitle(code) })).sort((one, other) => one.title.localeCompare(other.title, locale()));
  const action = update && html`<button type="button" class="plain" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>${t("services-change")}</button>`;
  const form = isOpen && update && html`<${InlineForm} submit=${(/** @type {FormData} */ data) => update({ country: data.get("country") })} close=${() => setOpen(false)}>
    <label for=${id}>${t("holidays-country")}</label>
    <select id=${id} name="country">
      <option value="">${t("holidays-no-country")}</option>
      ${choices.map(({ code, title }) => html`<option key=${code} value=${code} defaultSelected=${code === country}>${title}</option>`)}
    </select>
  <//>`;
  return html`<${Card} title=${t("holidays-public")} isFlush>
    <ul><${Row} title=${country ? countryTitle(country) : t("holidays-no-country")} action=${action} children=${form} /></ul>
  <//>`;
}

/** @param {Props} props */
function OwnDays({ calendar: { days = [] }, update }) {
  const [isOpen, setOpen] = useState(false);
  const add = async (/** @type {FormData} */ data) => {
    const ends = [data.get("first"), data.get("last") || data.get("first")].map(String);
    await update?.({ addDays: [ends.map((date) => (data.has("yearly") ? date.slice("2027-".length) : date)).join("..")] });
  };
  const removal = (/** @type {string} */ entry) => update && html`<${Act} class="plain" label=${`${t("holidays-remove")}: ${entryText(entry)}`} work=${() => update({ removeDays: [entry] })}>${t("holidays-remove")}<//>`;
  const opener = update && html`<button type="button" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>${t("holidays-add")}</button>`;
  return html`<${Card} title=${t("holidays-own")} aside=${opener} isFlush>
    ${isOpen && html`<div class="padded"><${InlineForm} submit=${add} close=${() => setOpen(false)}>
      <label>${t("holidays-first")} <input type="date" name="first" required /></label>
      <label>${t("holidays-last")} <input type="date" name="last" /></label>
      <label><input type="checkbox" name="yearly" /> ${t("holidays-yearly")}</label>
    <//></div>`}
    ${days.length === 0 && html`<p class="padded quiet">${t("holidays-no-own")}</p>`}
    <ul>${days.map((entry) => html`<${Row} key=${entry} title=${entryText(entry)} action=${removal(entry)} />`)}</ul>
  <//>`;
}

export function HolidaysView() {
  const { data, error, again } = useRead("TownService/GetTownSettings", {}, EVERY_MS);
  const calendar = /** @type {Calendar | undefined} */ (data?.calendar);
  const save = async (/** @type {object} */ request) => {
    await change("TownService/UpdateCalendar", request);
    again();
  };
  const update = mayEverywhere("configure") ? save : null;
  return html`<section class="page holidays">
    <${Heading}>${t("holidays-title")}<//>
    <${ReadStatus} error=${error} isLoading=${!data} />
    ${calendar && html`<p class="quiet">${calendar.entered ? t("holidays-about") : t("holidays-empty")}</p>
      <${CountryChoice} calendar=${calendar} update=${update} />
      <${OwnDays} calendar=${calendar} update=${update} />`}
    ${calendar?.upcomingDates && html`<${Card} title=${t("holidays-upcoming")} isFlush>
      <ul>${calendar.upcomingDates.map((date) => html`<${Row} key=${date} title=${dateText(date, { dateStyle: "full" })} />`)}</ul>
    <//>`}
  </section>`;
}
