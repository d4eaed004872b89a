// Rejects the listed reports or ideas in one step. `kvarter inbox reject-all` does the same.
import { may } from "../../access.js";
import { InlineForm, patch } from "../../parts.js";
import { html, useState } from "../../vendor/preact.js";
import { t } from "../../words.js";

/** @typedef {import("../../types.js").Device} Device */

const CALLS_AT_ONCE = 8;

/** @param {Device[]} records @param {string} answer */
async function rejectAll(records, answer) {
  const reject = (/** @type {Device} */ { name, kind }) => {
    const set = [{ attribute: "status", value: { text: "rejected" } }, { attribute: "answer", value: { text: answer } }];
    return patch({ name, set: kind === "report" ? [...set, { attribute: "published", value: { boolean: false } }] : set });
  };
  for (let first = 0; first < records.length; first += CALLS_AT_ONCE) {
    await Promise.all(records.slice(first, first + CALLS_AT_ONCE).map(reject));
  }
}

/** What arrives while its form is open is not rejected. @param {{records: Device[], again: () => void}} props Nobody has reviewed them. */
export function RejectAll({ records, again }) {
  const [chosen, setChosen] = useState(/** @type {Device[] | null} */ (null));
  const words = t().reports;
  const editable = records.filter((record) => may("edit-records", record));
  if (!chosen) {
    return editable.length > 1 && html`<div class="report padded"><div class="report-actions">
      <button type="button" onClick=${() => setChosen(editable)}>${words.rejectAll(editable.length)}</button>
    </div></div>`;
  }
  const submit = (/** @type {FormData} */ fields) => rejectAll(chosen, String(fields.get("answer")).trim()).finally(again);
  return html`<div class="report padded">
    <${InlineForm} action=${words.rejectAll(chosen.length)} submit=${submit} close=${() => setChosen(null)}>
      <p class="small quiet">${words.rejectAllHint}</p>
      <label>${words.answerToAll} <textarea name="answer" rows="3" required /></label>
    <//>
  </div>`;
}
