//! Writes the nodes' settings and their client's profile from the content of the data directory.
use std::path::{Path, PathBuf};

use kvarter_api::Profile;
use kvarter_cluster::NodeId;
use kvarter_kit::file::replace_file;
use serde::Serialize;

use super::{CLIENT_NAME, Home, HomeOptions};
use kvarter_server::config::{Admin, Endpoint, Initial, TlsFiles};

/// The settings of a development node that differ from the defaults.
#[derive(Serialize)]
struct NodeSettings {
    id: u64,
    zone: String,
    data_dir: PathBuf,
    peer: Endpoint,
    api: Endpoint,
    admin: Admin,
    page: OpenPage,
    tls: TlsFiles,
    cluster: Formation,
    access: Grants,
}

#[derive(Serialize)]
struct Grants {
    grants: Vec<String>,
}

#[derive(Serialize)]
struct OpenPage {
    listen: String,
    plain: bool,
    map: PathBuf,
    portal_url: String,
}

#[derive(Serialize)]
struct Formation {
    shards: u32,
    replication_factor: u64,
    initial: Vec<Initial>,
}

/// Replicas of a shard, if there are enough nodes.
const REPLICATION_FACTOR: u64 = 3;

pub(super) fn write(home: &Home, options: &HomeOptions<'_>) -> anyhow::Result<()> {
    let map = home.map_file().unwrap_or(Path::new(""));
    for node in home.nodes() {
        let settings = toml::to_string(&node_settings(home, node, options.shards, map))?;
        replace_file(&home.cluster().node_settings(node.0), settings.as_bytes())?;
    }
    let endpoints = home.nodes().map(|node| home.addresses(node).api.to_string()).collect();
    let TlsFiles { ca, certificate, key } = tls_files(home, "client");
    let profile =
        Profile { endpoints, ca, certificate: Some(certificate), key: Some(key), token: None, server_name: None };
    replace_file(&home.cluster().client_profile(), toml::to_string(&profile)?.as_bytes())?;
    Ok(())
}

fn node_settings(home: &Home, node: NodeId, shards: u32, map: &Path) -> NodeSettings {
    let addresses = home.addresses(node);
    let endpoint = |listen: std::net::SocketAddr| Endpoint { listen, address: listen.to_string() };
    let initial = |node: NodeId| Initial { id: node.0, peer_address: home.addresses(node).peer.to_string() };
    NodeSettings {
        id: node.0,
        zone: format!("zone-{}", node.0),
        data_dir: home.node_data(node),
        peer: endpoint(addresses.peer),
        api: endpoint(addresses.api),
        admin: Admin { listen: addresses.admin },
        page: OpenPage {
            portal_url: format!("http://{}", home.portal_address()),
            listen: addresses.page.to_string(),
            plain: true,
            map: map.to_owned(),
        },
        tls: tls_files(home, &format!("node{}", node.0)),
        cluster: Formation {
            shards,
            replication_factor: REPLICATION_FACTOR.min(home.node_count()),
            initial: home.nodes().map(initial).collect(),
        },
        access: Grants { grants: vec![format!("admin=client:{CLIENT_NAME}")] },
    }
}

fn tls_files(home: &Home, name: &str) -> TlsFiles {
    let dir = home.cluster().certificates();
    TlsFiles {
        ca: dir.join("ca.pem"),
        certificate: dir.join(format!("{name}.pem")),
        key: dir.join(format!("{name}.key")),
    }
}

#[cfg(test)]
mod tests {
    use kvarter_cluster::Ports;

    use super::super::{Home, HomeOptions};
    use kvarter_server::config::Config;

    #[test]
    fn a_node_accepts_its_settings() {
        let dir = tempfile::tempdir().unwrap();
        for (nodes, replicas) in [(1, 1), (3, 3), (5, 3)] {
            let options = HomeOptions { clean: true, nodes, shards: 4, random: &*Ports::system().random, map: None };
            let home = Home::open(dir.path(), &options).unwrap();
            for node in home.nodes() {
                let config = Config::load(Some(&home.cluster().node_settings(node.0)), std::iter::empty()).unwrap();
                let cluster = &config.cluster;
                assert_eq!((config.id, cluster.shards, cluster.initial.len() as u64), (node.0, 4, nodes));
                assert_eq!(cluster.replication_factor, replicas);
                assert_eq!(config.access.grants, ["admin=client:dev"]);
                assert_eq!(config.api.address, home.addresses(node).api.to_string());
                assert!(config.tls.key.exists() && config.tls.certificate.exists() && config.tls.ca.exists());
            }
        }
    }
}
