//! Gives an exchange the time at which the work was done, since it is often entered days later.
//!
//! That time decides which device gets a row of a refitted meter. Stored readings cannot be given to another device or
//! offset, so the device must have none after it.

use crate::message::{ExchangeSensor, Failure, FailureReason, Sensor};
use crate::twins::decide::Decider;
use crate::version::ADDRESS_TIMES_VERSION;
use crate::{Kind, TwinRef};

const FIELD: &str = "exchange_time";

impl Decider<'_> {
    /// Moves the last exchange of `sensor` to the time that `request` states. Returns the new time of the sensor's id,
    /// if that exchange has changed the id.
    pub(super) fn backdate(
        &self,
        sensor: &mut Sensor,
        twin: TwinRef<'_>,
        kind: &Kind,
        request: &ExchangeSensor,
    ) -> Result<Option<i64>, Failure> {
        let stated_us = request.exchanged_us;
        if stated_us == 0 || (stated_us..=stated_us.saturating_add(1)).contains(&sensor.exchanged_us) {
            return Ok(None);
        }
        if !self.catalog.knows(ADDRESS_TIMES_VERSION) {
            let text = self.catalog.refusal("stating the time of an exchange", ADDRESS_TIMES_VERSION);
            return Err(Failure::new(FailureReason::Limit, text));
        }
        let offsets = sensor.counters.values().flat_map(|counter| &counter.earlier_offsets).map(|it| it.until_us);
        let previous_us = offsets.chain(sensor.earlier_ids.last().map(|last| last.since_us)).max().unwrap_or(0);
        if stated_us <= previous_us || stated_us > self.now.0 {
            return Err(Failure::invalid(FIELD, "it must be in the past, and after the device's previous exchange"));
        }
        let measured = kind.attributes.iter().filter(|attribute| !attribute.derived && !attribute.property);
        let in_twin = measured.filter_map(|it| self.latest(twin.number(), it.number)).map(|(time_us, _)| time_us);
        let last_us = in_twin.chain(request.latest_totals.values().map(|it| it.observed_us)).max().unwrap_or(0);
        if last_us > stated_us {
            let text = "the device has a reading from after that time: state a later one, or first undo the files that \
                        have such readings";
            return Err(Failure::invalid(FIELD, text));
        }
        // A reading at exactly that time is the old meter's last one.
        sensor.exchanged_us = stated_us.max(last_us + 1);
        sensor.backdated_us = self.now.0;
        let Some(replaced) = sensor.earlier_ids.last_mut().filter(|last| last.until_us > previous_us) else {
            return Ok(None);
        };
        replaced.until_us = sensor.exchanged_us;
        Ok(Some(sensor.exchanged_us))
    }
}
