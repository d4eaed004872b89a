// One report: what the citizen has sent, what the town knows, and what the citizen is told.
import { may } from "../../access.js";
import { session } from "../../api.js";
import { Act, Badge, attributeOf } from "../../parts.js";
import { TwinLink, useDevices } from "../../twins.js";
import { html } from "../../vendor/preact.js";
import { day, shortMoment, t, valueTitle } from "../../words.js";
import { Actions } from "./actions.js";
import { KIND, attributeTitle, hasNewComment, setValues, statusTitle } from "./report.js";

/** @typedef {import("./report.js").Report} Report */

/** @param {{report: Report}} props */
export function Progress({ report }) {
  const words = t().reports;
  const hasPromise = !report.isClosed && report.updates.length > 0;
  return html`<span class="dotted">
    <span>${statusTitle(report)}</span>
    ${report.isOverdue && html`<span><${Badge} state="warning">${words.overdue}<//></span>`}
    ${hasPromise && html`<span>${report.expectedMs ? words.expected(day(report.expectedMs)) : words.noDate}</span>`}
    ${!report.isReviewed && html`<span><${Badge} state="warning">${words.unreviewed}<//></span>`}
    ${hasNewComment(report) && html`<span><${Badge} state="warning">${words.newComment}<//></span>`}
  </span>`;
}

/** Only the portal's own photos are loaded. @param {{link: string, number: number}} props */
function Photo({ link, number }) {
  const { origin, host } = new window.URL(link);
  const title = t().reports.photo(number);
  const content = origin === session.value?.portal ? html`<img src=${link} alt=${title} />` : `${title} (${host})`;
  return html`<a href=${link} target="_blank" rel="noreferrer">${content}</a>`;
}

/** @param {{report: Report, all: Report[]}} props */
function Facts({ report, all }) {
  const devices = useDevices([report.device].filter(Boolean));
  const original = all.find(({ name }) => name === report.duplicateOf);
  const facts = Object.entries({
    address: report.address,
    device: report.device && html`<${TwinLink} name=${report.device} device=${devices.get(report.device)} />`,
    knownSince: report.knownMs && shortMoment(report.knownMs),
    workOrder: report.workOrder && html`<a href=${`/device/${report.workOrder}`}>${t().reports.showWork}</a>`,
    duplicateOf: original && html`<a href=${`/reports?report=${original.name}`}>${original.title}</a>`,
    forwardedTo: report.status === "forwarded" && report.forwardedTo,
  });
  return html`<dl>${facts.filter(([, value]) => value).map(([name, value]) => html`<dt class="quiet">${attributeTitle(name)}</dt><dd>${value}</dd>`)}</dl>`;
}

/** @param {{comment: import("./report.js").Comment, again: () => void}} props */
function CommentItem({ comment, again }) {
  const markRead = () => setValues(comment, { status: { text: "read" } }).then(again);
  return html`<li>
    ${comment.claim && html`<strong>${valueTitle(attributeOf("report_comment", "claim"), comment.claim)}</strong>`}
    <p class="written">${comment.text}</p>
    ${comment.isNew && may("edit-records", comment.record) && html`<${Act} work=${markRead}>${t().reports.markRead}<//>`}
  </li>`;
}

/** @param {import("./report.js").Update} props */
function UpdateItem({ timeMs, event, expectedMs, answer }) {
  const column = attributeOf(KIND, "updates")?.columns?.find(({ name }) => name === "event");
  return html`<li>
    <strong>${valueTitle(column, event)}</strong>
    <div class="small quiet">${shortMoment(timeMs)}${expectedMs > 0 && ` · ${t().reports.expected(day(expectedMs))}`}</div>
    ${answer && html`<p class="written">${answer}</p>`}
  </li>`;
}

/** @param {{report: Report, all: Report[], again: () => void}} props */
export function Details({ report, all, again }) {
  const words = t().reports;
  const privacy = report.isReviewed ? words.isPrivate : words.reviewHint;
  return html`<div class="report padded">
    <p role="status">${report.isReopening ? words.isReopening : html`<${Progress} report=${report} />`}</p>
    ${!may("read-personal", report.record) && html`<p class="quiet">${words.textHidden}</p>`}
    ${report.description && html`<blockquote class="written">${report.description}</blockquote>`}
    ${report.photoLinks.map((link, index) => html`<${Photo} link=${link} number=${index + 1} />`)}
    ${!report.record.location && html`<p class="quiet">${words.noPlace}</p>`}
    <${Facts} report=${report} all=${all} />
    <p class="small quiet" role="status">${report.published ? words.isPublic : privacy}</p>
    ${may("edit-records", report.record) && html`<${Actions} report=${report} all=${all} again=${again} />`}
    ${report.comments.length > 0 && html`<h2>${words.comments}</h2>
      <ul>${report.comments.map((comment) => html`<${CommentItem} key=${comment.record.name} comment=${comment} again=${again} />`)}</ul>`}
    <h2>${words.updates}</h2>
    <ol>${report.updates.map((update) => html`<${UpdateItem} ...${update} />`)}</ol>
  </div>`;
}
