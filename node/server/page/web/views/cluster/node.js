// One node: whether it runs, its replicas, and the actors of the shards that it leads.
import { mayEverywhere } from "../../access.js";
import { change } from "../../api.js";
import { Act } from "../../parts.js";
import { Icon } from "../../parts/icon.js";
import { Card } from "../../parts/layout.js";
import { Sentences } from "../../sentences.js";
import { html } from "../../vendor/preact.js";
import { districtTitle, duration, t } from "../../words.js";
import { Branch } from "./actors.js";

/** How long a leadership that has moved stands out. */
const NEW_LEADER_MS = 60_000;
const DISTRICTS_MAX = 3;
const ROLE_ICONS = { leader: "crown", behind: "triangle-alert", dead: "x" };

/** @param {string} id @param {NodeStatus[]} nodes */
export function nodeTitle(id, nodes) {
  return nodes.find((node) => node.id === id)?.name || t("cluster-node", { id });
}

/** Whether it runs, although the answering node may be unable to call it. @param {NodeStatus} node */
export function isRunning(node) {
  return Boolean(node.reachable || node.running);
}

/** @param {number} [shard] Absent or 0: the meta group. */
export function shardTitle(shard) {
  return shard ? t("cluster-shard", { id: String(shard) }) : t("cluster-meta");
}

/** The first districts of a shard. @param {number} shard @param {ClusterStatus} status */
export function districtsOf(shard, { districts = [] }) {
  const titles = districts.filter((district) => district.shard === shard).map(({ name }) => districtTitle(name));
  return titles.length > DISTRICTS_MAX + 1 ? `${titles.slice(0, DISTRICTS_MAX).join(", ")}, ${t("more", { count: titles.length - DISTRICTS_MAX })}` : titles.join(", ");
}

/** Whether no other running node can call it. @param {NodeStatus} node @param {ClusterStatus} status */
function isCutOff({ id }, { nodes = [], brokenLinks = [] }) {
  const callers = nodes.filter((other) => other.id !== id && isRunning(other));
  return callers.length > 0 && callers.every((caller) => brokenLinks.some(({ from, to }) => from === caller.id && to === id));
}

/** @param {{node: NodeStatus, status: ClusterStatus}} props */
function Standing({ node, status }) {
  const silence = node.silentSince ? t("cluster-down", { age: duration(Date.now() - Date.parse(node.silentSince)) }) : t("state-noContact");
  if (node.reverted) return html`<span class="standing" data-tone="alarm"><${Icon} name="circle-x" />${t("cluster-reverted")}</span>`;
  if (!isRunning(node)) return html`<span class="standing" data-tone="alarm"><${Icon} name="circle-x" />${silence}</span>`;
  if (!node.reachable || isCutOff(node, status)) return html`<span class="standing" data-tone="warning"><${Icon} name="triangle-alert" />${t("cluster-no-link")}</span>`;
  if (node.state === "LEAVING") return html`<span class="standing" data-tone="warning"><${Icon} name="arrow-right" />${t("cluster-leaving")}</span>`;
  if (node.drained) return html`<span class="standing" data-tone="warning"><${Icon} name="pause" />${t("cluster-drained")}</span>`;
  return html`<span class="standing" data-tone="good"><${Icon} name="circle-check" />${t("cluster-up")}</span>`;
}

/**
 * A rebuild needs a healthy majority in each of the node's shards. A node without a name needs several steps, which the status lists.
 * @param {{node: NodeStatus, shards: ShardStatus[]}} props
 */
function Reverted({ node, shards }) {
  const hasMajority = shards.every((shard) => shard.spareNodes !== undefined);
  const hint = hasMajority ? t("cluster-reverted-hint") : t("cluster-reverted-no-majority");
  const command = hasMajority && node.name ? `kvarter cluster node rebuild ${node.name}` : "kvarter cluster status";
  return html`<p class="notice alarm">${hint}<br /><code>${command}</code></p>`;
}

/** @param {{node: NodeStatus, shard: ShardStatus, status: ClusterStatus}} props */
function Replica({ node, shard, status }) {
  const follower = shard.lagging?.some((replica) => replica.node === node.id) ? "behind" : "replica";
  const role = !isRunning(node) ? "dead" : shard.leader === node.id ? "leader" : follower;
  const latest = status.leaderChanges?.find((one) => (one.shard ?? 0) === (shard.shard ?? 0));
  const isNew = role === "leader" && latest?.to === node.id && Date.now() - Date.parse(latest.time) < NEW_LEADER_MS;
  const meaning = isNew ? t("cluster-new-leader") : t(`cluster-role-${role}`);
  return html`<li class=${isNew ? `${role} new` : role} title=${meaning}>
    ${role !== "replica" && html`<${Icon} name=${ROLE_ICONS[role]} size=${13} />`}
    ${shardTitle(shard.shard)}<span class="unseen">: ${meaning}</span>${shard.moving && ` · ${t("cluster-moving")}`}
  </li>`;
}

/** @param {{node: NodeStatus, status: ClusterStatus, trees: Record<string, import("./actors.js").Actor[]> | null}} props */
function Trees({ node, status, trees }) {
  // The trees are read less often than the leaders.
  const isLed = (/** @type {{name: string}} */ { name }) => status.shards?.some(({ shard, leader }) => name === `shard-${shard}` && leader === node.id);
  const own = trees?.[node.id]?.filter(isLed);
  if (!isRunning(node)) return html`<p class="small quiet">${t("cluster-actors-of-dead-node")}</p>`;
  if (!own) return html`<p class="small quiet">${trees ? t("cluster-actors-no-answer") : t("loading")}</p>`;
  if (own.length === 0) return html`<p class="small quiet">${node.shardsLed ? t("cluster-actors-not-yet") : t("cluster-actors-none")}</p>`;
  return html`<ul class="tree">${own.map((actor) => {
    const shard = Number(actor.name.replace("shard-", ""));
    return html`<${Branch} key=${actor.name} actor=${actor} label=${{ title: shardTitle(shard), icon: "crown", note: districtsOf(shard, status) }} />`;
  })}</ul>`;
}

/** @param {Parameters<typeof Trees>[0] & {again: () => void}} props */
export function NodeCard({ node, status, trees, again }) {
  const title = nodeTitle(node.id, [node]);
  const drain = async () => {
    await change("ClusterAdmin/DrainNode", { node: node.id, undo: Boolean(node.drained) });
    again();
  };
  const drainText = node.drained ? t("cluster-undrain") : t("cluster-drain");
  const shards = (status.shards ?? []).filter((shard) => shard.replicas?.includes(node.id) || shard.leader === node.id);
  return html`<div class=${isRunning(node) ? "node" : "node silent"}>
    <${Card} isFlush icon=${isRunning(node) ? "server" : "server-crash"} title=${title} aside=${html`<${Standing} node=${node} status=${status} />`}>
      <div class="padded">
        ${node.reverted && node.state !== "LEAVING" && html`<${Reverted} node=${node} shards=${shards} />`}
        ${(node.complaints ?? []).map((one) => html`<p class="complaint"><${Icon} name="triangle-alert" tone="warning" /> <${Sentences} text=${one} /></p>`)}
        <h3>${t("cluster-replicas")}</h3>
        <ul class="replicas">${shards.map((shard) => html`<${Replica} key=${shard.shard ?? 0} node=${node} shard=${shard} status=${status} />`)}</ul>
        <h3>${t("cluster-actors-title")}</h3>
        <${Trees} node=${node} status=${status} trees=${trees} />
      </div>
      <div class="node-foot">
        <p class="small quiet">${node.zone && html`${t("cluster-zone")}: ${node.zone} · `}${node.apiAddress}</p>
        ${node.reachable && mayEverywhere("manage-nodes") && html`<${Act} work=${drain} label=${`${drainText}: ${title}`}>${drainText}<//>`}
      </div>
    <//>
  </div>`;
}
