// The links between nodes that are broken or slow, and the replicas that do not keep up.
import { html } from "../../vendor/preact.js";
import { number, t } from "../../words.js";
import { nodeTitle, shardTitle } from "./node.js";

/** @param {string} [length] A duration of the API, such as "0.2s". */
function milliseconds(length = "0s") {
  return number(Math.round(parseFloat(length) * 1000));
}

/** @param {ClusterStatus} status */
function faults({ nodes = [], shards = [], brokenLinks = [], slowLinks = [], roundTripMax }) {
  const ends = (/** @type {{from: string, to: string}} */ link) => ({ from: nodeTitle(link.from, nodes), to: nodeTitle(link.to, nodes) });
  const broken = brokenLinks.map((link) => t("cluster-link-broken", { ...ends(link), address: nodes.find(({ id }) => id === link.to)?.peerAddress ?? "" }));
  const slow = slowLinks.map((link) => t("cluster-link-slow", { ...ends(link), time: milliseconds(link.roundTrip), limit: milliseconds(roundTripMax) }));
  const behind = nodes.flatMap(({ id }) => {
    const titles = shards.filter(({ lagging = [] }) => lagging.some(({ node }) => node === id)).map(({ shard }) => shardTitle(shard));
    return titles.length > 0 ? [t("cluster-replicas-lag", { node: nodeTitle(id, nodes), shards: titles.join(", ") })] : [];
  });
  return [...broken, ...slow, ...behind];
}

/** @param {{status: ClusterStatus}} props */
export function LinkFaults({ status }) {
  return html`${faults(status).map((text) => html`<p class="notice warning">${text}</p>`)}`;
}
