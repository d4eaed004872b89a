//! Shards are backed up one after the other, so a device can move between shards during a backup. A restored cluster
//! can reconcile one such move. If a device has moved twice, the backup fails.

use std::time::Duration;

use anyhow::ensure;
use kvarter_actors::recovery::has_pending_moves;
use kvarter_cluster::Cluster;
use tokio::time::timeout;

/// How long to wait until a restored cluster's shards agree on where moved devices are. It is shorter than the default
/// deadline of a call.
const RECONCILIATION_TIMEOUT: Duration = Duration::from_secs(3);

/// Waits until the shards of a restored cluster agree on where moved devices are. Returns `false` after a timeout.
pub(crate) async fn wait_until_reconciled(cluster: &Cluster) -> bool {
    let mut changes = cluster.meta_changes();
    let reconciled = async { changes.wait_for(|meta| !has_pending_moves(meta)).await.is_ok() };
    timeout(RECONCILIATION_TIMEOUT, reconciled).await.unwrap_or(false)
}

/// Fails if a device moved twice during the backup, which a restore could not reconcile. For moves from A to B to C,
/// `arrival_us` is when the device reached B. A time in the future is ignored, so that a wrong clock cannot block all
/// backups.
pub(super) fn check_none_moved_twice(arrival_us: i64, began_us: i64, elapsed: Duration) -> anyhow::Result<()> {
    let after_begin = u64::try_from(arrival_us.saturating_sub(began_us)).map(Duration::from_micros);
    let is_during_backup = after_begin.is_ok_and(|after_begin| after_begin <= elapsed);
    ensure!(!is_during_backup, "a device was moved twice during the backup: repeat the backup");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_two_moves_during_the_backup_fail_it() {
        let fails = |arrival_us| check_none_moved_twice(arrival_us, 100, Duration::from_micros(10)).is_err();
        assert_eq!([99, 100, 110, 111].map(fails), [false, true, true, false]);
    }
}
