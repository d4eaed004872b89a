// The parts of `kvarter edge`: where each runs, which servers would take it over, and why it has failed last.
import { maySome } from "../../access.js";
import { tick } from "../../city.js";
import { Content, labelOf } from "../../content.js";
import { Detail, kinds, useList } from "../../parts.js";
import { Icon } from "../../parts/icon.js";
import { Card, Row } from "../../parts/layout.js";
import { html } from "../../vendor/preact.js";
import { number, relative, t } from "../../words.js";

const KIND = "part";
const PARTS_MAX = 1000;
/** As `RENEWAL_AGE_MAX_S` in `actors/model/src/part.rs`. */
const RENEWAL_AGE_MAX_MS = 30_000;

/** @param {Content<"part">} part @returns {{icon: string, tone: Tone, title: string, isNowhere: boolean}} */
function standingOf(part) {
  const title = part.title("status");
  const isRenewed = Date.now() - part.ms("renewedAt") <= RENEWAL_AGE_MAX_MS;
  if (isRenewed && part.status() === "running") return { icon: "circle-check", tone: "good", title, isNowhere: false };
  if (isRenewed && part.status() === "failing") return { icon: "triangle-alert", tone: "alarm", title, isNowhere: false };
  return { icon: "unplug", tone: "alarm", title: t("cluster-parts-nowhere"), isNowhere: true };
}

/** @param {{twin: Twin}} props */
function Part({ twin }) {
  void tick.value;
  const part = new Content(KIND, twin);
  const { icon, tone, title, isNowhere } = standingOf(part);
  const places = isNowhere ? [] : /** @type {const} */ (["server", "standby"]).map((name) => `${labelOf(KIND, name)}: ${part.text(name) || "–"}`);
  const facts = [...places, `${labelOf(KIND, "restarts")}: ${number(part.number("restarts"))}`];
  const failure = part.text("lastFailure");
  return html`<${Row} title=${twin.device.labels?.part} subtitle=${facts.join(" · ")}
    action=${html`<span class="standing" data-tone=${tone}><${Icon} name=${icon} />${title}</span>`}>
    ${failure && html`<p class="small quiet">${labelOf(KIND, "lastFailure")}: ${relative(Math.min(part.ms("failedAt"), Date.now()))} <${Detail} text=${failure} /></p>`}
  <//>`;
}

/** Nothing in a town without parts. While they cannot be read, the nodes above show why. */
export function EdgeParts() {
  const isReadable = kinds.value.has(KIND) && maySome("read", { kind: KIND });
  const { data, error } = useList(isReadable ? { parent: "districts/-", kind: KIND } : null, PARTS_MAX, 3000);
  const twins = (data?.twins ?? []).filter((twin) => twin.device.labels?.part && !new Content(KIND, twin).isClosed());
  if (error || twins.length === 0) return null;
  return html`<${Card} isFlush icon="workflow" title=${t("cluster-parts")}>
    <ul class="edge-parts">${twins.map((twin) => html`<${Part} key=${twin.device.name} twin=${twin} />`)}</ul>
  <//>`;
}
