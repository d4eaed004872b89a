//! Follows a held device to another address: the new one gets its desired values at once. The old one is handed back as
//! a retired device is, with its kind's safe state or else a release. The same applies to the place to which an earlier
//! process has sent a hold, if the mapping or the address has changed since.
//!
//! After a change of the mapping, the release reaches the device that is still held, and its local control could start
//! it. An [`Obstacle`] postpones such a message.

use kvarter_api::DeviceName;
use kvarter_api::v1::{Kind, Value};
use kvarter_conventions::sensor_key;
use kvarter_kit::{printable, time};

use super::on_site::OVERRIDDEN;
use super::{Expiring, Outbox, Recipient};
use crate::directory::Contact;
use crate::mapping::{Retraction, Timing};
use crate::mqtt::holds::{Hold, Holds};
use crate::observation::{Address, Refusal, quoted};
use crate::overrides::Overrides;
use crate::plant::steering::nature::{Nature, is_stop};

/// Maximum length of the cause in a device's record.
const CAUSE_BYTES: usize = 400;

/// A last message for the address that a device had while it was held. The cluster does not know of it.
pub(super) struct Farewell {
    device: DeviceName,
    address: Address,
    order: LastOrder,
    /// Whether the device has another address now. Otherwise only the mapping has changed.
    has_moved: bool,
    /// Why the message was last postponed.
    obstacle: Option<Obstacle>,
}

/// Why a [`Farewell`] has to wait.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Obstacle {
    Override,
    /// A hold keeps a machine stopped. A release of any attribute may concern the whole device.
    Stop,
    /// A person may have stopped the machine while no connector ran.
    MissingReport,
}

impl Farewell {
    fn find_obstacle(&self, kind: &Kind, holds: &Holds, overrides: &Overrides) -> Option<Obstacle> {
        let stops_machine = |hold: &Hold| {
            let nature = Nature::of(kind, &hold.attribute);
            nature.is_of_machine && !nature.lacks_local_control && is_stop(&hold.value)
        };
        if overrides.is_overridden() {
            Some(Obstacle::Override)
        } else if self.has_moved {
            None
        } else if holds.values().any(stops_machine) {
            Some(Obstacle::Stop)
        } else if holds.values().any(|hold| overrides.withholds(&hold.attribute, &hold.value)) {
            Some(Obstacle::MissingReport)
        } else {
            None
        }
    }
}

#[derive(Debug, PartialEq)]
enum LastOrder {
    Release(Vec<String>),
    SafeState(Vec<(String, Value)>),
    /// What an earlier process has stored for an attribute.
    Stored(String, Retraction),
}

/// Returns what hands the held `attributes` back. A release goes first, because it may concern the whole device.
fn last_orders(kind: Option<&Kind>, attributes: Vec<String>) -> Vec<LastOrder> {
    let kind = kind.filter(|kind| kind.safe_after_s > 0);
    let (mut released, mut safe_values) = (Vec::new(), Vec::new());
    for attribute in attributes {
        match kind.and_then(|kind| kind.safe_state.get(&attribute)) {
            Some(value) => safe_values.push((attribute, value.clone())),
            None => released.push(attribute),
        }
    }
    let release = (!released.is_empty()).then_some(LastOrder::Release(released));
    let safe_state = (!safe_values.is_empty()).then_some(LastOrder::SafeState(safe_values));
    release.into_iter().chain(safe_state).collect()
}

fn cause(address: &Address, refusal: &str) -> String {
    printable(&format!("its old address {} was not handed back: {refusal}", quoted(&address.id)), CAUSE_BYTES)
}

impl Recipient {
    /// Makes all values due again if the device has another id or other `levels` now, or was attached anew. Returns the
    /// old address with the attributes that are still held there.
    fn follow(&mut self, contact: Contact, levels: &[String]) -> Option<(Address, Vec<String>)> {
        let Contact { address, attached_at, .. } = contact;
        let has_other_level = self.address.differing_level(&address, levels).is_some();
        let mut left = None;
        if has_other_level || self.address.source_id() != address.source_id() {
            self.holds.renew_values();
            self.noted.clear();
            let attributes: Vec<_> = self.holds.unreleased().map(str::to_owned).collect();
            if !attributes.is_empty() && (has_other_level || sensor_key(&self.address.id) != sensor_key(&address.id)) {
                left = Some((self.address.clone(), attributes));
            }
        }
        if self.attached_at != Some(attached_at) {
            *self = Self { attached_at: Some(attached_at), ..Self::default() };
        }
        self.address = address;
        left
    }

    /// Returns `farewell` if it may be sent now, and otherwise keeps it for [`Self::take_postponed`].
    fn admit(&mut self, farewell: Farewell, kind: &Kind, overrides: &mut Overrides) -> Option<Farewell> {
        let Some(obstacle) = farewell.find_obstacle(kind, &self.holds, overrides) else { return Some(farewell) };
        match obstacle {
            Obstacle::Override => overrides.leave_behind(cause(&farewell.address, OVERRIDDEN)),
            Obstacle::Stop => {
                overrides.leave_behind(cause(&farewell.address, "a release could start it during a stop"))
            }
            Obstacle::MissingReport => {}
        }
        self.postponed.push(Farewell { obstacle: Some(obstacle), ..farewell });
        None
    }

    /// Returns the postponed messages whose obstacle has ended or changed.
    fn take_postponed(&mut self, kind: &Kind, overrides: &Overrides) -> Vec<Farewell> {
        self.postponed.extract_if(.., |it| it.find_obstacle(kind, &self.holds, overrides) != it.obstacle).collect()
    }
}

impl Outbox<'_> {
    pub(super) fn follow_contact(&mut self, device: &DeviceName, contact: Contact) {
        let recipient = self.devices.entry(device.clone()).or_default();
        let left = recipient.follow(contact, &self.levels);
        let owed = self.directory.with_readings(device, |last| last.overrides.owed.take()).flatten();
        let farewell = |address: &Address, order, has_moved| Farewell {
            device: device.clone(),
            address: address.clone(),
            order,
            has_moved,
            obstacle: None,
        };
        let Some((address, attributes)) = left else {
            let Some(owed) = owed else { return };
            let has_moved = !owed.is_at(&recipient.address, &self.levels);
            for (attribute, retraction) in owed.retractions {
                if has_moved {
                    self.note_other_changes(device, [attribute.as_str()].into_iter());
                }
                if has_moved || retraction.place != self.mapping.place(&attribute) {
                    let order = LastOrder::Stored(attribute, retraction);
                    self.farewells.push_back(farewell(&owed.address, order, has_moved));
                }
            }
            return;
        };
        self.note_other_changes(device, attributes.iter().map(String::as_str));
        let orders = last_orders(self.directory.kind_of(device).as_deref(), attributes);
        self.farewells.extend(orders.into_iter().map(|order| farewell(&address, order, true)));
    }

    /// Pops the next farewell that may be sent now, and postpones those before it.
    pub(super) fn next_farewell(&mut self) -> Option<Farewell> {
        loop {
            let farewell = self.farewells.pop_front()?;
            let device = farewell.device.clone();
            let (Some(recipient), Some(kind)) = (self.devices.get_mut(&device), self.directory.kind_of(&device)) else {
                return Some(farewell);
            };
            let admitted =
                self.directory.with_readings(&device, |last| recipient.admit(farewell, &kind, &mut last.overrides));
            if let Some(farewell) = admitted.flatten() {
                return Some(farewell);
            }
        }
    }

    /// Queues the device's postponed farewells again if their obstacle has ended or changed.
    pub(super) fn review_postponed(&mut self, device: &DeviceName) {
        let Some(recipient) = self.devices.get_mut(device).filter(|it| !it.postponed.is_empty()) else { return };
        let due = self.directory.kind_of(device).and_then(|kind| {
            self.directory.with_readings(device, |last| recipient.take_postponed(&kind, &last.overrides))
        });
        // A retired device has no obstacles.
        self.farewells.extend(due.unwrap_or_else(|| std::mem::take(&mut recipient.postponed)));
    }

    /// Notes that `farewell` is published. If it reaches the held device, that device needs its values again.
    pub(super) fn note_farewell(&mut self, Farewell { device, order, has_moved, .. }: &Farewell) {
        if !has_moved
            && let LastOrder::Stored(attribute, _) = order
            && let Some(recipient) = self.devices.get(device)
        {
            self.note_other_changes(device, recipient.holds.unreleased().chain([attribute.as_str()]));
            self.resume(device);
        }
    }

    /// Notes for the device's record where its values have gone. The record changes only if that is a new place.
    pub(super) fn note_places(&mut self, device: &DeviceName) {
        let Some(Recipient { holds, noted, address, postponed, .. }) = self.devices.get_mut(device) else { return };
        // The record keeps the old place until that is handed back, so that the next process can do it.
        if !postponed.is_empty() {
            return;
        }
        let Some(kind) = self.directory.kind_of(device) else { return };
        let connector = self.directory.owner.connector.as_str();
        for attribute in holds.unreleased() {
            if noted.iter().all(|it| it != attribute) {
                noted.push(attribute.to_owned());
                let retraction = self.mapping.retraction(address, &kind, attribute);
                self.directory.with_readings(device, |last| {
                    last.overrides.note_place(connector, address, &self.levels, attribute, retraction);
                });
            }
        }
    }

    /// Returns `None` if the message could end the hold of another connector, or of another device that has the
    /// address now.
    pub(super) fn farewell_message(&self, farewell: &Farewell) -> Option<Result<Expiring, Refusal>> {
        let Farewell { device, address, order, .. } = farewell;
        let is_held_there = |(name, it): (&DeviceName, &Recipient)| {
            let is_there =
                it.address.id == address.id && self.mapping.envelope(&it.address) == self.mapping.envelope(address);
            is_there && self.directory.is_member(name) && it.holds.unreleased().next().is_some()
        };
        let is_of_other_mapping =
            matches!(order, LastOrder::Stored(attribute, stored) if stored.place != self.mapping.place(attribute));
        if self.directory.has_lost(device) || (!is_of_other_mapping && self.devices.iter().any(is_held_there)) {
            return None;
        }
        let now = time::of(self.directory.client.clock());
        let timing = Timing { now, deadline: None, until: None, appends: false };
        let downlink = match order {
            LastOrder::Release(attributes) => {
                let releasable = attributes.iter().map(String::as_str).filter(|it| self.mapping.can_release(it));
                if releasable.clone().next().is_none() {
                    return Some(Err("the mapping has no `down.release` for its values".to_owned()));
                }
                self.mapping.release(address, releasable, timing)
            }
            LastOrder::Stored(_, retraction) => self.mapping.retract(address, retraction),
            LastOrder::SafeState(values) => {
                let values = values.iter().map(|(attribute, value)| (attribute.as_str(), value));
                self.mapping.desired(address, values, timing)
            }
        };
        Some(downlink.map(|downlink| (downlink, None)))
    }

    /// A failed one is not repeated, since the hardware at an old address is usually gone. It may also still follow the
    /// hold, so the device has the alarm `not_handed_back` until an operator confirms it.
    pub(super) fn finish_farewell(&self, farewell: &Farewell, result: Result<(), Refusal>) {
        let Farewell { device, address, order, .. } = farewell;
        if let LastOrder::Stored(attribute, retraction) = order {
            self.directory.with_readings(device, |last| last.overrides.forget_place(address, attribute, retraction));
        }
        let result = result.map_err(|refusal| cause(address, &refusal));
        if let Err(problem) = &result {
            self.directory.with_readings(device, |last| last.overrides.leave_behind(problem.clone()));
        }
        self.count(device, &result);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jiff::Timestamp;
    use kvarter_api::v1::PlantRecord;
    use tokio::time::Instant;

    use super::*;
    use crate::mapping::DownRules;
    use crate::modbus::test_harness::KINDS;
    use crate::mqtt::holds::Subject;
    use crate::overrides::tests::inherited_pump;

    const NOW: Timestamp = Timestamp::UNIX_EPOCH;
    const RULES: DownRules = DownRules { repeat_after: Duration::from_hours(1), states_end: false, replaces: false };

    fn speed(value: f64) -> Hold {
        Hold {
            attribute: "speed".to_owned(),
            value: value.into(),
            until: None,
            is_released: false,
            is_persons: true,
            is_emergency_stop: false,
            is_reported: false,
        }
    }

    /// A held pump whose topic has changed.
    struct RemappedPump {
        recipient: Recipient,
        overrides: Overrides,
    }

    impl RemappedPump {
        fn new(hold: Hold, mut overrides: Overrides) -> Self {
            let mut recipient = Recipient::default();
            recipient.holds.update(vec![hold], RULES, NOW);
            let farewell = Farewell {
                device: "districts/north/devices/pump".parse().unwrap(),
                address: Address::default(),
                order: LastOrder::Release(vec!["speed".to_owned()]),
                has_moved: false,
                obstacle: None,
            };
            assert!(recipient.admit(farewell, &KINDS["pump"], &mut overrides).is_none());
            Self { recipient, overrides }
        }

        fn sends_release(&mut self) -> bool {
            let due = self.recipient.take_postponed(&KINDS["pump"], &self.overrides);
            due.into_iter().any(|it| self.recipient.admit(it, &KINDS["pump"], &mut self.overrides).is_some())
        }

        fn has_alarm(&mut self) -> bool {
            !self.overrides.reconcile(&PlantRecord::default()).left_behind.is_empty()
        }
    }

    #[test]
    fn the_old_topic_of_a_running_pump_is_released_only_after_it_reports_that_it_still_runs() {
        for (reported, is_running) in [(80.0, true), (0.0, false)] {
            let mut pump = RemappedPump::new(speed(80.0), inherited_pump("pumps"));
            assert!(!pump.sends_release());
            pump.overrides.observe("speed", &reported.into(), NOW);
            assert_eq!(pump.sends_release(), is_running);
            assert_eq!(pump.overrides.is_overridden(), !is_running);
            assert_eq!(pump.has_alarm(), !is_running);
        }
    }

    #[test]
    fn the_old_topic_of_a_stopped_pump_is_released_only_when_the_stop_ends() {
        for is_emergency_stop in [true, false] {
            let mut pump = RemappedPump::new(Hold { is_emergency_stop, ..speed(0.0) }, Overrides::default());
            assert!(!pump.sends_release());
            assert!(pump.has_alarm());
            pump.recipient.holds.update(vec![Hold { is_released: true, ..speed(0.0) }], RULES, NOW);
            assert!(pump.sends_release());
        }
    }

    #[test]
    fn the_old_topic_of_an_overridden_pump_is_released_once_after_the_confirmation() {
        let stored = PlantRecord { overridden: vec!["speed".to_owned()], ..PlantRecord::default() };
        let mut pump = RemappedPump::new(speed(80.0), Overrides::of(&stored));
        assert!(!pump.sends_release());
        assert!(pump.has_alarm());
        pump.overrides.reconcile(&PlantRecord { confirmations: 1, ..PlantRecord::default() });
        assert!(pump.sends_release());
        assert!(!pump.sends_release());
    }

    #[test]
    fn the_old_address_gets_the_safe_state_of_its_kind_and_a_release_for_the_rest() {
        let full_light = ("dimmingLevel".to_owned(), Value::from(100.0));
        let lamp = Kind { safe_state: [full_light.clone()].into(), safe_after_s: 900, ..Kind::default() };
        let orders = last_orders(Some(&lamp), vec!["dimmingLevel".to_owned(), "colour".to_owned()]);
        assert_eq!(orders, [LastOrder::Release(vec!["colour".to_owned()]), LastOrder::SafeState(vec![full_light])]);
    }

    #[test]
    fn new_hardware_gets_a_value_at_once_and_the_old_hardware_a_release() {
        let attached_at = Instant::now();
        let mut recipient = Recipient::default();
        let mut released: Vec<String> = Vec::new();
        let is_sent = ["old", "old", "new", "new"].map(|id| {
            let address = Address { id: id.to_owned(), parts: Vec::new() };
            let contact = Contact { address, last_seen_at: None, is_offline: false, attached_at };
            released.extend(recipient.follow(contact, &[]).map(|(address, _)| address.id));
            recipient.holds.update(vec![speed(80.0)], RULES, NOW);
            let draft = recipient.holds.take(Subject::Values, None, RULES, NOW);
            recipient.holds.settle(Subject::Values, true, NOW);
            draft.is_some()
        });
        assert_eq!(is_sent, [true, false, true, false]);
        assert_eq!(released, ["old"]);
    }
}
