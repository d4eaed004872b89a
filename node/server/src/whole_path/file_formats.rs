//! A held cluster writes history only in the format that the last release reads.

use std::time::Duration;

use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use futures::{StreamExt as _, TryStreamExt as _};
use hyper_util::rt::TokioIo;
use kvarter_api::v1::cluster_admin_client::ClusterAdminClient;
use kvarter_api::v1::{FinishUpgradeRequest, ReadBackupFileRequest};
use kvarter_api::{Client, ClientConfig, TlsIdentity};
use kvarter_cluster::{VERSION_MAX, VERSION_MIN};
use kvarter_history::{Format, footer_of};
use kvarter_testing::{Authority, Identity};
use tokio::time::{Instant, sleep};
use tonic::transport::{self, Server, ServerTlsConfig};

use super::exports::add_meter;
use super::test_harness::{SimulatedCluster, SimulatedNode};
use crate::backup::{Progress, TakeOptions, Vault, take};

const ADMIN: &str = "client:admin";

/// Returns the formats of what a backup copies: the files, and then the rows that are still in memory.
async fn formats(node: &SimulatedNode) -> Vec<Format> {
    let mut formats = Vec::new();
    for name in node.history_files().names().into_iter().chain([String::new()]) {
        let request = ReadBackupFileRequest { shard: Some(1), name, ..ReadBackupFileRequest::default() };
        let parts = ClusterAdminClient::new(node.api_as(ADMIN)).read_backup_file(request).await.unwrap().into_inner();
        let content: Vec<u8> = parts.map_ok(|part| part.content.to_vec()).try_concat().await.unwrap();
        formats.push(footer_of(&content.into()).unwrap().format);
    }
    formats
}

pub(super) async fn start_held() -> SimulatedCluster {
    let grants = ["admin=client:admin"];
    let mut town = Box::pin(SimulatedCluster::start_release(VERSION_MIN, 1, 1, Instant::now(), &grants)).await;
    town.nodes[0].city.hold_upgrade().await.unwrap();
    let mut machine = town.cut_power(0).await;
    machine.version_max = VERSION_MAX;
    machine.config.history.file_rows = 1_000;
    town.restart(machine).await;
    town
}

#[tokio::test(start_paused = true)]
async fn history_gets_the_new_format_only_when_the_upgrade_is_finished() {
    let town = start_held().await;
    let node = &town.nodes[0];
    let add_files = async |districts: [&str; 2]| {
        for district in districts {
            add_meter(node.api_as(ADMIN), district).await;
        }
        sleep(Duration::from_secs(5)).await;
    };

    add_files(["hill", "quay"]).await;
    let held = formats(node).await;
    assert!(held.len() > 1 && held.iter().all(|format| *format == Format::Version12), "{held:?}");

    ClusterAdminClient::new(node.api_as(ADMIN)).finish_upgrade(FinishUpgradeRequest::default()).await.unwrap();
    add_files(["park", "mill"]).await;
    let finished = formats(node).await;
    let (old, new) = finished.split_at(held.len() - 1);
    assert_eq!(old, &held[1..]);
    assert!(new.len() > 1 && new.iter().all(|format| *format == Format::Version13), "{finished:?}");
}

#[tokio::test(start_paused = true)]
async fn a_backup_during_which_the_upgrade_is_finished_is_not_that_of_a_held_cluster() {
    let town = start_held().await;
    let api = town.nodes[0].api_as(ADMIN);
    add_meter(api.clone(), "hill").await;
    // A backup lists the files after it has copied the state.
    let admin = ClusterAdminClient::new(api.clone());
    let api = api.layer(from_fn(move |request: Request, next: Next| {
        let mut admin = admin.clone();
        async move {
            if request.uri().path().ends_with("/ListBackupFiles") {
                admin.finish_upgrade(FinishUpgradeRequest::default()).await.unwrap();
            }
            next.run(request).await
        }
    }));
    let Identity { ca_pem, certificate_pem, key_pem } = Authority::new().issue("node:1", &["localhost"]);
    let tls = ServerTlsConfig::new().identity(transport::Identity::from_pem(certificate_pem, key_pem));
    let (connections, incoming) = futures::channel::mpsc::unbounded();
    let server = Server::builder().tls_config(tls).unwrap().add_routes(api.into());
    let mut tasks = tokio::task::JoinSet::new();
    tasks.spawn(server.serve_with_incoming(incoming.map(std::io::Result::Ok)));
    let open = move |_address: &str| {
        let (near, far) = tokio::io::duplex(1 << 16);
        connections.unbounded_send(far).map(|()| TokioIo::new(near)).map_err(std::io::Error::other)
    };
    let config = ClientConfig::new(vec!["localhost:7400".to_owned()], TlsIdentity::with_token(ca_pem, "unused"));
    let client = Client::connect_with(config, open).await.unwrap();

    let vault = Vault::open_plain("memory:///").unwrap();
    let options = TakeOptions { declines_encryption: true, ..TakeOptions::default() };
    let taken = take(&client, &vault, 0, &options, &Progress::new(|_| {})).await.unwrap();
    assert!(!taken.has_failed_part);
    let [manifest] = &vault.list("manifests").await.unwrap()[..] else { panic!("there is not one backup") };
    let manifest: serde_json::Value = serde_json::from_slice(&vault.get(manifest).await.unwrap()).unwrap();
    assert_eq!(manifest["cluster_version"], VERSION_MAX);
}
