// The city's systems: which services and kinds belong together, and their icons. A kind or a service that is not listed here still appears.
import { twinCounts } from "./city.js";
import { isService, kindName, kinds } from "./parts.js";
import { computed } from "./vendor/preact.js";
import { inAllLanguages, t } from "./words.js";

/**
 * @typedef {{id: string, icon: string, title: string, services: string[], allServices: string[], kinds: string[]}} System
 *   Only the services and kinds that the city has. `allServices` also has those without a twin, which may have been retired.
 */

/**
 * Services and kinds, each with its icon. `uses`: kinds of other systems that this one shows too.
 * @type {{id: import("./language.js").Member<"system-title">, icon: string, services: Record<string, string>, kinds: Record<string, string>, uses?: string[]}[]}
 */
const TABLE = [
  {
    id: "lighting", icon: "lightbulb",
    services: { lighting: "lightbulb" },
    kinds: { luminaire: "lightbulb", cabinet: "toggle-right", presence_sensor: "radar" },
  },
  {
    id: "traffic", icon: "traffic-cone",
    services: { signals: "traffic-cone", congestion: "car" },
    kinds: { traffic_signal: "traffic-cone", traffic_flow_sensor: "car", road_segment: "route" },
  },
  {
    id: "buses", icon: "bus",
    services: { public_transport: "bus" },
    kinds: { bus: "bus", bus_line: "route", bus_stop: "signpost", timetable: "calendar-clock" },
  },
  {
    id: "parking", icon: "square-parking",
    services: { parking_guidance: "square-parking" },
    kinds: { garage: "square-parking", parking_bay: "circle-parking", parking_sign: "signpost" },
  },
  {
    id: "waste", icon: "trash-2",
    services: { waste: "trash-2", bin_forecast: "chart-line" },
    kinds: { waste_container: "trash-2" },
    uses: ["fleet_vehicle", "tour", "zone"],
  },
  {
    id: "fleets", icon: "truck",
    services: { fleet: "truck", sharing: "bike" },
    kinds: { fleet_vehicle: "truck", sharing_station: "bike", tour: "route", logbook: "list-checks", job: "package", zone: "leaf" },
  },
  {
    id: "energy", icon: "zap",
    services: { grid: "zap", charging: "plug-zap", charging_budget: "gauge" },
    kinds: {
      transformer: "utility-pole", solar: "solar-panel", wind_turbine: "fan", battery: "battery-charging", ev_charger: "plug-zap",
      electricity_meter: "gauge", electricity_price: "coins", forecast: "chart-line",
    },
  },
  {
    id: "heat", icon: "flame",
    services: { district_heating: "flame", buildings: "building-2", unusual_use: "gauge" },
    kinds: { heat_plant: "factory", heat_source: "flame", heat_meter: "thermometer", building: "building-2" },
  },
  {
    id: "water", icon: "droplets",
    services: { water_supply: "droplet", leaks: "droplets", flood: "waves" },
    kinds: {
      water_pipe: "git-commit-horizontal", water_tank: "cylinder", water_pump: "circle-arrow-up", water_gauge: "gauge", water_meter: "droplet",
      basin: "dam", pump: "circle-arrow-up", flood_level: "waves",
    },
  },
  {
    id: "air", icon: "wind",
    services: { hot_spots: "wind" },
    kinds: { air_quality: "wind", noise: "volume-2", weather: "cloud-sun" },
  },
  {
    id: "citizens", icon: "users",
    services: { reports: "inbox", ideas: "hand" },
    kinds: { report: "message-square-warning", report_category: "shapes", citizen_reports: "inbox", idea: "hand", idea_round: "list-checks" },
  },
  {
    id: "data", icon: "database",
    services: { open_data: "database" },
    kinds: { data_set: "database" },
  },
  {
    id: "operations", icon: "wrench",
    services: { maintenance: "wrench", city_figures: "chart-column", alarms: "bell", operations: "siren" },
    kinds: { receiver: "send", probe: "flask-conical" },
    uses: ["work_order"],
  },
];

/** Kinds that have a view of their own, and no system. */
const APART = { ballot_box: "inbox", alarm: "bell", link: "key-round", work_order: "clipboard-list", bulk_order: "list-checks", schedule: "calendar-clock", rota: "bell", saved_view: "chart-column", trial: "list-checks", connector: "database", file_delivery: "file-text", part: "database", district: "map", total: "sigma" };
const OF_INCIDENTS = { incident: "siren", incident_step: "list-checks", incident_entry: "history", playbook: "file-text", warning: "triangle-alert" };

/** Records that are shown only with their report. */
const OF_REPORTS = { report_comment: "file-text", report_follower: "user", past_reports: "history" };

/** Records of the OCPP connector. */
const OF_STATIONS = { charging_session: "plug-zap", charging_token: "user" };

const ICONS = new Map([...TABLE.flatMap((row) => [row.services, row.kinds]), APART, OF_STATIONS, OF_INCIDENTS, OF_REPORTS].flatMap((icons) => Object.entries(icons)));

/** The icon of a kind or a service. @param {string} kind */
export function iconOf(kind) {
  return ICONS.get(kind) ?? (isService(kind) ? "workflow" : "cpu");
}

/** The ids of all city systems, as selections of alarms name them. */
export const SYSTEM_IDS = [...TABLE.map(({ id }) => id), /** @type {const} */ ("other")];

/** The id of the city system of a kind or a service, as in `actors/model/src/system.rs`. @param {string} kind @returns {string} */
export function systemIdOf(kind) {
  return kinds.value.get(kind)?.system || (TABLE.find((row) => Object.hasOwn(row.kinds, kind) || Object.hasOwn(row.services, kind))?.id ?? "other");
}

/** A text, so that `systems` changes only when a kind comes or goes. */
const presentKinds = computed(() => [...twinCounts.value.keys()].sort().join());

/** The systems of which the user may read a twin, in the order of the menu. @type {import("./vendor/preact.js").ReadonlySignal<System[]>} */
export const systems = computed(() => {
  const present = presentKinds.value.split(",").filter((kind) => kinds.value.has(kind));
  const existing = (/** @type {string[]} */ names) => [...new Set(names)].filter((name) => present.includes(name));
  const listed = TABLE.flatMap((row) => {
    const members = [...new Set([...Object.keys({ ...row.services, ...row.kinds }), ...kinds.value.keys()])].filter((kind) => systemIdOf(kind) === row.id);
    const services = members.filter((kind) => Object.hasOwn(row.services, kind) || (!Object.hasOwn(row.kinds, kind) && isService(kind)));
    if (existing(members).length === 0) return [];
    return [{
      id: row.id,
      icon: row.icon,
      title: t(`system-title-${row.id}`),
      services: existing(services),
      allServices: services,
      kinds: existing([...members.filter((kind) => !services.includes(kind)), ...(row.uses ?? [])]),
    }];
  });
  const unlisted = present.filter((kind) => systemIdOf(kind) === "other" && (!ICONS.has(kind) || kinds.value.get(kind)?.system));
  const added = unlisted.filter(isService).map((service) => ({
    // No name of a kind has a hyphen.
    id: `service-${service}`,
    icon: iconOf(service),
    title: kindName(service),
    services: [service],
    allServices: [service],
    kinds: existing(kinds.value.get(service)?.inputs?.map((input) => input.kind) ?? []),
  }));
  const rest = unlisted.filter((kind) => !isService(kind) && !added.some((system) => system.kinds.includes(kind)));
  const other = { id: "other", icon: "shapes", title: t("system-title-other"), services: [], allServices: [], kinds: rest };
  return [...listed, ...added, ...(rest.length > 0 ? [other] : [])];
});

/** All kinds of services, also those without a twin. Those of the menu's systems come first, in its order. */
export const allServices = computed(() => [...new Set([...systems.value.flatMap((system) => system.allServices), ...kinds.value.keys()])].filter(isService));

/** The system that a kind or a service belongs to. @param {string} kind */
export function systemOf(kind) {
  const id = systemIdOf(kind);
  return systems.value.find((system) => (id !== "other" ? system.id === id : system.allServices.includes(kind) || system.kinds.includes(kind)));
}

/** In all languages. @param {System} system */
export function titlesOf({ id, title }) {
  return [title, ...Object.values(inAllLanguages(`system-title-${id}`))];
}

/** @param {{id: string}} system @param {string} [tab] */
export function systemAddress({ id }, tab) {
  return tab ? `/systems/${id}/${tab}` : `/systems/${id}`;
}
