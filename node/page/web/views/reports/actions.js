// The buttons and forms with which staff decide on a report.
import { may } from "../../access.js";
import { Act, InlineForm } from "../../parts.js";
import { fromLonLat } from "../../vendor/ol.js";
import { html, useState } from "../../vendor/preact.js";
import { number, t } from "../../words.js";
import { attributeTitle, reopen, setValues } from "./report.js";

/** @typedef {import("./report.js").Report} Report @typedef {keyof typeof import("../../text.js").en.reports.forms} FormId */

/** What a form sets beside its fields. @type {Partial<Record<FormId, Record<string, import("../../types.js").Value>>>} */
const DECISIONS = {
  forward: { status: { text: "forwarded" } },
  reject: { status: { text: "rejected" }, published: { boolean: false } },
};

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
  return html`<label>${attributeTitle("duplicateOf")}
    <select name="duplicateOf">${choices.map(({ name, id, title, awayM }) => html`
      <option value=${name}>${Number.isFinite(awayM) && `${number(awayM, 0)} m · `}${title} · ${t().reports.number(id)}</option>`)}
    </select>
  </label>`;
}

/** Each field has the name of its attribute. @param {{form: FormId, report: Report, originals: Report[]}} props */
function Fields({ form, report, originals }) {
  const [{ description, address }] = useState(report);
  if (form === "duplicate") return html`<${OriginalField} report=${report} originals=${originals} />`;
  if (form === "edit") {
    return html`<label>${attributeTitle("description")} <textarea name="description" rows="5" defaultValue=${description} /></label>
      <label>${attributeTitle("address")} <input name="address" defaultValue=${address} /></label>`;
  }
  return html`${form === "forward" && html`<label>${attributeTitle("forwardedTo")} <input name="forwardedTo" required /></label>
      <p class="small quiet">${t().reports.forwardHint}</p>`}
    <label>${t().reports.publicAnswer} <textarea name="answer" rows="3" required=${form !== "forward"} /></label>`;
}

/** @param {{report: Report, all: Report[], again: () => void}} props */
export function Actions({ report, all, again }) {
  const [form, setForm] = useState(/** @type {FormId | null} */ (null));
  const words = t().reports;
  const seesText = may("read-personal", report.record);
  const isOpen = !report.isClosed;
  const originals = all.filter((other) => other !== report && !other.isClosed && !other.duplicateOf);
  const isOffered = { answer: true, edit: seesText, forward: isOpen, reject: isOpen, duplicate: isOpen && !report.duplicateOf && originals.length > 0 };
  const forms = /** @type {FormId[]} */ (Object.keys(words.forms)).filter((id) => isOffered[id]);
  const publish = (/** @type {boolean} */ boolean) => () => setValues(report, { published: { boolean } }).then(again);
  const submit = (/** @type {FormData} */ fields) => {
    const values = { ...(form && DECISIONS[form]) };
    fields.forEach((text, name) => (values[name] = { text: String(text).trim() }));
    return setValues(report, values).then(again);
  };
  return html`<div class="report-actions">
      ${seesText && !report.published && html`<${Act} class="main" work=${publish(true)}>${words.publish}<//>`}
      ${report.published !== false && html`<${Act} work=${publish(false)}>${words.unpublish}<//>`}
      ${forms.map((id) => html`<button key=${id} type="button" aria-expanded=${form === id} onClick=${() => setForm(form === id ? null : id)}>${words.forms[id]}</button>`)}
      ${isOpen && report.duplicateOf && html`<${Act} work=${() => setValues(report, {}, ["duplicateOf"]).then(again)}>${words.separate}<//>`}
      ${report.isClosed && html`<${Act} work=${() => reopen(report).then(again)}>${t().work.reopen}<//>`}
    </div>
    ${form && html`<${InlineForm} key=${form} action=${words.forms[form]} submit=${submit} close=${() => setForm(null)}>
      <${Fields} form=${form} report=${report} originals=${originals} />
    <//>`}`;
}
