// The attributes of a device that formulas compute: which it has, and their inputs.
import { read } from "../../api.js";
import { Quality, attributeOf, usePolled } from "../../parts.js";
import { TwinLink, useDevices } from "../../twins.js";
import { html, useState } from "../../vendor/preact.js";
import { plainValue, short, shortMoment, shown as written, t, titleOf } from "../../words.js";
import { isMissingCount } from "../formulas/formula.js";
import { valuesOf } from "./twin.js";

/**
 * @typedef {import("./twin.js").Shown} Shown
 * @typedef {{device: string, attribute: string, unit?: string, value?: Value, observeTime?: string, uncertain?: boolean}} FormulaInput
 * @typedef {{formula: import("../formulas/formula.js").Formula, inputs?: FormulaInput[], inputCount?: number}} FormulaInputs
 */

/** A call reads all members of the device's totals. */
const EVERY_MS = 60_000;

/**
 * `shown` with its `formulas`. Its kind lacks the attributes of other formulas, and the counts of missing members.
 * @param {Shown} shown @returns {{shown: Shown, error: Error | null}}
 */
export function useResults(shown) {
  const { twin, kind } = shown;
  const computed = (kind.attributes ?? []).filter((one) => one.formula);
  // The request changes with the formulas and with what they select by, so that it is read again at once.
  const request = computed.length > 0 ? { name: twin.device.name, labels: twin.device.labels, computed } : null;
  const { data, error, again } = usePolled(({ name }, signal) => read("FormulaService/ListFormulaInputs", { name }, signal), request, EVERY_MS);
  const formulas = /** @type {FormulaInputs[]} */ (data?.formulas ?? []);
  const isOwn = (/** @type {Attribute} */ one) => (data ? formulas.some(({ formula }) => formula.name === one.name) : valuesOf(twin, one).reported);
  const attributes = kind.attributes?.filter((one) => !one.formula || (!isMissingCount(one) && isOwn(one)));
  return { shown: { ...shown, kind: { ...kind, attributes }, formulas, readInputs: again }, error };
}

/** How many members the newest result leaves out. @param {Twin} twin @param {Attribute} attribute */
export function missingCountOf(twin, { formula }) {
  return formula ? Number(plainValue(valuesOf(twin, { name: `${formula}Missing` }).reported?.value)) : 0;
}

/** @param {FormulaInputs & {own: Device}} props `own` has the result. */
function Inputs({ inputs = [], inputCount = 0, own }) {
  const devices = useDevices(inputs.map(({ device }) => short(device)));
  const line = (/** @type {FormulaInput} */ { device, attribute: name, unit, value, observeTime, uncertain }) => {
    const known = devices.get(short(device));
    const attribute = attributeOf(known?.kind ?? "", name) ?? { name, type: "", unit };
    return html`<li>
      <span>${device !== own.name && html`<${TwinLink} name=${short(device)} device=${known} />: `}${titleOf(attribute)}</span>
      <span>${value ? written(value, attribute) : t("formulas-no-value")}<${Quality} quality=${uncertain && "QUALITY_UNCERTAIN"} />
        ${observeTime && html` <time>${shortMoment(Date.parse(observeTime))}</time>`}</span>
    </li>`;
  };
  return html`<ul class="formula-inputs small">${inputs.map(line)}</ul>
    ${inputCount > inputs.length && html`<p class="small quiet">${t("more", { count: inputCount - inputs.length })}</p>`}`;
}

/** The formula of an attribute, which unfolds to the values of its inputs. @param {{shown: Shown, attribute: Attribute}} props */
export function Derivation({ shown: { twin, formulas, readInputs }, attribute }) {
  const [isOpen, setOpen] = useState(false);
  const found = formulas?.find(({ formula }) => formula.name === attribute.name);
  const toggle = (/** @type {any} */ event) => {
    setOpen(event.target.open);
    if (event.target.open) readInputs?.();
  };
  const text = html`<code class="formula-text">${found?.formula.text ?? attribute.description}</code>`;
  if (!found?.inputCount) return text;
  return html`<details onToggle=${toggle}><summary>${text}</summary>${isOpen && html`<${Inputs} ...${found} own=${twin.device} />`}</details>`;
}
