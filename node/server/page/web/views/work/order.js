// A work order, read from its record, and the changes that people make to one.
import { may } from "../../access.js";
import { Content } from "../../content.js";
import { serviceOf } from "../../holders.js";
import { getTwins, kindName } from "../../parts.js";
import { recordNames } from "../../records.js";
import { optionalText } from "../../words.js";

/** @typedef {ReturnType<typeof workOrderOf>} WorkOrder */

export const KIND = "work_order";

/** @param {Twin} twin */
export function workOrderOf(twin) {
  const order = new Content(KIND, twin);
  return {
    content: order,
    record: twin.device,
    status: order.status(),
    isClosed: order.isClosed(),
    closedBy: order.holder("status"),
    askedBy: order.holder("description"),
    description: order.text("description"),
    device: order.target("device"),
    assignee: order.text("assignedTo"),
    /** 0 without a date. */
    dueMs: order.ms("expectedBy"),
    isInaccessible: order.value("inaccessible")?.boolean ?? false,
    /** The status that a person's overrides. */
    statusBelow: twin.outranked?.find((one) => one.attribute === "status")?.value?.text,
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
  return record.title || (optionalText(`work-task-${service}`) ?? kindName(service || KIND));
}

/** @param {WorkOrder} order */
export const mayChange = ({ record }) => may("edit-records", record);

/** The assignee is personal data. @param {WorkOrder} order */
export const mayAssign = (order) => mayChange(order) && may("read-personal", order.record);

/** An order that its service still asks for is given back to the service, which can then withdraw it. @param {WorkOrder} order */
export function reopen(order) {
  return order.content.set({ status: order.statusBelow === "open" ? {} : { text: "open" } });
}
