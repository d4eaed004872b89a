//! Detects that a stream waits in vain for a shard's changes: a replica that receives nothing from a leader would stay
//! silent for ever.

use std::time::Duration;

use kvarter_actors::City;
use kvarter_cluster::ShardId;
use tokio::time::sleep;

/// A replica that has lacked committed entries for longer may be cut off from the others.
const SILENCE_MAX: Duration = Duration::from_secs(10);
/// Between two checks.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Returns when the local replica of `shard` is cut off from the others, after [`SILENCE_MAX`] at the earliest. Never
/// returns on a node without a replica, which asks the others and so notices whether they answer.
pub(crate) async fn cut_off(city: &City, shard: ShardId) {
    sleep(SILENCE_MAX).await;
    while !is_cut_off(city, shard) {
        sleep(POLL_INTERVAL).await;
    }
}

fn is_cut_off(city: &City, shard: ShardId) -> bool {
    let Some(replica) = city.cluster().shard(shard) else { return false };
    if let Some(age) = replica.staleness() {
        return age > SILENCE_MAX;
    }
    // The replica has had no contact with a leader since it was opened. While it is filled, the others serve if they
    // can be reached.
    !city.reaches_another(shard)
}
