// The cluster: its nodes with their replicas and actors, a failover as it happens, and the parts of the edge.
import { tick } from "../city.js";
import { Badge, Heading, ReadStatus, useRead } from "../parts.js";
import { Tile } from "../parts/figures.js";
import { html } from "../vendor/preact.js";
import { number, relative, t } from "../words.js";
import { useTrees } from "./cluster/actors.js";
import { LatestBackup, UndeletedBackups } from "./cluster/backups.js";
import { EdgeParts, useParts } from "./cluster/edge.js";
import { LinkFaults } from "./cluster/links.js";
import { NodeCard, districtsOf, isRunning, shardTitle } from "./cluster/node.js";
import { Timeline, gapText } from "./cluster/timeline.js";

/** The command that takes all rights from certificates without a role. */
export const END_OPEN_ACCESS = "kvarter role revoke admin certificates";

/** A dead node stays the leader in the status until another one is elected. @param {ClusterStatus} status */
function withoutLeader({ nodes = [], shards = [] }) {
  return shards.filter((shard) => !nodes.some((node) => node.id === shard.leader && isRunning(node)));
}

/** One line on the health of the cluster, with room for only the worst trouble. @param {ClusterStatus} status */
export function healthOf({ nodes = [], shards = [], brokenLinks = [], slowLinks = [] }) {
  const up = nodes.filter(isRunning).length;
  const faultyLinks = brokenLinks.length + slowLinks.length;
  const behind = shards.flatMap(({ lagging = [] }) => lagging).length;
  const stopped = shards.filter((shard) => !shard.leader).length;
  const complaining = nodes.filter((node) => node.complaints?.length).length;
  const troubles = [
    stopped > 0 && t("cluster-health-shards", { count: stopped }),
    faultyLinks > 0 && t("cluster-health-links", { count: faultyLinks }),
    behind > 0 && t("cluster-health-replicas", { count: behind }),
    complaining > 0 && t("cluster-health-complaints", { count: complaining }),
  ].filter(Boolean);
  /** @type {"alarm" | "warning" | "normal"} */
  const state = stopped > 0 ? "alarm" : troubles.length > 0 || up < nodes.length ? "warning" : "normal";
  return { state, text: [t("cluster-health-nodes", { up, all: nodes.length }), ...troubles.slice(0, 1)].join(" · ") };
}

/** Says how many more nodes may fail before a shard loses its healthy majority. @param {ClusterStatus} status */
function spareText({ nodes = [], shards = [], roundTripMax }) {
  // Nodes before 0.3.0 report neither this field nor the spare nodes.
  if (!roundTripMax) return t("cluster-spare-unverified");
  const spare = Math.min(...shards.map(({ spareNodes = -1 }) => spareNodes));
  if (spare < 0) return t("cluster-no-majority");
  if (spare === 0) return t("cluster-no-spare");
  return nodes.some((node) => node.unverified) ? t("cluster-spare-unverified") : t("cluster-spare", { count: spare });
}

/** @param {{status: ClusterStatus, parts: Twin[]}} props */
function Overview({ status, parts }) {
  const { nodes = [], shards = [], leaderChanges = [] } = status;
  const latest = leaderChanges.find((change) => change.withoutLeader);
  return html`<div class="tiles">
    <${Tile} title=${t("cluster-nodes-up")} value=${number(nodes.filter(isRunning).length)} unit=${t("cluster-of-all", { all: nodes.length })}
      note=${spareText(status)} />
    <${Tile} title=${t("cluster-shards-led")} value=${number(shards.length - withoutLeader(status).length)} unit=${t("cluster-of-all", { all: shards.length })} note=${t("cluster-shards-hint")} />
    <${Tile} title=${t("cluster-latest-gap")} value=${latest?.withoutLeader ? gapText(latest.withoutLeader) : t("none")}
      note=${latest ? t("cluster-gap-hint", { when: relative(Math.min(Date.parse(latest.time), Date.now())) }) : t("cluster-since-start")} />
    <${LatestBackup} status=${status} parts=${parts} />
  </div>`;
}

/** @param {{status: ClusterStatus}} props */
function Leaderless({ status }) {
  const shards = withoutLeader(status).map(({ shard = 0 }) => {
    const districts = districtsOf(shard, status);
    return districts ? `${shardTitle(shard)} (${districts})` : shardTitle(shard);
  });
  return html`<div class="leaderless" role="status">${shards.length > 0 && html`<p class="notice alarm">${t("cluster-no-leader", { shards: shards.join(", ") })}</p>`}</div>`;
}

export function ClusterView() {
  void tick.value;
  const { data, error, again } = useRead("ClusterAdmin/GetClusterStatus", {}, 1000);
  const status = /** @type {ClusterStatus} */ (data ?? {});
  const { nodes = [] } = status;
  const trees = useTrees(nodes);
  const parts = useParts();
  return html`<section class="page">
    <${Heading}>${t("view-cluster")}<//>
    <${ReadStatus} error=${error} />
    ${data && html`
      <${Overview} status=${status} parts=${parts} />
      <${Leaderless} status=${status} />
      <${LinkFaults} status=${status} />
      <${UndeletedBackups} status=${status} />
      <div class="cluster">
        <div class="nodes">${nodes.map((node) => html`<${NodeCard} key=${node.id} node=${node} status=${status} trees=${trees} again=${again} />`)}</div>
        <${Timeline} status=${status} />
      </div>
      <${EdgeParts} twins=${parts} />`}
    ${status.openToCertificates && html`<p class="notice warning">
      <strong><${Badge} state="warning">${t("open-access")}<//></strong><br />${t("open-access-hint")}<br /><code>${END_OPEN_ACCESS}</code>
    </p>`}
  </section>`;
}
