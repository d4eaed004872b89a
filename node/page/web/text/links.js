// Texts of the links of drivers and crews.
import { both } from "./both.js";

export const links = {
  title: both("Links for drivers and crews", "Links til chauffører og hold"),
  none: both("No links yet", "Ingen links endnu"),
  noneHint: both("A link shows today's tour or a crew's work orders on a phone.", "Et link viser dagens tur eller et holds opgaver på en telefon."),
  newLink: both("New link", "Nyt link"),
  sort: both("Who gets it", "Hvem får det"),
  sorts: { vehicle: both("Driver", "Chauffør"), crew: both("Crew", "Hold") },
  vehicle: both("Vehicle", "Køretøj"),
  vehicleHint: both(
    "It gets tours if it has a depot and a use, and its service is automatic.",
    "Det får ture, når det har et depot og en anvendelse, og dets tjeneste er automatisk.",
  ),
  crew: both("Work orders assigned to", "Opgaver tildelt til"),
  length: both("Valid for", "Gyldigt i"),
  oneDay: both("1 day", "1 døgn"),
  portal: both("Address of the portal", "Portalens adresse"),
  create: both("Make the link", "Opret linket"),
  address: both("Send this link", "Send dette link"),
  addressHint: both(
    "It is shown only now. Everybody who has it can see this work and mark it as done. It ends if you lose your role.",
    "Det vises kun nu. Alle, der har det, kan se arbejdet og melde det udført. Det ophører, hvis du mister din rolle.",
  ),
  tooLong: both((/** @type {number} */ days) => `A link works for at most ${days} days.`, (days) => `Et link kan højst gælde i ${days} dage.`),
  needsHttps: both("Open this page with HTTPS to make a link.", "Åbn siden med HTTPS for at oprette et link."),
  revoke: both("Revoke", "Spær"),
  revokeQuestion: both((/** @type {string} */ who) => `Revoke the link for ${who}?`, (who) => `Vil du spærre linket til ${who}?`),
  revokeConsequence: both(
    "It stops working at once. What the phone has not sent yet is lost.",
    "Det holder op med at virke med det samme. Det, som telefonen endnu ikke har sendt, går tabt.",
  ),
};
