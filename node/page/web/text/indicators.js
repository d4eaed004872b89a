// Texts of the city's indicators.
import { both } from "./both.js";

export const indicators = {
  title: both("The city's indicators", "Byens nøgletal"),
  lead: both(
    "Completeness is the share of the sensors that have sound data now, as a mean of the districts.",
    "Datadækning er den del af sensorerne, der har gyldige data nu, som gennemsnit af distrikterne.",
  ),
  total: both("Since the service began.", "Siden tjenesten begyndte."),
  noData: both("No data", "Ingen data"),
  complete: both((/** @type {string} */ percent) => `${percent} % complete`, (percent) => `${percent} % dækning`),
};
