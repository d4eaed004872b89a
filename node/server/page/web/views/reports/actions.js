// The buttons and forms with which staff decide on a report.
import { may } from "../../access.js";
import { labelOf } from "../../content.js";
import { Act, InlineForm } from "../../parts.js";
import { rejection, reopening } from "../../rules.js";
import { fromLonLat } from "../../vendor/ol.js";
import { html, useState } from "../../vendor/preact.js";
import { number, t } from "../../words.js";
import { KIND } from "./report.js";

/** @typedef {import("./report.js").Report} Report @typedef {import("../../language.js").Member<"reports-form">} FormId */

/** `Infinity` if one has no place. @param {Report} one @param {Report} other */
function distanceM({ record: { location: one } }, { record: { location: other } }) {
  if (!one || !other) return Infinity;
  const [from, to] = [one, other].map(({ longitude = 0, latitude = 0 }) => fromLonLat([longitude, latitude]));
  // Web Mercator stretches distances.
  return Math.hypot(from[0] - to[0], from[1] - to[1]) * Math.cos(((one.latitude ?? 0) * Math.PI) / 180);
}

/** The nearest first. The list stays as it is while a person chooses. @param {{report: Report, originals: Report[]}} props */
function OriginalField({ report, originals }) {
  const [choices] = useState(() => originals.map((one) => ({ ...one, awayM: distanceM(report, one) })).sort((one, other) => one.awayM - other.awayM));
  return html`<label>${labelOf(KIND, "duplicateOf")}
    <select name="duplicateOf">${choices.map(({ name, id, title, awayM }) => html`
      <option value=${name}>${Number.isFinite(awayM) && `${number(awayM, 0)} m · `}${title} · ${t("reports-number", { id })}</option>`)}
    </select>
  </label>`;
}

/** Each field has the name of its attribute. @param {{form: FormId, report: Report, originals: Report[]}} props */
function Fields({ form, report, originals }) {
  const [{ description, address }] = useState(report);
  if (form === "duplicate") return html`<${OriginalField} report=${report} originals=${originals} />`;
  if (form === "edit") {
    return html`<label>${labelOf(KIND, "description")} <textarea name="description" rows="5" defaultValue=${description} /></label>
      <label>${labelOf(KIND, "address")} <input name="address" defaultValue=${address} /></label>`;
  }
  return html`${form === "forward" && html`<label>${labelOf(KIND, "forwardedTo")} <input name="forwardedTo" required /></label>
      <p class="small quiet">${t("reports-forward-hint")}</p>`}
    <label>${t("reports-public-answer")} <textarea name="answer" rows="3" required=${form !== "forward"} /></label>`;
}

/** @param {{report: Report, all: Report[], again: () => void}} props */
export function Actions({ report, all, again }) {
  const [form, setForm] = useState(/** @type {FormId | null} */ (null));
  const seesText = may("read-personal", report.record);
  const isOpen = !report.isClosed;
  const originals = all.filter((other) => other !== report && !other.isClosed && !other.duplicateOf);
  const isOffered = { answer: true, edit: seesText, forward: isOpen, reject: isOpen, duplicate: isOpen && !report.duplicateOf && originals.length > 0 };
  const forms = /** @type {FormId[]} */ (Object.keys(isOffered)).filter((id) => isOffered[id]);
  const publish = (/** @type {boolean} */ boolean) => () => report.content.set({ published: { boolean } }).then(again);
  const submit = (/** @type {FormData} */ fields) => {
    const typed = Object.fromEntries([...fields].map(([name, text]) => [name, { text: String(text).trim() }]));
    if (form === "forward") typed.status = { text: "forwarded" };
    return report.content.set(form === "reject" ? rejection(KIND, typed.answer.text) : typed).then(again);
  };
  return html`<div class="report-actions">
      ${seesText && !report.published && html`<${Act} class="main" work=${publish(true)}>${t("reports-publish")}<//>`}
      ${report.published !== false && html`<${Act} work=${publish(false)}>${t("reports-unpublish")}<//>`}
      ${forms.map((id) => html`<button key=${id} type="button" aria-expanded=${form === id} onClick=${() => setForm(form === id ? null : id)}>${t(`reports-form-${id}`)}</button>`)}
      ${isOpen && report.duplicateOf && html`<${Act} work=${() => report.content.set({ duplicateOf: {} }).then(again)}>${t("reports-separate")}<//>`}
      ${report.isClosed && html`<${Act} work=${() => report.content.set(reopening(Date.now())).then(again)}>${t("work-reopen")}<//>`}
    </div>
    ${form && html`<${InlineForm} key=${form} action=${t(`reports-form-${form}`)} submit=${submit} close=${() => setForm(null)}>
      <${Fields} form=${form} report=${report} originals=${originals} />
    <//>`}`;
}
