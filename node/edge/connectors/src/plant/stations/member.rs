//! What the connector keeps for one device while its address, and so its station, may change.

use std::rc::Rc;

use kvarter_api::DesiredSetting;
use kvarter_api::v1::PlantRecord;
use tokio::time::Instant;

use crate::plant::leftovers::Sweep;
use crate::plant::protocol::Protocol;
use crate::plant::record::Remembered;
use crate::plant::roster::{Assignment, ListedTwin};
use crate::plant::station::{Served, Station};

pub(super) struct Member<P: Protocol> {
    /// The station to which the device was last assigned, and the device's index
    /// there.
    pub(super) place: Option<(Rc<Station<P>>, usize)>,
    /// The device's address and mapping, or `None` if it is currently not served.
    pub(super) assignment: Option<Assignment<P>>,
    /// Whether the device should answer now: it is in service, and is not asleep in its silent hours.
    pub(super) is_expected: bool,
    /// Whether the device had failed before the connector was restarted, and has not answered since.
    pub(super) has_failed_earlier: bool,
    /// The device's desired values, each with the time of its delivery. They are kept in case the address changes,
    /// because the cluster does not send them again.
    pub(super) holds: Vec<(DesiredSetting, Instant)>,
    /// `None` until the device is first served.
    pub(super) remembered: Option<Remembered>,
    /// What was `remembered` when that was last compared with `listed`.
    pub(super) stored: Option<Remembered>,
    /// The record that the cluster has or is about to get. `None` if the device is not bound, and so cannot have one.
    pub(super) listed: Option<PlantRecord>,
    pub(super) sweep: Sweep<P>,
}

impl<P: Protocol> Default for Member<P> {
    fn default() -> Self {
        Self {
            place: None,
            assignment: None,
            is_expected: false,
            has_failed_earlier: false,
            holds: Vec::new(),
            remembered: None,
            stored: None,
            listed: None,
            sweep: Sweep::new(Instant::now()),
        }
    }
}

impl<P: Protocol> Member<P> {
    pub(super) fn with_served<T>(&self, visit: impl FnOnce(&mut Served<P>) -> T) -> Option<T> {
        self.place.as_ref().map(|(station, index)| station.with_served(*index, visit))
    }

    pub(super) fn change(&self, change: impl FnOnce(&mut Served<P>)) {
        if let Some((station, index)) = &self.place {
            station.with_served(*index, change);
            station.wake();
        }
    }

    /// Returns attributes to local control without confirming that to the cluster. `has_ended` gets each desired value
    /// with the time of its delivery.
    pub(super) fn end_holds(&mut self, has_ended: impl Fn(&DesiredSetting, Instant) -> bool) {
        let ended: Vec<_> = self.holds.extract_if(.., |(hold, delivered_at)| has_ended(hold, *delivered_at)).collect();
        for (DesiredSetting { attribute, value, .. }, _) in ended {
            self.change(|served| served.steering().release(&attribute, &value, Instant::now()));
        }
    }

    /// Passes a listing on to the served device. Without the lease, the record is that of the connector's other instance.
    pub(super) fn follow(&mut self, twin: &ListedTwin, has_lease: bool, now: Instant) {
        let (Some((station, index)), Some(remembered)) = (&self.place, &mut self.remembered) else { return };
        // A restored cluster stores the overrides of the latest backup before it delivers any hold.
        let may_be_restored =
            self.holds.is_empty() && !remembered.has_overrides() && !twin.record.overridden.is_empty();
        let listed = (!has_lease || may_be_restored).then(|| Remembered::of(&twin.record));
        let adopted = listed.filter(|listed| !has_lease || listed.has_overrides());
        station.with_served(*index, |served| {
            remembered.follow(&twin.record, &mut served.device, now);
            if let Some(adopted) = adopted {
                *remembered = adopted;
                remembered.resume(&mut served.device, twin, now);
                remembered.follow(&twin.record, &mut served.device, now);
            }
            served.device.on_listing(twin);
        });
        station.wake();
        self.listed = twin.is_bound.then(|| twin.record.clone());
        self.stored = None;
        self.withhold_releases(self.has_leftovers());
    }

    pub(super) fn has_leftovers(&self) -> bool {
        self.remembered.as_ref().is_some_and(Remembered::has_leftovers)
    }

    /// See [`Served::withholds_releases`].
    pub(super) fn withhold_releases(&self, withholds: bool) {
        if self.with_served(|served| served.withholds_releases) != Some(withholds) {
            self.change(|served| served.withholds_releases = withholds);
        }
    }

    /// Takes over a failure from before the connector's restart, which silent hours must not excuse.
    pub(super) fn resume_failure(&mut self) {
        self.is_expected = true;
        self.has_failed_earlier = true;
    }

    /// Whether the device does not answer. An earlier failure counts until the first polls have shown its condition.
    pub(super) fn is_dead(&self) -> bool {
        let found = self.with_served(|served| served.device.condition().map(|_| served.device.is_dead()));
        found.flatten().unwrap_or(self.has_failed_earlier)
    }

    /// Whether a device that is in service should answer now. One that had failed before its silent hours began still
    /// should, so that they clear no alarm.
    pub(super) fn should_answer(&self, is_dead: bool, is_in_silent_hours: bool) -> bool {
        !is_in_silent_hours || (self.is_expected && is_dead)
    }

    pub(super) fn is_gone(&self) -> bool {
        let is_sweeping = self.remembered.as_ref().is_some_and(|it| it.may_sweep::<P>() && it.left_behind.is_empty());
        self.assignment.is_none()
            && self.holds.is_empty()
            && !is_sweeping
            && self.with_served(|served| served.is_gone()) != Some(false)
    }

    /// Stops serving the device, and returns the equipment at its old address to local control.
    pub(super) fn leave(&mut self) {
        if self.assignment.take().is_some() {
            // The old place is released below, so its values must not count as held at the next one.
            self.remembered.iter_mut().for_each(Remembered::forget_values);
            self.change(|served| served.steering().leave(Instant::now()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::modbus::protocol::Modbus;

    #[test]
    fn a_retired_device_is_kept_while_its_leftovers_can_be_released() {
        for (overrides, left_behind, is_gone) in
            [("{}", "", false), ("{}", "no answer", true), (r#"{"speed": "it was changed"}"#, "", true)]
        {
            let at = r#""at": {"address": "old", "numbers": {}, "equipment": "old"}"#;
            let leftover = format!(r#"{{{at}, "identity": "", "writes": [{{"place": "1", "write": 0}}]}}"#);
            let notes = format!(r#"{{"overrides": {overrides}, "leftovers": [{leftover}]}}"#);
            let record = PlantRecord { notes, left_behind: left_behind.to_owned(), ..PlantRecord::default() };
            let member = Member::<Modbus> { remembered: Some(Remembered::of(&record)), ..Member::default() };
            assert!(member.has_leftovers());
            assert_eq!(member.is_gone(), is_gone, "{overrides} {left_behind}");
        }
    }

    #[test]
    fn a_restart_in_silent_hours_excuses_no_earlier_failure() {
        let mut member = Member::<Modbus>::default();
        assert!(!member.is_dead() && !member.should_answer(true, true), "it may be asleep");
        member.resume_failure();
        assert!(member.is_dead() && member.should_answer(true, true), "it had failed");
        assert!(!member.should_answer(false, true), "it has answered again");
    }

    #[test]
    fn a_device_may_fall_asleep_in_its_silent_hours_but_they_excuse_no_earlier_failure() {
        let mut member = Member::<Modbus>::default();
        for (moment, is_dead, is_in_silent_hours, is_expected) in [
            ("it works by day", false, false, true),
            ("its silent hours begin", false, true, false),
            ("it falls asleep", true, true, false),
            ("it does not wake up", true, false, true),
            ("the next night comes", true, true, true),
            ("it answers again", false, true, false),
        ] {
            member.is_expected = member.should_answer(is_dead, is_in_silent_hours);
            assert_eq!(member.is_expected, is_expected, "{moment}");
        }
    }
}
