//! Stores the policy that a cluster from release 0.3.0 or earlier uses without ever having stored one.
//!
//! That policy makes every certificate an admin. It stays in force, and the stored document raises an alarm about it.

use std::sync::Arc;
use std::time::Duration;

use kvarter_access::Policy;
use kvarter_cluster::Cluster;
use tokio::time::sleep;

use crate::access::Access;

const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// Retries until the policy is stored, since that needs a leader.
pub(crate) async fn store_implicit(cluster: Arc<Cluster>, access: Access) {
    while !cluster.meta().documents.contains_key(Policy::DOCUMENT) && access.change(|_, _| Ok(())).await.is_err() {
        sleep(RETRY_PAUSE).await;
    }
}
