// What a formula would give, while it is typed: its mistake, or its results of a week.
import { readSlowly } from "../../api.js";
import { Chart } from "../../chart.js";
import { Quality, ReadStatus, usePolled, withCode } from "../../parts.js";
import { HOUR_MS } from "../../parts/duration.js";
import { useDevices, useSettled } from "../../twins.js";
import { html, useRef, useState } from "../../vendor/preact.js";
import { datedMoment, short, shortMoment, shown, t, titleOfName } from "../../words.js";
import { LeftOut, resultText } from "./formula.js";

/**
 * @typedef {{
 *   name: string, result?: Reported, missingCount?: number, raisedCount?: number, history?: {points?: import("../../chart.js").Point[], staleAfterS?: number},
 * }} DevicePreview
 * @typedef {{
 *   formula: import("./formula.js").Formula, mistake?: {problem: string, begin?: number, end?: number}, attribute: Attribute, deviceCount?: number,
 *   beginTime: string, endTime: string, devices?: DevicePreview[], raisedCount?: number, checkedCount?: number,
 *   emptySelections?: {labels: Record<string, string>}[],
 * }} Preview The answer, with the `formula` that it is about.
 */

/** A preview may compute a week of 200 devices, so it waits longer than a search does. */
const TYPING_PAUSE_MS = 500;

/** @param {import("./formula.js").Formula} formula @param {AbortSignal} signal */
async function readPreview(formula, signal) {
  return { ...(await readSlowly("FormulaService/PreviewFormula", { formula }, signal)), formula };
}

/**
 * The last preview stays until the next one is there, and `isOutdated` meanwhile.
 * @param {import("./formula.js").Formula | null} formula `null`: it is incomplete.
 * @returns {{preview: Preview | null, error: Error | null, isOutdated: boolean}}
 */
export function usePreview(formula) {
  const typed = JSON.stringify(formula);
  const settled = useSettled(typed, TYPING_PAUSE_MS);
  const { data, error } = usePolled(readPreview, JSON.parse(settled), HOUR_MS);
  const latest = useRef(/** @type {Preview | null} */ (null));
  latest.current = formula && !error ? (data ?? latest.current) : null;
  return { preview: latest.current, error: formula && error, isOutdated: Boolean(formula) && (typed !== settled || !(data ?? error)) };
}

/** The problem, below the text in which its place is marked. @param {{preview: Preview | null}} props */
export function Mistake({ preview }) {
  if (!preview?.mistake) return null;
  const { problem, begin, end } = preview.mistake;
  const characters = [...preview.formula.text];
  const part = (/** @type {number | undefined} */ from, /** @type {number} */ to = Infinity) => characters.slice(from, to).join("");
  return html`
    ${begin !== undefined && html`<code class="formula-text">${part(0, begin)}<mark>${part(begin, end) || "\u00a0"}</mark>${part(end)}</code>`}
    <p class="error" lang="en">${withCode(problem)}</p>`;
}

/** @param {Record<string, string>} labels */
function labelsText(labels) {
  return Object.entries(labels).map(([key, value]) => `${key} = ${value}`).join(", ");
}

/** @param {{preview: Preview}} props */
function Week({ preview }) {
  const { formula, attribute, devices = [], deviceCount = 0, raisedCount = 0, checkedCount = 0, emptySelections = [] } = preview;
  const known = useDevices(devices.map(({ name }) => short(name)));
  const [chosenName, choose] = useState("");
  const chosen = devices.find(({ name }) => name === chosenName) ?? devices.at(0);
  const titleOf = (/** @type {DevicePreview} */ { name }) => titleOfName(short(name), known.get(short(name)));
  const [beginMs, endMs] = [preview.beginTime, preview.endTime].map(Date.parse);
  const week = `${datedMoment(beginMs)} – ${datedMoment(endMs)}`;
  const counts = { times: t("formulas-times", { count: raisedCount }), devices: t("devices-count", { count: checkedCount }) };
  const row = (/** @type {DevicePreview} */ device) => html`<tr key=${device.name}>
    <th scope="row"><label><input type="radio" name="plotted" checked=${device === chosen} onChange=${() => choose(device.name)} />${titleOf(device)}</label></th>
    <td class="number">
      ${device.result ? shown(device.result.value, attribute) : t("formulas-no-value")}<${Quality} quality=${device.result?.quality} /><${LeftOut} count=${device.missingCount} />
      ${device.result?.observeTime && html`<div class="small quiet">${shortMoment(Date.parse(device.result.observeTime))}</div>`}
    </td>
    ${checkedCount > 0 && html`<td class="number">${t("formulas-times", { count: device.raisedCount ?? 0 })}</td>`}
  </tr>`;
  return html`
    <p role="status"><strong>${resultText(attribute)}</strong> · ${t("devices-count", { count: deviceCount })}</p>
    ${emptySelections.map(({ labels }) => html`<p class="notice warning">${t("formulas-empty-selection", { labels: labelsText(labels) })}</p>`)}
    ${chosen && html`
      <h3>${titleOf(chosen)} · ${week}</h3>
      ${chosen.history?.points
        ? html`<${Chart} ...${chosen.history} attribute=${attribute} from=${beginMs / 1000} to=${endMs / 1000} height=${200} label=${`${titleOf(chosen)}, ${week}`} />`
        : html`<p class="quiet">${t("device-no-history")}</p>`}
      ${checkedCount > 0 && html`<p class="why" role="status">${formula.severity ? t("formulas-raised", counts) : t("formulas-became-true", counts)}</p>`}
      <table><tbody>${devices.map(row)}</tbody></table>`}`;
}

/** @param {ReturnType<typeof usePreview>} props */
export function Results({ preview, error, isOutdated }) {
  return html`<div class="formula-preview" aria-busy=${isOutdated}>
    <${ReadStatus} error=${error} isLoading=${isOutdated && !preview} />
    ${!preview && !error && !isOutdated && html`<p class="quiet">${t("formulas-preview-hint")}</p>`}
    ${preview && (preview.mistake ? html`<p class="quiet">${t("formulas-preview-mistake")}</p>` : html`<${Week} preview=${preview} />`)}
  </div>`;
}
