// The data sets of open data; those that are out of date come first.
import { useTwins, valueOf } from "../../../map/details.js";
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

/** @param {import("../../../types.js").Twin} twin @returns {keyof typeof TONES} */
function stateOf(twin) {
  if (valueOf(twin, "status") !== "published") return "withdrawn";
  if (valueOf(twin, "fresh") === false) return "stale";
  return valueOf(twin, "updatedAt") ? "fresh" : "waiting";
}

export function DataSets() {
  const { names, total } = useSample("data_set", SETS_MAX);
  const order = Object.keys(TONES);
  const twins = [...useTwins(names, EVERY_MS).values()].sort((one, other) => order.indexOf(stateOf(one)) - order.indexOf(stateOf(other)));
  return twins.length > 0 && html`<section>
    <h2 class="now-head">${t().system.dataSets}<${AllOf} kind="data_set" shownCount=${twins.length} total=${total} /></h2>
    <ul class="decisions">${twins.map((twin) => {
      const kind = String(valueOf(twin, "publishedKind"));
      const updatedS = Number(valueOf(twin, "updatedAt"));
      const facts = [kindName(kind), valueOf(twin, "content") !== "values" && t().system.onlyCounts, updatedS && shortMoment(updatedS * 1000)];
      const state = stateOf(twin);
      return html`<${Row} key=${twin.device.name} icon=${iconOf(kind)} title=${html`<${OnMap} device=${twin.device} />`} subtitle=${facts.filter(Boolean).join(" · ")}
        action=${html`<span class="small" data-tone=${TONES[state]}>${t().system.dataStates[state]}</span>`} />`;
    })}</ul>
  </section>`;
}
