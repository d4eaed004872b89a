//! Extends a change of past readings to all the times whose results it may have altered.
//!
//! A value holds until it is stale. A count bears on the use between the readings around it, which only history knows.

use std::collections::BTreeMap;

use kvarter_actors::formula::Term;
use kvarter_conventions::counter::{HINDSIGHT_US, MEMORY_US, NEIGHBOUR_DISTANCE_MAX_US};

use super::Follower;
use super::changes::Change;
use crate::directory::DeviceIndex;
use crate::evaluation::Need;
use crate::span::TimeSpan;

/// The readings next to the changed times of a counter.
#[derive(Clone, Copy, Debug)]
pub struct Neighbours {
    pub changed: TimeSpan,
    /// Until a reading is known on a side, its time is the furthest that history would connect.
    nearest: TimeSpan,
}

/// The neighbours of each counter whose past has changed.
pub type ChangedCounters = BTreeMap<Need, Neighbours>;

impl Neighbours {
    fn unknown(changed: TimeSpan) -> Self {
        let first_us = changed.first_us.saturating_sub(NEIGHBOUR_DISTANCE_MAX_US);
        let last_us = changed.last_us.saturating_add(NEIGHBOUR_DISTANCE_MAX_US);
        Self { changed, nearest: TimeSpan { first_us, last_us } }
    }

    /// Notes that history has a reading of the counter at this time.
    pub fn add_reading(&mut self, time_us: i64) {
        if time_us < self.changed.first_us {
            self.nearest.first_us = self.nearest.first_us.max(time_us);
        } else if time_us > self.changed.last_us {
            self.nearest.last_us = self.nearest.last_us.min(time_us);
        }
    }

    /// The times whose use may have changed.
    fn reach(self) -> TimeSpan {
        let TimeSpan { first_us, last_us } = self.nearest;
        TimeSpan { first_us: first_us.saturating_sub(HINDSIGHT_US), last_us: last_us.saturating_add(MEMORY_US) }
    }
}

impl Follower {
    /// The counters whose neighbours [`Self::take_jobs`] should get. Without them, it announces far longer spans.
    pub fn changed_counters(&self) -> ChangedCounters {
        let mut counters = ChangedCounters::new();
        let directory = &self.evaluation.directory;
        let of_twins = self.changes.iter().filter(|(_, change)| change.is_of_readings());
        let of_twins = of_twins.filter_map(|(address, change)| Some((directory.at_address(*address)?, change)));
        let replaced = self.replaced.iter().filter(|(_, change)| change.is_of_readings());
        for (device, change) in of_twins.chain(replaced.map(|(device, change)| (*device, change))) {
            self.visit_inputs(device, |need, _| {
                if need.is_use {
                    let times = counters.get(&need).map_or(change.times, |known| known.changed.joined(change.times));
                    counters.insert(need, Neighbours::unknown(times));
                }
            });
        }
        counters
    }

    pub(super) fn with_neighbours(&self, device: DeviceIndex, change: Change, counters: &ChangedCounters) -> Change {
        if !change.is_of_readings() {
            return change;
        }
        let mut times = change.times;
        self.visit_inputs(device, |need, holds_for_us| {
            times = times.joined(if need.is_use {
                counters.get(&need).copied().unwrap_or_else(|| Neighbours::unknown(change.times)).reach()
            } else {
                let last_us = change.times.last_us.saturating_add(holds_for_us.unwrap_or(NEIGHBOUR_DISTANCE_MAX_US));
                TimeSpan { last_us, ..change.times }
            });
        });
        Change { times, ..change }
    }

    /// Calls `visit` with each series that the formula may read of the device, and with how long its values hold.
    fn visit_inputs(&self, index: DeviceIndex, mut visit: impl FnMut(Need, Option<i64>)) {
        let device = self.evaluation.directory.device(index);
        self.evaluation.formula().program.visit(&mut |term: &Term| {
            if let Some(input) = term.input().filter(|input| input.kind == device.life.kind)
                && let Some(need) = Need::of(index, term)
            {
                visit(need, device.holds_for_us(input));
            }
        });
    }
}
