//! Asks history how far the changes of counters reach.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use kvarter_conventions::counter::MEMORY_US;
use kvarter_conventions::time::{DAY_US, EARLIEST_US};
use kvarter_formulas::{ChangedCounters, CounterChange};
use tonic::Status;

use super::Runner;
use crate::history::{HistoryQuery, SeriesHistory};

impl Runner<'_> {
    /// Reads only the days on which the changes begin and end, since a change can cover years. A counter whose history
    /// cannot be read keeps its wide span.
    pub(super) async fn narrow(&self, counters: &mut ChangedCounters, now_us: i64) -> Result<(), Status> {
        let day_of = |time_us: i64| time_us.clamp(EARLIEST_US, now_us).div_euclid(DAY_US);
        let (needs, mut changes): (Vec<_>, Vec<_>) = counters.iter_mut().unzip();
        let mut by_day = BTreeMap::<i64, Vec<usize>>::new();
        for (index, change) in changes.iter().enumerate() {
            // A recent change reaches the present anyway.
            let last_us = Some(change.times.last_us).filter(|last_us| *last_us < now_us - MEMORY_US);
            for time_us in last_us.into_iter().chain([change.times.first_us]) {
                by_day.entry(day_of(time_us)).or_default().push(index);
            }
        }
        let mut outcome = Ok(());
        for (day, mut indices) in by_day {
            indices.dedup();
            let wanted = Vec::from_iter(indices.iter().map(|it| (needs[*it].device, needs[*it].attribute.as_str())));
            let [from_us, until_us] = [day, day + 1].map(|day| day * DAY_US);
            let borders_us = vec![from_us, until_us];
            let query = HistoryQuery {
                from_us,
                until_us,
                borders_us,
                is_packed: true,
                is_linearizable: true,
                ..Default::default()
            };
            let take = |place: usize, page: SeriesHistory| {
                let CounterChange { times, connected } = &mut *changes[indices[place]];
                let bearing = page.packed.bearing();
                if day_of(times.first_us) == day {
                    connected.first_us = bearing.open_from_us.unwrap_or(from_us);
                }
                if day_of(times.last_us) == day {
                    connected.last_us = bearing.read_until_us.unwrap_or(until_us);
                }
                ControlFlow::Continue(())
            };
            outcome = self.source.read_inputs(self.follower.evaluation(), &wanted, query, take).await.and(outcome);
        }
        outcome
    }
}
