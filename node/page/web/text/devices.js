// Texts of the list of devices.
import { both } from "./both.js";

export const devices = {
  closed: both("Closed", "Lukket"),
  moreMatches: both("more match: narrow the filter", "flere passer: indsnævr filteret"),
};
