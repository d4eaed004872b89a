//! The stored state of a city-wide service, the readings that it processes, and its decisions. Pure.
//!
//! The service's state is stored together with the positions up to which it has read the feeds, so that no reading is
//! lost or processed twice after a crash.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_cluster::{ShardId, Timestamp};
use kvarter_control::{Context, Controller, Decisions, Definition, Mode, Reading, STATE_BYTES_MAX, UNOBSERVED_MAX};
use kvarter_conventions::{Calendar, district_of_short};
use prost::Message;

use crate::service::city_router::CityBatch;
use crate::service::problems::Problems;
use crate::service::step;
use crate::{CITY, Catalog, message};

/// Maximum age at which a decision's desired values are sent to the shards again. Older values are out of date, and
/// shards can only recognise a repeat for a minute.
const DELIVERY_AGE_MAX: Duration = Duration::from_secs(50);

#[derive(Clone, PartialEq, Message)]
struct StoredCityService {
    #[prost(bytes = "vec", required, tag = "1")]
    service: Vec<u8>,
    #[prost(btree_map = "uint32, uint64", tag = "2")]
    positions: BTreeMap<u32, u64>,
    #[prost(message, required, tag = "3")]
    problems: Problems,
    /// The desired values of the last decision, if they may have to be sent to the shards again.
    #[prost(message, optional, tag = "4")]
    delivery: Option<message::StepService>,
    // Releases up to 0.3.0 use the tag 5.
}

pub(crate) struct CityMemory {
    pub(crate) controller: Box<dyn Controller>,
    /// For each shard, the index of the last feed entry that the service has processed.
    pub(super) positions: BTreeMap<u32, u64>,
    pub(crate) problems: Problems,
    /// The desired values that the last decision set for devices in other districts. They are kept for sending again
    /// until their shards are known to have received them.
    pub(super) delivery: Option<message::StepService>,
}

impl CityMemory {
    /// Restores the service from its stored state. A state that cannot be decoded is reset, and that is reported as a
    /// problem for a day.
    pub(crate) fn restore(service: &Definition, state: &[u8], now: Timestamp) -> Self {
        let mut memory = Self {
            controller: service.create(),
            positions: BTreeMap::new(),
            problems: Problems::default(),
            delivery: None,
        };
        let restored = StoredCityService::decode(state).and_then(|stored| {
            memory.positions = stored.positions;
            memory.problems = stored.problems;
            memory.problems.correct_times(now);
            memory.delivery = stored.delivery;
            memory.controller.restore(&stored.service)
        });
        if let Err(error) = restored {
            memory.problems.add_reset(kvarter_control::kinds::alarm::text::STATE, &error, now);
        }
        memory
    }

    /// Encodes the state for storage. The desired values that may have to be sent again are left out if they do not
    /// fit. After a crash, the next decision then produces the same values again.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut stored = StoredCityService {
            service: self.controller.encode(),
            positions: self.positions.clone(),
            problems: self.problems.clone(),
            delivery: self.delivery.clone(),
        };
        if stored.encoded_len() > STATE_BYTES_MAX {
            stored.delivery = None;
        }
        stored.encode_to_vec()
    }

    /// Takes the desired values that may have to be sent to the shards again, unless they are too old.
    pub(super) fn take_delivery(&mut self, now: Timestamp) -> Option<message::StepService> {
        self.delivery
            .take()
            .filter(|delivery| Duration::from_micros(now.0.abs_diff(delivery.observed_us)) < DELIVERY_AGE_MAX)
    }

    /// Lets the service decide, and returns two requests. The first is the step to commit, still without log positions
    /// and state. The second has the desired values for other districts and all derived values. `problem` is reported
    /// in addition to the service's own problems.
    pub(crate) fn decide(
        &mut self,
        kind: &str,
        ctx: &Context<'_>,
        mode: Mode,
        catalog: &Catalog,
        problem: Option<String>,
    ) -> (message::StepService, message::StepService) {
        let now = Timestamp(ctx.now.0);
        let mut decisions = self.controller.decide(ctx);
        decisions.metrics.extend(self.controller.report_status(ctx).metrics);
        if let Some(kind) = catalog.kind(kind) {
            step::fit_to_catalog(&mut decisions, ctx.service, kind, catalog);
        }

        if mode == Mode::Off {
            decisions.derived.clear();
        }

        let doubted_metrics = decisions.doubted.remove_entry(ctx.service);
        let Decisions { desired, records, derived, doubted, input_time, metrics, mut problems, losses, .. } = decisions;
        problems.extend(problem);
        self.problems.set_standing(&problems);
        losses.iter().for_each(|loss| self.problems.add_loss(loss, now));
        let (own, mut elsewhere): (Vec<_>, Vec<_>) =
            desired.into_iter().partition(|it| district_of_short(&it.twin) == CITY);
        let refused_elsewhere = step::remove_invalid(&mut elsewhere, ctx.twins, catalog);
        // When old readings are replayed, derived values get the time of those readings, so that both appear together
        // in the history.
        let observed_us = if ctx.now.since(input_time) > UNOBSERVED_MAX { input_time.0 } else { now.0 };
        let elsewhere = message::StepService {
            derived: step::derived(derived),
            doubted: step::derived(doubted),
            observed_us,
            ..step::with_desired(elsewhere)
        };
        let step = message::StepService {
            name: ctx.service.to_owned(),
            kind: kind.to_owned(),
            figures: step::metrics(&metrics),
            doubted: step::derived(doubted_metrics),
            observed_us: now.0,
            records: step::registrations(records),
            elsewhere: elsewhere.wishes.clone(),
            refused_elsewhere,
            problem: Some(self.problems.text(now)),
            ..step::with_desired(own)
        };
        (step, elsewhere)
    }

    pub(crate) fn process(&mut self, shard: ShardId, batch: &CityBatch, calendar: &Calendar) {
        self.positions.insert(shard.0, batch.position.0);
        for one in &batch.readings {
            let reading = Reading::new(&one.device, one.key, one.value.as_ref(), one.observed).with_calendar(calendar);
            // Only what a service learns about a twin, such as its weekly profile, needs the time zone. City-wide
            // services get no per-twin data here.
            self.controller.on_reading(None, &reading, &TimeZone::UTC);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alarms::Alarms;

    /// A state as stored by cluster version 9, with an empty service state, position 7 in shard 2, and no problems.
    const OF_VERSION_9: &[u8] = &[0x0a, 0, 0x12, 4, 0x08, 2, 0x10, 7, 0x1a, 0];

    #[test]
    fn a_state_of_cluster_version_9_is_restored() {
        let memory = CityMemory::restore(&Definition::of::<Alarms>(), OF_VERSION_9, Timestamp(0));
        assert_eq!(memory.positions, BTreeMap::from([(2, 7)]));
        assert_eq!(memory.problems.text(Timestamp(0)), "");
    }
}
