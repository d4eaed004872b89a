// What the form holds, and the schedule that it stands for.
import { editable } from "../../parse.js";
import { asId } from "../../parts/district.js";
import { CITY, districtOfSchedule, namedDevices } from "../../schedules.js";
import { short, t } from "../../words.js";
import { pointOf } from "../add.js";
import { conditionEntry } from "./condition.js";
import { labelEntries, labelsOf } from "./devices.js";
import { attempt } from "./entries.js";
import { daysEntry, hoursEntry } from "./times.js";
import { initialValues } from "./values.js";

/** @template T @typedef {import("./entries.js").Entry<T>} Entry */
/**
 * @typedef {import("../../schedules.js").Schedule} Schedule @typedef {import("../../schedules.js").Preview} Preview
 * @typedef {{
 *   name: string, title: string, kind: string, choice: "named" | "all", district: string, devices: string[], labels: Entry<Record<string, string>>[],
 *   values: import("./values.js").Values, hours: Entry<string>[], at: string, weekdays: string[], days: Entry<string>[], except: Entry<string>[],
 *   country: string, when: Entry<string>[],
 * }} Draft `name` is empty for a new schedule. `devices` are `{district}/{device}`.
 * @typedef {{
 *   draft: Draft, write: (change: Partial<Draft> | ((draft: Draft) => Partial<Draft>)) => void, errorsAt: import("./entries.js").ErrorsAt,
 *   preview: Preview | null,
 * }} SectionProps
 * @typedef {{field: string, text: string, isMissing: boolean}} Mistake `isMissing`: the field is empty.
 */

const ID_LENGTH_MAX = 54;

/** @param {Schedule} schedule @param {Preview["conditions"]} [conditions] @returns {Draft} */
export function draftOf(schedule, conditions = []) {
  const { name, title = "", kind = "", labels, set = {}, otherwise = {}, hours = [], at, weekdays = [], days = [], except = [], country = "", when = [] } = schedule;
  const values = Object.entries(set).map(([attribute, value]) => [attribute, { set: { value }, otherwise: otherwise[attribute] && { value: otherwise[attribute] } }]);
  return {
    name,
    title,
    kind,
    choice: schedule.devices ? "named" : "all",
    district: districtOfSchedule(schedule),
    devices: namedDevices(schedule),
    labels: labelEntries(labels),
    values: Object.fromEntries(values),
    hours: hours.map(hoursEntry),
    at: at ? editable({ point: at }) : "",
    weekdays,
    days: days.map(daysEntry),
    except: except.map(daysEntry),
    country,
    when: when.map((text, index) => conditionEntry(text, conditions[index])),
  };
}

/** @param {Device} [device] @returns {Draft} */
export function newDraft(device) {
  /** @type {Draft} */
  const empty = { ...draftOf({ name: "" }), choice: "named", district: CITY };
  return device ? { ...empty, kind: device.kind, values: initialValues(device.kind), devices: [short(device.name)] } : empty;
}

/** A new schedule belongs to the district of its devices, and to the city if they are in several. @param {Draft} draft */
function districtOf({ name, choice, district, devices }) {
  if (name || choice === "all") return district;
  const districts = new Set(devices.map((device) => device.split("/")[0]));
  return districts.size === 1 ? [...districts][0] : CITY;
}

/** An incomplete entry is an empty text, so that the cluster's errors have the indices of the form. @param {Entry<string>[]} entries */
const textsOf = (entries) => entries.map(({ value }) => value ?? "");

/**
 * It may be put only if `mistakesOf` finds none. `paused` is left out, so that it stays as it is stored.
 * @param {Draft} draft @param {string} spareId For a title without Latin letters. @returns {Schedule}
 */
export function typedSchedule(draft, spareId) {
  const district = districtOf(draft);
  const devices = draft.choice === "named" ? draft.devices : [];
  const valuesOf = (/** @type {"set" | "otherwise"} */ part) =>
    Object.fromEntries(Object.entries(draft.values).flatMap(([attribute, own]) => (own[part]?.value ? [[attribute, own[part].value]] : [])));
  return {
    name: draft.name || `${district}/${asId(draft.title, ID_LENGTH_MAX) || spareId}`,
    title: draft.title.trim(),
    // Without devices, a kind would select all.
    kind: draft.choice === "named" && devices.length === 0 ? "" : draft.kind,
    devices: devices.map((name) => (district === CITY ? name : name.split("/")[1])),
    labels: labelsOf(draft.labels),
    days: textsOf(draft.days),
    weekdays: draft.weekdays,
    except: textsOf(draft.except),
    country: draft.country,
    hours: textsOf(draft.hours),
    at: attempt(() => pointOf(draft.at)).value,
    when: textsOf(draft.when),
    set: valuesOf("set"),
    otherwise: valuesOf("otherwise"),
  };
}

/** What the form finds without the cluster. @param {Draft} draft */
export function mistakesOf(draft) {
  /** @type {Mistake[]} */
  const mistakes = [];
  const missing = (/** @type {string} */ field, /** @type {string} */ text) => mistakes.push({ field, text, isMissing: true });
  const wrong = (/** @type {string} */ field, /** @type {string} */ text) => mistakes.push({ field, text, isMissing: false });
  const check = (/** @type {string} */ field, /** @type {import("./entries.js").Reading<unknown>} */ { value, mistake }, /** @type {string} */ ifEmpty) => {
    if (mistake) wrong(field, mistake);
    else if (!value) missing(field, ifEmpty);
  };
  if (!draft.name && !draft.title.trim()) missing("title", t("schedules-no-title"));
  if (!draft.kind) missing("kind", t("schedules-finding-NO_KIND"));
  if (draft.kind && draft.choice === "named" && draft.devices.length === 0) missing("devices", t("schedules-no-device"));
  if (draft.kind && Object.keys(draft.values).length === 0) missing("set", t("schedules-finding-NO_VALUE"));
  for (const [attribute, { set, otherwise }] of Object.entries(draft.values)) {
    check(`set[${attribute}]`, set, t("schedules-no-value"));
    if (otherwise) check(`otherwise[${attribute}]`, otherwise, t("schedules-no-otherwise"));
  }
  for (const list of /** @type {const} */ (["labels", "hours", "days", "except", "when"])) {
    for (const [index, entry] of draft[list].entries()) check(`${list}[${index}]`, entry, t("schedules-incomplete"));
  }
  const keys = draft.labels.flatMap(({ value = {} }) => Object.keys(value));
  if (new Set(keys).size < keys.length) wrong("labels", t("schedules-repeated-label"));
  const { mistake } = attempt(() => pointOf(draft.at));
  if (mistake) wrong("at", mistake);
  return mistakes;
}
