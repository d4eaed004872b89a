//! What the readings of a batch have changed. They are too many to be applied to the decider's scratch state.

use crate::decide::plausibility::Checked;
use crate::decide::readings::Outcome;
use crate::reading::Reading;
use crate::state::recent::{Observation, RecentPage, Ring};
use crate::{AttributeNumber, Wish};

/// The changes of a device by this batch's readings, on top of its page.
#[derive(Clone)]
pub(super) struct Touched {
    pub(super) ring: Ring,
    /// One for each attribute that this batch stored.
    pub(super) latest: Vec<Latest>,
    /// One for each of those that has a rule of plausibility, or that its gateway has called uncertain.
    pub(super) checked: Vec<Checked>,
    pub(super) stored: u64,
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
    pub(super) fn meets(&self, wish: &Wish) -> bool {
        wish.is_met_by(self.observation.fingerprint)
    }

    /// Whether the attribute had its desired value before the request that began after so many facts, and no longer
    /// has.
    pub(super) fn has_left(&self, wish: &Wish, request: usize) -> bool {
        self.request == request && self.before.is_some_and(|before| wish.is_met_by(before)) && !self.meets(wish)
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
    ) -> Outcome {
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
        if before == Some((observation.observed_us, observation.fingerprint)) || self.ring.contains(&observation) {
            return Outcome::Duplicate;
        }
        self.ring.push(observation);
        #[cfg(test)]
        crate::decide::poison::meet_reading(observation.fingerprint);
        // One value from a clock that is ahead would hide all correct ones until its time has come.
        let yields =
            |observed_us| Reading::is_ahead(observed_us, now_us) && !Reading::is_ahead(observation.observed_us, now_us);
        if before.is_some_and(|(observed_us, _)| observation.observed_us < observed_us && !yields(observed_us)) {
            return Outcome::Late;
        }
        self.stored += 1;
        let before = before.map(|(_, fingerprint)| fingerprint);
        match place {
            Some(place) if self.latest[place].request == request => self.latest[place].observation = observation,
            Some(place) => self.latest[place] = Latest { observation, request, before },
            None => self.latest.push(Latest { observation, request, before }),
        }
        Outcome::Stored
    }
}
