// Texts of a system's view and its tab Now.
import { both, countEn } from "./both.js";

export const system = {
  tabs: {
    now: both("Now", "Nu"),
    results: both("Results", "Resultater"),
    inputs: both("Inputs", "Input"),
    settings: both("Settings", "Indstillinger"),
  },
  unknown: both("The city has no such system.", "Byen har ikke det system."),
  advice: both("What it would do", "Det ville den gøre"),
  stock: both("In this system", "I dette system"),
  someOf: both(
    (/** @type {number} */ count, /** @type {number} */ total) => `${count} of ${total.toLocaleString("en-GB")}`,
    (count, total) => `${count} af ${total.toLocaleString("da-DK")}`,
  ),
  nothingReported: both("Nothing reported yet", "Intet meldt endnu"),
  byPerson: both("set by a person", "sat af en person"),
  planFor: both((/** @type {string} */ kind) => `Plan: ${kind}`, (kind) => `Plan: ${kind}`),
  tours: both("Tours", "Ture"),
  stopCount: both((/** @type {number} */ count) => `${countEn(count, "stop", "stops")}, with expected levels`, (count) => `${count} stop, med forventet fyldning`),
  stopsServed: both(
    (/** @type {number} */ count, /** @type {number} */ total) => `${count} of ${countEn(total, "stop", "stops")} done`,
    (count, total) => `${count} af ${total} stop udført`,
  ),
  doneAbout: both((/** @type {string} */ time) => `ends about ${time}`, (time) => `færdig ca. kl. ${time}`),
  toursCut: both("The city has too many vehicles or bins to show all tours in full.", "Byen har for mange køretøjer eller beholdere til, at alle ture kan vises helt."),
  dataSets: both("Data sets", "Datasæt"),
  dataStates: { stale: both("Out of date", "Forældet"), waiting: both("No data yet", "Ingen data endnu"), fresh: both("Up to date", "Ajour"), withdrawn: both("Withdrawn", "Trukket tilbage") },
  onlyCounts: both("counts only", "kun antal"),
  departures: both("Next buses", "Næste busser"),
  stop: both("Stop", "Stoppested"),
  noBus: both("No bus is expected soon.", "Der ventes ingen bus lige nu."),
  onTime: both("On time", "Til tiden"),
  late: both((/** @type {number} */ minutes) => `${minutes} min late`, (minutes) => `${minutes} min. forsinket`),
};
