// Texts of services: their modes, problems, inputs and settings.
import { both, countDa, countEn } from "./both.js";

export const services = {
  service: both("Service", "Tjeneste"),
  stopped: both("Not running", "Kører ikke"),
  leavesAlone: both("does not use or control this device now.", "hverken bruger eller styrer denne enhed nu."),
  noServices: both("No service runs here.", "Her kører ingen tjeneste."),
  mode: both("Mode", "Driftsform"),
  modeShare: both(
    (/** @type {string} */ mode, /** @type {number} */ count, /** @type {number} */ all) => `${mode} in ${count} of ${all}`,
    (mode, count, all) => `${mode} i ${count} af ${all}`,
  ),
  confirmMode: both(
    (/** @type {string} */ names, /** @type {string} */ mode, /** @type {string} */ where) => `Set ${names} to “${mode}” in ${where}?`,
    (names, mode, where) => `Skal ${names} sættes til »${mode}« i ${where}?`,
  ),
  wholeCity: both("the whole city", "hele byen"),
  districtCount: both((/** @type {number} */ count) => countEn(count, "district", "districts"), (count) => countDa(count, "distrikt", "distrikter")),
  partlyChanged: both(
    (/** @type {number} */ count, /** @type {number} */ all) => `${count} of ${all} were changed.`,
    (count, all) => `${count} af ${all} blev ændret.`,
  ),
  faults: {
    missing: both("is missing", "mangler"),
    stale: both((/** @type {string} */ age) => `is older than ${age}`, (age) => `er ældre end ${age}`),
    uncertain: both("is frozen or implausible", "er fastlåst eller usandsynlig"),
    outOfRange: both("is out of range", "er uden for måleområdet"),
  },
  refused: both("The cluster has refused some of its requests.", "Klyngen har afvist nogle af tjenestens anmodninger."),
  quoted: both((/** @type {string} */ title) => `“${title}”`, (title) => `»${title}«`),
  theValue: both("The value", "Værdien"),
  andMore: both((/** @type {string} */ count) => `and ${count} more`, (count) => `og ${count} mere`),
  ready: both("Has its required inputs", "Har de nødvendige input"),
  notReady: both(
    (/** @type {number} */ count) => `Lacks ${countEn(count, "required input", "required inputs")}`,
    (count) => `Mangler ${countDa(count, "nødvendigt input", "nødvendige input")}`,
  ),
  noInputs: both("It declares no inputs.", "Den har ingen angivne input."),
  required: both("required", "nødvendigt"),
  optional: both("optional", "valgfrit"),
  trusted: both(
    (/** @type {number} */ count, /** @type {number} */ all) => `${count.toLocaleString("en-GB")} of ${all.toLocaleString("en-GB")}`,
    (count, all) => `${count.toLocaleString("da-DK")} af ${all.toLocaleString("da-DK")}`,
  ),
  noneRegistered: both("None registered", "Ingen registreret"),
  without: both("Without it:", "Uden det:"),
  otherInputs: both(
    (/** @type {number} */ count) => countEn(count, "optional input is not supplied", "optional inputs are not supplied"),
    (count) => countDa(count, "valgfrit input leveres ikke", "valgfrie input leveres ikke"),
  ),
  checkedOnly: both(
    (/** @type {number} */ count) => `Only the first ${countEn(count, "device", "devices")} of each kind are checked. Choose a district, or run \`kvarter service check\`.`,
    (count) => `Kun de første ${countDa(count, "enhed", "enheder")} af hver type er kontrolleret. Vælg et distrikt, eller kør \`kvarter service check\`.`,
  ),
  noSettings: both("It has no other settings.", "Den har ingen andre indstillinger."),
  byDefault: both("Default", "Standard"),
  notSet: both("Not set", "Ikke sat"),
  setBy: both((/** @type {string} */ who) => `Set by ${who}`, (who) => `Sat af ${who}`),
  differs: both("Differs", "Varierer"),
  range: both((/** @type {string} */ low, /** @type {string} */ high) => `${low} to ${high}`, (low, high) => `${low} til ${high}`),
  atLeast: both((/** @type {string} */ low) => `at least ${low}`, (low) => `mindst ${low}`),
  atMost: both((/** @type {string} */ high) => `at most ${high}`, (high) => `højst ${high}`),
  change: both("Change", "Ret"),
  reset: both("Reset", "Nulstil"),
  valueFor: both((/** @type {string} */ where) => `Value in ${where}`, (where) => `Værdi i ${where}`),
};
