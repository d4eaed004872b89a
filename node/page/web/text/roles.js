// Texts of roles.
import { both } from "./both.js";

export const roles = {
  granted: both("Who has which role", "Hvem har hvilken rolle"),
  grantTitle: both("Grant a role", "Tildel en rolle"),
  grant: both("Grant", "Tildel"),
  sort: both("For whom", "Til hvem"),
  sorts: {
    person: both("Person", "Person"),
    group: both("Group", "Gruppe"),
    client: both("Program", "Program"),
  },
  names: {
    person: both("E-mail address or name", "E-mailadresse eller navn"),
    group: both("Group at the identity provider", "Gruppe hos identitetsudbyderen"),
    client: both("Name of its certificate or token", "Navnet på dets certifikat eller token"),
  },
  certificates: both("All programs with a certificate", "Alle programmer med et certifikat"),
  you: both("you", "dig"),
  role: both("Role", "Rolle"),
  purposes: {
    reader: both("Sees everything in the scope, and changes nothing.", "Ser alt inden for området og ændrer intet."),
    operator: both("Steers devices, and handles alarms and work orders.", "Styrer enheder og håndterer alarmer og opgaver."),
    vendor: both(
      "Steers devices for a limited time, never as an emergency, and cannot undo what others have set.",
      "Styrer enheder i begrænset tid, aldrig med nødprioritet, og kan ikke ophæve det, andre har sat.",
    ),
    crew: both("Updates tours and work orders in the street.", "Opdaterer ture og opgaver ude i byen."),
    engineer: both("Sets up devices, kinds and services.", "Sætter enheder, typer og tjenester op."),
    auditor: both("Checks who did what.", "Kontrollerer, hvem der gjorde hvad."),
    admin: both("May do everything, and grants roles.", "Må alt og tildeler roller."),
    gateway: both("Connects and registers devices.", "Forbinder og registrerer enheder."),
    service: both("Runs a service outside of the cluster.", "Kører en tjeneste uden for klyngen."),
    notifier: both("Sends notifications of alarms.", "Sender besked om alarmer."),
    backup: both("Takes backups.", "Tager backup."),
    portal: both("Serves citizens, drivers and crews.", "Betjener borgere, chauffører og arbejdshold."),
    maintainer: both("Drains and removes nodes.", "Tømmer og fjerner noder."),
  },
  everyKind: both("All kinds", "Alle typer"),
  length: both("For how long", "Hvor længe"),
  holdMax: both("Longest time that it may hold a value", "Længste tid, en værdi må fastholdes"),
  noEnd: both("No end", "Uden slutdato"),
  configured: both("in the nodes' settings", "i nodernes indstillinger"),
  revoke: both("Revoke", "Fratag"),
  revokeQuestion: both(
    (/** @type {string} */ role, /** @type {string} */ who) => `Revoke the role ${role} from ${who}?`,
    (role, who) => `Vil du fratage ${who} rollen ${role}?`,
  ),
  revokeConsequence: both(
    (/** @type {string} */ scope) => `It applies to ${scope}. It ends at once, also in open pages.`,
    (scope) => `Den gælder ${scope}. Den ophører straks, også på åbne sider.`,
  ),
  makeLink: both("Make a login link", "Lav et login-link"),
  link: both("Login link", "Login-link"),
  linkHint: both(
    "Send it to this person alone. It works once, within a day, and keeps that browser logged in.",
    "Send det kun til denne person. Det virker én gang inden for et døgn og holder den browser logget ind.",
  ),
};
