// Reads one twin, and answers what its view and its panel both ask about it.
import { may, permissionToSet } from "../../access.js";
import { present } from "../../city.js";
import { isFieldbus } from "../../fieldbus.js";
import { isCommanded, isRecord, isService, kinds, useRead } from "../../parts.js";
import { isSchedule } from "../../schedules.js";
import { ageMs, full, twinTitle } from "../../words.js";
import { isMissingCount } from "../formulas/formula.js";
import { KIND as WORK_ORDER, taskTitle, workOrderOf } from "../work/order.js";

/**
 * @typedef {{twin: Twin, kind: Kind, device: number, again: () => void, formulas?: import("./results.js").FormulaInputs[], readInputs?: () => void}} Shown
 *   `device`: the twin's number in the city, or -1. `again` reads the twin at once. `useResults` adds the last two.
 */

export const OPERATOR = "PRIORITY_OPERATOR";
const DEFAULT = "PRIORITY_DEFAULT";
const AUTOMATIC = ["PRIORITY_SERVICE", "PRIORITY_SCHEDULE"];
/** A value older than this many intervals is old. */
const INTERVALS = 3;
/** The same for an interval that is set or learnt. */
const OWN_INTERVALS = 3.5;

/** @param {string} name `{district}/{device}` @returns {{shown: Shown | null, isMissing: boolean, movedTo?: string, error: Error | null}} */
export function useTwin(name) {
  // `GetTwin` would count as a denial, each second, if the address names a twin that the user may not read.
  const { data, error, again } = useRead("TwinService/BatchGetTwins", { names: [full(name)] }, 1000);
  const twin = /** @type {Twin | undefined} */ (data?.twins?.[0]);
  const kind = twin && kinds.value.get(twin.device.kind);
  const shown = twin && kind ? { twin, kind, device: present().numberOf(name), again } : null;
  return { shown, isMissing: Boolean(data) && !twin, movedTo: data?.moved?.[full(name)]?.device.name, error };
}

/** @param {Shown} shown */
export function headingOf({ twin, kind }) {
  return kind.name === WORK_ORDER ? taskTitle(workOrderOf(twin)) : twinTitle(twin.device);
}

/** Whether its history has numbers that can be compared with the year before. @param {Attribute} attribute */
export function isComparable(attribute) {
  const { type, time, property, summary = "" } = attribute;
  const isNumber = type === "VALUE_TYPE_NUMBER" || type === "VALUE_TYPE_INTEGER";
  return isNumber && !time && !property && !isFieldbus(attribute) && !isMissingCount(attribute) && !["state", "direction"].includes(summary);
}

/** All that a twin has for an attribute. @param {Twin} twin @param {{name: string}} attribute */
export function valuesOf(twin, { name }) {
  return {
    property: twin.device.properties?.[name],
    reported: twin.reported?.find((one) => one.attribute === name),
    desired: twin.desired?.find((one) => one.attribute === name),
    outranked: (twin.outranked ?? []).filter((one) => one.attribute === name),
  };
}

/** The node's rule for `QUALITY_STALE` without a delay, which the page applies by the clock of a replayed device. @param {Shown} shown @param {Attribute} attribute */
function staleAfterS({ twin, kind }, { intervalS }) {
  if (!intervalS) return Infinity;
  const isSet = twin.reporting?.source === "INTERVAL_SOURCE_SET";
  if (!isSet && twin.reporting?.source !== "INTERVAL_SOURCE_LEARNT") return INTERVALS * intervalS;
  const ownS = OWN_INTERVALS * (twin.reporting?.intervalS ?? 0);
  const isShortest = !kind.attributes?.some((one) => !one.derived && !one.property && one.intervalS && one.intervalS < intervalS);
  return isSet && isShortest ? ownS : Math.max(ownS, INTERVALS * intervalS);
}

/** The age of an attribute's reading, `Infinity` if it is not known, and whether a newer one is overdue. @param {Shown} shown @param {Attribute} attribute */
export function ageOf(shown, attribute) {
  const { twin, device } = shown;
  const { reported } = valuesOf(twin, attribute);
  const ms = ageMs(reported?.observeTime, device);
  const delayAllowanceS = twin.reporting?.delayAllowanceS ?? 0;
  // Only nodes know how late the inputs of a formula may be.
  const isCurrentResult = Boolean(attribute.formula) && reported?.quality === "QUALITY_GOOD";
  const isOverdue = !isCurrentResult && ms > (staleAfterS(shown, attribute) + delayAllowanceS) * 1000;
  // A connector reports the state of its connection only when it changes, so that state is current only while the connector is there.
  const lacksConnector = isFieldbus(attribute) && !twin.connectivity?.connected;
  return { ms, isOld: ms !== Infinity && (isOverdue || lacksConnector) };
}

/** Whether a command, a service or a schedule controls the device by this attribute, so that people take it over for a while. @param {Shown} shown @param {Attribute} attribute */
export function isControl({ twin, kind }, attribute) {
  if (isRecord(kind.name) || isService(kind.name) || !attribute.writable || attribute.property || attribute.type === "VALUE_TYPE_LIST") return false;
  const { desired, outranked } = valuesOf(twin, attribute);
  return isCommanded(kind, attribute.name) || [desired, ...outranked].some((one) => AUTOMATIC.includes(one?.priority ?? ""));
}

/**
 * The priorities with which the user may set or clear an attribute. A writable property also has a value of the default priority.
 * @param {Shown} shown @param {Attribute} attribute
 */
export function allowedPriorities({ twin, kind }, attribute) {
  if (!attribute.writable && !attribute.property) return [];
  if (attribute.writable && twin.outOfService) return [];
  // A schedule has a form and rights of its own.
  if (isSchedule(twin.device)) return [];
  if (attribute.personalDays && !may("read-personal", twin.device)) return [];
  const priorities = attribute.property && attribute.writable ? [OPERATOR, DEFAULT] : [OPERATOR];
  return priorities.filter((priority) => may(permissionToSet(kind, attribute, priority === DEFAULT), twin.device));
}
