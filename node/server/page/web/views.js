// All views, in the order of the menu. A new one is a file in `views/` and a line in `VIEWS`.
import { maySeeCluster, maySome } from "./access.js";
import { hiddenIncidents, isOpen, isSerious, shownAlarms } from "./alarms.js";
import { townCount } from "./city.js";
import { maySeeConnectors } from "./connectors.js";
import { isService, kinds } from "./parts.js";
import { matchRoute, place } from "./place.js";
import { mayMakeSchedules, maySeeSchedules } from "./schedules.js";
import { systems } from "./systems.js";
import { DeviceForm, EditView } from "./views/add.js";
import { AlarmView, AlarmsView } from "./views/alarms.js";
import { BuildingsView, hasMeters } from "./views/buildings.js";
import { ClusterView } from "./views/cluster.js";
import { CompareDeviceView, CompareView } from "./views/compare.js";
import { ConnectorsView } from "./views/connectors.js";
import { DeviceView } from "./views/device.js";
import { DevicesView, mayAdd } from "./views/devices.js";
import { FormulasView } from "./views/formulas.js";
import { FormulaFormView } from "./views/formulas/form.js";
import { hasUseForFormulas, mayMakeFormulas } from "./views/formulas/formula.js";
import { HolidaysView } from "./views/holidays.js";
import { IdeasView, maySeeIdeas } from "./views/ideas.js";
import { ImportView } from "./views/import.js";
import { IncidentView } from "./views/incident.js";
import { IncidentsView } from "./views/incidents.js";
import { maySeeIncidents } from "./views/incidents/record.js";
import { IndicatorsView } from "./views/indicators.js";
import { LinksView, mayMakeLinks } from "./views/links.js";
import { NotifiedView } from "./views/notified.js";
import { OrdersView } from "./views/orders.js";
import { isOrderable } from "./views/orders/selection.js";
import { PersonView, maySeePersonalData } from "./views/person.js";
import { ReportsView, maySeeReports, reportBadge } from "./views/reports.js";
import { RolesView, maySeeRoles } from "./views/roles.js";
import { RotasView } from "./views/rotas.js";
import { maySeeRotas } from "./views/rotas/rota.js";
import { mayAskWhoIsTold } from "./views/rotas/selection.js";
import { SavedLinkView } from "./views/saved.js";
import { ScheduleView } from "./views/schedule.js";
import { SchedulesView } from "./views/schedules.js";
import { EditScheduleView, NewScheduleView } from "./views/schedules/form.js";
import { ServicesView } from "./views/services.js";
import { SystemView } from "./views/system.js";
import { TodayView } from "./views/today.js";
import { WallView } from "./views/wall.js";
import { WorkView } from "./views/work.js";
import { t } from "./words.js";

/**
 * @typedef {object} View
 * @property {import("./language.js").Member<"view">} id Names its title, and the entry of the menu that is marked while it is shown.
 * @property {string} route See `matchRoute`. The parameters are the properties of `View`.
 * @property {(parameters: any) => any} View
 * @property {"top" | "bottom"} [menu] Absent: it is not in the menu.
 * @property {() => boolean} [isListed] Whether the menu has it now. Absent: whenever it is offered.
 * @property {string} [icon]
 * @property {string} [key] Opens it after `g`.
 * @property {() => boolean} [isOffered] Absent: to all who may read something.
 * @property {() => {count: number, tone?: Tone}} [badge] Beside its entry in the menu.
 * @property {(parameters: any) => string | undefined} [title] Of the browser's tab.
 */

/** @type {View[]} */
const VIEWS = [
  { id: "today", route: "/", View: TodayView, menu: "top", icon: "sun", key: "c" },
  { id: "incidents", route: "/incidents", View: IncidentsView, menu: "top", icon: "siren", isOffered: maySeeIncidents, badge: incidentBadge },
  { id: "incidents", route: "/incidents/:number", View: IncidentView, isOffered: maySeeIncidents },
  { id: "alarms", route: "/alarms", View: AlarmsView, menu: "top", icon: "bell", key: "a", badge: alarmBadge },
  { id: "alarms", route: "/alarms/:name", View: AlarmView },
  { id: "alarms", route: "/on-call", View: RotasView, isOffered: maySeeRotas, title: () => t("rotas-title") },
  { id: "alarms", route: "/notified", View: NotifiedView, isOffered: mayAskWhoIsTold, title: () => t("notified-title") },
  { id: "work", route: "/work", View: WorkView, menu: "top", icon: "clipboard-list", key: "j", isOffered: maySeeWork, badge: workBadge },
  { id: "work", route: "/links", View: LinksView, isOffered: mayMakeLinks, title: () => t("links-title") },
  { id: "reports", route: "/reports", View: ReportsView, menu: "top", icon: "inbox", isOffered: maySeeReports, badge: reportBadge },
  { id: "ideas", route: "/ideas", View: IdeasView, isOffered: maySeeIdeas },
  { id: "orders", route: "/orders", View: OrdersView, menu: "top", icon: "list-checks", key: "o", isOffered: mayOrder },
  { id: "schedules", route: "/schedules", View: SchedulesView, menu: "top", icon: "calendar-clock", key: "t", isOffered: maySeeSchedules },
  { id: "schedules", route: "/schedules/new", View: NewScheduleView, isOffered: mayMakeSchedules, title: () => t("schedules-new") },
  { id: "schedules", route: "/schedules/:district/:name", View: ScheduleView, isOffered: maySeeSchedules },
  { id: "schedules", route: "/schedules/:district/:name/edit", View: EditScheduleView, isOffered: mayMakeSchedules },
  { id: "schedules", route: "/holidays", View: HolidaysView, title: () => t("holidays-title") },
  { id: "devices", route: "/devices", View: DevicesView, menu: "top", icon: "cpu", key: "d" },
  { id: "devices", route: "/add", View: DeviceForm, isOffered: mayAdd, title: () => t("add-add-device") },
  { id: "devices", route: "/edit/:district/:device", View: EditView, isOffered: mayAdd },
  { id: "devices", route: "/import", View: ImportView, isOffered: mayAdd, title: () => t("add-import-list") },
  { id: "devices", route: "/device/:district/:device", View: DeviceView },
  { id: "devices", route: "/compare", View: CompareView, title: () => t("compare-title") },
  { id: "devices", route: "/compare/:district/:device", View: CompareDeviceView, title: () => t("compare-title") },
  { id: "buildings", route: "/buildings", View: BuildingsView, menu: "top", icon: "building-2", isListed: hasMeters, title: () => t("buildings-title") },
  { id: "buildings", route: "/saved/:name", View: SavedLinkView, title: () => t("saved-title") },
  { id: "systems", route: "/systems/:system/:tab?", View: SystemView, title: ({ system }) => systems.value.find(({ id }) => id === system)?.title },
  { id: "services", route: "/services", View: ServicesView, key: "s", isOffered: maySeeServices },
  { id: "services", route: "/indicators", View: IndicatorsView, isOffered: maySeeServices, title: () => t("indicators-title") },
  { id: "formulas", route: "/formulas", View: FormulasView, menu: "bottom", icon: "sigma", isListed: hasUseForFormulas },
  { id: "formulas", route: "/formulas/new", View: FormulaFormView, isOffered: mayMakeFormulas, title: () => t("formulas-new") },
  { id: "formulas", route: "/formula/:name", View: FormulaFormView, isOffered: mayMakeFormulas },
  { id: "cluster", route: "/cluster", View: ClusterView, menu: "bottom", icon: "server", key: "k", isOffered: maySeeCluster },
  { id: "connectors", route: "/connectors", View: ConnectorsView, menu: "bottom", icon: "database", isOffered: maySeeConnectors },
  { id: "roles", route: "/roles", View: RolesView, menu: "bottom", icon: "key-round", isOffered: maySeeRoles },
  { id: "roles", route: "/person", View: PersonView, isOffered: maySeePersonalData, title: () => t("person-title") },
  { id: "wall", route: "/wall", View: WallView, menu: "bottom", icon: "monitor", key: "w" },
];

/** @returns {{count: number, tone: Tone}} */
function alarmBadge() {
  const open = shownAlarms.value?.filter(isOpen) ?? [];
  return { count: open.length, tone: open.some(isSerious) ? "alarm" : "warning" };
}

/** @returns {{count: number, tone: Tone}} */
function incidentBadge() {
  return { count: Math.max(0, townCount("incident") - hiddenIncidents.value.length), tone: "alarm" };
}

function workBadge() {
  return { count: townCount("work_order") };
}

function maySeeWork() {
  return maySome("read", { kind: "work_order" });
}

/** Until the kinds are known, any counts. @param {(kind: Kind) => boolean} isWanted */
function hasKind(isWanted) {
  return kinds.value.size === 0 || [...kinds.value.values()].some(isWanted);
}

function mayOrder() {
  return maySome("steer") && hasKind(isOrderable);
}

function maySeeServices() {
  return maySome("read") && hasKind((kind) => isService(kind.name) && maySome("read", { kind: kind.name }));
}

/** The views that have something for the user. */
export function offeredViews() {
  return VIEWS.filter((view) => view.isOffered?.() ?? maySome("read"));
}

/** The view of the address, offered or not. An unknown address has the first view. */
export function currentView() {
  for (const view of VIEWS) {
    const match = matchRoute(view.route, place.value.path);
    if (match) return { view, ...match };
  }
  return { view: VIEWS[0], parameters: {}, base: "/" };
}

/** The address of a view without required parameters. @param {View} view */
export function addressOf({ route }) {
  return route.split("/:")[0];
}
