//! `kvarter cluster`: the state of the cluster for operators, and its nodes.

mod actors;
pub(crate) mod can_stop;
pub(super) mod complaint;
pub(crate) mod concentration;
pub(crate) mod links;
pub(crate) mod nodes;
pub(crate) mod parts;
mod status;
mod time;
mod trouble;
mod upgrade;

use std::time::Duration;

use anyhow::Context as _;
use kvarter_api::Client;
use kvarter_kit::output::Output;
use serde_json::json;

use self::nodes::{NodeWord, scale};
use self::status::{is_healthy, replicas_table, status_json};
pub(super) use self::status::{replicas_json, status_text};
use self::time::TimeCommand;
pub(super) use self::trouble::troubles_about;
use self::upgrade::UpgradeCommand;
use super::call::{Call, succeed_if};
use crate::duration;

#[derive(Debug, clap::Subcommand)]
pub(super) enum ClusterCommand {
    /// Show problems and how to solve them, then nodes, shards, districts and edge parts, as one node sees them
    #[command(after_help = "\
Examples:
  kvarter cluster status
  kvarter cluster status --json | jq '.shards[] | select(.leader == null)'

The exit code is 1 if a shard has no leader that a quorum follows, a node cannot be reached, a link between nodes is \
broken, or a replica does not keep up. Slow links and parts do not change it; `kvarter doctor` checks them, and much \
else.")]
    Status,
    /// Check that all shards keep a healthy majority when a node stops, e.g. before a restart or an upgrade
    #[command(after_help = "\
Examples:
  kvarter cluster can-stop kv2
  kvarter cluster can-stop --wait 2m     until any one node can be stopped

The exit code is 1 if the remaining replicas of a shard are no majority that is up to date and connected. Shards with \
fewer than three replicas are not checked. The command itself stops nothing.")]
    CanStop {
        /// Id, name or host of the node; without it, each node is checked
        node: Option<NodeWord>,
        /// Repeat the check for up to this time, until it passes
        #[arg(long, value_name = "TIME", value_parser = duration::parse)]
        wait: Option<Duration>,
    },
    /// Show the replicas on one node, with their progress and contents
    #[command(after_help = "\
Examples:
  kvarter cluster replicas --endpoint localhost:7400 --hash

Replicas of a shard at the same applied index have the same hash.")]
    Replicas {
        /// Compute the hash of each replica's state; this reads all of it
        #[arg(long)]
        hash: bool,
    },
    /// Show the supervision trees of all nodes, with restarts, mailboxes and quarantines
    #[command(after_help = "\
Examples:
  kvarter cluster actors
  kvarter cluster actors --all | grep harbour/
  kvarter cluster actors --json | jq '.. | objects | select(.state == \"QUARANTINED\")'

The leader of a shard runs its actors. One that panics is restarted after a pause, and is quarantined after five \
failures in a row. Healthy services and devices are only counted. The exit code is 1 if a node does not answer.")]
    Actors {
        /// List every service and every device with failures; --json always does
        #[arg(long)]
        all: bool,
    },
    /// Show the cluster's time and the clock of each node, or confirm the time after a jump
    #[command(after_help = "\
Examples:
  kvarter cluster time
  kvarter cluster time confirm           after the cluster was off for more than a day

The cluster follows the majority of its clocks. It deletes, erases and counts only what was due by the confirmed time.")]
    Time {
        #[command(subcommand)]
        command: Option<TimeCommand>,
    },
    /// Move all leaderships away from a node, e.g. before maintenance
    #[command(after_help = "\
Examples:
  kvarter cluster drain 2
  kvarter cluster status                 node 2 is drained when LEADS is 0
  kvarter cluster drain 2 --undo

The node keeps its replicas. It can lead again after --undo, or after a restart.")]
    Drain {
        /// Id or name of the node
        node: NodeWord,
        /// Let the node lead again
        #[arg(long)]
        undo: bool,
    },
    /// Remove a node, or replace one whose disk is lost or has gone back in time
    #[command(subcommand)]
    Node(NodeCommand),
    /// Hold the cluster's version so that an upgrade can be rolled back, or finish the upgrade
    #[command(subcommand)]
    Upgrade(UpgradeCommand),
    /// Scale down a cluster of named nodes: remove the last nodes, so that you can stop them
    #[command(after_help = "\
Examples:
  kvarter cluster scale 3                keep kvarter-0 to kvarter-2

Returns when all replicas have moved away from the removed nodes: only then stop these nodes. Does nothing if the \
cluster is already that small. If it is interrupted, run it again. Refused if fewer nodes would be left than a shard \
has replicas.")]
    Scale {
        /// Number of nodes to keep
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        nodes: u64,
    },
}

#[derive(Debug, clap::Subcommand)]
pub(super) enum NodeCommand {
    /// Remove a node permanently, after its replicas have moved to other nodes
    #[command(after_help = "\
Examples:
  kvarter cluster node remove 2
  kvarter cluster status                 how many replicas node 2 still has

Without --wait, it returns as soon as the removal is decided. The node may be down. \
Once removed, the node exits with code 3 \
whenever it runs, and its id and data directory cannot be used again. A node with a name waits to be stopped instead; \
when it is started again, it joins as a new node.

To replace a node without a name whose disk is lost, first start another one with a new id, an empty data directory \
and a member in `cluster.join` (`kvarter node --print-sample` explains the settings). Then remove the old one. \
Removal is refused if fewer nodes would be left than a shard has replicas.")]
    Remove {
        /// Id or name of the node
        node: NodeWord,
        /// Return only when it has left the cluster, so that you can stop it
        #[arg(long)]
        wait: bool,
    },
    /// Declare the disk of a named node lost, so that a new node of that name replaces it
    #[command(after_help = "\
Examples:
  kvarter cluster node lost kvarter-2    the new kvarter-2, with an empty disk, may join

Refused while the node answers. If the old node comes back with its disk after all, it takes its place again.")]
    Lost {
        /// Name of the node
        node: NodeWord,
    },
    /// Rebuild a named node whose disk has gone back in time, e.g. to a snapshot
    #[command(after_help = "\
Examples:
  kvarter cluster node rebuild kvarter-2
  kvarter cluster status                 it is healthy once the old id has left

The node must be running. It deletes its replicas, joins with a new id, and copies them from the other nodes. Refused \
unless each of its shards, and the meta group, has a healthy majority without it.")]
    Rebuild {
        /// Name of the node
        node: NodeWord,
    },
}

impl Call for ClusterCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            ClusterCommand::Status => {
                let status = client.cluster_status().await?;
                let parts = parts::read_if_possible(client, &status).await;
                let text = status_text(&status, parts.as_deref().unwrap_or_default());
                output.print(&status_json(&status, parts.as_deref()), text)?;
                succeed_if(is_healthy(&status))
            }
            ClusterCommand::CanStop { node, wait } => {
                can_stop::run(client, output, node, wait.unwrap_or_default()).await
            }
            ClusterCommand::Replicas { hash } => {
                let replicas = client.local_replicas(hash).await?;
                Ok(output.print(&replicas_json(&replicas), replicas_table(&replicas))?)
            }
            ClusterCommand::Actors { all } => actors::run(all, client, output).await,
            ClusterCommand::Drain { node, undo } => {
                let id = node.id(client).await?;
                client.drain_node(id, undo).await?;
                let text = if undo {
                    format!("node {id} may lead again")
                } else {
                    format!("node {id} is handing over its leaderships: see LEADS in `kvarter cluster status`")
                };
                Ok(output.print(&json!({ "node": id, "drained": !undo }), text)?)
            }
            ClusterCommand::Time { command: None } => time::show(client, output).await,
            ClusterCommand::Time { command: Some(command) } => command.run(client, output).await,
            ClusterCommand::Upgrade(command) => command.run(client, output).await,
            ClusterCommand::Scale { nodes } => scale(client, output, nodes).await,
            ClusterCommand::Node(NodeCommand::Lost { node }) => {
                let id = node.id(client).await?;
                client.declare_node_lost(id).await?;
                let text = format!("the disk of node {id} is declared lost: a new node with its name replaces it");
                Ok(output.print(&json!({ "node": id, "lost": true }), text)?)
            }
            ClusterCommand::Node(NodeCommand::Rebuild { node }) => {
                let id = node.id(client).await?;
                client.rebuild_node(id).await.with_context(|| format!("cannot rebuild `{node}`"))?;
                let text = format!("node {node} is joining again with a new id: see `kvarter cluster status`");
                Ok(output.print(&json!({ "node": id, "rebuilding": true }), text)?)
            }
            ClusterCommand::Node(NodeCommand::Remove { node, wait }) => {
                let id = node.id(client).await?;
                client.remove_node(id).await?;
                if wait {
                    return nodes::await_removal(client, output, id).await;
                }
                let text = format!("node {id} is leaving: `kvarter cluster status` shows its remaining replicas");
                Ok(output.print(&json!({ "node": id, "leaving": true }), text)?)
            }
        }
    }
}
