// Texts of gains and results.
import { both, countDa, countEn } from "./both.js";

export const gains = {
  against: both((/** @type {string} */ baseline) => `Estimate, against ${baseline}`, (baseline) => `Skøn i forhold til ${baseline}`),
  ofServices: both(
    (/** @type {number} */ count, /** @type {number} */ all) => `Estimate for ${count < all ? `${count} of ` : ""}${countEn(all, "service", "services")}`,
    (count, all) => `Skøn for ${count < all ? `${count} af ` : ""}${countDa(all, "tjeneste", "tjenester")}`,
  ),
  today: both((/** @type {string} */ title) => `${title} today`, (title) => `${title} i dag`),
  estimated: both((/** @type {string} */ title) => `${title} (estimate)`, (title) => `${title} (skøn)`),
  money: both("Money saved", "Sparede penge"),
  co2: both("CO₂ saved", "Sparet CO₂"),
  gain: both("Gain", "Gevinst"),
  possible: both("Possible gain", "Mulig gevinst"),
  possibly: both((/** @type {string} */ gain) => `Not included: following advice would have gained ${gain}`, (gain) => `Ikke medregnet: Anbefalingerne ville have givet ${gain}`),
  notCounted: {
    money: both("No gain of today has a price", "Ingen af dagens gevinster har en pris"),
    co2: both("No service has counted CO₂ today", "Ingen tjeneste har opgjort CO₂ i dag"),
  },
  partlyUnpriced: both((/** @type {string} */ amount) => `No price was known for ${amount}.`, (amount) => `Der var ingen kendt pris for ${amount}.`),
  nothing: both("No gain was counted in this time.", "Der er ikke opgjort nogen gevinst i perioden."),
  noBaseline: both("It has no baseline, so it counts no gain.", "Den har ingen reference og opgør derfor ingen gevinst."),
  method: both("How it is estimated", "Sådan er det skønnet"),
  period: both("Period", "Periode"),
  units: { hour: both("Today", "I dag"), day: both("Month", "Måned"), month: both("12 months", "12 måneder") },
  earlier: both("Previous month", "Forrige måned"),
  later: both("Next month", "Næste måned"),
  asTable: both("As a table", "Som tabel"),
  metrics: both("Current figures", "Aktuelle nøgletal"),
  byDistrict: both("By district", "Pr. distrikt"),
  historyBegins: both((/** @type {string} */ day) => `History begins on ${day}.`, (day) => `Historikken begynder ${day}.`),
  incomplete: both("History is incomplete, so gains may be missing", "Historikken er ufuldstændig, så der kan mangle gevinster"),
  tooMany: both(
    (/** @type {number} */ count) => `The gains are in the history of ${countEn(count, "service", "services")}, which takes minutes to read.`,
    (count) => `Gevinsterne ligger i historikken for ${countDa(count, "tjeneste", "tjenester")}, og det tager flere minutter at læse den.`,
  ),
  addUp: both("Add them up", "Læg dem sammen"),
  total: both("Total", "I alt"),
  allEstimates: both(
    "All gains are estimates: each service computes what its baseline would have done. A loss is negative.",
    "Alle gevinster er skøn: Hver tjeneste beregner, hvad dens reference ville have gjort. Et tab er negativt.",
  ),
};
