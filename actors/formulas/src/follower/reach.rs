//! Extends a change of readings to all the times whose results it may have altered.
//!
//! A value holds until it is stale. A count bears on the use before and after it, and only history knows how far.

use std::collections::BTreeMap;

use kvarter_actors::formula::Term;
use kvarter_actors::message::HistoryChangeCause;
use kvarter_conventions::counter::{MEMORY_US, NEIGHBOUR_DISTANCE_MAX_US};

use super::changes::Change;
use super::{Follower, Job};
use crate::directory::DeviceIndex;
use crate::evaluation::Need;
use crate::span::TimeSpan;

/// The counters whose past readings have changed.
pub type ChangedCounters = BTreeMap<Need, CounterChange>;
/// For the counters of each device, the times whose use later readings have changed. They end with the last such reading.
pub type RevisedUse = BTreeMap<DeviceIndex, TimeSpan>;

#[derive(Clone, Copy, Debug)]
pub struct CounterChange {
    pub times: TimeSpan,
    /// The readings that share some use with the changed ones. They are as far apart as history would connect, until the
    /// caller narrows them.
    pub connected: TimeSpan,
}

impl CounterChange {
    fn new(times: TimeSpan) -> Self {
        let first_us = times.first_us.saturating_sub(NEIGHBOUR_DISTANCE_MAX_US);
        let last_us = times.last_us.saturating_add(NEIGHBOUR_DISTANCE_MAX_US);
        Self { times, connected: TimeSpan { first_us, last_us } }
    }

    /// The times whose use may have changed. Later counts are judged by the earlier use.
    fn reach(self) -> TimeSpan {
        let connected = self.connected.joined(self.times);
        TimeSpan { last_us: connected.last_us.saturating_add(MEMORY_US), ..connected }
    }
}

impl Follower {
    /// The counters that [`Self::take_jobs`] should get once history has narrowed them.
    pub fn changed_counters(&self) -> ChangedCounters {
        let mut counters = ChangedCounters::new();
        let directory = &self.evaluation.directory;
        let of_twins = self.changes.iter().filter(|(_, change)| change.is_of_readings());
        let of_twins = of_twins.filter_map(|(address, change)| Some((directory.at_address(*address)?, change)));
        let replaced = self.replaced.iter().filter(|(_, change)| change.is_of_readings());
        for (device, change) in of_twins.chain(replaced.map(|(device, change)| (*device, change))) {
            self.visit_inputs(device, |need, _| {
                if need.is_use {
                    let times = counters.get(&need).map_or(change.times, |known| known.times.joined(change.times));
                    counters.insert(need, CounterChange::new(times));
                }
            });
        }
        counters
    }

    /// The change of the results before those of `job`, if its new readings have revised the use at their times.
    pub(super) fn take_revision(&mut self, job: &Job, revised: &RevisedUse) -> Option<Change> {
        if revised.is_empty() {
            return None;
        }
        let new_from_us = self.settled_us(job.subject).unwrap_or(i64::MAX).min(job.change.times.first_us);
        let mut times = TimeSpan::NONE;
        for (device, _) in self.evaluation.inputs(job.subject) {
            if let Some(span) = revised.get(&device).filter(|it| it.first_us < new_from_us && new_from_us < it.last_us)
                && self.revised_until_us.insert((job.subject, device), span.last_us) < Some(span.last_us)
            {
                times = times.joined(*span);
            }
        }
        (!times.is_empty()).then_some(Change {
            times,
            cause: Some(HistoryChangeCause::Revised),
            is_imported: false,
            ..Change::NONE
        })
    }

    pub(super) fn with_reach(&self, device: DeviceIndex, change: Change, counters: &ChangedCounters) -> Change {
        if !change.is_of_readings() {
            return change;
        }
        let mut times = change.times;
        self.visit_inputs(device, |need, holds_for_us| {
            times = times.joined(if need.is_use {
                counters.get(&need).copied().unwrap_or_else(|| CounterChange::new(change.times)).reach()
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
