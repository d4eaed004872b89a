// Texts of the menu, the header and the notices.
import { both, countDa, countEn } from "./both.js";

export const frame = {
  menu: both("Views", "Visninger"),
  skip: both("Skip to content", "Gå til indholdet"),
  help: both("Keyboard and appearance", "Tastatur og udseende"),
  keys: {
    search: both("search", "søg"),
    view: both("then a letter: change the view", "og så et bogstav: skift visning"),
    help: both("this help", "denne hjælp"),
    back: both("close, or go back", "luk, eller gå tilbage"),
    map: both("move the map; + and - zoom", "flyt kortet; + og - zoomer"),
  },
  theme: {
    auto: both("System", "Som systemet"),
    dark: both("Dark", "Mørk"),
    light: both("Light", "Lys"),
  },
  appearance: both("Appearance", "Udseende"),
  readOnly: both("Read only", "Kun læsning"),
  readOnlyHint: both(
    "This page may only read. `kvarter page open --control` makes a link that may change things.",
    "Siden må kun læse. `kvarter page open --control` laver et link, der må ændre.",
  ),
  signedOut: both("This session has ended. Log in again, or open a new link.", "Sessionen er slut. Log ind igen, eller åbn et nyt link."),
  logOut: both("Log out", "Log ud"),
  roles: {
    reader: both("Reader", "Læser"),
    gateway: both("Gateway", "Gateway"),
    operator: both("Operator", "Operatør"),
    vendor: both("Vendor", "Leverandør"),
    crew: both("Crew", "Driftshold"),
    engineer: both("Engineer", "Ingeniør"),
    auditor: both("Auditor", "Revisor"),
    admin: both("Admin", "Administrator"),
    service: both("Service", "Tjeneste"),
    notifier: both("Notifier", "Alarmafsender"),
    backup: both("Backup", "Backup"),
    portal: both("Portal", "Portal"),
    maintainer: both("Maintainer", "Vedligeholder"),
  },
  holdLimit: both((/** @type {string} */ time) => `no emergency priority, holds up to ${time}`, (time) => `ingen nødprioritet, fastholder i højst ${time}`),
  wholeCity: both("the whole city", "hele byen"),
  noRole: both(
    "You have no role. An admin can grant you one with `kvarter role grant`.",
    "Du har ingen rolle. En administrator kan give dig en med `kvarter role grant`.",
  ),
  noViews: both(
    "Your roles do not allow you to read devices, so this page has nothing to show.",
    "Dine roller giver ikke adgang til at læse enheder, så siden har intet at vise.",
  ),
  viewNotOffered: both("Your roles do not include this view.", "Dine roller omfatter ikke denne visning."),
  lost: both(
    (/** @type {string} */ time) => `No updates since ${time}. Looking for another node.`,
    (time) => `Intet nyt siden ${time}. Leder efter en anden node.`,
  ),
  found: both(
    (/** @type {number} */ node, /** @type {string} */ time) => `Now at node ${node}, after ${time} without updates.`,
    (node, time) => `Nu hos node ${node}, efter ${time} uden nyt.`,
  ),
  streamFails: both(
    (/** @type {string} */ time, /** @type {string} */ cause) => `States and alarms have not been updated since ${time} (${cause}). Check the proxy in front of the page.`,
    (time, cause) => `Tilstande og alarmer er ikke opdateret siden ${time} (${cause}). Kontrollér proxyen foran siden.`,
  ),
  announced: both((/** @type {number} */ count) => countEn(count, "new alarm", "new alarms"), (count) => countDa(count, "ny alarm", "nye alarmer")),
  keyboard: both("Keyboard", "Tastatur"),
  useShortcuts: both("Use single-key shortcuts", "Brug genveje med én tast"),
  otherLanguage: both("Dansk", "English"),
  openMenu: both("Menu", "Menu"),
  healthUnknown: both("State of nodes unknown", "Nodernes tilstand er ukendt"),
  seriousAlarms: both(
    (/** @type {number} */ count) => countEn(count, "serious alarm", "serious alarms"),
    (count) => countDa(count, "alvorlig alarm", "alvorlige alarmer"),
  ),
  openAlarms: both((/** @type {number} */ count) => countEn(count, "alarm", "alarms"), (count) => countDa(count, "alarm", "alarmer")),
  shelvedAlarms: both(
    (/** @type {number} */ count) => countEn(count, "shelved alarm", "shelved alarms"),
    (count) => countDa(count, "udsat alarm", "udsatte alarmer"),
  ),
  alarmsOld: both("Alarms are not current", "Alarmerne er ikke opdaterede"),
  noOpenAlarms: both("No alarms", "Ingen alarmer"),
  simulatedShort: both("Simulated", "Simuleret"),
};
