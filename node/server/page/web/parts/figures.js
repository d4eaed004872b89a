// Numbers at a glance: a large figure, a tile with its recent course, and a bar.
import { html } from "../vendor/preact.js";

/** @typedef {{value: string, unit?: string, note?: any}} FigureProps `note` names the baseline or the period. */

const SPARKLINE = { width: 96, height: 32, margin: 2 };

/** @param {FigureProps & {children?: any}} props `children` are beside the value. */
export function Figure({ value, unit, note, children }) {
  return html`<div class="figure">
    <div class="figure-line"><p><strong>${value}</strong>${unit && html` <span class="quiet">${unit}</span>`}</p>${children}</div>
    ${note && html`<p class="small quiet">${note}</p>`}
  </div>`;
}

/** @param {FigureProps & {title: string, href?: string, series?: (number | null)[], tone?: Tone, children?: any}} props `children` are beside the value. */
export function Tile({ title, href, series, tone, children, ...figure }) {
  return html`<div class="card tile">
    <p class="quiet">${href ? html`<a class="cover" href=${href}>${title}</a>` : title}</p>
    <${Figure} ...${figure}>${series && html`<${Sparkline} values=${series} tone=${tone} />`}${children}<//>
  </div>`;
}

/** Values at equal intervals, on a scale that includes 0. `null` is a gap. @param {{values: (number | null)[], tone?: Tone}} props */
function Sparkline({ values, tone = "accent" }) {
  const known = values.filter((value) => value !== null);
  if (known.length < 2) return null;
  const { width, height, margin } = SPARKLINE;
  const low = Math.min(0, ...known);
  const range = Math.max(0, ...known) - low || 1;
  const y = (/** @type {number} */ value) => height - margin - ((value - low) / range) * (height - 2 * margin);
  /** @type {number[][][]} */
  const runs = [[]];
  for (const [index, value] of values.entries()) {
    if (value === null) runs.push([]);
    else runs[runs.length - 1].push([(index / (values.length - 1)) * width, y(value)]);
  }
  return html`<svg class="sparkline" data-tone=${tone} viewBox="0 0 ${width} ${height}" preserveAspectRatio="none" aria-hidden="true">
    ${runs.filter((run) => run.length > 0).map((run) => html`
      <polygon points=${[[run[0][0], y(0)], ...run, [run[run.length - 1][0], y(0)]].join(" ")} />
      <polyline points=${[run[0], ...run].join(" ")} />`)}
  </svg>`;
}

/** @param {{share: number, tone?: Tone, label?: string}} props `share` is from 0 to 1. Without a `label`, the number has to stand beside it. */
export function Bar({ share, tone = "accent", label }) {
  const width = `${Math.min(Math.max(share, 0), 1) * 100}%`;
  return html`<span class="bar" data-tone=${tone} role=${label ? "img" : undefined} aria-label=${label}><span style=${{ width }}></span></span>`;
}
