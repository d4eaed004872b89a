// What the symbols mean. A click on an entry hides its kind.
import { OUT_OF_SERVICE, SILENT_HOURS, present, twinCounts } from "../city.js";
import { kindName } from "../parts.js";
import { refine } from "../place.js";
import { iconOf } from "../systems.js";
import { scheme } from "../theme.js";
import { html, useEffect, useRef } from "../vendor/preact.js";
import { t, titleOf } from "../words.js";
import { isPoint, lookOf, resultsOf, shownResultOf } from "./looks.js";
import { hiddenKinds, kindsOf } from "./scene.js";
import { hasFont, spriteOf } from "./symbols.js";

/** @typedef {import("./symbols.js").MapSymbol} MapSymbol */

/** @param {{symbol: MapSymbol}} props */
function Swatch({ symbol }) {
  const canvas = useRef(/** @type {HTMLCanvasElement | null} */ (null));
  useEffect(() => {
    if (!canvas.current) return;
    const sprite = spriteOf(symbol, 2);
    const side = Math.max(40, sprite.width, sprite.height);
    Object.assign(canvas.current, { width: side, height: side });
    canvas.current.getContext("2d")?.drawImage(sprite, (side - sprite.width) / 2, (side - sprite.height) / 2);
  }, [String(symbol), scheme.value, hasFont.value]);
  return html`<canvas ref=${canvas} aria-hidden="true"></canvas>`;
}

/** @param {string} kind @param {boolean} isOverview @returns {[MapSymbol, string][]} */
function entriesOf(kind, isOverview) {
  const { legend, symbol } = lookOf(kind);
  const entries = legend?.() ?? [[symbol({ kind, level: 255, metresPerPixel: 1 }) ?? ["badge", iconOf(kind), "panel"], kindName(kind)]];
  // The overview shows only the worst state, such as jams.
  return isOverview ? entries.slice(-1) : entries;
}

/** Chooses the formula whose results the devices show. @param {{kinds: string[]}} props */
function ResultChoice({ kinds }) {
  const withResults = kinds.filter((kind) => isPoint(kind) && twinCounts.value.has(kind) && resultsOf(kind).length > 0);
  if (withResults.length === 0) return null;
  const chosen = withResults.map(shownResultOf).find(Boolean)?.name ?? "";
  return html`<select aria-label=${t("map-result")} value=${chosen} onChange=${(/** @type {any} */ event) => refine({ result: event.target.value })}>
    <option value="">${t("map-no-result")}</option>
    ${withResults.flatMap((kind) => resultsOf(kind).map((one) => html`<option value=${one.name}>${kindName(kind)}: ${titleOf(one)}</option>`))}
  </select>`;
}

/** @param {{system?: import("../systems.js").System}} props */
export function Legend({ system }) {
  const hidden = hiddenKinds();
  const toggle = (/** @type {string} */ kind) => refine({ hide: (hidden.includes(kind) ? hidden.filter((one) => one !== kind) : [...hidden, kind]).join() });
  const kinds = [...new Set([...kindsOf(system), ...(system ? [] : hidden)])];
  const candidates = system?.kinds ?? [...twinCounts.value.keys()].sort();
  if (kinds.length === 0 && !candidates.some((kind) => resultsOf(kind).length > 0)) return null;
  return html`<div class="map-legend" role="group" aria-label=${t("map-legend-title")}>
    <${ResultChoice} kinds=${candidates} />
    ${kinds.map((kind) => html`<button key=${kind} type="button" aria-pressed=${!hidden.includes(kind)} onClick=${() => toggle(kind)}>
      ${entriesOf(kind, !system).map(([symbol, title]) => html`<span><${Swatch} symbol=${symbol} />${title}</span>`)}
    </button>`)}
    ${system && html`<span><${Swatch} symbol=${["hollow", 4]} />${t("state-noContact")}</span>`}
    ${present().state.includes(OUT_OF_SERVICE) && html`<span><${Swatch} symbol=${["silent", "wrench"]} />${t("state-outOfService")}</span>`}
    ${present().state.includes(SILENT_HOURS) && html`<span><${Swatch} symbol=${["silent", "clock"]} />${t("state-silentHours")}</span>`}
    <span><${Swatch} symbol=${["warning"]} /><${Swatch} symbol=${["badge", iconOf("alarm"), "yellow"]} />${t("map-legend-alarm")}</span>
    <span><${Swatch} symbol=${["alarm", ""]} />${t("map-legend-serious-alarm")}</span>
  </div>`;
}
