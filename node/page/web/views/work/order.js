// A work order, read from its record, and the changes that people make to one.
import { may } from "../../access.js";
import { serviceOf } from "../../holders.js";
import { getTwins, kindName, kinds, patch } from "../../parts.js";
import { recordNames } from "../../records.js";
import { resolved } from "../../town.js";
import { plainValue, t } from "../../words.js";

/**
 * @typedef {{
 *   record: import("../../types.js").Device, status: string, isClosed: boolean, closedBy?: string, askedBy?: string, description: string,
 *   device: string, assignee: string, dueMs: number, statusBelow?: string, isInaccessible: boolean,
 * }} WorkOrder
 *   `device`: `{district}/{device}`, or empty. `dueMs`: 0 without a date. `statusBelow`: the status that a person's overrides.
 */

export const KIND = "work_order";

/** @param {import("../../types.js").Twin} twin @returns {WorkOrder} */
export function workOrderOf({ device: record, desired = [], outranked = [] }) {
  const values = new Map(desired.map((one) => [one.attribute, one]));
  const text = (/** @type {string} */ name) => String(plainValue(values.get(name)?.value) ?? "");
  const device = text("device");
  return {
    record,
    status: text("status"),
    isClosed: kinds.value.get(KIND)?.closed?.includes(text("status")) ?? false,
    closedBy: values.get("status")?.holder,
    askedBy: values.get("description")?.holder,
    description: text("description"),
    device: device && resolved(device, { device: record }),
    assignee: text("assignedTo"),
    dueMs: Number(text("expectedBy")) * 1000,
    isInaccessible: text("inaccessible") === "true",
    statusBelow: outranked.find((one) => one.attribute === "status")?.value?.text,
  };
}

/** Those with the earliest due date first, then the newest. @param {{closedMax?: number}} request @param {AbortSignal} [signal] */
export async function readWorkOrders({ closedMax }, signal) {
  const orders = (await getTwins(recordNames(KIND, closedMax), signal)).map(workOrderOf);
  return orders.sort((one, other) => (one.dueMs || Number.MAX_VALUE) - (other.dueMs || Number.MAX_VALUE));
}

/** Its own title, or else what its service usually asks for. @param {WorkOrder} order */
export function taskTitle({ record, askedBy }) {
  const service = serviceOf(askedBy);
  return record.title || (new Map(Object.entries(t().work.tasks)).get(service) ?? kindName(service || KIND));
}

/** @param {WorkOrder} order */
export const mayChange = ({ record }) => may("edit-records", record);

/** The assignee is personal data. @param {WorkOrder} order */
export const mayAssign = (order) => mayChange(order) && may("read-personal", order.record);

/** @param {WorkOrder} order @param {"status" | "assignedTo" | "expectedBy"} attribute @param {import("../../types.js").Value} value */
export function setValue({ record }, attribute, value) {
  return patch({ name: record.name, set: [{ attribute, value }] });
}

/** An order that its service still asks for is given back to the service, which can then withdraw it. @param {WorkOrder} order */
export function reopen(order) {
  return order.statusBelow === "open" ? patch({ name: order.record.name, clear: ["status"] }) : setValue(order, "status", { text: "open" });
}
