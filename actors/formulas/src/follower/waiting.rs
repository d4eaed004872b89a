//! Spares an hourly formula the reading of history while its next hour cannot have a result.
//!
//! A sum over thousands of live meters gets readings in every turn, but its next result comes only when enough of them have
//! reported after the hour's end.

use std::cmp::Reverse;

use kvarter_actors::formula::Term;
use kvarter_actors::{AttributeNumber, Summary};
use kvarter_conventions::time::HOUR_US;

use super::changes::Change;
use super::{Due, Follower};
use crate::directory::DeviceIndex;
use crate::sample::{ResultQuality, Sample};

impl Follower {
    /// The end of the last hour of `subject` that waits for no counter. `None`: it is unknown, or the formula is not hourly.
    pub(super) fn settled_us(&self, subject: DeviceIndex) -> Option<i64> {
        let formula = Some(self.evaluation.formula()).filter(|formula| formula.program.is_hourly)?;
        let shown = || self.evaluation.directory.device(subject).value(formula.attribute.number);
        self.settled_us.get(&subject).copied().or_else(|| Some(shown()?.time_us))
    }

    /// `past` has the last hours of `subject`.
    pub(super) fn note_settled(&mut self, subject: DeviceIndex, past: &[Sample]) {
        if self.evaluation.formula().program.is_hourly {
            let last_us = past.iter().rfind(|hour| hour.quality != ResultQuality::Pending).map(|hour| hour.time_us);
            let settled_us = last_us.or(past.first().map(|first| first.time_us - HOUR_US));
            self.settled_us.extend(settled_us.map(|time_us| (subject, time_us)));
        }
    }

    /// Whether the new readings of `change` alter no result of `subject` yet. It is then due when its counters are overdue.
    pub(super) fn waits(&mut self, subject: DeviceIndex, change: Change, now_us: i64) -> bool {
        let Some(settled_us) = self.settled_us(subject).filter(|it| *it <= change.times.first_us) else { return false };
        let end_us = settled_us + HOUR_US;
        let overdue_us = |(device, counter): &(DeviceIndex, AttributeNumber)| {
            let device = self.evaluation.directory.device(*device);
            let last_us = device.value(*counter).map(|last| last.time_us).filter(|last_us| *last_us < end_us)?;
            Some(last_us.saturating_add(device.awaited_for_us)).filter(|overdue_us| *overdue_us > now_us)
        };
        // `None` is the least of all options, so one counter that is no longer awaited ends the wait.
        let first_overdue_us = |counters: &[_]| counters.iter().map(overdue_us).min().flatten();
        let mut time_us = self.awaited.get(&subject).and_then(|counters| first_overdue_us(counters));
        if time_us.is_none() {
            let inputs = self.evaluation.inputs(subject).into_iter();
            let counters = inputs.filter(|(_, input)| input.attribute.summary() == Summary::Counter);
            let mut counters: Vec<_> = counters.map(|(device, input)| (device, input.attribute.number)).collect();
            let Some(tolerated) = self.tolerated_count(counters.len()) else { return false };
            // Meters report in turn, so those that have reported last will be the last to do so again.
            counters.sort_by_cached_key(|counter| Reverse(overdue_us(counter)));
            counters.truncate(tolerated + 1);
            time_us = first_overdue_us(&counters);
            self.awaited.insert(subject, counters);
        }
        let Some(time_us) = time_us else { return false };
        self.due.insert(subject, Due { time_us, is_held: false, has_only_readings: false, change: Change::NONE });
        true
    }

    /// How many of `count` counters a result can do without. `None`: that depends on the totals in which they are.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a share of a count")]
    fn tolerated_count(&self, count: usize) -> Option<usize> {
        let mut shares = Vec::new();
        self.evaluation.formula().program.visit(&mut |term| {
            if let Term::Total(total) = term {
                shares.push(total.share);
            }
        });
        match shares[..] {
            [share] => Some(((1.0 - share) * count as f64).ceil() as usize),
            _ => shares.iter().all(|share| *share == 1.0).then_some(0),
        }
    }
}
