//! Finds the readings around the counts that have changed.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use kvarter_conventions::time::{EARLIEST_US, HOUR_US};
use kvarter_formulas::{ChangedCounters, TimeSpan};
use tonic::Status;

use super::Runner;
use crate::history::{HistoryQuery, SeriesHistory};

/// The readings that a counter is expected to have in an hour, by which history sizes its pages.
const HOUR_READINGS: u32 = 60;

impl Runner<'_> {
    /// Reads only the hours in which the changes begin and end, since a change can cover years.
    pub(super) async fn find_neighbours(&self, counters: &mut ChangedCounters, now_us: i64) -> Result<(), Status> {
        let (needs, mut neighbours): (Vec<_>, Vec<_>) = counters.iter_mut().unzip();
        let mut by_hour = BTreeMap::<i64, Vec<usize>>::new();
        for (index, neighbours) in neighbours.iter().enumerate() {
            let TimeSpan { first_us, last_us } = neighbours.changed;
            for time_us in [first_us, last_us].map(|time_us| time_us.clamp(EARLIEST_US, now_us)) {
                by_hour.entry(time_us - time_us.rem_euclid(HOUR_US)).or_default().push(index);
            }
        }
        for (from_us, mut indices) in by_hour {
            indices.dedup();
            let wanted = Vec::from_iter(indices.iter().map(|it| (needs[*it].device, needs[*it].attribute.as_str())));
            let query = HistoryQuery {
                from_us,
                until_us: from_us + HOUR_US,
                points_max: HOUR_READINGS,
                is_raw: true,
                is_packed: true,
                is_linearizable: true,
                with_previous: true,
                with_next: true,
                ..HistoryQuery::default()
            };
            let take = |place: usize, page: SeriesHistory| {
                let trusted = page.packed.readings().filter(|reading| reading.is_trusted);
                trusted.for_each(|reading| neighbours[indices[place]].add_reading(reading.time_us));
                ControlFlow::Continue(())
            };
            _ = self.source.read_inputs(self.follower.evaluation(), &wanted, query, take).await?;
        }
        Ok(())
    }
}
