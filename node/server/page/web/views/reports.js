// The inbox of citizens' reports, beside their map.
import { maySome } from "../access.js";
import { present, townCount, twinCounts } from "../city.js";
import { CityMap } from "../map.js";
import { ReadStatus, kinds, usePolled } from "../parts.js";
import { Tabs } from "../parts/choices.js";
import { Empty, Panel, Row } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { CLOSED_MAX } from "../records.js";
import { iconOf } from "../systems.js";
import { html, useEffect, useRef, useState } from "../vendor/preact.js";
import { shortMoment, t, titled } from "../words.js";
import { useOnlyKind } from "./add/place.js";
import { Details, Progress } from "./reports/details.js";
import { RejectAll } from "./reports/reject-all.js";
import { KIND, hasNewComment, readReports } from "./reports/report.js";

/** @typedef {import("./reports/report.js").Report} Report */

const ROWS = 50;
/** All open reports are read each time, so a large inbox is read less often. */
const EVERY_MS = { small: 3000, large: 20_000 };
const LARGE_FROM = 500;

/** @type {Record<string, (report: Report) => boolean>} */
const GROUPS = {
  review: (report) => hasNewComment(report) || !report.isReviewed,
  overdue: (report) => report.isOverdue,
  open: (report) => !report.isClosed,
  closed: (report) => report.isClosed,
};

/** A town that takes no reports has no inbox. */
export function maySeeReports() {
  return maySome("read", { kind: KIND }) && (place.value.path === "/reports" || [KIND, "report_category"].some((kind) => twinCounts.value.has(kind)));
}

export function reportBadge() {
  return { count: townCount(KIND) };
}

/** @param {{all: Report[], again: () => void}} props */
function Inbox({ all, again }) {
  const [rows, setRows] = useState(ROWS);
  const [search, setSearch] = useState("");
  const group = Object.keys(GROUPS).find((id) => id === place.value.query.get("show")) ?? "review";
  const found = all.filter(({ id, title, address, description }) => `${id} ${title} ${address} ${description}`.toLowerCase().includes(search.trim().toLowerCase()));
  const listed = found.filter(GROUPS[group]);
  const unreviewed = listed.filter(({ isReviewed }) => !isReviewed);
  const tabs = titled("reports-group", ["review", "overdue", "open", "closed"]).map(({ id, title }) => ({ id, title, count: found.filter(GROUPS[id]).length }));
  return html`<div class="report-search">
      <input type="search" aria-label=${t("reports-search")} placeholder=${t("reports-search")} value=${search} onInput=${(/** @type {any} */ event) => setSearch(event.target.value)} />
    </div>
    <${Tabs} label=${t("state")} choices=${tabs} chosen=${group} onChoose=${(/** @type {string} */ show) => refine({ show })} />
    ${group === "review" && html`<${RejectAll} key=${search} records=${unreviewed.map(({ content }) => content)} again=${again} />`}
    ${listed.length === 0 && html`<${Empty} title=${t("reports-empty")}>${all.length === 0 && t("reports-empty-hint")}<//>`}
    <ul class="reports">${listed.slice(0, rows).map((report) => html`
      <${Row} key=${report.name} icon=${iconOf(KIND)} title=${report.title} href=${`/reports?show=${group}&report=${report.name}`}
        subtitle=${html`<p class="report-start">${report.description}</p><${Progress} report=${report} />`} />`)}
    </ul>
    ${listed.length > rows && html`<p class="padded"><button type="button" onClick=${() => setRows(rows + ROWS)}>${t("more", { count: listed.length - rows })}</button></p>`}
    ${group === "closed" && all.filter(GROUPS.closed).length >= CLOSED_MAX && html`<p class="padded quiet">${t("device-only-newest", { count: CLOSED_MAX })}</p>`}`;
}

export function ReportsView() {
  const isReady = present().isComplete && kinds.value.has(KIND);
  const { data, error, again } = usePolled(readReports, isReady ? {} : null, reportBadge().count < LARGE_FROM ? EVERY_MS.small : EVERY_MS.large);
  const all = /** @type {Report[]} */ (data ?? []);
  // A work order links here with its own name.
  const asked = place.value.query.get("report");
  const chosen = all.find(({ name, workOrder }) => asked && [name, workOrder].includes(asked));
  const choose = (/** @type {string} */ report) => refine({ report });
  const view = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => {
    const panel = /** @type {HTMLElement | null | undefined} */ (view.current?.querySelector(".panel"));
    // The link or button that had the focus has left with the panel's content.
    if (document.activeElement === document.body) panel?.focus({ preventScroll: true, focusVisible: false });
  }, [chosen?.name]);
  const subtitle = chosen && [t("reports-number", { id: chosen.id }), chosen.reportedMs && shortMoment(chosen.reportedMs)].filter(Boolean).join(" · ");
  const toIdeas = !chosen && twinCounts.value.has("idea") && html`<a href="/ideas">${t("view-ideas")}</a>`;
  return html`<div class="split" ref=${view}>
    <${CityMap} system=${useOnlyKind(KIND)} selected=${chosen?.name} pin=${chosen?.record.location} onSelect=${choose} />
    <${Panel} key=${chosen?.name} isMain title=${chosen?.title ?? t("view-reports")} subtitle=${subtitle} aside=${toIdeas} onClose=${chosen && (() => choose(""))}>
      <${ReadStatus} error=${error} isLoading=${!data} isPadded />
      ${data && (chosen ? html`<${Details} report=${chosen} all=${all} again=${again} />` : html`<${Inbox} all=${all} again=${again} />`)}
    <//>
  </div>`;
}
