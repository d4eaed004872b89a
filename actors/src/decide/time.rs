//! Turns the shard's time back, and notes what that needs to know about people's holds. `apply/time.rs` has the effects.

use kvarter_cluster::Timestamp;

use crate::decide::Decider;
use crate::message::{self, fact};
use crate::state::twins::Twin;
use crate::state::wishes::{Place, Wish};
use crate::version::TURN_BACK_VERSION;
use crate::{Class, DeviceNumber};

impl Decider<'_> {
    /// Continues from an earlier time. No other fact may follow in this batch.
    pub(crate) fn turn_back(&mut self, to: Timestamp) {
        self.now = to;
        let records = self.catalog.kinds().filter(|kind| kind.class == Class::Record);
        let turned = message::TimeTurnedBack {
            time_us: to.0,
            names_until_us: self.name_kept_until_us(),
            records_until_us: records.map(|kind| (kind.name.clone(), self.record_kept_until_us(kind))).collect(),
        };
        self.append(message::Fact { fact: Some(fact::Fact::TimeTurnedBack(turned)), ..Default::default() });
    }

    /// [`Wish::set_us`] for a value that is set now. One that an undo brings back keeps its own.
    pub(super) fn set_us(&self, device: DeviceNumber, wish: &Wish) -> i64 {
        let is_hold = wish.is_order() && wish.until_us.is_some() && self.with_noted_holds(device).is_some();
        if is_hold && wish.set_us == 0 { self.now.0 } else { wish.set_us }
    }

    /// The holds of people among the `ended` values whose time is over. None replaces one that has ended early.
    pub(super) fn expired_holds(&self, device: DeviceNumber, ended: &[&Place]) -> Vec<message::ExpiredHold> {
        let Some(twin) = self.with_noted_holds(device) else { return Vec::new() };
        let expired = ended.iter().filter_map(|place| twin.wishes.at(place)?.expired(self.now.0));
        expired.filter(|hold| twin.expired_holds.early().all(|early| early.attribute != hold.attribute)).collect()
    }

    fn with_noted_holds(&self, device: DeviceNumber) -> Option<&Twin> {
        let twin = self.scratch.twin(device)?;
        (self.catalog.knows(TURN_BACK_VERSION) && twin.identity.class != Class::Record).then_some(twin)
    }
}
