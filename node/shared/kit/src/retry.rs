//! Pauses between attempts, calls that wait for the cluster to return, and lists of districts that do not exist yet.

use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use kvarter_api::ApiError;
use kvarter_conventions::Backoff;
use tokio::time::sleep;

/// A connector ends after the cluster has been unavailable for this long, unless it holds a device. Streams are forgotten
/// after a week.
pub const OUTAGE_MAX: Duration = Duration::from_hours(24);

const CLUSTER_BACKOFF: Backoff = Backoff { first: Duration::from_millis(200), max: Duration::from_secs(5) };

/// For jitter and ids, not for secrets.
pub fn random() -> u64 {
    RandomState::new().hash_one(())
}

/// A district begins with its first twin. Until then, a list of its twins is not found.
pub fn or_empty<T: Default>(listed: Result<T, ApiError>) -> Result<T, ApiError> {
    listed.or_else(|error| if error.is_not_found() { Ok(T::default()) } else { Err(error) })
}

/// Repeats a call that is safe to repeat until it succeeds or is rejected. It has no deadline, so that no call ends a
/// connector that holds a device: the gateway decides when an outage is too long.
pub async fn through_outages<T, F>(mut call: impl FnMut() -> F) -> Result<T, ApiError>
where
    F: Future<Output = Result<T, ApiError>>,
{
    let mut failures = 0;
    loop {
        match call().await {
            Err(ApiError::NotApplied { .. } | ApiError::Unknown { .. }) => failures += 1,
            ended => return ended,
        }
        sleep(CLUSTER_BACKOFF.delay(failures, random())).await;
    }
}
