// A citizen's report, read from its record, and the changes that staff make to one.
import { Content } from "../../content.js";
import { attributeOf, getTwins, kindName, kinds } from "../../parts.js";
import { recordNames } from "../../records.js";
import { ofPair } from "../../sentences/templates.js";
import { valueTitle } from "../../words.js";

/** @typedef {ReturnType<typeof commentOf>} Comment @typedef {ReturnType<typeof reportOf>} Report */

export const KIND = "report";
/** The `group` of the further attributes that the portal's form asks for. */
const FORM_GROUP = "form";

/** @param {Twin} twin */
function commentOf(twin) {
  const content = new Content("report_comment", twin);
  return { content, record: twin.device, report: content.target("report"), isNew: content.status() === "new" };
}

/** Those that the citizen has filled in. @param {Content<"report">} report */
function formValuesOf(report) {
  const fields = kinds.value.get(KIND)?.attributes?.filter(({ group }) => group === FORM_GROUP) ?? [];
  const values = fields.map((field) => ({ field, text: report.text(/** @type {keyof Kinds["report"]} */ (field.name)) }));
  return values.filter(({ text }) => text);
}

/** @param {Twin} twin @param {Map<string, string>} categories Titles by the names of their records. @param {Comment[]} comments */
function reportOf(twin, categories, comments) {
  const content = new Content(KIND, twin);
  const { name } = content;
  const category = categories.get(`city/category-${content.text("category")}`) || content.text("category") || kindName(KIND);
  return {
    content,
    record: twin.device,
    name,
    id: name.replace(/^city\/(report-)?/, ""),
    title: [category, twin.device.labels?.street].filter(Boolean).join(" · "),
    status: content.status(),
    isClosed: content.isClosed(),
    isOverdue: twin.recordState?.overdue ?? false,
    isReviewed: !twin.recordState?.unreviewed,
    published: content.value("published")?.boolean,
    description: content.text("description"),
    address: content.text("address"),
    formValues: formValuesOf(content),
    photoLinks: content.text("photoLinks").split(" ").filter((link) => /^https?:\/\//.test(link) && window.URL.canParse(link)),
    duplicateOf: content.target("duplicateOf"),
    device: content.target("device"),
    workOrder: content.target("workOrder"),
    reportedMs: content.ms("reportedAt"),
    expectedMs: content.ms("expectedBy"),
    updates: content.rows("updates"),
    comments: comments.filter(({ report }) => report === name),
  };
}

/** @param {Twin} twin @returns {[string, string]} */
function categoryOf(twin) {
  const category = new Content("report_category", twin);
  return [category.name, ofPair("report_category", { en: category.text("titleEn"), da: category.text("titleDa") })];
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
