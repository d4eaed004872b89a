// The devices that an address selects, for the table and for orders.
import { maySome } from "./access.js";
import { InputError, isTitle, parseValue } from "./parse.js";
import { kinds } from "./parts.js";
import { t } from "./words.js";

/** @typedef {{attribute: string, comparison: string, value: Value}} Condition */
/** @typedef {{parent: string, kind: string, filter: {where: Condition[], labels: Record<string, string>} | undefined}} Selection As in `ListTwins` and `OrderPlan`. */

/** @type {Record<string, string>} */
export const COMPARISONS = { "!=": "NOT_EQUAL", "<=": "LESS_OR_EQUAL", ">=": "GREATER_OR_EQUAL", "=": "EQUAL", "<": "LESS", ">": "GREATER" };

/**
 * The devices that the address asks for. If any part is not understood there is no selection, since the rest would choose too many.
 * @param {URLSearchParams} query
 * @returns {{selection: Selection | null, error: string}}
 */
export function selectionOf(query) {
  // Conditions cannot be read before the kinds are known.
  if (kinds.value.size === 0) return { selection: null, error: "" };
  try {
    const [kind, district, where, label] = ["kind", "district", "where", "label"].map((name) => onlyValue(query, name));
    if (kind && !kinds.value.has(kind)) throw new InputError(t("forms-unknown-kind", { name: kind }));
    if (district && !maySome("read", { district })) throw new InputError(t("forms-foreign-district", { name: district }));
    const filter = where || label ? { where: where ? [condition(where, kind)] : [], labels: label ? parseLabel(label) : {} } : undefined;
    return { selection: { parent: `districts/${district || "-"}`, kind, filter }, error: "" };
  } catch (error) {
    if (error instanceof InputError) return { selection: null, error: error.message };
    throw error;
  }
}

/** @param {URLSearchParams} query @param {string} name */
function onlyValue(query, name) {
  if (query.getAll(name).length > 1) throw new InputError(t("forms-repeated-in-address", { name }));
  return (query.get(name) ?? "").trim();
}

/** `dimmingLevel > 50` or `Light level > 50` as the API has it. @param {string} text @param {string} kind Empty: any. */
function condition(text, kind) {
  const found = /^([^!<=>]+?)\s*(!=|<=|>=|=|<|>)\s*([^\s<=>][^<=>]*)$/.exec(text);
  if (!found) throw new InputError(t("forms-not-condition", { label: t("forms-condition"), typed: text }));
  const [, name, sign, typed] = found;
  const candidates = [...kinds.value.values()].filter((one) => !kind || one.name === kind);
  const attributes = candidates.flatMap((one) => one.attributes ?? []).filter((one) => one.name === name || isTitle(name, one.title));
  /** @type {unknown} */
  let refusal = new InputError(t("forms-unknown-attribute", { label: t("forms-condition"), name }));
  // Kinds may have attributes of the same name and different types.
  for (const attribute of attributes) {
    try {
      return { attribute: attribute.name, comparison: `COMPARISON_${COMPARISONS[sign]}`, value: parseValue(attribute, typed, t("forms-condition")) };
    } catch (error) {
      refusal = error;
    }
  }
  throw refusal;
}

/** `street=Algade` as the API has it. @param {string} text @throws {InputError} */
export function parseLabel(text) {
  const found = /^([^\s!<=>]+)\s*=\s*([^\s=].*)$/.exec(text);
  if (!found) throw new InputError(t("forms-not-label", { label: t("label"), typed: text }));
  return { [found[1]]: found[2] };
}
