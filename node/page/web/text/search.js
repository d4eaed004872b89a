// Texts of the search.
import { both } from "./both.js";

export const search = {
  label: both("Search", "Søg"),
  examples: both("Street, device or stop", "Vej, enhed eller stop"),
  groups: {
    systems: both("Systems", "Systemer"),
    kinds: both("Kinds", "Typer"),
    places: both("Streets and districts", "Veje og distrikter"),
    stops: both("Stops", "Stoppesteder"),
    devices: both("Devices", "Enheder"),
    records: both("Work orders and other records", "Opgaver og andre poster"),
  },
  street: both("Street", "Vej"),
  allMatches: both("Show all devices that match", "Vis alle enheder, der passer"),
  moreRecords: both("More records match: add a word.", "Flere poster passer: Tilføj et ord."),
  nothing: both("Nothing matches.", "Intet passer."),
};
