// One report: what the citizen has sent, what the town knows, and what the citizen is told.
import { may } from "../../access.js";
import { session } from "../../api.js";
import { factsOf } from "../../content.js";
import { Act, Badge, attributeOf } from "../../parts.js";
import { TwinLink, useDevices } from "../../twins.js";
import { html } from "../../vendor/preact.js";
import { day, shortMoment, t, titleOf, valueTitle } from "../../words.js";
import { Actions } from "./actions.js";
import { KIND, hasNewComment, statusTitle } from "./report.js";

/** @typedef {import("./report.js").Report} Report */

/** @param {{report: Report}} props */
export function Progress({ report }) {
  const hasPromise = !report.isClosed && report.updates.length > 0;
  return html`<span class="dotted">
    <span>${statusTitle(report)}</span>
    ${report.isOverdue && html`<span><${Badge} state="warning">${t("reports-overdue")}<//></span>`}
    ${hasPromise && html`<span>${report.expectedMs ? t("reports-expected", { day: day(report.expectedMs) }) : t("reports-no-date")}</span>`}
    ${!report.isReviewed && html`<span><${Badge} state="warning">${t("reports-unreviewed")}<//></span>`}
    ${hasNewComment(report) && html`<span><${Badge} state="warning">${t("reports-new-comment")}<//></span>`}
  </span>`;
}

/** Only the portal's own photos are loaded. @param {{link: string, number: number}} props */
function Photo({ link, number }) {
  const { origin, host } = new window.URL(link);
  const title = t("reports-photo", { number });
  const content = origin === session.value?.portal ? html`<img src=${link} alt=${title} />` : `${title} (${host})`;
  return html`<a href=${link} target="_blank" rel="noreferrer">${content}</a>`;
}

/** @param {{report: Report, all: Report[]}} props */
function Facts({ report, all }) {
  const devices = useDevices([report.device].filter(Boolean));
  const original = all.find(({ name }) => name === report.duplicateOf);
  const knownMs = report.content.ms("knownSince");
  const entered = report.formValues.map(({ field, text }) => ({ title: titleOf(field), value: html`<span class="written">${text}</span>` }));
  const facts = factsOf(KIND, {
    address: report.address,
    device: report.device && html`<${TwinLink} name=${report.device} device=${devices.get(report.device)} />`,
    knownSince: knownMs && shortMoment(knownMs),
    workOrder: report.workOrder && html`<a href=${`/device/${report.workOrder}`}>${t("reports-show-work")}</a>`,
    duplicateOf: original && html`<a href=${`/reports?report=${original.name}`}>${original.title}</a>`,
    forwardedTo: report.status === "forwarded" && report.content.text("forwardedTo"),
  });
  return html`<dl>${[...entered, ...facts].map(({ title, value }) => html`<dt class="quiet">${title}</dt><dd>${value}</dd>`)}</dl>`;
}

/** @param {{comment: import("./report.js").Comment, again: () => void}} props */
function CommentItem({ comment, again }) {
  const markRead = () => comment.content.set({ status: { text: "read" } }).then(again);
  return html`<li>
    ${comment.content.text("claim") && html`<strong>${comment.content.title("claim")}</strong>`}
    <p class="written">${comment.content.text("description")}</p>
    ${comment.isNew && may("edit-records", comment.record) && html`<${Act} work=${markRead}>${t("reports-mark-read")}<//>`}
  </li>`;
}

/** @param {Kinds["report"]["updates"]} props */
function UpdateItem({ time, event, expectedBy, answer }) {
  const column = attributeOf(KIND, "updates")?.columns?.find(({ name }) => name === "event");
  return html`<li>
    <strong>${valueTitle(column, event)}</strong>
    <div class="small quiet">${shortMoment(time * 1000)}${expectedBy > 0 && ` · ${t("reports-expected", { day: day(expectedBy * 1000) })}`}</div>
    ${answer && html`<p class="written">${answer}</p>`}
  </li>`;
}

/** @param {{report: Report, all: Report[], again: () => void}} props */
export function Details({ report, all, again }) {
  const privacy = report.isReviewed ? t("reports-is-private") : t("reports-review-hint");
  return html`<div class="report padded">
    <p role="status"><${Progress} report=${report} /></p>
    ${!may("read-personal", report.record) && html`<p class="quiet">${t("reports-text-hidden")}</p>`}
    ${report.description && html`<blockquote class="written">${report.description}</blockquote>`}
    ${report.photoLinks.map((link, index) => html`<${Photo} link=${link} number=${index + 1} />`)}
    ${!report.record.location && html`<p class="quiet">${t("reports-no-place")}</p>`}
    <${Facts} report=${report} all=${all} />
    <p class="small quiet" role="status">${report.published ? t("reports-is-public") : privacy}</p>
    ${may("edit-records", report.record) && html`<${Actions} report=${report} all=${all} again=${again} />`}
    ${report.comments.length > 0 && html`<h2>${t("reports-comments")}</h2>
      <ul>${report.comments.map((comment) => html`<${CommentItem} key=${comment.record.name} comment=${comment} again=${again} />`)}</ul>`}
    <h2>${t("reports-updates")}</h2>
    <ol>${report.updates.map((update) => html`<${UpdateItem} ...${update} />`)}</ol>
  </div>`;
}
