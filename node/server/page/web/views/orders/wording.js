// An order in people's words.
import { COMPARISONS } from "../../filter.js";
import { holderTitle } from "../../holders.js";
import { attributeOf, kindName, kinds } from "../../parts.js";
import { districtTitle, exactDuration, shortMoment, shown, t, titleOf } from "../../words.js";

/**
 * @typedef {import("./selection.js").Selection & {
 *   title?: string, action: string, arguments?: {name: string, value: Value}[], holdTime?: string,
 * }} Plan
 * @typedef {{
 *   name: string, plan: Plan, state: import("../../language.js").Member<"orders-state">, author: string, createTime: string, stateTime: string,
 *   deviceCount: number, totals?: Record<string, string>, failures?: {device: string, state?: string, detail?: string}[], haltCause?: string,
 *   haltDetail?: string, undoable?: boolean, undoneBy?: string, restored?: number, restoresFailed?: number, steerable?: boolean,
 * }} Order
 */

const ENDED = ["ORDER_STATE_COMPLETED", "ORDER_STATE_HALTED", "ORDER_STATE_UNDONE"];

/** @param {Order} order */
export const hasEnded = ({ state }) => ENDED.includes(state);

/** @param {Order} order @param {string[]} outcomes */
export const countOf = ({ totals }, ...outcomes) => outcomes.reduce((sum, outcome) => sum + Number(totals?.[outcome] ?? 0), 0);

/** Such as "Set level: 30 %". @param {Plan} plan */
export function commandText({ kind, action, arguments: given = [] }) {
  const command = kinds.value.get(kind)?.commands?.find(({ name }) => name === action);
  const values = given.map(({ name, value }) => {
    const declared = command?.arguments?.find((one) => one.name === name);
    return given.length > 1 ? `${titleOf(declared ?? { name })} ${shown(value, declared)}` : shown(value, declared);
  });
  return [titleOf(command ?? { name: action }), values.join(", ")].filter(Boolean).join(": ");
}

/** Such as "Street lamp, Algade". @param {Plan} plan */
export function selectionText({ kind, parent, filter }) {
  const district = parent && parent !== "districts/-" ? districtTitle(parent) : "";
  const search = filter?.search && t("orders-quoted", { text: filter.search });
  const labels = Object.entries(filter?.labels ?? {}).map(([key, value]) => (key === "street" ? value : `${key} = ${value}`));
  const conditions = (filter?.where ?? []).map((condition) => conditionText(kind, condition));
  return [kindName(kind), ...labels, district, search, ...conditions].filter(Boolean).join(", ");
}

/** Such as "Light level > 50 %". @param {string} kind @param {import("../../filter.js").Condition} condition */
function conditionText(kind, { attribute: name, comparison, value }) {
  const attribute = attributeOf(kind, name);
  const sign = Object.keys(COMPARISONS).find((one) => `COMPARISON_${COMPARISONS[one]}` === comparison);
  return `${titleOf(attribute ?? { name })} ${sign} ${shown(value, attribute)}`;
}

/** `Infinity`: until the values are given back. @param {Plan} plan */
export function holdMs({ holdTime }) {
  return holdTime ? Number.parseFloat(holdTime) * 1000 : Infinity;
}

/** How long an order holds its values, if the last one is set at `fromMs`. @param {Plan} plan @param {number} fromMs */
export function holdText(plan, fromMs) {
  const ms = holdMs(plan);
  if (ms === Infinity) return t("orders-held-forever");
  return fromMs + ms < Date.now() ? t("orders-hold-ended", { end: shortMoment(fromMs + ms) }) : t("orders-held-for", { length: exactDuration(ms), end: shortMoment(fromMs + ms) });
}

/** Empty if the order was not halted. @param {Order} order */
export function haltText(order) {
  const { haltCause, haltDetail, deviceCount } = order;
  switch (haltCause) {
    case undefined: return "";
    case "HALT_CAUSE_REQUESTED": return t("orders-halted-by", { who: holderTitle(haltDetail) });
    case "HALT_CAUSE_FAILURES": return countOf(order, "devices") < deviceCount ? t("orders-halted-failures") : t("orders-halted-last-wave");
    case "HALT_CAUSE_INTERRUPTED": return t("orders-halted-interrupted");
    default: return t("orders-halted-refused");
  }
}

/** Empty if nobody has undone the order. @param {Order} order */
export function undoText(order) {
  const { undoneBy, restored = 0, restoresFailed = 0, state } = order;
  if (!undoneBy) return "";
  const left = state === "ORDER_STATE_UNDONE" ? countOf(order, "succeeded") - restored - restoresFailed : 0;
  return [t("orders-undone", { who: holderTitle(undoneBy), count: restored }), left > 0 && t("orders-left-alone", { count: left }), restoresFailed > 0 && t("orders-not-restored", { count: restoresFailed })].filter(Boolean).join(" ");
}
