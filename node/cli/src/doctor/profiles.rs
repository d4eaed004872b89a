//! Finds the files on this machine whose `endpoints` are out of date. [`read`] calls nodes, and [`check`] is pure.

use std::path::Path;
use std::time::Duration;

use futures::future::join_all;
use jiff::Timestamp;
use kvarter_api::v1::ClusterStatus;
use kvarter_api::v1::node_status::State;
use kvarter_api::{Client, Profile};
use kvarter_kit::{ConnectionArguments, tls};
use tokio::time::timeout;

use super::Level::Warning;
use super::checks::Checked;
use super::facts::{Facts, LocalFiles};

const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// A client profile, or `[cluster]` of `edge.toml`.
#[derive(Default)]
pub(super) struct LocalProfile {
    pub(super) file: String,
    pub(super) endpoints: Vec<String>,
    /// Those of `endpoints` that no node has as its address, and at which the cluster does not answer.
    pub(super) gone: Vec<String>,
    /// Each in DER, with its end.
    pub(super) authorities: Vec<(Vec<u8>, Timestamp)>,
}

/// The caller's profile, and those of the parts.
pub(super) async fn read(
    client: &Client,
    status: &ClusterStatus,
    own: &ConnectionArguments,
    files: &LocalFiles,
) -> anyhow::Result<Vec<LocalProfile>> {
    let of_parts = files.plan.iter().flatten().flat_map(|plan| &plan.parts).map(|part| &part.connection);
    let mut profiles: Vec<LocalProfile> = Vec::new();
    for connection in std::iter::once(own).chain(of_parts) {
        let file: &Path = connection.profile_file().unwrap_or(&files.edge_file);
        let file = file.display().to_string();
        if profiles.iter().any(|known| known.file == file) {
            continue;
        }
        let config = connection.config()?;
        // Not those of --endpoint, with which an operator gets past an outdated file.
        let stored = connection.profile_file().map(Profile::load).transpose()?;
        let endpoints = stored.map_or(config.endpoints, |profile| profile.endpoints);
        let others = endpoints.iter().filter(|endpoint| !is_node(endpoint, status));
        let probes = others.map(async |endpoint| (!answers(client, endpoint, status).await).then(|| endpoint.clone()));
        let gone = join_all(probes).await.into_iter().flatten().collect();
        let authorities = tls::with_validity(&config.tls.ca_pem).map(|(der, valid)| (der, *valid.end())).collect();
        profiles.push(LocalProfile { file, endpoints, gone, authorities });
    }
    Ok(profiles)
}

async fn answers(client: &Client, endpoint: &str, status: &ClusterStatus) -> bool {
    let Ok(client) = client.only(endpoint) else { return false };
    let answer = timeout(PROBE_TIMEOUT, Box::pin(client.cluster_status())).await;
    matches!(answer, Ok(Ok(other)) if other.cluster == status.cluster && !status.removed_nodes.contains(&other.answered_by))
}

fn is_node(endpoint: &str, status: &ClusterStatus) -> bool {
    status.nodes.iter().any(|node| node.api_address == endpoint)
}

pub(super) fn check(facts: &Facts) -> Checked<'_> {
    let faults = facts.profiles.as_ref()?.iter().filter_map(|profile| fault(profile, &facts.status));
    Ok(faults.map(|fault| Warning.of(fault)).collect())
}

fn fault(profile: &LocalProfile, status: &ClusterStatus) -> Option<String> {
    let LocalProfile { file, endpoints, gone, .. } = profile;
    let mut right: Vec<&str> = endpoints.iter().filter(|it| !gone.contains(it)).map(String::as_str).collect();
    let mut faults = Vec::new();
    if !gone.is_empty() {
        faults.push(format!("no node is at {}", gone.join(", ")));
    }
    // Another address that answers may be a load balancer or a forwarded port, which stands for all nodes.
    if !endpoints.is_empty() && right.iter().all(|endpoint| is_node(endpoint, status)) {
        let members = status.nodes.iter().filter(|node| node.state() == State::Member);
        let missing: Vec<_> = members.map(|node| node.api_address.as_str()).filter(|it| !right.contains(it)).collect();
        if !missing.is_empty() {
            faults.push(format!("it lacks {}", missing.join(", ")));
        }
        right.extend(missing);
    }
    let right = toml::Value::from(right);
    (!faults.is_empty()).then(|| format!("{file} is out of date: {}\n  write: endpoints = {right}", faults.join("; ")))
}
