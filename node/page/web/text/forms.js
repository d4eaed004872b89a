// Texts of fields, filters and values.
import { both } from "./both.js";

export const forms = {
  decimalSign: both(".", ","),
  condition: both("Condition", "Betingelse"),
  conditionHint: both("Such as dimmingLevel > 50", "For eksempel dimmingLevel > 50"),
  labelHint: both("Such as street=Algade", "For eksempel street=Algade"),
  notA: both(
    (/** @type {string} */ typed, /** @type {string} */ expected) => `“${typed}” is not ${expected}.`,
    (typed, expected) => `»${typed}« er ikke ${expected}.`,
  ),
  expected: {
    number: both("a number", "et tal"),
    integer: both("a whole number", "et helt tal"),
    oneOf: both((/** @type {string[]} */ values) => `one of ${values.join(", ")}`, (values) => `en af værdierne ${values.join(", ")}`),
    point: both("a latitude and a longitude, such as 56.15, 10.21", "en breddegrad og en længdegrad, for eksempel 56.15, 10.21"),
    time: both("a local time that exists, such as 2026-12-01 14:00", "et gyldigt lokalt tidspunkt, for eksempel 2026-12-01 14.00"),
    condition: both("one comparison, such as dimmingLevel > 50", "én sammenligning, for eksempel dimmingLevel > 50"),
    label: both("a name with a value, such as street=Algade", "et navn med en værdi, for eksempel street=Algade"),
    duration: both("a duration, such as 45 min, 2 h 30 min or 3 days", "en varighed, for eksempel 45 min, 2 t 30 min eller 3 dage"),
  },
  ambiguous: both(
    (/** @type {string} */ typed, /** @type {string} */ large, /** @type {string} */ small) => `“${typed}” is ambiguous. Write ${large} or ${small}.`,
    (typed, large, small) => `»${typed}« er tvetydigt. Skriv ${large} eller ${small}.`,
  ),
  atLeast: both((/** @type {string} */ limit) => `the minimum is ${limit}.`, (limit) => `minimum er ${limit}.`),
  atMost: both((/** @type {string} */ limit) => `the maximum is ${limit}.`, (limit) => `maksimum er ${limit}.`),
  unknownKind: both((/** @type {string} */ name) => `There is no kind “${name}”.`, (name) => `Der er ingen type »${name}«.`),
  foreignDistrict: both(
    (/** @type {string} */ name) => `Your roles do not include the district “${name}”.`,
    (name) => `Dine roller omfatter ikke distriktet »${name}«.`,
  ),
  unknownAttribute: both(
    (/** @type {string} */ name) => `these devices have no attribute “${name}”.`,
    (name) => `disse enheder har ingen egenskab »${name}«.`,
  ),
  repeatedInAddress: both(
    (/** @type {string} */ name) => `The address has “${name}” more than once.`,
    (name) => `Adressen har »${name}« mere end én gang.`,
  ),
  noSuchTwin: both("does not exist", "findes ikke"),
  wrongKind: both((/** @type {string} */ kind) => `wrong kind: ${kind}`, (kind) => `forkert type: ${kind}`),
  referenceHint: both("Search by name or title", "Søg på navn eller titel"),
  rowNumber: both("No.", "Nr."),
  cell: both((/** @type {string} */ column, /** @type {number} */ row) => `${column}, row ${row}`, (column, row) => `${column}, række ${row}`),
  addRow: both("Add a row", "Tilføj en række"),
  moveRowUp: both((/** @type {number} */ row) => `Move row ${row} up`, (row) => `Flyt række ${row} op`),
  removeRow: both((/** @type {number} */ row) => `Remove row ${row}`, (row) => `Fjern række ${row}`),
  geometryHint: both("Paste a GeoJSON geometry", "Indsæt en GeoJSON-geometri"),
  commonDurations: both("Common durations", "Typiske varigheder"),
  durationHint: both("Such as 1 h 30 min", "For eksempel 1 t 30 min"),
};
