// Rejects the listed reports or ideas in one step. `kvarter inbox reject-all` does the same.
import { may } from "../../access.js";
import { InlineForm } from "../../parts.js";
import { rejection } from "../../rules.js";
import { html, useState } from "../../vendor/preact.js";
import { t } from "../../words.js";

/** @typedef {import("../../content.js").Content<"report"> | import("../../content.js").Content<"idea">} Submission */

const CALLS_AT_ONCE = 8;

/** @param {Submission[]} records @param {string} answer */
async function rejectAll(records, answer) {
  const reject = (/** @type {Submission} */ record) => record.set(rejection(record.kind, answer));
  for (let first = 0; first < records.length; first += CALLS_AT_ONCE) {
    await Promise.all(records.slice(first, first + CALLS_AT_ONCE).map(reject));
  }
}

/** What arrives while its form is open is not rejected. @param {{records: Submission[], again: () => void}} props Nobody has reviewed them. */
export function RejectAll({ records, again }) {
  const [chosen, setChosen] = useState(/** @type {Submission[] | null} */ (null));
  const editable = records.filter((record) => may("edit-records", record.twin.device));
  if (!chosen) {
    return editable.length > 1 && html`<div class="report padded"><div class="report-actions">
      <button type="button" onClick=${() => setChosen(editable)}>${t("reports-reject-all", { count: editable.length })}</button>
    </div></div>`;
  }
  const submit = (/** @type {FormData} */ fields) => rejectAll(chosen, String(fields.get("answer")).trim()).finally(again);
  return html`<div class="report padded">
    <${InlineForm} action=${t("reports-reject-all", { count: chosen.length })} submit=${submit} close=${() => setChosen(null)}>
      <p class="small quiet">${t("reports-reject-all-hint")}</p>
      <label>${t("reports-answer-to-all")} <textarea name="answer" rows="3" required /></label>
    <//>
  </div>`;
}
