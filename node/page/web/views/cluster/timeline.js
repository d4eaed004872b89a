// What has happened to the cluster: nodes that fell silent or returned, and leaderships that moved.
import { Card, Empty, Row } from "../../parts/layout.js";
import { html, useRef } from "../../vendor/preact.js";
import { duration, moment, relative, t } from "../../words.js";
import { districtsOf, nodeTitle, shardTitle } from "./node.js";

/** @typedef {import("../../types.js").ClusterStatus} ClusterStatus @typedef {{node: string, ms: number, isUp: boolean}} Sighting */

const EVENTS_MAX = 12;

/** How long a shard had no leader, rounded up to a tenth of a second. @param {string} withoutLeader */
export function gapText(withoutLeader) {
  return duration(Math.ceil(parseFloat(withoutLeader) * 10) * 100);
}

/** Nodes keep no record of each other's outages, so these are the ones that the open view has seen. @param {ClusterStatus} status */
function useSightings({ nodes = [] }) {
  const sightings = useRef(/** @type {Sighting[]} */ ([])).current;
  for (const { id, reachable = false, silentSince } of nodes) {
    const wasUp = sightings.findLast(({ node }) => node === id)?.isUp ?? true;
    if (reachable !== wasUp) sightings.push({ node: id, ms: silentSince ? Date.parse(silentSince) : Date.now(), isUp: reachable });
  }
  return sightings;
}

/** @param {{status: ClusterStatus}} props */
export function Timeline({ status }) {
  const words = t().cluster;
  const { nodes = [], leaderChanges = [] } = status;
  const ofNodes = useSightings(status).map(({ node, ms, isUp }) => ({
    ms,
    icon: isUp ? "server" : "server-crash",
    tone: isUp ? "good" : "alarm",
    title: (isUp ? words.returned : words.fellSilent)(nodeTitle(node, nodes)),
    subtitle: "",
  }));
  const ofShards = leaderChanges.map((change) => ({
    ms: Date.parse(change.time),
    icon: "crown",
    tone: "accent",
    title: words.moved(shardTitle(change.shard), nodeTitle(change.from, nodes), nodeTitle(change.to, nodes)),
    subtitle: [change.withoutLeader && words.withoutLeader(gapText(change.withoutLeader)), districtsOf(change.shard, status)].filter(Boolean).join(" · "),
  }));
  const events = [...ofNodes, ...ofShards].sort((one, other) => other.ms - one.ms);
  return html`<${Card} isFlush icon="history" title=${words.timeline} aside=${events.length > EVENTS_MAX ? words.newest(EVENTS_MAX) : undefined}>
    ${events.length === 0 && html`<${Empty} icon="shield-check" title=${words.noChanges}>${words.failoverHint}<//>`}
    <ol class="timeline">${events.slice(0, EVENTS_MAX).map(({ ms, ...event }) => html`
      <${Row} key=${`${ms} ${event.title}`} ...${event} action=${html`<time class="small" title=${moment(ms)}>${relative(Math.min(ms, Date.now()))}</time>`} />`)}
    </ol>
  <//>`;
}
