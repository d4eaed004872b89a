// What has happened to the cluster: nodes that fell silent or returned, and leaderships that moved.
import { Card, Empty, Row } from "../../parts/layout.js";
import { html, useRef } from "../../vendor/preact.js";
import { duration, moment, relative, t } from "../../words.js";
import { districtsOf, nodeTitle, shardTitle } from "./node.js";

/** @typedef {{node: string, ms: number, isUp: boolean}} Sighting */

const EVENTS_MAX = 12;

/** How long a shard had no leader, rounded up to a tenth of a second. @param {string} withoutLeader */
export function gapText(withoutLeader) {
  return duration(Math.ceil(parseFloat(withoutLeader) * 10) * 100);
}

/** Nodes keep no record of each other's outages, so these are the ones that the open view has seen. @param {ClusterStatus} status */
function useSightings({ nodes = [] }) {
  const sightings = useRef(/** @type {Sighting[]} */ ([])).current;
  for (const { id, reachable = false, running = reachable, silentSince } of nodes) {
    const wasUp = sightings.findLast(({ node }) => node === id)?.isUp ?? true;
    if (running !== wasUp) sightings.push({ node: id, ms: silentSince ? Date.parse(silentSince) : Date.now(), isUp: running });
  }
  return sightings;
}

/** @param {{status: ClusterStatus}} props */
export function Timeline({ status }) {
  const { nodes = [], leaderChanges = [] } = status;
  const ofNodes = useSightings(status).map(({ node, ms, isUp }) => ({
    ms,
    icon: isUp ? "server" : "server-crash",
    tone: isUp ? "good" : "alarm",
    title: isUp ? t("cluster-returned", { node: nodeTitle(node, nodes) }) : t("cluster-fell-silent", { node: nodeTitle(node, nodes) }),
    subtitle: "",
  }));
  const ofShards = leaderChanges.map((change) => ({
    ms: Date.parse(change.time),
    icon: "crown",
    tone: "accent",
    title: t("cluster-moved", { shard: shardTitle(change.shard), from: nodeTitle(change.from, nodes), to: nodeTitle(change.to, nodes) }),
    subtitle: [change.withoutLeader && t("cluster-without-leader", { time: gapText(change.withoutLeader) }), districtsOf(change.shard, status)].filter(Boolean).join(" · "),
  }));
  const events = [...ofNodes, ...ofShards].sort((one, other) => other.ms - one.ms);
  return html`<${Card} isFlush icon="history" title=${t("cluster-timeline")} aside=${events.length > EVENTS_MAX ? t("cluster-newest", { count: EVENTS_MAX }) : undefined}>
    ${events.length === 0 && html`<${Empty} icon="shield-check" title=${t("cluster-no-changes")}>${t("cluster-failover-hint")}<//>`}
    <ol class="timeline">${events.slice(0, EVENTS_MAX).map(({ ms, ...event }) => html`
      <${Row} key=${`${ms} ${event.title}`} ...${event} action=${html`<time class="small" title=${moment(ms)}>${relative(Math.min(ms, Date.now()))}</time>`} />`)}
    </ol>
  <//>`;
}
