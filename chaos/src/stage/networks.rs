//! A separate network for each node: a network namespace with two links, one to the other nodes and one to its clients.
//!
//! A link that is down drops every packet in both directions without notice: connections stay open and silent.
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::bail;
use kvarter_local::NodeProcess;
use serde::Serialize;
use tokio::process::Command;

use super::{on, unable_as_root};
use crate::tool::run;

/// Bridge and first three numbers of the addresses of each network.
const PEERS: (&str, &str) = ("kvarter-peers", "10.77.1");
const CLIENTS: (&str, &str) = ("kvarter-api", "10.77.2");
const PEER_PORT: u16 = 7401;
const API_PORT: u16 = 7400;
const ADMIN_PORT: u16 = 7402;
/// The file with the nodes' addresses of a `kvarter dev` cluster. An existing file is not changed.
const ADDRESSES: &str = "addresses.json";

/// From whom a node is disconnected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CutOff {
    /// From the other nodes; clients can still reach it.
    Peers,
    /// From all nodes and clients.
    Everybody,
}

/// The addresses of one node, in the format of `kvarter dev`.
#[derive(Debug, Serialize)]
struct NodeAddresses {
    api: String,
    peer: String,
    admin: String,
}

/// The networks of the nodes in one data directory. A host can have only one such environment at a time.
#[derive(Clone, Debug)]
pub(crate) struct Networks {
    data: PathBuf,
}

/// Why this host cannot give each node its own network; `None` if it can. This is tested, since kernels differ.
pub(super) async fn host_unable() -> Option<String> {
    const TRIAL: &str = "kvarter-trial";
    if let Some(unable) = unable_as_root(&["ip", "nsenter"]) {
        return Some(unable);
    }
    let tried = async {
        ip("netns add", &[TRIAL]).await?;
        ip("link add kvtrial type veth peer name eth0 netns", &[TRIAL]).await
    };
    let tried = tried.await;
    // Removing the namespace also removes the link.
    let removed = ip("netns del", &[TRIAL]).await;
    tried.and(removed).err().map(|failed| format!("the kernel refuses: {failed:#}"))
}

impl Networks {
    pub(crate) fn of(data: &Path) -> Self {
        Self { data: data.to_owned() }
    }

    /// Creates the links of nodes 1 to `nodes`, and writes the addresses on which the nodes will listen.
    pub(super) async fn make(&self, nodes: u64) -> anyhow::Result<()> {
        let file = self.data.join(ADDRESSES);
        let addresses: Vec<NodeAddresses> = (1..=nodes).map(addresses).collect();
        let text = serde_json::to_string_pretty(&addresses).expect("addresses are plain text");
        match std::fs::read_to_string(&file) {
            Ok(there) if there == text => {}
            Ok(_) => bail!(
                "{} holds a cluster with addresses of its own; choose another directory, or remove it",
                self.data.display()
            ),
            Err(_absent) => on(&file, std::fs::write(&file, text))?,
        }
        self.remove().await?;
        for (bridge, network) in [PEERS, CLIENTS] {
            ip("link add", &[bridge, "type", "bridge"]).await?;
            ip("addr add", &[&format!("{network}.254/24"), "dev", bridge]).await?;
            ip("link set", &[bridge, "up"]).await?;
        }
        for node in 1..=nodes {
            let namespace = namespace(node);
            ip("netns add", &[&namespace]).await?;
            ip("-n", &[&namespace, "link", "set", "lo", "up"]).await?;
            for ((bridge, network), inner) in [PEERS, CLIENTS].into_iter().zip(["peers", "api"]) {
                let cable = cable(bridge, node);
                ip("link add", &[&cable, "type", "veth", "peer", "name", inner, "netns", &namespace]).await?;
                ip("link set", &[&cable, "master", bridge, "up"]).await?;
                ip("-n", &[&namespace, "addr", "add", &format!("{network}.{node}/24"), "dev", inner]).await?;
                ip("-n", &[&namespace, "link", "set", inner, "up"]).await?;
            }
        }
        Ok(())
    }

    /// Removes existing links and networks.
    pub(super) async fn remove(&self) -> anyhow::Result<()> {
        if !crate::tool::is_installed("ip") {
            return Ok(());
        }
        let namespaces = run(Command::new("ip").args(["netns", "list"])).await?;
        for namespace in namespaces.lines().filter_map(|line| line.split_whitespace().next()) {
            if namespace.starts_with("kvarter-") {
                ip("netns del", &[namespace]).await?;
            }
        }
        for (bridge, _) in [PEERS, CLIENTS] {
            if link(bridge).exists() {
                ip("link del", &[bridge]).await?;
            }
        }
        Ok(())
    }

    /// Whether the process of `node` is in its own network.
    pub(crate) fn has(node: &NodeProcess) -> bool {
        let inode = |file: String| std::fs::metadata(file).ok().map(|metadata| metadata.ino());
        let own = inode(Self::namespace_file(node.id));
        own.is_some() && inode(format!("/proc/{}/ns/net", node.pid)) == own
    }

    /// The file for entering a node's namespace.
    pub(super) fn namespace_file(node: u64) -> String {
        format!("/run/netns/kvarter-{node}")
    }

    /// The links that disconnect `node` when they are down.
    pub(crate) fn cables(node: u64, from: CutOff) -> Vec<String> {
        let networks: &[_] = match from {
            CutOff::Peers => &[PEERS],
            CutOff::Everybody => &[PEERS, CLIENTS],
        };
        networks.iter().map(|(bridge, _)| cable(bridge, node)).collect()
    }

    pub(crate) async fn pull(cable: &str) -> anyhow::Result<()> {
        ip("link set", &[cable, "down"]).await
    }

    pub(crate) async fn plug(cable: &str) -> anyhow::Result<()> {
        ip("link set", &[cable, "up"]).await
    }

    /// Whether the system reports the link as down.
    pub(crate) fn is_pulled(cable: &str) -> bool {
        std::fs::read_to_string(link(cable).join("operstate")).is_ok_and(|state| state.trim() == "down")
    }
}

fn addresses(node: u64) -> NodeAddresses {
    let (peers, clients) = (PEERS.1, CLIENTS.1);
    NodeAddresses {
        api: format!("{clients}.{node}:{API_PORT}"),
        peer: format!("{peers}.{node}:{PEER_PORT}"),
        admin: format!("{clients}.{node}:{ADMIN_PORT}"),
    }
}

fn namespace(node: u64) -> String {
    format!("kvarter-{node}")
}

/// The link's end at the bridge; names of links have at most 15 characters.
fn cable(bridge: &str, node: u64) -> String {
    format!("{}{node}", bridge.replace("kvarter-", "kv-"))
}

fn link(name: &str) -> PathBuf {
    Path::new("/sys/class/net").join(name)
}

async fn ip(words: &str, names: &[&str]) -> anyhow::Result<()> {
    run(Command::new("ip").args(words.split(' ')).args(names)).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interface_names_fit_the_length_limit_and_each_node_has_its_own_addresses() {
        for node in [1, 9] {
            let cables = Networks::cables(node, CutOff::Everybody);
            assert!(cables.iter().all(|cable| cable.len() <= 15), "{cables:?}");
            assert_eq!(Networks::cables(node, CutOff::Peers), cables[..1]);
        }
        assert_eq!(addresses(2).peer, "10.77.1.2:7401");
        assert_ne!(cable(PEERS.0, 1), cable(CLIENTS.0, 1));
    }
}
