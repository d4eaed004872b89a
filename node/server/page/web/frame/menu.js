// The side bar. On phones it is a bar at the bottom, which a button unfolds.
import { maySeeCluster } from "../access.js";
import { Icon } from "../parts/icon.js";
import { systemAddress, systems } from "../systems.js";
import { html, useState } from "../vendor/preact.js";
import { addressOf, currentView, offeredViews } from "../views.js";
import { END_OPEN_ACCESS } from "../views/cluster.js";
import { number, t } from "../words.js";

/** @param {{href: string, icon: string, title: string, isCurrent: boolean, count?: number, tone?: Tone}} props */
function Entry({ href, icon, title, isCurrent, count = 0, tone }) {
  return html`<li><a href=${href} aria-current=${isCurrent ? "page" : undefined}>
    <${Icon} name=${icon} /><span class="menu-title">${title}</span>${count > 0 && html` <span class="count" data-tone=${tone}>${number(count)}</span>`}
  </a></li>`;
}

/** The short form of the warning that the cluster's view explains. */
function OpenAccess() {
  return html`<a class="open-access" href=${maySeeCluster() ? "/cluster" : undefined} title=${`${t("open-access-hint")} ${END_OPEN_ACCESS}`}>
    <${Icon} name="shield-alert" tone="warning" />${t("open-access")}
  </a>`;
}

/** @param {{isOpenToAll: boolean}} props Whether every certificate is an admin. */
export function Menu({ isOpenToAll }) {
  const [isUnfolded, setUnfolded] = useState(false);
  const { view: current, parameters } = currentView();
  const entries = (/** @type {"top" | "bottom"} */ menu) => offeredViews().filter((view) => view.menu === menu && (view.isListed?.() ?? true)).map((view) => html`
    <${Entry} key=${view.id} href=${addressOf(view)} icon=${view.icon} title=${t(`view-${view.id}`)} isCurrent=${view.id === current.id} ...${view.badge?.()} />`);
  const fold = (/** @type {any} */ event) => {
    if (event.target.closest("a")) setUnfolded(false);
  };
  return html`<nav class=${isUnfolded ? "menu open" : "menu"} aria-label=${t("frame-views")} onClick=${fold}>
    <p class="brand"><${Icon} name="layout-grid" size=${20} />Kvarter</p>
    <ul class="menu-top">${entries("top")}</ul>
    ${systems.value.length > 0 && html`<p class="menu-group" id="systems">${t("view-systems")}</p>
      <ul aria-labelledby="systems">${systems.value.map((system) => html`
        <${Entry} key=${system.id} href=${systemAddress(system)} icon=${system.icon} title=${system.title} isCurrent=${parameters.system === system.id} />`)}
      </ul>`}
    <ul class="menu-bottom">${entries("bottom")}</ul>
    ${isOpenToAll && html`<${OpenAccess} />`}
    <button type="button" class="menu-button" aria-expanded=${isUnfolded} onClick=${() => setUnfolded(!isUnfolded)}>
      <${Icon} name=${isUnfolded ? "x" : "menu"} />${isUnfolded ? t("close") : t("frame-menu")}
    </button>
  </nav>`;
}
