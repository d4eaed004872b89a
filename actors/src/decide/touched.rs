//! What the readings of a batch have changed. They are too many to be applied to the decider's scratch state.

use fnv::FnvHashMap;
use smallvec::SmallVec;

use crate::decide::plausibility::Checked;
use crate::message::ReadingOutcome;
use crate::reading::Reading;
use crate::state::recent::{Observation, RecentPage, Ring};
use crate::{AttributeNumber, DeviceNumber, DesiredValue};

/// The devices that a batch has readings of.
#[derive(Default)]
pub(super) struct TouchedDevices {
    /// In `devices`. Nearly every reading adds an entry, and a map of large entries is slow to grow.
    indexes: FnvHashMap<DeviceNumber, usize>,
    devices: Vec<Touched>,
}

impl TouchedDevices {
    pub(super) fn get(&self, device: &DeviceNumber) -> Option<&Touched> {
        self.indexes.get(device).map(|index| &self.devices[*index])
    }

    /// Adds the device, without changes, if it is new.
    pub(super) fn touch(&mut self, device: DeviceNumber) -> &mut Touched {
        let index = *self.indexes.entry(device).or_insert_with(|| {
            self.devices.push(Touched::default());
            self.devices.len() - 1
        });
        &mut self.devices[index]
    }

    pub(super) fn remove(&mut self, device: &DeviceNumber) {
        self.indexes.remove(device);
    }
}

/// The changes of a device by this batch's readings, on top of its page.
#[derive(Clone, Default)]
pub(super) struct Touched {
    /// Only the observations of this batch.
    ring: Ring,
    /// One for each attribute that this batch stored. Mostly there is only one, which needs no allocation.
    latest: SmallVec<[Latest; 1]>,
    /// One for each of those that has a rule of plausibility, or that its gateway has called uncertain.
    pub(super) checked: Vec<Checked>,
    stored: u64,
}

/// The latest observation of an attribute, and the value before its request.
#[derive(Clone, Copy)]
pub(super) struct Latest {
    pub(super) observation: Observation,
    /// Facts of the batch before the request with it.
    request: usize,
    /// Fingerprint before that request; `None`: there was no value.
    before: Option<u64>,
}

impl Latest {
    pub(super) fn meets(&self, desired: &DesiredValue) -> bool {
        desired.is_met_by(self.observation.fingerprint)
    }

    /// Whether the attribute had its desired value before the request that began after so many facts, and no longer
    /// has.
    pub(super) fn has_left(&self, desired: &DesiredValue, request: usize) -> bool {
        self.request == request && self.before.is_some_and(|before| desired.is_met_by(before)) && !self.meets(desired)
    }
}

impl Touched {
    /// Readings of this batch stored in the twin; each raises its version.
    pub(super) fn stored(&self) -> u64 {
        self.stored
    }

    /// The latest observation of an attribute, if this batch stored one.
    pub(super) fn latest(&self, attribute: AttributeNumber) -> Option<&Latest> {
        self.latest.iter().find(|latest| latest.observation.attribute == attribute)
    }

    /// Compares an observation with the earlier ones, and stores it unless it is a duplicate. `request` is as in
    /// [`Latest`].
    pub(super) fn observe(
        &mut self,
        page: &RecentPage,
        slot: usize,
        observation: Observation,
        request: usize,
        now_us: i64,
    ) -> ReadingOutcome {
        let place = self.latest.iter().position(|latest| latest.observation.attribute == observation.attribute);
        let before = match place {
            Some(place) => {
                let Latest { observation, .. } = self.latest[place];
                Some((observation.observed_us, observation.fingerprint))
            }
            None => page
                .reported(slot, observation.attribute)
                .map(|reported| (reported.observed_us, reported.value.as_ref().fingerprint())),
        };
        let is_current = before == Some((observation.observed_us, observation.fingerprint));
        if is_current || page.is_recent(slot, &self.ring, observation) {
            return ReadingOutcome::Duplicate;
        }
        self.ring.push(observation);
        #[cfg(test)]
        crate::decide::poison::meet_reading(observation.fingerprint);
        // One value from a clock that is ahead would hide all correct ones until its time has come.
        let yields =
            |observed_us| Reading::is_ahead(observed_us, now_us) && !Reading::is_ahead(observation.observed_us, now_us);
        if before.is_some_and(|(observed_us, _)| observation.observed_us < observed_us && !yields(observed_us)) {
            return ReadingOutcome::Late;
        }
        self.stored += 1;
        let before = before.map(|(_, fingerprint)| fingerprint);
        match place {
            Some(place) if self.latest[place].request == request => self.latest[place].observation = observation,
            Some(place) => self.latest[place] = Latest { observation, request, before },
            None => self.latest.push(Latest { observation, request, before }),
        }
        ReadingOutcome::Stored
    }
}
