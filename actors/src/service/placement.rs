//! Says which shard's leader runs a service of the city. Pure.
//!
//! All nodes must agree on it, also during an upgrade. So it depends only on the service's kind, the number of shards and
//! the cluster version, and a change of [`MOVED`] needs a new cluster version.

use kvarter_cluster::ShardId;
use kvarter_control::Kind as _;
use kvarter_control::kinds::{ChargingBudget, CityFigures, Fleet, Ideas, OpenData, Operations, Waste};
use kvarter_model::version::SPREAD_VERSION;

/// Every city has this shard. It has the reader of the city's services, and all services that are not in [`MOVED`].
pub(crate) const FIRST_SHARD: ShardId = ShardId(1);

/// These take the shards after the first in turn, and begin again at the first if there are too few. The two that search
/// for tours do most of the work, so they are apart with three shards, too. None of these processes readings.
///
/// `alarms` is not among them: it reports the failures of shards, so it must not depend on a further one.
const MOVED: [&str; 7] =
    [Waste::NAME, Fleet::NAME, CityFigures::NAME, OpenData::NAME, Operations::NAME, ChargingBudget::NAME, Ideas::NAME];

/// `shards` are those of the cluster, in order.
pub(crate) fn shard_of_service(kind: &str, version: u32, shards: impl Iterator<Item = ShardId> + Clone) -> ShardId {
    if version < SPREAD_VERSION {
        return FIRST_SHARD;
    }
    let Some(index) = MOVED.iter().position(|moved| *moved == kind) else { return FIRST_SHARD };
    shards.cycle().nth(index + 1).unwrap_or(FIRST_SHARD)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn placed(version: u32, shards: u32) -> [u32; 8] {
        let kinds = ["waste", "fleet", "city_figures", "open_data", "operations", "charging_budget", "ideas", "alarms"];
        kinds.map(|kind| shard_of_service(kind, version, (1..=shards).map(ShardId)).0)
    }

    #[test]
    fn each_cluster_version_keeps_its_places() {
        assert_eq!(placed(9, 27), [1; 8]);
        assert_eq!(placed(10, 1), [1; 8]);
        assert_eq!(placed(10, 3), [2, 3, 1, 2, 3, 1, 2, 1]);
        assert_eq!(placed(10, 27), [2, 3, 4, 5, 6, 7, 8, 1]);
    }

    #[test]
    fn services_that_process_readings_stay_with_their_reader() {
        for service in kvarter_services::all().iter().filter(|service| !service.reads.is_empty()) {
            assert_eq!(shard_of_service(service.kind, u32::MAX, (1..=27).map(ShardId)), FIRST_SHARD);
        }
    }
}
