// Says who overrides the values of a schedule now.
import { holderTitle } from "../../holders.js";
import { html } from "../../vendor/preact.js";
import { t } from "../../words.js";

/** @param {{stored: import("../../schedules.js").Stored}} props */
export function Outranked({ stored: { outrankedBy = [], outrankedCount: count, outrankedIncomplete } }) {
  if (!count && !outrankedIncomplete) return null;
  const who = [...new Set(outrankedBy.map((holder) => holderTitle(holder)))].join(", ");
  return html`<p class="small" data-tone="warning">${count && t("schedules-outranked", { who, count })} ${outrankedIncomplete && t("schedules-outranked-incomplete")}</p>`;
}
