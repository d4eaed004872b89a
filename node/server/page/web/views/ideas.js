// Citizens' ideas and the rounds of voting, beside their map.
import { maySome } from "../access.js";
import { present } from "../city.js";
import { CityMap } from "../map.js";
import { ReadStatus, attributeOf, usePolled } from "../parts.js";
import { Tabs } from "../parts/choices.js";
import { Empty, Panel, Row } from "../parts/layout.js";
import { place, refine } from "../place.js";
import { recordNames } from "../records.js";
import { iconOf } from "../systems.js";
import { readCurrency } from "../town.js";
import { html, useEffect, useRef, useState } from "../vendor/preact.js";
import { t, titled } from "../words.js";
import { useOnlyKind } from "./add/place.js";
import { IdeaDetails, Stage } from "./ideas/idea.js";
import { IDEA, ROUND, amount, readIdeas, statusTitle } from "./ideas/records.js";
import { NewRound, RoundDetails } from "./ideas/round.js";
import { RejectAll } from "./reports/reject-all.js";

/** @typedef {import("./ideas/records.js").Town} Town */

const ROWS = 50;
/** All ideas are read each time, so many are read less often. */
const EVERY_MS = { small: 1500, large: 15_000 };
const LARGE_FROM = 300;
const CURRENCY_EVERY_MS = 60_000;
/** The stages in which an idea waits for the staff. */
const WAITING = ["new", "review"];

export function maySeeIdeas() {
  return maySome("read", { kind: IDEA });
}

/** The way from the system Citizens to this view. */
export function IdeasEntry() {
  return maySeeIdeas() && html`<ul><${Row} icon=${iconOf(IDEA)} tone="accent" title=${t("view-ideas")} subtitle=${t("ideas-purpose")} href="/ideas" /></ul>`;
}

/** @param {{town: Town}} props */
function Lists({ town }) {
  const [rows, setRows] = useState(ROWS);
  const [search, setSearch] = useState("");
  const matches = (/** @type {Town["ideas" | "rounds"][0]} */ { id, title, texts }) => `${id} ${title} ${"proposal" in texts ? texts.proposal : ""}`.toLowerCase().includes(search.trim().toLowerCase());
  const all = town.ideas.filter(matches);
  /** @type {Record<string, Town["ideas"] | Town["rounds"]>} */
  const groups = {
    waiting: all.filter(({ status }) => WAITING.includes(status)).reverse(),
    work: all.filter(({ status }) => status === "funded"),
    all,
    rounds: town.rounds.filter(matches),
  };
  const group = Object.keys(groups).find((id) => id === place.value.query.get("show")) ?? "waiting";
  const listed = groups[group];
  const unreviewed = all.filter(({ content }) => content.twin.recordState?.unreviewed);
  const tabs = titled("ideas-group", ["waiting", "work", "all", "rounds"]).map(({ id, title }) => ({ id, title, count: groups[id].length }));
  return html`<div class="report-search">
      <input type="search" aria-label=${t("ideas-search")} placeholder=${t("ideas-search")} value=${search} onInput=${(/** @type {any} */ event) => setSearch(event.target.value)} />
    </div>
    <${Tabs} label=${t("state")} choices=${tabs} chosen=${group} onChoose=${(/** @type {string} */ show) => refine({ show })} />
    ${group === "waiting" && html`<${RejectAll} key=${search} records=${unreviewed.map(({ content }) => content)} again=${town.again} />`}
    ${group === "rounds" && maySome("edit-records", { kind: ROUND }) && html`<${NewRound} town=${town} />`}
    ${group !== "rounds" && listed.length === 0 && html`<${Empty} icon=${iconOf(IDEA)} title=${t("ideas-empty")}>${town.ideas.length === 0 && t("ideas-empty-hint")}<//>`}
    <ul class="ideas">${listed.slice(0, rows).map((one) => html`
      <${Row} key=${one.name} icon=${iconOf(one.record.kind)} title=${one.title} href=${`/ideas?show=${group}&chosen=${one.name}`}
        subtitle=${"ballot" in one ? `${statusTitle(one)} · ${amount(one.budget, one)}` : html`<${Stage} idea=${one} />`} />`)}
    </ul>
    ${listed.length > rows && html`<p class="padded"><button type="button" onClick=${() => setRows(rows + ROWS)}>${t("more", { count: listed.length - rows })}</button></p>`}`;
}

export function IdeasView() {
  const isReady = present().isComplete && attributeOf(IDEA, "status");
  const { data, error, again } = usePolled(readIdeas, isReady ? {} : null, recordNames(IDEA).length < LARGE_FROM ? EVERY_MS.small : EVERY_MS.large);
  const ofTown = usePolled((_, signal) => readCurrency(signal), {}, CURRENCY_EVERY_MS).data?.code;
  const { ideas = [], rounds = [] } = /** @type {Partial<Town>} */ (data ?? {});
  const currency = [...rounds, ...ideas].find(({ texts }) => texts.currency)?.texts.currency ?? ofTown ?? "";
  const town = { ideas, rounds, currency, again };
  const chosen = [...ideas, ...rounds].find(({ name }) => name === place.value.query.get("chosen"));
  const choose = (/** @type {string} */ name) => refine({ chosen: name });
  const view = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => {
    const panel = /** @type {HTMLElement | null | undefined} */ (view.current?.querySelector(".panel"));
    // The link or button that had the focus has left with the panel's content.
    if (document.activeElement === document.body) panel?.focus({ preventScroll: true, focusVisible: false });
  }, [chosen?.name, chosen?.status]);
  const pin = chosen?.record.location;
  return html`<div class="split" ref=${view}>
    <${CityMap} system=${useOnlyKind(IDEA)} selected=${pin && chosen.name} pin=${pin} onSelect=${choose} />
    <${Panel} key=${chosen?.name} isMain title=${chosen?.title ?? t("view-ideas")} subtitle=${chosen?.record.labels?.street} onClose=${chosen && (() => choose(""))}>
      <${ReadStatus} error=${error} isLoading=${!data} isPadded />
      ${data && !chosen && html`<${Lists} town=${town} />`}
      ${chosen && ("ballot" in chosen ? html`<${RoundDetails} round=${chosen} town=${town} />` : html`<${IdeaDetails} idea=${chosen} town=${town} />`)}
    <//>
  </div>`;
}
