// Texts of the map.
import { both, countDa, countEn } from "./both.js";

export const map = {
  mapLabel: both("Map of the city. The list of devices has the same content.", "Kort over byen. Listen over enheder har samme indhold."),
  zoomIn: both("Zoom in", "Zoom ind"),
  zoomOut: both("Zoom out", "Zoom ud"),
  outOfContact: both(
    (/** @type {number} */ count) => `${count.toLocaleString("en-GB")} without contact`,
    (count) => `${count.toLocaleString("da-DK")} uden kontakt`,
  ),
  legend: {
    title: both("Legend", "Signaturforklaring"),
    lamps: both("Lamps, by brightness", "Lamper, efter lysstyrke"),
    buses: both("Buses, with their line", "Busser, med linje"),
    lines: both("Routes", "Ruter"),
    bins: both("Bins, by fill", "Beholdere, efter fyldning"),
    unknownBins: both("Bins without contact or a level", "Beholdere uden kontakt eller måling"),
    signals: both("Signals, with the green phase", "Signaler, med den grønne fase"),
    flowing: both("Flowing", "Glidende"),
    slow: both("Slow", "Langsom"),
    jam: both("Jam", "Kø"),
    freeBay: both("Free bay", "Ledig bås"),
    garages: both("Car parks, with free spaces", "P-huse, med ledige pladser"),
    mains: both("Mains (approximate)", "Ledninger (omtrentlige)"),
  },
  zoomForDetails: both((/** @type {string} */ kinds) => `Zoom in to see more of: ${kinds}`, (kinds) => `Zoom ind for at se mere om: ${kinds}`),
  pick: {
    begin: both("Pick for an order", "Vælg til en ordre"),
    street: both("Street", "Vej"),
    devices: both("Devices", "Enheder"),
    clickStreet: both("Click a street.", "Klik på en vej."),
    clickDevices: both("Click each device.", "Klik på hver enhed."),
    noStreet: both("This device has no street. Pick it under Devices.", "Denne enhed har ingen vej. Vælg den under Enheder."),
    moreThan: both("more than ", "mere end "),
    isFull: both("(no more can be picked)", "(der kan ikke vælges flere)"),
    order: both("Make an order", "Opret en ordre"),
  },
  noStreets: both((/** @type {string} */ cause) => `The streets cannot be shown. ${cause}`, (cause) => `Gaderne kan ikke vises. ${cause}`),
  tooManyStreets: both(
    (/** @type {number} */ count) => `Only ${countEn(count, "street is", "streets are")} shown. Zoom in to see the others.`,
    (count) => `Kun ${countDa(count, "gade", "gader")} vises. Zoom ind for at se de andre.`,
  ),
  streetsBy: both("Streets: © OpenStreetMap contributors", "Gader: © OpenStreetMaps bidragydere"),
};
