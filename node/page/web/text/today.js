// Texts of the first view.
import { both, countDa, countEn } from "./both.js";

/** @param {string[]} en @param {string[]} da Each for one and for many, and optionally the whole text for none. */
const counted = (en, da) => both(
  (/** @type {number} */ count) => (count === 0 && en[2]) || countEn(count, en[0], en[1]),
  (count) => (count === 0 && da[2]) || countDa(count, da[0], da[1]),
);

/** A text with an amount and its unit in the place of `{}`. @param {string} en @param {string} da */
const measured = (en, da) => both((/** @type {string} */ amount) => en.replace("{}", amount), (amount) => da.replace("{}", amount));

export const today = {
  overview: both("Overview", "Oversigt"),
  /** Of systems with long titles. */
  chips: { heat: both("Heat", "Varme"), water: both("Water", "Vand"), air: both("Air", "Luft") },
  mapShows: both("What the map shows", "Det viser kortet"),
  needsPerson: both("Needs a person", "Kræver handling"),
  nothingNeeded: both("Nothing needs a person", "Intet kræver handling"),
  open: both("Open", "Åbn"),
  show: both("Show", "Vis"),
  acknowledge: both("Acknowledge", "Kvittér"),
  hasProblem: both((/** @type {string} */ service) => `${service} has a problem`, (service) => `${service} har et problem`),
  otherAlarms: counted(["other alarm", "other alarms"], ["anden alarm", "andre alarmer"]),
  otherWork: counted(["other work order", "other work orders"], ["anden opgave", "andre opgaver"]),
  otherServices: counted(["other service with a problem", "other services with a problem"], ["anden tjeneste med et problem", "andre tjenester med et problem"]),
  problem: both("Has a problem", "Har et problem"),
  learning: both("Learning", "Under indlæring"),
  withoutContact: counted(["without contact", "without contact"], ["uden kontakt", "uden kontakt"]),
  allOff: both("switched off", "slukket"),
  meanLevel: measured("at {} on average", "på {} i gennemsnit"),
  /** By service and metric, summed over the districts. */
  counts: {
    "reports.openReports": counted(["open report", "open reports", "no open report"], ["åben henvendelse", "åbne henvendelser", "ingen åbne henvendelser"]),
    "ideas.newIdeas": counted(["new idea", "new ideas", "no new idea"], ["nyt forslag", "nye forslag", "ingen nye forslag"]),
    "ideas.unansweredIdeas": counted(["to answer", "to answer", "none to answer"], ["skal besvares", "skal besvares", "ingen skal besvares"]),
    "lighting.lamps": counted(["lamp", "lamps"], ["lampe", "lamper"]),
    "signals.junctions": counted(["junction", "junctions"], ["kryds", "kryds"]),
    "congestion.congestedRoads": counted(["road is slow", "roads are slow", "no lasting jam"], ["vej har kø", "veje har kø", "ingen vedvarende kø"]),
    "public_transport.buses": counted(["bus in service", "buses in service", "no bus in service"], ["bus i drift", "busser i drift", "ingen busser i drift"]),
    "parking_guidance.availableSpotNumber": counted(["free space", "free spaces", "no free space"], ["ledig plads", "ledige pladser", "ingen ledige pladser"]),
    "waste.plannedBins": counted(["bin to empty", "bins to empty", "no bin to empty"], ["beholder skal tømmes", "beholdere skal tømmes", "ingen beholdere skal tømmes"]),
    "waste.fullBins": counted(["is full", "are full", "none is full"], ["er fuld", "er fulde", "ingen er fulde"]),
    "fleet.plannedJobs": counted(["job planned", "jobs planned", "no job planned"], ["opgave planlagt", "opgaver planlagt", "ingen opgaver planlagt"]),
    "sharing.emptyStations": counted(["empty station", "empty stations", "no empty station"], ["tom station", "tomme stationer", "ingen tomme stationer"]),
    "buildings.heatedBuildings": counted(["building heated", "buildings heated", "no building heated"], ["bygning opvarmes", "bygninger opvarmes", "ingen bygninger opvarmes"]),
    "leaks.leaks": counted(["suspected leak", "suspected leaks", "no leak found"], ["mulig lækage", "mulige lækager", "ingen lækage fundet"]),
    "hot_spots.hotSpots": counted(["place above its limits", "places above their limits", "no place above its limits"], ["sted over grænseværdien", "steder over grænseværdien", "ingen steder over grænseværdien"]),
    "open_data.dataSets": counted(["data set", "data sets", "no data set"], ["datasæt", "datasæt", "ingen datasæt"]),
    "open_data.staleSets": counted(["is out of date", "are out of date", "none is out of date"], ["er forældet", "er forældede", "ingen er forældede"]),
    "maintenance.watchedDevices": counted(["device monitored", "devices monitored"], ["enhed overvåges", "enheder overvåges"]),
  },
  /** Replace an amount of 0. */
  nothing: { "charging.power": both("no car is charging", "ingen biler lader") },
  roadSegments: counted(["road segment", "road segments"], ["vejstrækning", "vejstrækninger"]),
  reportChannels: counted(["channel for citizens’ reports", "channels for citizens’ reports"], ["kanal til borgerhenvendelser", "kanaler til borgerhenvendelser"]),
  amounts: {
    "reports.keptShare": measured("{} of promises kept", "{} af løfterne holdt"),
    "charging.power": measured("Cars charge with {}", "Biler lader med {}"),
    "district_heating.power": measured("{} of heat", "{} varme"),
    "water_supply.waterStored": measured("{} in the tanks", "{} i beholderne"),
  },
};
