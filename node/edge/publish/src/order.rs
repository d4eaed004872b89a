//! Keeps a device's facts in order when it moves to another shard. Pure.
//!
//! The feeds of shards are independent, so a subscriber may get a device's arrival, and the readings after it, before
//! the last readings on its former shard. The arrival's shard is therefore held until the departure has passed.
//!
//! The departure may never come: it may be outside of the selection or before the cursors, and a change of labels looks
//! like an arrival. So a hold also ends when all other shards have reached the ends that they had after the arrival.
//! Shards that are held themselves cannot get there. Among those, the earliest fact goes first.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Fact, FeedMessage, Position, fact};

/// Devices that leave the selection never arrive. Forgetting a departure only makes a hold last longer.
const DEPARTURES_MAX: usize = 100_000;

pub(crate) struct FeedOrder {
    /// For each shard, the position up to which its facts have passed.
    cursors: BTreeMap<u32, Position>,
    held: BTreeMap<u32, HeldMessage>,
    /// The new name of each device, by its id, whose departure has passed and whose arrival has not.
    departures: BTreeMap<String, String>,
}

struct HeldMessage {
    /// The shard's facts that have not been passed on yet.
    message: FeedMessage,
    arrivals: PossibleArrivals,
}

/// The registrations in a message that may be arrivals from other shards.
#[derive(Default)]
pub(crate) struct PossibleArrivals {
    pub(crate) device_ids: BTreeSet<String>,
    /// The ends of all shards' feeds at some time after the message.
    pub(crate) ends: Vec<Position>,
}

impl FeedOrder {
    pub(crate) fn new(cursors: &[Position]) -> Self {
        let cursors = cursors.iter().map(|cursor| (cursor.shard, *cursor)).collect();
        Self { cursors, held: BTreeMap::new(), departures: BTreeMap::new() }
    }

    /// Where to read the shards that are not held.
    pub(crate) fn open_cursors(&self) -> Vec<Position> {
        self.cursors.values().filter(|cursor| !self.held.contains_key(&cursor.shard)).copied().collect()
    }

    pub(crate) fn has_reached(&self, end: &Position) -> bool {
        self.cursors.get(&end.shard).is_none_or(|cursor| (cursor.index, cursor.ordinal) >= (end.index, end.ordinal))
    }

    /// The registrations of devices in `message` for which no departure is known.
    pub(crate) fn unexplained<'m>(&self, message: &'m FeedMessage) -> Vec<&'m Fact> {
        let renames = message.facts.iter().filter(|fact| !fact.moved_to.is_empty());
        let renames: BTreeSet<_> = renames.map(|fact| (&fact.device_id, &fact.moved_to)).collect();
        let is_explained = |fact: &Fact| self.has_departed(fact) || renames.contains(&(&fact.device_id, &fact.device));
        message.facts.iter().filter(|fact| is_registration(fact) && !is_explained(fact)).collect()
    }

    /// Takes the next message of a shard that is not held. Call [`Self::pop`] until it is empty before the next one.
    pub(crate) fn push(&mut self, message: FeedMessage, arrivals: PossibleArrivals) {
        self.held.insert(message.shard, HeldMessage { message, arrivals });
    }

    /// The next message, or its first part. `None`: more of the feed is needed.
    pub(crate) fn pop(&mut self) -> Option<FeedMessage> {
        let shard = self.free_shard().or_else(|| self.release_earliest())?;
        let mut held = self.held.remove(&shard)?;
        let count = held.message.facts.iter().take_while(|fact| !self.must_wait(fact, &held)).count();
        let passing = if count == held.message.facts.len() {
            held.message
        } else {
            let facts: Vec<Fact> = held.message.facts.drain(..count).collect();
            let next = facts.last().and_then(|fact| fact.position);
            self.held.insert(shard, held);
            FeedMessage { shard, facts, next, ..FeedMessage::default() }
        };
        passing.facts.iter().for_each(|fact| self.note(fact));
        self.cursors.extend(passing.next.map(|next| (shard, next)));
        Some(passing)
    }

    /// A shard whose first fact may pass.
    fn free_shard(&self) -> Option<u32> {
        let is_free = |held: &HeldMessage| held.message.facts.first().is_none_or(|fact| !self.must_wait(fact, held));
        self.held.iter().find(|(_, held)| is_free(held)).map(|(shard, _)| *shard)
    }

    /// Lets the earliest arrival pass, if no shard can bring its departure any more.
    fn release_earliest(&mut self) -> Option<u32> {
        let time = |held: &HeldMessage| held.message.facts.first()?.time.map(|time| (time.seconds, time.nanos));
        let (&shard, held) = self.held.iter().min_by_key(|(_, held)| time(held))?;
        if !held.arrivals.ends.iter().all(|end| self.has_reached(end) || self.held.contains_key(&end.shard)) {
            return None;
        }
        let first = held.message.facts.first()?;
        self.departures.insert(first.device_id.clone(), first.device.clone());
        Some(shard)
    }

    fn must_wait(&self, fact: &Fact, held: &HeldMessage) -> bool {
        is_registration(fact) && held.arrivals.device_ids.contains(&fact.device_id) && !self.has_departed(fact)
    }

    fn has_departed(&self, registration: &Fact) -> bool {
        self.departures.get(&registration.device_id) == Some(&registration.device)
    }

    fn note(&mut self, fact: &Fact) {
        if is_registration(fact) {
            self.departures.remove(&fact.device_id);
        } else if !fact.moved_to.is_empty() {
            if self.departures.len() >= DEPARTURES_MAX {
                self.departures.clear();
            }
            self.departures.insert(fact.device_id.clone(), fact.moved_to.clone());
        }
    }
}

/// Records and services have no id, and no readings that are published.
fn is_registration(fact: &Fact) -> bool {
    matches!(fact.fact, Some(fact::Fact::DeviceRegistered(_))) && !fact.device_id.is_empty()
}
