// The pictures of a trial: its gain with the interval, and a bar for each block.
import { html } from "../../../vendor/preact.js";
import { t } from "../../../words.js";

/** @typedef {(amount: number) => string} Text Writes an amount with its unit. */

/** More bars have no room for gaps. */
const SPACED_MAX = 60;

/** On an axis that includes 0. @param {{gain: import("./trial.js").Gain, title: string, text: Text}} props */
export function Interval({ gain: { perDay = 0, lowPerDay = 0, highPerDay = 0 }, title, text }) {
  const low = Math.min(0, lowPerDay);
  const high = Math.max(0, highPerDay);
  const x = (/** @type {number} */ amount) => `${(100 * (amount - low)) / (high - low || 1)}%`;
  return html`<div class="trial-interval" role="img" aria-label=${t("trials-interval", { low: text(lowPerDay), high: text(highPerDay) })}>
    <p>${t("trials-interval-plot", { title })}</p>
    <svg>
      <line x1="0" x2="100%" y1="10" y2="10" />
      <line class="zero" x1=${x(0)} x2=${x(0)} y1="0" y2="20" />
      <line class="range" x1=${x(lowPerDay)} x2=${x(highPerDay)} y1="10" y2="10" />
      <circle cx=${x(perDay)} cy="10" r="6" />
    </svg>
    <p><span>${text(low)}</span><span>${text(high)}</span></p>
  </div>`;
}

/**
 * The previous control has hollow bars.
 * @param {{rows: {title: string, amount: number | null, isService: boolean, isLeftOut: boolean, isDisturbed: boolean, remarks: string}[], count: number, text: Text}} props
 *   `count`: of all blocks, also those that have not ended.
 */
export function BlockBars({ rows, count, text }) {
  const amounts = rows.map(({ amount }) => amount ?? 0);
  const high = Math.max(0, ...amounts);
  const low = Math.min(0, ...amounts);
  const percent = (/** @type {number} */ amount) => `${(100 * amount) / (high - low || 1)}%`;
  const column = (/** @type {number} */ index) => {
    if (index >= rows.length) return html`<div></div>`;
    const { title, amount, isService, isLeftOut, isDisturbed, remarks } = rows[index];
    if (amount === null) return html`<div class="no-data" title=${`${title}. ${remarks}`}>×</div>`;
    return html`<div class=${isDisturbed ? "marked" : ""} title=${`${title}, ${text(amount)}. ${remarks}`}>
      <span class=${`${isService ? "own" : "previous"} ${isLeftOut ? "left-out" : ""}`} style=${{ top: percent(high - Math.max(amount, 0)), height: percent(Math.abs(amount)) }}></span>
    </div>`;
  };
  return html`<div class="bars trial-blocks" role="img" aria-label=${t("trials-plot")}>
    <p>${t("trials-plot")} · ${t("trials-plot-top", { amount: text(high) })}</p>
    <div class="bars-plot" style=${{ gap: count > SPACED_MAX ? 0 : undefined }}><hr style=${{ top: percent(high) }} />${Array.from({ length: count }, (_, index) => column(index))}</div>
    <p class="trial-keys"><span><i class="own"></i>${t("trials-service")}</span><span><i class="previous"></i>${t("trials-previous")}</span>
      ${rows.some(({ amount, isDisturbed }) => isDisturbed && amount !== null) && html`<span><i class="marked"></i>${t("trials-disturbed")}</span>`}
      ${rows.some(({ amount, isLeftOut }) => isLeftOut && amount !== null) && html`<span><i class="own left-out"></i>${t("trials-left-out")}</span>`}
      ${rows.some(({ amount }) => amount === null) && html`<span>× ${t("trials-no-usable-data")}</span>`}</p>
  </div>`;
}
