// What a search finds: systems and kinds from the catalog, and streets, stops, devices and records from the nodes.
import { twinCounts } from "../city.js";
import { isDeviceKind, isService, kindName, kinds, listTwins } from "../parts.js";
import { isSchedule, scheduleOf } from "../schedules.js";
import { iconOf, systemAddress, systems, titlesOf } from "../systems.js";
import { districtOf, districtTitles } from "../town.js";
import { KIND as WORK_ORDER, readWorkOrders, taskTitle } from "../views/work/order.js";
import { districtTitle, number, short, t, twinTitle, vocabulary } from "../words.js";

/**
 * @typedef {{href: string, icon: string, title: string, note?: string}} Match
 * @typedef {{id: import("../language.js").Member<"search-group">, matches: Match[], remark?: string}} Group
 * @typedef {{devices: Device[], stops: Device[], records: Device[]}} Found
 */

const STOP = "bus_stop";
/** Shown of each group. */
const SHOWN_MAX = 5;
/** More devices are read than shown, so that several kinds and streets are among them. */
const DEVICES_READ = 60;
/** Each kind is one more search through the city. */
const KINDS_SEARCHED_MAX = 3;
/** A shorter word fits too many titles. */
const WORD_MIN = 3;
/** These have no title, and a view of their own. */
const UNLISTED = ["alarm", "bulk_order", "district", "incident", "incident_entry", "incident_step", "playbook", "warning", "link", "logbook", "part", "saved_view", "trial"];

/** As nodes compare texts. @param {string} text */
function folded(text) {
  return text.toLowerCase().replaceAll("æ", "ae").replaceAll("ø", "oe").replaceAll("å", "aa");
}

/** @param {string} text */
const wordsOf = (text) => folded(text).split(/\s+/).filter(Boolean);

/** @param {string} text @param {string[]} words */
const hasAll = (text, words) => words.every((word) => folded(text).includes(word));

/** Whether a word of the titles begins with `word`, or ends with it as compounds do. It may be a plural. @param {string[]} titles @param {string} word */
function isNamed(titles, word) {
  const endings = vocabulary("search-plural-endings").flat().map(folded).filter((ending) => word.endsWith(ending));
  const forms = [word, ...endings.map((ending) => word.slice(0, -ending.length))].filter((form) => form.length >= WORD_MIN);
  return titles.flatMap(wordsOf).some((one) => forms.some((form) => one.startsWith(form) || one.endsWith(form)));
}

/** In all languages. @param {string} kind */
function kindTitles(kind) {
  return [kindName(kind), ...Object.values(kinds.value.get(kind)?.title ?? {})];
}

/** The kinds that most words name, each with the other words: "lamp algade" is a street lamp and "algade". @param {string[]} words */
function kindsIn(words) {
  const counts = twinCounts.value;
  const listed = [...counts.keys()].filter((kind) => !UNLISTED.includes(kind) && !isService(kind));
  const all = listed.map((kind) => ({ kind, count: counts.get(kind) ?? 0, rest: words.filter((word) => !isNamed(kindTitles(kind), word)) }));
  const fewest = Math.min(words.length - 1, ...all.map(({ rest }) => rest.length));
  return all.filter(({ rest }) => rest.length === fewest).sort((one, other) => other.count - one.count);
}

/** @param {{text: string}} request @param {AbortSignal} signal @returns {Promise<Found>} */
export async function findTwins({ text }, signal) {
  const list = async (/** @type {string} */ search, /** @type {object} */ selection, max = SHOWN_MAX + 1) => {
    const { twins } = await listTwins({ parent: "districts/-", pageSize: max, filter: search ? { search } : undefined, ...selection }, { max, signal });
    return twins.map((twin) => twin.device);
  };
  const [orders, devices, stops, records, ...ofKinds] = await Promise.all([
    twinCounts.value.has(WORK_ORDER) ? readWorkOrders({ closedMax: 0 }, signal) : [],
    list(text, { class: "KIND_CLASS_DEVICE" }, DEVICES_READ),
    twinCounts.value.has(STOP) ? list(text, { kind: STOP }) : [],
    list(text, { class: "KIND_CLASS_RECORD" }, DEVICES_READ),
    ...kindsIn(wordsOf(text)).slice(0, KINDS_SEARCHED_MAX).map(({ kind, rest }) => list(rest.join(" "), { kind })),
  ]);
  // Nodes do not search the content of a work order. An open one is also found by its device.
  const names = new Set([...ofKinds.flat(), ...devices].map(({ name }) => short(name)));
  const work = orders.filter((order) => !order.isClosed && (names.has(order.device) || hasAll(`${taskTitle(order)} ${order.description}`, wordsOf(text))));
  const titled = work.map((order) => ({ ...order.record, title: taskTitle(order) }));
  const all = [...new Map([...ofKinds.flat(), ...stops, ...devices, ...records, ...titled].map((device) => [device.name, device])).values()];
  return {
    devices: all.filter(({ kind }) => isDeviceKind(kind) && kind !== STOP),
    stops: all.filter(({ kind }) => kind === STOP),
    records: all.filter(({ kind }) => !isDeviceKind(kind) && !UNLISTED.includes(kind)),
  };
}

/** The kinds in turn, and exact names and titles first. @param {Device[]} devices @param {string} text */
function ranked(devices, text) {
  const isExact = (/** @type {Device} */ { name, title = "" }) => [title, short(name), name.split("/")[3]].map(folded).includes(folded(text));
  const ordered = devices.toSorted((one, other) => Number(isExact(other)) - Number(isExact(one)));
  const turn = (/** @type {Device} */ device) => ordered.filter(({ kind }) => kind === device.kind).indexOf(device);
  return ordered.toSorted((one, other) => turn(one) - turn(other));
}

/** @param {Device} device @returns {Match} */
function twinMatch(device) {
  const note = device.title ? `${kindName(device.kind)} · ${districtTitle(districtOf(device))}` : undefined;
  const href = isSchedule(device) ? `/schedules/${scheduleOf(device.name)}` : `/device/${short(device.name)}`;
  return { href, icon: iconOf(device.kind), title: twinTitle(device), note };
}

/** @param {Record<string, string>} query */
const devicesAddress = (query) => `/devices?${new URLSearchParams(query)}`;

/** The groups that have a match. @param {string} text @param {Found | null} found `null` before the nodes have answered. @returns {Group[]} */
export function groupsOf(text, found) {
  const words = wordsOf(text);
  const { devices = [], stops = [], records = [] } = found ?? {};
  const named = kindsIn(words);
  const isSystem = (/** @type {import("../systems.js").System} */ system) =>
    words.every((word) => isNamed([...titlesOf(system), ...system.services.flatMap(kindTitles)], word));
  const streets = [...new Set([...stops, ...devices].flatMap((device) => device.labels?.street ?? []))].filter((street) => hasAll(street, words));
  const districts = [...(districtTitles.value ?? [])].filter(([id, title]) => id !== "city" && hasAll(title, words));
  const ofKind = named.find(({ kind }) => kind === devices[0]?.kind);
  const everything = { href: devicesAddress(ofKind ? { kind: ofKind.kind, name: ofKind.rest.join(" ") } : { name: text }), icon: "search", title: t("search-all-matches") };
  const first = (/** @type {Device[]} */ some) => ranked(some, text).slice(0, SHOWN_MAX).map(twinMatch);
  /** @type {Group[]} */
  const groups = [
    { id: "systems", matches: systems.value.filter(isSystem).map((system) => ({ href: systemAddress(system), icon: system.icon, title: system.title })) },
    {
      id: "kinds",
      matches: named.filter(({ rest }) => rest.length === 0).map(({ kind, count }) => ({ href: devicesAddress({ kind }), icon: iconOf(kind), title: kindName(kind), note: number(count) })),
    },
    {
      id: "places",
      matches: [
        ...streets.slice(0, SHOWN_MAX).map((title) => ({ href: devicesAddress({ label: `street=${title}` }), icon: "map-pin", title, note: t("search-street") })),
        ...districts.slice(0, SHOWN_MAX).map(([district, title]) => ({ href: devicesAddress({ district }), icon: "map", title, note: t("district") })),
      ],
    },
    { id: "stops", matches: first(stops) },
    { id: "devices", matches: [...first(devices), ...(Math.max(devices.length, stops.length) > SHOWN_MAX ? [everything] : [])] },
    { id: "records", matches: first(records), remark: records.length > SHOWN_MAX ? t("search-more-records") : undefined },
  ];
  return groups.filter(({ matches }) => matches.length > 0);
}
