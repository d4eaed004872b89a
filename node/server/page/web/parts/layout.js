// What views are laid out with: cards, rows of lists, the side panel, and what stands for an empty list.
import { html } from "../vendor/preact.js";
import { t } from "../words.js";
import { Icon } from "./icon.js";

/**
 * @param {{title?: any, icon?: string, href?: string, aside?: any, isFlush?: boolean, children?: any}} props
 *   `href` makes the whole card a link. `aside` is at the right of the title. `isFlush`: without padding, for rows or a map.
 */
export function Card({ title, icon, href, aside, isFlush = false, children }) {
  return html`<section class=${isFlush ? "card flush" : "card"}>
    ${title && html`<div class="card-head">
      ${icon && html`<${Icon} name=${icon} tone="quiet" />`}
      <h2>${href ? html`<a class="cover" href=${href}>${title}</a>` : title}</h2>
      ${aside !== undefined && html`<div class="card-aside">${aside}</div>`}
    </div>`}
    ${children}
  </section>`;
}

/**
 * An item of a `ul` or an `ol`.
 * @param {{icon?: string, tone?: Tone, lead?: any, title: any, subtitle?: any, href?: string, action?: any, children?: any}} props
 *   `lead` replaces the icon. `href` makes the whole row a link. `action` is at the right, and `children` are below.
 */
export function Row({ icon, tone = "quiet", lead, title, subtitle, href, action, children }) {
  return html`<li class="row">
    ${(lead || icon) && html`<div class="row-lead">${lead ?? html`<${Icon} name=${icon} tone=${tone} />`}</div>`}
    <div class="row-text">
      <div class="row-title">${href ? html`<a class="cover" href=${href}>${title}</a>` : title}</div>
      ${subtitle && html`<div class="small quiet">${subtitle}</div>`}
    </div>
    ${action && html`<div class="row-action">${action}</div>`}
    ${children && html`<div class="row-more">${children}</div>`}
  </li>`;
}

/**
 * The second child of a `.split`: beside the map, and on phones below it.
 * @param {{title: string, subtitle?: any, aside?: any, isMain?: boolean, onClose?: () => void, children?: any}} props
 *   `isMain`: the title is the heading of the view. With `onClose`, a button and Escape close the panel.
 */
export function Panel({ title, subtitle, aside, isMain = false, onClose, children }) {
  const press = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Escape" || !onClose) return;
    // The frame would go back.
    event.stopPropagation();
    onClose();
  };
  return html`<section class="panel" aria-label=${title} tabindex="0" onKeyDown=${press}>
    <div class="panel-head">
      <div>${isMain ? html`<h1>${title}</h1>` : html`<h2>${title}</h2>`}${subtitle && html`<p class="quiet">${subtitle}</p>`}</div>
      ${aside}
      ${onClose && html`<button type="button" class="bare" aria-label=${t("close")} onClick=${onClose}><${Icon} name="x" /></button>`}
    </div>
    ${children}
  </section>`;
}

/** @param {{icon?: string, title: string, children?: any}} props `children` say what to do next. */
export function Empty({ icon = "inbox", title, children }) {
  return html`<div class="empty-state"><${Icon} name=${icon} size=${28} /><strong>${title}</strong>${children && html`<div>${children}</div>`}</div>`;
}
