// One of a few: tabs choose content, a segmented switch a setting, and chips a filter.
import { html } from "../vendor/preact.js";
import { number } from "../words.js";
import { Icon } from "./icon.js";

/**
 * @typedef {{id: string, title: string, icon?: string, count?: number, tone?: Tone, href?: string}} Choice
 *   With `href` it is a link. `tone` colours the count.
 * @typedef {{label: string, choices: Choice[], chosen?: string | string[], onChoose?: (id: string) => void, isDisabled?: boolean}} Props
 *   `label` names the group for screen readers.
 */

/** @param {Props & {look: string}} props */
function Choices({ look, label, choices, chosen = [], onChoose, isDisabled = false }) {
  return html`<div class=${look} role="group" aria-label=${label}>${choices.map(({ id, title, icon, count, tone, href }) => {
    const isChosen = [chosen].flat().includes(id);
    const content = html`${icon && html`<${Icon} name=${icon} />`}${title}${count ? html` <span class="count" data-tone=${tone}>${number(count)}</span>` : null}`;
    if (href) return html`<a key=${id} href=${href} aria-current=${isChosen ? "true" : undefined}>${content}</a>`;
    return html`<button key=${id} type="button" aria-pressed=${isChosen} disabled=${isDisabled} onClick=${() => onChoose?.(id)}>${content}</button>`;
  })}</div>`;
}

/** @param {Props} props */
export function Tabs(props) {
  return html`<${Choices} look="tabs" ...${props} />`;
}

/** @param {Props} props */
export function Segmented(props) {
  return html`<${Choices} look="segmented" ...${props} />`;
}

/** @param {Props} props */
export function Chips(props) {
  return html`<${Choices} look="chips" ...${props} />`;
}
