//! The kinds against which a mapping is tried during commissioning: those of the cluster, or else the built-in ones.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use kvarter_api::v1::Kind;
use kvarter_kit::ConnectionArguments;
use kvarter_records::catalog;
use tokio::time::timeout;

use super::mapping::PlantMapping;
use crate::connector::{Kinds, kind_named};
use crate::naming::is_for_sources;

/// How long to wait for the cluster's kinds. It is short, because commissioning also works without them.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(3);

/// Checks the mapping, and returns the kinds that it was checked against. Without a cluster, a mapping for a town's own
/// kind cannot be checked, which adds a warning.
pub(crate) async fn check(
    mapping: &mut impl PlantMapping,
    connection: &ConnectionArguments,
    warnings: &mut Vec<String>,
) -> anyhow::Result<Kinds> {
    if let Some(kinds) = cluster_kinds(connection).await {
        mapping.check(&kinds)?;
        return Ok(kinds);
    }
    let kinds = built_in_kinds();
    let unknown = mapping.kinds().iter().find_map(|kind| kind_named(&kinds, kind).err());
    match unknown {
        None => mapping.check(&kinds).context("no cluster has answered, and the built-in kind does not fit")?,
        Some(cause) => warnings.push(format!(
            "{cause}. No cluster has answered, so values are in the mapping's units, and are not checked"
        )),
    }
    Ok(kinds)
}

pub(crate) fn built_in_kinds() -> Kinds {
    by_name(catalog::built_in())
}

fn by_name(kinds: Vec<Kind>) -> Kinds {
    kinds.into_iter().filter(is_for_sources).map(|kind| (kind.name.clone(), Arc::new(kind))).collect()
}

/// Fetches the cluster's kinds. Returns `None` if no connection profile exists or the cluster does not answer in time.
async fn cluster_kinds(connection: &ConnectionArguments) -> Option<Kinds> {
    let listed = Box::pin(async { anyhow::Ok(connection.connect().await?.kinds().await?) });
    timeout(CLUSTER_TIMEOUT, listed).await.ok()?.ok().map(by_name)
}
