// The supervision trees: each node has one for each shard that it leads.
import { readFrom, session } from "../../api.js";
import { Detail, kindName, usePolled } from "../../parts.js";
import { Icon } from "../../parts/icon.js";
import { iconOf } from "../../systems.js";
import { html } from "../../vendor/preact.js";
import { districtTitle, t } from "../../words.js";

/**
 * @typedef {{name: string, state?: string, restarts?: string, mailbox?: string, lastFailure?: string, children?: Actor[]}} Actor
 * @typedef {{title: string, icon: string, href?: string, note?: string}} Label
 */

const TREES_EVERY_MS = 2000;
/** An actor with this many waiting messages is behind. */
const MAILBOX_LONG = 100;
const CHILDREN_MAX = 100;

/** Behind a proxy all nodes have one address, and any of them answers. @param {string[]} addresses @param {AbortSignal} signal */
async function readTrees(addresses, signal) {
  const answers = await Promise.allSettled(addresses.map((address) => readFrom(address, "ClusterAdmin/ListLocalActors", signal)));
  return Object.fromEntries(answers.flatMap((answer) => (answer.status === "fulfilled" ? [[answer.value.node, answer.value.shards ?? []]] : [])));
}

/** The trees by node; `null` before the first answers. @param {NodeStatus[]} nodes @returns {Record<string, Actor[]> | null} */
export function useTrees(nodes) {
  const living = session.value?.nodes.filter(({ id }) => nodes.some((node) => (node.reachable || node.running) && Number(node.id) === id)) ?? [];
  return usePolled(readTrees, living.length > 0 ? living.map(({ address }) => address) : null, TREES_EVERY_MS).data;
}

/** @param {Actor} actor @returns {boolean} */
function isWell({ state, mailbox, children = [] }) {
  return state === "RUNNING" && Number(mailbox ?? 0) < MAILBOX_LONG && children.every(isWell);
}

/** @param {string} name @param {string} parent @param {number} index among its siblings @returns {Label} */
function labelOf(name, parent, index) {
  const [district, id] = name.split("/");
  if (id && parent === "devices") return { title: id, icon: "cpu", href: `/device/${name}`, note: districtTitle(district) };
  if (id) {
    const kind = id.replaceAll("-", "_");
    return { title: kindName(kind), icon: iconOf(kind), href: `/device/${name}`, note: districtTitle(district) };
  }
  // Its name begins with the number of active devices.
  if (parent === "devices" && index === 0) return { title: t("cluster-actors-active", { count: parseInt(name, 10) }), icon: "cpu" };
  if (name === "devices") return { title: t("view-devices"), icon: "cpu" };
  if (name === "reader") return { title: t("cluster-actors-reader"), icon: "eye" };
  if (name === "scheduler") return { title: t("cluster-actors-scheduler"), icon: "workflow" };
  if (name === "city-reader") return { title: t("cluster-actors-city-reader"), icon: "eye" };
  return { title: name, icon: "workflow" };
}

/** @param {{actor: Actor, label: Label}} props */
function Line({ actor: { state, restarts, mailbox, lastFailure }, label: { title, icon, href, note } }) {
  const trouble = { RESTARTING: restarts ? t("cluster-actors-restarting") : t("cluster-actors-starting"), QUARANTINED: t("cluster-actors-quarantined"), STOPPED: t("services-stopped") }[state ?? ""];
  const facts = [note, restarts && t("cluster-actors-restarts", { count: Number(restarts) }), Number(mailbox) >= MAILBOX_LONG && t("cluster-actors-waiting", { count: Number(mailbox) })].filter(Boolean);
  return html`<${Icon} name=${trouble ? "triangle-alert" : icon} tone=${trouble ? "warning" : "quiet"} size=${14} />
    <span>
      ${href ? html`<a href=${href}>${title}</a>` : title}
      ${trouble && html` <strong data-tone="warning">${trouble}</strong>`}
      ${facts.length > 0 && html` <span class="small quiet">${facts.join(" · ")}</span>`}
      ${lastFailure && html`<span class="failure small quiet">${t("cluster-actors-last-failure")}: <${Detail} text=${lastFailure} /></span>`}
    </span>`;
}

/** @param {{actors: Actor[], parent: string}} props */
function Leaves({ actors, parent }) {
  return html`${actors.slice(0, CHILDREN_MAX).map((actor, index) => html`<${Branch} key=${actor.name} actor=${actor} label=${labelOf(actor.name, parent, index)} />`)}
    ${actors.length > CHILDREN_MAX && html`<li class="small quiet">${t("more", { count: actors.length - CHILDREN_MAX })}</li>`}`;
}

/** An actor with those that it supervises. Services that have never failed are folded into one line. @param {{actor: Actor, label: Label}} props */
export function Branch({ actor, label }) {
  const { name, children = [] } = actor;
  const isFolded = (/** @type {Actor} */ child) => name !== "devices" && child.name.includes("/") && isWell(child) && !child.restarts;
  const folded = children.filter(isFolded);
  const listed = children.filter((child) => !isFolded(child));
  return html`<li>
    <div class="actor"><${Line} actor=${actor} label=${label} /></div>
    ${children.length > 0 && html`<ul>
      <${Leaves} actors=${listed} parent=${name} />
      ${folded.length > 0 && html`<li><details>
        <summary class="actor"><${Icon} name="chevron-right" tone="quiet" size=${14} />${t("cluster-actors-services", { count: folded.length })}</summary>
        <ul><${Leaves} actors=${folded} parent=${name} /></ul>
      </details></li>`}
    </ul>`}
  </li>`;
}
