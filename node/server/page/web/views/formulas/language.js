// The examples of formulas, and a reminder of their syntax. `kvarter formula put --help` has the same.
import { isFieldbus } from "../../fieldbus.js";
import { kinds } from "../../parts.js";
import { html } from "../../vendor/preact.js";
import { full, t, titleOf, unitOf } from "../../words.js";
import { isMissingCount } from "./formula.js";

const HEAT_USE = "sum(use(energy) of heat_meter where building = this)";

/** @type {(import("./formula.js").Formula & {name: import("../../language.js").Member<"formulas-example">})[]} */
export const EXAMPLES = [
  { name: "cooling", kind: "heat_meter", text: "forwardTemperature - returnTemperature" },
  { name: "heatUse", kind: "building", text: HEAT_USE },
  { name: "heatPerArea", kind: "building", text: `${HEAT_USE} / floorArea` },
  { name: "loss", device: full("north/zone"), text: "use(north/inlet.waterConsumption) - sum(use(waterConsumption) of water_meter where zone = north)" },
  { name: "noFlow", kind: "pump", severity: "high", text: "speed > 0 and flow < 1 for 5m" },
  { name: "unused", kind: "heat_meter", labels: { use: "school" }, severity: "low", text: "use(energy, 24h) = 0" },
];

/** @type {[import("../../language.js").Member<"formulas-syntax">, string[]][]} */
const SYNTAX = [
  ["arithmetic", ["+ - * /", "abs(A)", "min(A, B)", "max(A, B)"]],
  ["conditions", ["= != < <= > >=", "and", "or", "not", "if A then B else C"]],
  ["values", ["flow", "building.floorArea", "north/inlet.flow"]],
  ["use", ["use(energy)", "use(energy, 24h)"]],
  ["windows", ["change(level, 1h)", "mean(level, 1h)", "A for 5m"]],
  ["totals", ["sum(A of KIND in DISTRICT where LABEL = VALUE and REFERENCE = this, at least 90%)", "mean", "min", "max", "count"]],
  ["units", ["1000 [l/m3]"]],
];

/** A folded list of terms, each with its code. @param {{title: string, entries: [string, string[]][]}} props */
function Glossary({ title, entries }) {
  return html`<details class="formula-help"><summary>${title}</summary>
    <dl>${entries.map(([term, codes]) => html`<dt>${term}</dt><dd>${codes.map((code) => html`<code>${code}</code>`)}</dd>`)}</dl>
  </details>`;
}

/** The syntax, and the names of a kind's attributes, which the page otherwise shows by their titles. @param {{kind: string}} props */
export function Help({ kind }) {
  const attributes = kinds.value.get(kind)?.attributes?.filter((one) => !isFieldbus(one) && !isMissingCount(one)) ?? [];
  const names = attributes.map((one) => [[titleOf(one), unitOf(one)].filter(Boolean).join(", "), [one.name]]);
  return html`<${Glossary} title=${t("formulas-syntax")} entries=${SYNTAX.map(([id, codes]) => [t(`formulas-syntax-${id}`), codes])} />
    ${names.length > 0 && html`<${Glossary} title=${t("formulas-attributes")} entries=${names} />`}`;
}
