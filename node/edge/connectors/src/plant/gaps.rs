//! Finds the attributes for which a device no longer delivers values, so that services stop trusting the last ones.
//! Pure.
//!
//! The last values come from the twin, since the connector may have restarted.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_api::v1::Value;
use kvarter_kit::value_to_json;
use tokio::time::Instant;

use super::mapping::PlantMapping as _;
use super::model::Readings;
use super::protocol::Protocol;
use super::roster::Assignment;
use crate::observation::Field;

/// A value becomes uncertain after this many poll intervals without a new one, but not before [`GAP_SHORTEST`].
const GAP_POLLS: u32 = 3;
const GAP_SHORTEST: Duration = Duration::from_secs(30);

pub(crate) struct Gaps {
    /// When polling of the device began.
    began_at: Instant,
    /// When each attribute last had a value.
    last_value_at: BTreeMap<String, Instant>,
    /// The attributes that were already reported as uncertain during their current gap.
    reported: BTreeSet<String>,
    /// The attributes that the device has marked as bad in the last poll. Their gaps count at once.
    bad: Vec<String>,
}

impl Gaps {
    pub(crate) fn new(now: Instant) -> Self {
        Self { began_at: now, last_value_at: BTreeMap::new(), reported: BTreeSet::new(), bad: Vec::new() }
    }

    /// Records which attributes had a value in a poll.
    pub(crate) fn on_poll(&mut self, readings: &Readings, now: Instant) {
        self.bad.clone_from(&readings.bad);
        for field in
            readings.fields.iter().chain(&readings.uncertain).filter(|field| field.value.is_ok() && field.has_value())
        {
            self.last_value_at.insert(field.name.clone(), now);
            self.reported.remove(&field.name);
        }
    }

    /// Returns the twin's `trusted` values that must now be reported as uncertain. Attributes that the mapping does not
    /// read are skipped, because another gateway may report them.
    pub(crate) fn overdue<P: Protocol>(
        &self,
        assignment: &Assignment<P>,
        trusted: &[(String, Value)],
        now: Instant,
    ) -> Vec<Field> {
        let Assignment { mapping, kind, .. } = assignment;
        let gap = (mapping.settings().poll * GAP_POLLS).max(GAP_SHORTEST);
        let is_recent = |name: &str| self.last_value_at.get(name).is_some_and(|at| now < *at + gap);
        let is_measured = |name: &str| kind.attributes.iter().any(|it| it.name == name && !it.property);
        let has_ended =
            |name: &str| self.bad.iter().any(|bad| bad == name) || (now >= self.began_at + gap && !is_recent(name));
        let is_overdue =
            |name: &str| has_ended(name) && !self.reported.contains(name) && is_measured(name) && mapping.reads(name);
        let overdue = trusted.iter().filter(|(name, _)| is_overdue(name));
        overdue.map(|(name, value)| Field::new(name, value_to_json(value))).collect()
    }

    pub(crate) fn note_reported(&mut self, fields: Vec<Field>) {
        self.reported.extend(fields.into_iter().map(|field| field.name));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::modbus::test_harness::{Bench, CONTROL};

    #[test]
    fn a_missing_value_is_reported_as_uncertain_once_per_gap_even_after_a_restart() {
        let bench = Bench::new(CONTROL);
        let start = Instant::now();
        let at = |seconds: u64| start + Duration::from_secs(seconds);
        let trusted = ["speed", "notMapped"].map(|name| (name.to_owned(), Value::from(25.5)));
        let overdue = |gaps: &Gaps, seconds: u64| gaps.overdue(&bench.device.assignment, &trusted, at(seconds));
        let speed = vec![Field::new("speed", 25.5)];

        let mut gaps = Gaps::new(start);
        assert_eq!(overdue(&gaps, 29), []);
        assert_eq!(overdue(&gaps, 30), speed);
        gaps.note_reported(speed.clone());
        assert_eq!(overdue(&gaps, 90), []);

        let polled = |fields| Readings { fields, ..Readings::default() };
        gaps.on_poll(&polled(speed.clone()), at(100));
        gaps.on_poll(&polled(vec![Field::new("speed", serde_json::Value::Null)]), at(120));
        assert_eq!(overdue(&gaps, 129), []);
        assert_eq!(overdue(&gaps, 130), speed);

        gaps.on_poll(&polled(speed.clone()), at(140));
        gaps.on_poll(&Readings { bad: vec!["speed".to_owned()], ..Readings::default() }, at(150));
        assert_eq!(overdue(&gaps, 150), speed, "a value that the device marks as bad has no grace");
    }
}
