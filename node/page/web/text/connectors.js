// Texts of connectors.
import { both } from "./both.js";

export const connectors = {
  hint: both(
    "A connector brings in the messages of a broker, of HTTP clients or of a data provider.",
    "En konnektor henter beskeder fra en broker, fra HTTP-klienter eller fra en dataleverandør.",
  ),
  none: both("No connector has run yet.", "Ingen konnektor har kørt endnu."),
  howToStart: both("It appears here when you start it with `kvarter connect`.", "Den vises her, når du starter den med `kvarter connect`."),
  lastAccepted: both((/** @type {string} */ when) => `Last accepted message ${when}.`, (when) => `Seneste godkendte besked ${when}.`),
  noneAccepted: both("No message has been accepted.", "Ingen besked er godkendt."),
  sinceStart: both("Messages are counted from the connector's start.", "Beskeder tælles fra konnektorens start."),
  lastReport: both((/** @type {string} */ when) => `These figures were reported ${when}.`, (when) => `Tallene blev meldt ${when}.`),
};
