// Texts of orders.
import { both, countDa, countEn } from "./both.js";

const devicesEn = (/** @type {number} */ count) => countEn(count, "device", "devices");
const devicesDa = (/** @type {number} */ count) => countDa(count, "enhed", "enheder");

export const orders = {
  hint: both("One command to many devices. An order continues when you close the page.", "Én kommando til mange enheder. En ordre fortsætter, når du lukker siden."),
  latest: both("Latest orders", "Seneste ordrer"),
  running: both((/** @type {number} */ count) => `${count} running`, (count) => `${count} i gang`),
  none: both("No orders in the last two weeks", "Ingen ordrer de seneste to uger"),
  noneHint: both("Dim a street, for example, and undo it afterwards.", "Dæmp for eksempel lyset på en vej, og fortryd det bagefter."),
  older: both("Show older orders", "Vis ældre ordrer"),
  notCurrent: both("The list may be out of date:", "Listen er måske ikke opdateret:"),

  new: both("New order", "Ny ordre"),
  street: both("Street", "Vej"),
  anyStreet: both("All streets", "Alle veje"),
  search: both("Search", "Søg"),
  moreFilters: both("More filters", "Flere filtre"),
  conditionHint: both("Such as Light level > 50", "For eksempel Lysniveau > 50"),
  pickOnMap: both("Pick on the map", "Vælg på kortet"),
  picked: both((/** @type {number} */ count) => `${devicesEn(count)} picked`, (count) => `${devicesDa(count)} valgt`),
  chooseOtherwise: both("Choose by street instead", "Vælg efter vej i stedet"),
  badDevices: both("The list of devices in the address is not valid. Pick them again.", "Listen over enheder i adressen er ugyldig. Vælg dem igen."),
  twoStreets: both("Give the street in one field only.", "Angiv kun vejen i ét felt."),
  tooWide: both(
    "This filter can match devices that you may not control. Narrow it to your kind, district or label.",
    "Filteret kan omfatte enheder, som du ikke må styre. Indsnævr det til din type, dit distrikt eller dit mærke.",
  ),
  command: both("Command", "Kommando"),
  holdFor: both("For how long", "Hvor længe"),
  noEnd: both("No end", "Uden udløb"),
  title: both("Reason (optional)", "Årsag (valgfri)"),
  titleHint: both("Such as open-air cinema", "For eksempel friluftsbio"),
  waves: both("Waves and failures", "Bølger og fejl"),
  wavesHint: both("A wave begins when the one before has ended.", "En bølge begynder, når den forrige er slut."),
  wave: both("Devices in a wave", "Enheder i en bølge"),
  failuresMax: both("Failures allowed", "Tilladte fejl"),
  review: both("Review", "Gennemse"),
  overridesServices: both("Services cannot change it meanwhile.", "Tjenesterne kan ikke ændre den imens."),
  unreachable: both(
    "Some have no contact, and will probably fail. To continue past them, allow failures under “Waves and failures”.",
    "Nogle er uden kontakt og vil formentlig fejle. Tillad fejl under »Bølger og fejl« for at fortsætte forbi dem.",
  ),
  notUndoable: both("This command cannot be undone.", "Denne kommando kan ikke fortrydes."),
  send: both((/** @type {number} */ count) => `Send to ${devicesEn(count)}`, (count) => `Send til ${devicesDa(count)}`),

  states: {
    ORDER_STATE_RUNNING: both("Running", "I gang"),
    ORDER_STATE_HALTING: both("Halting", "Standser"),
    ORDER_STATE_UNDOING: both("Being undone", "Fortrydes"),
    ORDER_STATE_COMPLETED: both("Completed", "Udført"),
    ORDER_STATE_HALTED: both("Halted", "Standset"),
    ORDER_STATE_UNDONE: both("Undone", "Fortrudt"),
  },
  quoted: both((/** @type {string} */ text) => `“${text}”`, (text) => `»${text}«`),
  started: both((/** @type {string} */ time, /** @type {string} */ who) => `${time} by ${who}`, (time, who) => `${time} af ${who}`),
  progress: both(
    (/** @type {number} */ done, /** @type {number} */ all) => `${done.toLocaleString("en-GB")} of ${devicesEn(all)}`,
    (done, all) => `${done.toLocaleString("da-DK")} af ${devicesDa(all)}`,
  ),
  heldFor: both(
    (/** @type {string} */ length, /** @type {string} */ end) => `The setting is held for ${length}, until about ${end}.`,
    (length, end) => `Indstillingen gælder i ${length}, til ca. ${end}.`,
  ),
  heldForever: both("The setting is held until it is undone or given back.", "Indstillingen gælder, indtil den fortrydes eller gives tilbage."),
  holdEnded: both((/** @type {string} */ end) => `The setting ended at about ${end}.`, (end) => `Indstillingen udløb ca. ${end}.`),
  halt: both("Halt", "Stands"),
  undo: both("Undo", "Fortryd"),
  halted: {
    by: both((/** @type {string} */ who) => `Halted by ${who}.`, (who) => `Standset af ${who}.`),
    failures: both("It stopped because too many devices failed.", "Den standsede, fordi for mange enheder fejlede."),
    lastWave: both("It was sent to all devices, but not all have carried it out.", "Den blev sendt til alle enheder, men ikke alle har udført den."),
    interrupted: both("It stopped because the cluster was unavailable for too long.", "Den standsede, fordi klyngen var utilgængelig for længe."),
    refused: both(
      "It was not allowed to continue, for example because its author logged out.",
      "Den måtte ikke fortsætte, for eksempel fordi afsenderen loggede ud.",
    ),
  },
  undone: both(
    (/** @type {string} */ who, /** @type {number} */ count) => `Undone by ${who}: ${devicesEn(count)} restored.`,
    (who, count) => `Fortrudt af ${who}: ${devicesDa(count)} sat tilbage.`,
  ),
  leftAlone: both(
    (/** @type {number} */ count) => `${devicesEn(count)} changed after the order, so the undo left ${count === 1 ? "it" : "them"} alone.`,
    (count) => `${devicesDa(count)} var ændret siden og blev ikke rørt.`,
  ),
  notRestored: both((/** @type {number} */ count) => `${devicesEn(count)} could not be restored.`, (count) => `${devicesDa(count)} kunne ikke sættes tilbage.`),
  failed: both((/** @type {number} */ count) => countEn(count, "failure", "failures"), (count) => countDa(count, "fejl", "fejl")),
  noAnswer: both("No answer in time.", "Intet svar i tide."),
  deviceFailed: both("The device reported a failure.", "Enheden meldte en fejl."),
  refused: both("The cluster refused it.", "Klyngen afviste det."),
};
