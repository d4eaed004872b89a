// Asks the cluster which devices lack an input of a service, and adds up its districts.
import { read } from "../../api.js";
import { kinds } from "../../parts.js";

/**
 * @typedef {{
 *   kind: string, attribute: string, needed?: boolean, twins?: number, trusted?: number,
 *   lacks?: {twin: string, fault: string}[], faults?: {fault: string, count: number}[],
 * }} DistrictState
 * @typedef {{fault: "missing" | "stale" | "uncertain" | "outOfRange", count: number, first: string[]}} Lack
 * @typedef {{input: Input, twins: number, trusted: number, isNeeded: boolean, isLacking: boolean, lacks: Lack[]}} InputState
 *   `isNeeded`: the service is not ready while it is lacking.
 */

const SERVICES_MAX = 1000;
const NAMED_MAX = 3;
/** @type {Record<string, Lack["fault"]>} */
const FAULTS = { INPUT_FAULT_MISSING: "missing", INPUT_FAULT_STALE: "stale", INPUT_FAULT_UNCERTAIN: "uncertain", INPUT_FAULT_OUT_OF_RANGE: "outOfRange" };

/**
 * The state of each input of some services, by their kinds. In a large city, a node checks only the first districts.
 * @param {{kind: string, names: string[]}[]} services @param {AbortSignal} signal
 */
export async function checkInputs(services, signal) {
  /** @type {Record<string, {states: InputState[], isPartial: boolean}>} */
  const checked = {};
  for (const { kind, names } of services) {
    const request = { services: names.slice(0, SERVICES_MAX).map((name) => ({ name, kind })), namesMax: NAMED_MAX };
    /** @type {{checks: {inputs?: DistrictState[], partial?: boolean}[]}} */
    const { checks } = await read("ServiceResults/CheckInputs", request, signal);
    const all = checks.flatMap(({ inputs = [] }) => inputs);
    const inputs = kinds.value.get(kind)?.inputs ?? [];
    const states = inputs.map((input) => stateOf(input, all.filter((one) => one.kind === input.kind && one.attribute === input.attribute)));
    checked[kind] = { states, isPartial: checks.length < names.length || checks.some(({ partial }) => partial) };
  }
  return checked;
}

/** @param {(number | undefined)[]} counts */
const total = (counts) => counts.reduce((/** @type {number} */ sum, count = 0) => sum + count, 0);

/** @param {Input} input @param {DistrictState[]} districts @returns {InputState} */
function stateOf(input, districts) {
  const named = districts.flatMap(({ lacks = [] }) => lacks);
  const counted = districts.flatMap(({ faults = [] }) => faults);
  const lacks = Object.entries(FAULTS).map(([code, fault]) => ({
    fault,
    count: total(counted.filter((one) => one.fault === code).map(({ count }) => count)),
    first: named.filter((one) => one.fault === code).slice(0, NAMED_MAX).map(({ twin }) => twin),
  }));
  return {
    input,
    twins: total(districts.map(({ twins }) => twins)),
    trusted: total(districts.map(({ trusted }) => trusted)),
    isNeeded: districts.some(({ needed }) => needed),
    isLacking: counted.length > 0,
    lacks: lacks.filter(({ count }) => count > 0),
  };
}
