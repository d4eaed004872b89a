// Texts of work orders.
import { both } from "./both.js";

export const work = {
  groups: {
    open: both("Open", "Åbne"),
    unassigned: both("Unassigned", "Ikke tildelt"),
    mine: both("Mine", "Mine"),
    closed: both("Closed", "Lukkede"),
  },
  /** By the service that asks for the work. */
  tasks: {
    maintenance: both("Repair or replace", "Reparér eller udskift"),
    leaks: both("Probable leak", "Sandsynlig lækage"),
    waste: both("A bin needs attention", "En beholder skal tilses"),
    reports: both("Reported by a citizen", "Anmeldt af en borger"),
    operations: both("Work for an incident", "Opgave ved en hændelse"),
    hot_spots: both("Check the sensor", "Kontrollér sensoren"),
    district_heating: both("Poor cooling at a customer", "Dårlig afkøling hos en kunde"),
  },
  noWork: both("No work is waiting", "Ingen opgaver venter"),
  noWorkHint: both("Services ask for work here when they find a fault.", "Her beder tjenesterne om hjælp, når de finder en fejl."),
  assignTo: both("Assign to", "Tildel til"),
  assign: both("Assign", "Tildel"),
  nobodyNamed: both("Type a name under “Assign to”.", "Skriv et navn under »Tildel til«."),
  assignedTo: both((/** @type {string} */ who) => `Assigned to ${who}`, (who) => `Tildelt ${who}`),
  askedBy: both((/** @type {string} */ who) => `Requested by ${who}`, (who) => `Bestilt af ${who}`),
  closedBy: both(
    (/** @type {string} */ outcome, /** @type {string} */ who) => `Closed by ${who}: ${outcome}`,
    (outcome, who) => `Lukket af ${who}: ${outcome}`,
  ),
  hasClosed: both((/** @type {string} */ title) => `Closed: ${title}`, (title) => `Lukket: ${title}`),
  inaccessible: both("The crew could not get to it", "Holdet kunne ikke komme til"),
  undo: both("Undo", "Fortryd"),
  reopen: both("Reopen", "Genåbn"),
  dueDate: both("Due date", "Frist"),
  setDue: both("Set a due date", "Sæt en frist"),
  due: both((/** @type {string} */ day) => `Due ${day}`, (day) => `Frist ${day}`),
  overdue: both((/** @type {string} */ day) => `Overdue since ${day}`, (day) => `Frist overskredet ${day}`),
};
