//! Watches the twins of the lamps that are moved, after every step of time. A lamp never has two, each has its last
//! acknowledged reading and hold, and in the end it has one. Pure.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::message::Departure;
use kvarter_actors::{DeviceNumber, ShardState, TwinRef};
use kvarter_conventions::district_of_short;

use crate::check::Violations;
use crate::simulation::desk::{LEVEL, thousandths};
use crate::simulation::movers::REPORTED;

/// A twin of a lamp, or the least that it must have. Clients write rising levels, in thousandths.
#[derive(Clone, Default)]
struct LampTwin {
    name: String,
    reported: Option<u64>,
    held: Option<u64>,
}

/// The most advanced state that any replica of a shard has had.
#[derive(Default)]
struct ShardSurvey {
    applied: u64,
    /// Each with its first name.
    twins: Vec<(String, LampTwin)>,
    has_pending: bool,
}

#[derive(Default)]
pub(crate) struct MoveAudit {
    /// By their first names.
    lamps: BTreeMap<String, LampTwin>,
    shards: BTreeMap<u32, ShardSurvey>,
    arrivals: usize,
    broken: BTreeSet<String>,
}

impl MoveAudit {
    pub(crate) fn add(&mut self, lamp: &str) {
        self.lamps.insert(lamp.to_owned(), LampTwin { name: lamp.to_owned(), ..LampTwin::default() });
    }

    /// The name under which it was last seen.
    pub(crate) fn name_of(&self, lamp: &str) -> Option<String> {
        Some(self.lamps.get(lamp)?.name.clone())
    }

    pub(crate) fn note_reading(&mut self, lamp: &str, level: u32) {
        self.lamps.entry(lamp.to_owned()).or_default().reported = Some(level.into());
    }

    pub(crate) fn note_hold(&mut self, lamp: &str, level: u32) {
        self.lamps.entry(lamp.to_owned()).or_default().held = Some(level.into());
    }

    /// The arrivals in other districts so far.
    pub(crate) fn count(&self) -> usize {
        self.arrivals
    }

    pub(crate) fn has_pending(&self) -> bool {
        self.shards.values().any(|shard| shard.has_pending)
    }

    /// Call it for all replicas, and then [`Self::check`].
    pub(crate) fn observe(&mut self, shard: u32, applied: u64, state: &ShardState) {
        let survey = self.shards.entry(shard).or_default();
        if applied > survey.applied {
            let mut departures = state.name_records(None).filter_map(|record| record.departure.as_ref());
            let twins = state.devices(DeviceNumber(0)).map(lamp_twin).collect();
            *survey = ShardSurvey { applied, twins, has_pending: departures.any(Departure::is_pending) };
        }
    }

    pub(crate) fn check(&mut self) {
        for (lamp, known) in &mut self.lamps {
            let mut twins = twins_of(&self.shards, lamp);
            let Some(twin) = twins.next() else { continue };
            if let Some(other) = twins.next() {
                self.broken.insert(format!("{} and {} are twins of one lamp", twin.name, other.name));
            }
            if twin.reported < known.reported {
                self.broken.insert(format!("{} has lost an acknowledged reading", twin.name));
            }
            if twin.held < known.held {
                self.broken.insert(format!("{} has lost an acknowledged hold", twin.name));
            }
            self.arrivals += usize::from(district_of_short(&twin.name) != district_of_short(&known.name));
            known.name.clone_from(&twin.name);
        }
    }

    pub(super) fn conclude(&self) -> Violations {
        let mut found = Violations::default();
        self.broken.iter().for_each(|what| found.broken(what.clone()));
        for lamp in self.lamps.keys().filter(|lamp| twins_of(&self.shards, lamp).next().is_none()) {
            found.broken(format!("{lamp} has no twin after its moves"));
        }
        found
    }
}

fn twins_of<'a>(shards: &'a BTreeMap<u32, ShardSurvey>, lamp: &'a str) -> impl Iterator<Item = &'a LampTwin> {
    shards.values().flat_map(|shard| &shard.twins).filter(move |(first, _)| first == lamp).map(|(_, twin)| twin)
}

fn lamp_twin(twin: TwinRef<'_>) -> (String, LampTwin) {
    let first_name = twin.former_names().first().map_or(twin.name(), |former| &former.name);
    let reported = twin.reported_attribute(REPORTED).map(|reported| reported.value.to_message());
    let held = twin
        .desired()
        .find(|desired| u32::from(desired.attribute.0) == LEVEL)
        .map(|desired| desired.value.to_message());
    let seen = LampTwin {
        name: twin.name().to_owned(),
        reported: thousandths(reported.as_ref()),
        held: thousandths(held.as_ref()),
    };
    (first_name.to_owned(), seen)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The violations if the lamp has twins with these reported and held levels, after 5 and 6 were acknowledged.
    fn verdict(levels: &[(Option<u64>, Option<u64>)]) -> String {
        let mut audit = MoveAudit::default();
        audit.note_reading("a/lamp", 5);
        audit.note_hold("a/lamp", 6);
        for (shard, &(reported, held)) in (1..).zip(levels) {
            let twins = vec![("a/lamp".to_owned(), LampTwin { reported, held, ..LampTwin::default() })];
            audit.shards.insert(shard, ShardSurvey { twins, ..ShardSurvey::default() });
        }
        audit.check();
        audit.conclude().first.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_loss_and_a_second_twin_are_found() {
        assert_eq!(verdict(&[(Some(7), Some(6))]), "");
        assert!(verdict(&[(Some(4), Some(6))]).contains("acknowledged reading"));
        assert!(verdict(&[(Some(5), None)]).contains("acknowledged hold"));
        assert!(verdict(&[(Some(5), Some(6)); 2]).contains("twins of one lamp"));
        assert!(verdict(&[]).contains("no twin"));
    }
}
