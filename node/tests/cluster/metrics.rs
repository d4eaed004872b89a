//! The metrics page of a node.
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::net::SocketAddr;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::sensors::Sensors;
use crate::test_harness::{NODES, ProcessCluster};

pub(crate) async fn page(address: SocketAddr) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let request = "GET /metrics HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n";
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    answer
}

/// The samples of `name` whose labels contain `label`.
pub(crate) fn samples(page: &str, name: &str, label: &str) -> Vec<f64> {
    let of_name = page.lines().filter_map(|line| line.strip_prefix(name));
    let with_label = of_name.filter(|rest| rest.starts_with(['{', ' ']) && rest.contains(label));
    with_label.map(|rest| rest.rsplit_once(' ').unwrap().1.parse().unwrap()).collect()
}

/// The manual's table is generated from the source code. This compares it with what a node serves.
fn assert_the_manual_lists(page: &str) {
    let manual = std::fs::read_to_string("docs/reference/metrics.md").unwrap();
    let families = page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' '));
    for (name, kind) in families.filter(|(name, _)| name.starts_with("kvarter_") || name.starts_with("rpc_")) {
        let sample = page.lines().find(|line| line.starts_with(name)).unwrap();
        let labels = sample.split(['{', ',']).filter_map(|pair| Some(pair.split_once('=')?.0));
        let mut labels: Vec<_> = labels.filter(|label| *label != "le").map(|label| format!("`{label}`")).collect();
        labels.sort();
        let row = format!("| `{name}` | {kind} | {} |", labels.join(", "));
        assert!(manual.contains(&row), "docs/reference/metrics.md lacks {row}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_metrics_page_covers_proposals_syncs_and_peers() {
    let cluster = ProcessCluster::start().await;
    let mut sensors = Sensors::connect(cluster.client()).await;
    sensors.report().await;
    let mut committed = 0.0;
    for node in NODES {
        let probed = async || {
            let page = page(cluster.admin(node)).await;
            (samples(&page, "kvarter_peer_round_trip_seconds", "peer=").len() == 2).then_some(page)
        };
        let page = cluster.eventually("both peers are probed", probed).await;
        let all = |name, label| samples(&page, name, label);
        let round_trips = all("kvarter_peer_round_trip_seconds", "peer=");
        assert!(round_trips.iter().all(|seconds| (0.000_001..1.0).contains(seconds)), "{round_trips:?}");
        committed += all("kvarter_proposal_duration_seconds_count", "outcome=\"committed\"").iter().sum::<f64>();
        assert_eq!(all("kvarter_proposals_pending", "").len(), 1, "{page}");
        assert_eq!(all("kvarter_requests_refused_total", "criticality=\"low\""), [0.0], "{page}");
        assert_eq!(all("kvarter_command_duration_seconds_count", "state=\"expired\""), [0.0], "{page}");
        assert_eq!(all("kvarter_receivers", "state=\"unserved\""), [0.0], "{page}");
        assert_eq!(all("kvarter_clock_offset_seconds", "").len(), 1, "{page}");
        let leaders = all("kvarter_shard_has_leader", "shard=");
        assert!(leaders.len() == 5 && leaders.iter().all(|has| *has == 1.0), "{leaders:?}");
        assert!(all("kvarter_shard_leader_changes_total", "shard=").iter().sum::<f64>() > 0.0, "{page}");
        assert!(all("kvarter_log_sync_duration_seconds_count", "")[0] > 0.0, "{page}");
        assert!(all("raft_engine_sync_log_duration_seconds_count", "")[0] > 0.0, "{page}");
        assert_the_manual_lists(&page);
    }
    let observed = async || {
        let mut shards = 0.0;
        for node in NODES {
            shards += samples(&page(cluster.admin(node)).await, "kvarter_shard_observed", "").iter().sum::<f64>();
        }
        (shards == 4.0).then_some(())
    };
    cluster.eventually("one node reports the twins of each shard", observed).await;
    // Each of the four shards began a leadership, and accepted readings or registrations.
    assert!(committed >= 8.0, "{committed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_debug_bundle_has_the_files_of_reachable_nodes_and_marks_the_others() {
    let mut cluster = ProcessCluster::start().await;
    cluster.kill(3).await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("bundle.tar");
    cluster.command(&["debug", "bundle", file.to_str().unwrap()]).await;
    let mut files = BTreeMap::new();
    for entry in tar::Archive::new(File::open(&file).unwrap()).entries().unwrap() {
        let mut entry = entry.unwrap();
        let (path, mut text) = (entry.path().unwrap().display().to_string(), String::new());
        entry.read_to_string(&mut text).unwrap();
        files.insert(path, text);
    }
    assert!(files["node-1/log.txt"].contains("serving"), "{files:?}");
    assert!(files["node-2/metrics.txt"].contains("\nkvarter_"), "{files:?}");
    assert!(files["node-2/settings.toml"].contains("data_dir"), "{files:?}");
    assert!(files.contains_key("node-3/not-reached.txt"), "{files:?}");
    assert!(!files.values().any(|text| text.contains("PRIVATE KEY")));
}
