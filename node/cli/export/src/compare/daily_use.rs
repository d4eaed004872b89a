//! What history says about the days of one meter in one year. Pure.

use std::collections::BTreeSet;

use kvarter_api::v1::TwinHistory;
use kvarter_conventions::counter::Mark;
use prost_types::Timestamp;

/// The use of a meter and of its predecessors with the same name.
#[derive(Debug)]
pub(super) struct DailyUse {
    /// The known use of each day, which is 0 if nothing is known.
    pub(super) amounts: Vec<f64>,
    /// For each day, whether its amount is all that was used.
    pub(super) complete_days: Vec<bool>,
    pub(super) has_values: bool,
    /// The marks of the counter, except `missing`: a successor may have the days that a meter lacks.
    pub(super) marks: BTreeSet<String>,
    /// Whether a node has warned that its answer may lack values.
    pub(super) has_gap: bool,
}

impl DailyUse {
    pub(super) fn new(day_count: usize) -> Self {
        Self {
            amounts: vec![0.0; day_count],
            complete_days: vec![false; day_count],
            has_values: false,
            marks: BTreeSet::new(),
            has_gap: false,
        }
    }

    /// Adds a history by day. `borders` has the begin of each day.
    pub(super) fn add(&mut self, history: &TwinHistory, borders: &[Timestamp]) {
        self.has_gap |= !history.warnings.is_empty();
        for point in &history.points {
            let begin_s = point.begin_time.unwrap_or_default().seconds;
            let day = borders.partition_point(|border| border.seconds <= begin_s).checked_sub(1);
            let Some(day) = day.filter(|day| *day < self.amounts.len()) else { continue };
            self.marks.extend(point.marks.iter().filter(|mark| mark.as_str() != Mark::Missing.name()).cloned());
            if let Some(increase) = point.increase {
                self.amounts[day] += increase;
                self.complete_days[day] |= point.marks.iter().all(|mark| keeps_all_use(mark));
                self.has_values = true;
            }
        }
    }
}

/// A mark of a later release may mean that use is missing.
fn keeps_all_use(name: &str) -> bool {
    Mark::ALL.into_iter().any(|mark| mark.name() == name && mark.is_complete())
}
