// The parts of `kvarter edge`: where each runs, which servers would take it over, and why it has failed last.
import { maySome } from "../../access.js";
import { tick } from "../../city.js";
import { Content, labelOf } from "../../content.js";
import { Detail, attributeOf, kinds, useList } from "../../parts.js";
import { Icon } from "../../parts/icon.js";
import { Card, Row } from "../../parts/layout.js";
import { reportedOf } from "../../services.js";
import { html } from "../../vendor/preact.js";
import { number, relative, t, valueTitle } from "../../words.js";
import { Verification } from "./backups.js";

export const KIND = "part";
const CONNECTOR = "connector";
const PARTS_MAX = 1000;
/** As `RENEWAL_AGE_MAX_S` in `actors/model/src/part.rs`. */
const RENEWAL_AGE_MAX_MS = 30_000;

/** The twin of the part's connector, if its source fails. @param {Twin} twin @param {Twin[]} connectors */
function failingSourceOf(twin, connectors) {
  if (new Content(KIND, twin).text("sort") !== "connect") return undefined;
  const name = twin.device.labels?.alias ?? twin.device.labels?.part;
  return connectors.find((one) => one.device.labels?.connector === name && one.connectivity?.connected && reportedOf(one, "status")?.value?.text === "failing");
}

/** @param {Content<"part">} part @param {boolean} hasFailingSource @returns {{icon: string, tone: Tone, title: string, isNowhere: boolean}} */
export function standingOf(part, hasFailingSource) {
  const title = part.title("status");
  const isRenewed = Date.now() - part.ms("renewedAt") <= RENEWAL_AGE_MAX_MS;
  if (isRenewed && part.status() === "running" && hasFailingSource) {
    return { icon: "triangle-alert", tone: "alarm", title: valueTitle(attributeOf(CONNECTOR, "status"), "failing"), isNowhere: false };
  }
  if (isRenewed && part.status() === "running") return { icon: "circle-check", tone: "good", title, isNowhere: false };
  if (isRenewed && part.status() === "failing") return { icon: "triangle-alert", tone: "alarm", title, isNowhere: false };
  return { icon: "unplug", tone: "alarm", title: t("cluster-parts-nowhere"), isNowhere: true };
}

/** @param {{twin: Twin, source?: Twin}} props */
function Part({ twin, source }) {
  void tick.value;
  const part = new Content(KIND, twin);
  const { icon, tone, title, isNowhere } = standingOf(part, Boolean(source));
  const places = isNowhere ? [] : /** @type {const} */ (["server", "standby"]).filter((name) => part.text(name));
  const facts = [...places.map((name) => `${labelOf(KIND, name)}: ${part.text(name)}`), `${labelOf(KIND, "restarts")}: ${number(part.number("restarts"))}`];
  const failure = part.text("lastFailure");
  const verificationFailure = part.text("verificationFailure");
  return html`<${Row} title=${twin.device.labels?.part} subtitle=${facts.join(" · ")}
    action=${html`<span class="standing" data-tone=${tone}><${Icon} name=${icon} />${title}</span>`}>
    ${source && html`<p class="small">${labelOf(CONNECTOR, "error")}: <${Detail} text=${reportedOf(source, "error")?.value?.text ?? ""} /></p>`}
    <${Verification} part=${part} />
    ${verificationFailure && html`<p class="small">${labelOf(KIND, "verificationFailure")}: <${Detail} text=${verificationFailure} /></p>`}
    ${failure && html`<p class="small quiet">${labelOf(KIND, "lastFailure")}: ${relative(Math.min(part.ms("failedAt"), Date.now()))} <${Detail} text=${failure} /></p>`}
  <//>`;
}

/** The twins of the town's parts, sorted by name. There are none while they cannot be read. @returns {Twin[]} */
export function useParts() {
  const isReadable = kinds.value.has(KIND) && maySome("read", { kind: KIND });
  const { data, error } = useList(isReadable ? { parent: "districts/-", kind: KIND } : null, PARTS_MAX, 3000);
  const twins = (data?.twins ?? []).filter((twin) => twin.device.labels?.part && !new Content(KIND, twin).isClosed());
  twins.sort((one, other) => one.device.name.localeCompare(other.device.name));
  return error ? [] : twins;
}

/** Nothing in a town without parts. While they cannot be read, the nodes above show why. @param {{twins: Twin[]}} props */
export function EdgeParts({ twins }) {
  const hasSources = twins.length > 0 && kinds.value.has(CONNECTOR) && maySome("read", { kind: CONNECTOR });
  const connectors = useList(hasSources ? { parent: "districts/-", kind: CONNECTOR } : null, PARTS_MAX, 3000).data?.twins ?? [];
  if (twins.length === 0) return null;
  return html`<${Card} isFlush icon="workflow" title=${t("cluster-parts")}>
    <ul class="edge-parts">${twins.map((twin) => html`<${Part} key=${twin.device.name} twin=${twin} source=${failingSourceOf(twin, connectors)} />`)}</ul>
  <//>`;
}
