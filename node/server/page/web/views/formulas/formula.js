// What the list, the editor and a device's view all ask about formulas. See `formula.proto`.
import { may, mayEverywhere, maySome } from "../../access.js";
import { present } from "../../city.js";
import { Badge, kinds, useRead } from "../../parts.js";
import { html } from "../../vendor/preact.js";
import { short, t, titleOf, unitOf } from "../../words.js";

/**
 * @typedef {{
 *   name: string, text: string, kind?: string, parent?: string, labels?: Record<string, string>, device?: string, title?: string, unit?: string,
 *   severity?: string, released?: boolean, problem?: string, attribute?: Attribute,
 * }} Formula
 */

const EVERY_MS = 5000;

/** `formulas` is `null` before the first answer. @returns {{formulas: Formula[] | null, error: Error | null, again: () => void}} */
export function useFormulas() {
  const { data, error, again } = useRead("FormulaService/ListFormulas", {}, EVERY_MS);
  return { formulas: data && (data.formulas ?? []), error, again };
}

export function mayMakeFormulas() {
  return maySome("configure");
}

/** Whether the menu has the view. */
export function hasUseForFormulas() {
  return mayMakeFormulas() || [...kinds.value.values()].some(({ name, attributes }) => attributes?.some((one) => one.formula) && maySome("read", { kind: name }));
}

/** It needs the permission for all devices that the formula can select. @param {Formula} formula */
export function mayChangeFormula({ device, kind = "", parent = "districts/", labels }) {
  return may("configure", device ? { name: device, kind: present().kindOf(short(device)) } : { name: parent, kind, labels });
}

/** Only admins of the whole city have this permission. */
export function mayRelease() {
  return mayEverywhere("erase");
}

/** @param {Formula} formula */
export function formulaTitle({ name, title }) {
  return title || titleOf({ name });
}

/** What the results are, with their unit. @param {Attribute} attribute */
export function resultText(attribute) {
  if (attribute.type === "VALUE_TYPE_BOOLEAN") return t("formulas-result-condition");
  const sort = attribute.summary === "amount" ? "amount" : "number";
  return attribute.unit ? t(`formulas-result-${sort}-in`, { unit: unitOf(attribute) }) : t(`formulas-result-${sort}`);
}

/** Whether it is the attribute that counts the members which a result leaves out. @param {Attribute} attribute */
export function isMissingCount({ name, formula }) {
  return Boolean(formula) && formula !== name;
}

/** Marks a total that leaves out members. @param {{count?: number}} props */
export function LeftOut({ count = 0 }) {
  return count > 0 && html` <${Badge} state="warning">${t("formulas-left-out", { count })}<//>`;
}
