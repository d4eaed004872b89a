//! Determines which shard's leader runs each city-wide service. Pure.
//!
//! All nodes must agree on the placement, even during an upgrade. So it depends only on the service's kind and the
//! number of shards, and a change of [`MOVED`] needs a new cluster version.

use kvarter_cluster::ShardId;
use kvarter_control::Kind as _;
use kvarter_control::kinds::{ChargingBudget, CityFigures, Fleet, Ideas, OpenData, Operations, Waste};

/// The shard that every cluster has. It runs the feed reader for city-wide services, and all such services that are not
/// in [`MOVED`].
pub(crate) const FIRST_SHARD: ShardId = ShardId(1);

/// The services that are spread over the shards round-robin, starting with the second shard. The first two plan vehicle
/// tours and do most of the work, so they are on different shards even with only three. None of these services
/// processes readings.
///
/// `alarms` is not in the list: it reports the failures of shards, so it must not depend on an additional shard.
const MOVED: [&str; 7] =
    [Waste::NAME, Fleet::NAME, CityFigures::NAME, OpenData::NAME, Operations::NAME, ChargingBudget::NAME, Ideas::NAME];

/// Returns the shard whose leader runs the service `kind`. `shards` must be all shards of the cluster, in order.
pub(crate) fn shard_of_service(kind: &str, shards: impl Iterator<Item = ShardId> + Clone) -> ShardId {
    let Some(index) = MOVED.iter().position(|moved| *moved == kind) else { return FIRST_SHARD };
    shards.cycle().nth(index + 1).unwrap_or(FIRST_SHARD)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn placed(shards: u32) -> [u32; 8] {
        let kinds = ["waste", "fleet", "city_figures", "open_data", "operations", "charging_budget", "ideas", "alarms"];
        kinds.map(|kind| shard_of_service(kind, (1..=shards).map(ShardId)).0)
    }

    #[test]
    fn the_placement_never_changes() {
        assert_eq!(placed(1), [1; 8]);
        assert_eq!(placed(3), [2, 3, 1, 2, 3, 1, 2, 1]);
        assert_eq!(placed(27), [2, 3, 4, 5, 6, 7, 8, 1]);
    }

    #[test]
    fn services_that_process_readings_stay_with_their_reader() {
        for service in kvarter_services::all().iter().filter(|service| !service.reads.is_empty()) {
            assert_eq!(shard_of_service(service.kind, (1..=27).map(ShardId)), FIRST_SHARD);
        }
    }
}
