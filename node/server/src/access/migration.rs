//! Stores the policy that a cluster from release 0.3.0 or earlier uses without ever having stored one.
//!
//! That policy makes every certificate an admin. It stays in force, and the stored document raises an alarm about it.

use tokio::time::sleep;

use super::{Access, Policy, SEEN_MAX};

impl Access {
    /// Retries until the policy is stored, since that needs a leader.
    pub(crate) async fn store_implicit_policy(self) {
        while !self.cluster.meta().documents.contains_key(Policy::DOCUMENT) && self.change(|_, _| Ok(())).await.is_err()
        {
            sleep(SEEN_MAX).await;
        }
    }
}
