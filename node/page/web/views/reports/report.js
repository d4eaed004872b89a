// A citizen's report, read from its record, and the changes that staff make to one.
import { attributeOf, getTwins, kindName, kinds, patch } from "../../parts.js";
import { recordNames } from "../../records.js";
import { resolved } from "../../town.js";
import { language, plainValue, short, titleOf, valueTitle } from "../../words.js";

/**
 * @typedef {import("../../types.js").Twin} Twin @typedef {ReturnType<typeof commentOf>} Comment @typedef {ReturnType<typeof reportOf>} Report
 * @typedef {{timeMs: number, event: string, expectedMs: number, answer: string}} Update
 */

export const KIND = "report";
const UPDATE_COLUMNS = 5;

/** Missing texts are empty, and missing times 0. @param {Twin} twin */
function contentOf(twin) {
  const values = new Map(twin.desired?.map(({ attribute, value }) => [attribute, plainValue(value)]));
  const text = (/** @type {string} */ name) => String(values.get(name) ?? "");
  return {
    values,
    text,
    ms: (/** @type {string} */ name) => Number(text(name)) * 1000,
    target: (/** @type {string} */ name) => text(name) && resolved(text(name), twin),
  };
}

/** @param {Twin} twin */
function commentOf(twin) {
  const { text, target } = contentOf(twin);
  return { record: twin.device, report: target("report"), text: text("description"), claim: text("claim"), isNew: ["", "new"].includes(text("status")) };
}

/** @param {string} list @returns {Update[]} */
function updatesOf(list) {
  const cells = JSON.parse(list || "[]");
  return Array.from({ length: cells.length / UPDATE_COLUMNS }, (_, row) => {
    const [, time, event, expected, answer] = cells.slice(row * UPDATE_COLUMNS);
    return { timeMs: time * 1000, event, expectedMs: expected * 1000, answer };
  });
}

/** @param {Twin} twin @param {Map<string, string>} categories Titles by the names of their records. @param {Comment[]} comments */
function reportOf(twin, categories, comments) {
  const { values, text, ms, target } = contentOf(twin);
  const name = short(twin.device.name);
  const status = text("status") || "open";
  const isClosed = kinds.value.get(KIND)?.closed?.includes(status) ?? false;
  const category = categories.get(`city/category-${text("category")}`) || text("category") || kindName(KIND);
  return {
    record: twin.device,
    name,
    id: name.replace(/^city\/(report-)?/, ""),
    title: [category, twin.device.labels?.street].filter(Boolean).join(" · "),
    status,
    isClosed,
    isOverdue: !isClosed && values.get("promiseKept") === false,
    isReviewed: values.has("published") || text("duplicateOf") !== "",
    isReopening: isClosed && ms("closedAt") > 0 && ms("reopenedAt") > ms("closedAt"),
    published: values.get("published"),
    description: text("description"),
    address: text("address"),
    photoLinks: text("photoLinks").split(" ").filter((link) => /^https?:\/\//.test(link) && window.URL.canParse(link)),
    forwardedTo: text("forwardedTo"),
    duplicateOf: target("duplicateOf"),
    device: target("device"),
    workOrder: target("workOrder"),
    reportedMs: ms("reportedAt"),
    knownMs: ms("knownSince"),
    expectedMs: ms("expectedBy"),
    updates: updatesOf(text("updates")),
    comments: comments.filter(({ report }) => report === name),
  };
}

/** @param {Twin} twin @returns {[string, string]} */
function categoryOf(twin) {
  const { text } = contentOf(twin);
  return [short(twin.device.name), (language.value === "da" && text("titleDa")) || text("titleEn") || text("titleDa")];
}

/** The newest first. @param {object} _request @param {AbortSignal} [signal] */
export async function readReports(_request, signal) {
  const read = (/** @type {string} */ kind) => getTwins(recordNames(kind), signal);
  const [reports, categories, comments] = await Promise.all([KIND, "report_category", "report_comment"].map(read));
  const titles = new Map(categories.map(categoryOf));
  const oldestFirst = comments.map(commentOf).reverse();
  return reports.map((twin) => reportOf(twin, titles, oldestFirst));
}

/** @param {Report} report */
export const hasNewComment = ({ comments }) => comments.some(({ isNew }) => isNew);

/** @param {Report} report */
export const statusTitle = ({ status }) => valueTitle(attributeOf(KIND, "status"), status);

/** @param {string} name */
export const attributeTitle = (name) => titleOf(attributeOf(KIND, name) ?? { name });

/** @param {Report | Comment} changed @param {Record<string, import("../../types.js").Value>} values @param {string[]} [clear] */
export function setValues({ record }, values, clear = []) {
  return patch({ name: record.name, set: Object.entries(values).map(([attribute, value]) => ({ attribute, value })), clear });
}

/** The service opens it in its next run. @param {Report} report */
export function reopen(report) {
  return setValues(report, { reopenedAt: { number: Math.ceil(Date.now() / 1000) } }, ["status", "duplicateOf", "forwardedTo", "answer"]);
}
