// The data sets of open data; those that are out of date come first.
import { Content } from "../../../content.js";
import { useTwins } from "../../../map/details.js";
import { kindName } from "../../../parts.js";
import { Row } from "../../../parts/layout.js";
import { iconOf } from "../../../systems.js";
import { html } from "../../../vendor/preact.js";
import { shortMoment, t } from "../../../words.js";
import { AllOf, OnMap, useSample } from "./decisions.js";

const SETS_MAX = 200;
const EVERY_MS = 10_000;
/** In the order of the list. */
const TONES = { stale: "warning", waiting: "quiet", fresh: "good", withdrawn: "quiet" };

/** @param {Twin} twin @returns {keyof typeof TONES} */
function stateOf(twin) {
  const set = new Content("data_set", twin);
  if (set.status() !== "published") return "withdrawn";
  if (set.value("fresh")?.boolean === false) return "stale";
  return set.ms("updatedAt") ? "fresh" : "waiting";
}

export function DataSets() {
  const { names, total } = useSample("data_set", SETS_MAX);
  const order = Object.keys(TONES);
  const twins = [...useTwins(names, EVERY_MS).values()].sort((one, other) => order.indexOf(stateOf(one)) - order.indexOf(stateOf(other)));
  return twins.length > 0 && html`<section>
    <h2 class="now-head">${t("system-data-sets")}<${AllOf} kind="data_set" shownCount=${twins.length} total=${total} /></h2>
    <ul class="decisions">${twins.map((twin) => {
      const set = new Content("data_set", twin);
      const kind = set.text("publishedKind");
      const updatedMs = set.ms("updatedAt");
      const facts = [kindName(kind), set.text("content") !== "values" && t("system-only-counts"), updatedMs && shortMoment(updatedMs)];
      const state = stateOf(twin);
      return html`<${Row} key=${twin.device.name} icon=${iconOf(kind)} title=${html`<${OnMap} device=${twin.device} />`} subtitle=${facts.filter(Boolean).join(" · ")}
        action=${html`<span class="small" data-tone=${TONES[state]}>${t(`system-freshness-${state}`)}</span>`} />`;
    })}</ul>
  </section>`;
}
