//! Decides which history a job needs, and turns that history into the newest result and an announcement.

use std::ops::Range;

use kvarter_actors::message::{self, HistoryChangeCause};
use kvarter_conventions::counter::NEIGHBOUR_DISTANCE_MAX_US;
use kvarter_conventions::time::{DAY_US, EARLIEST_US, HOUR_US, MINUTE_US, to_micros};

use super::changes::Change;
use super::{Due, Follower, Outbox, RevisedUse};
use crate::directory::DeviceIndex;
use crate::evaluation::pending_after_us;
use crate::sample::{ResultQuality, Sample};
use crate::span::TimeSpan;

/// An alarm's condition that was over when its readings arrived stays in the twin this long, so that the service `alarms`
/// sees it.
const EPISODE_SHOWN_US: i64 = MINUTE_US;
/// Older episodes raise no alarm.
const EPISODE_AGE_MAX_US: i64 = 31 * DAY_US;
/// Results that newer ones overtake within this time are not announced as a change of the past.
const OVERTAKEN_MAX_US: i64 = MINUTE_US;

/// A device whose result may have changed.
#[derive(Clone)]
pub struct Job {
    pub subject: DeviceIndex,
    /// The times whose results [`Follower::complete`] needs, or `None` if it needs no history.
    pub span: Option<Range<i64>>,
    /// For a released total: the time from which its summaries have to be kept again before the job is completed.
    pub keeps_from_us: Option<i64>,
    pub(super) change: Change,
}

impl Job {
    /// The times at which its inputs have been corrected.
    pub fn corrected(&self) -> TimeSpan {
        self.change.corrected
    }
}

impl Follower {
    /// `None`: the device has no twin, and the change has not altered its past.
    pub(super) fn job(&self, subject: DeviceIndex, change: Change, now_us: i64) -> Option<Job> {
        let device = self.evaluation.directory.device(subject);
        let has_skipped = self.evaluation.formula().is_alarm()
            && change.times.last_us.saturating_sub(change.times.first_us) > OVERTAKEN_MAX_US;
        let span = match device.address {
            Some(_) if self.evaluation.needs_history() || has_skipped => self.span(subject, change, now_us),
            Some(_) => None,
            // A device without a twin has only its past, which targets may have too.
            None if change.reaches(device.life.retired_us().unwrap_or(i64::MAX)) => None,
            None => return None,
        };
        let keeps_from_us = self.keeps_from_us(subject, span.as_ref(), change, now_us);
        Some(Job { subject, span, keeps_from_us, change })
    }

    /// Puts the result of `job` into `outbox`, unless its twin has it. `past` has the results of the job's span, and
    /// `revised` is what history has said of their inputs.
    pub fn complete(&mut self, job: &Job, past: &[Sample], revised: &RevisedUse, now_us: i64, outbox: &mut Outbox) {
        let revision = self.take_revision(job, revised);
        let evaluation = &self.evaluation;
        let formula = evaluation.formula();
        let stored = evaluation.directory.device(job.subject).value(formula.attribute.number);
        let is_selected = evaluation.gives_results(formula, job.subject);
        let has_twin = evaluation.directory.device(job.subject).address.is_some();
        let mut newest = match &job.span {
            _ if !is_selected || !has_twin => None,
            None if evaluation.needs_history() => None,
            None => evaluation.present(job.subject, &mut self.common),
            // The hour that a twin shows is the last one with a value.
            Some(span) if formula.program.is_hourly => {
                let is_still_true = |it: &Sample| it.time_us < span.start && !job.change.reaches(it.time_us);
                past.iter().rfind(|sample| sample.is_result()).copied().or(stored.filter(is_still_true))
            }
            Some(_) => past.iter().rfind(|sample| sample.is_reading).copied(),
        };
        if let Some(newest) = &mut newest
            && (self.distrusted.contains(&job.subject) || newest.missing > 0 && self.steers(job.subject))
        {
            newest.quality = newest.quality.max(ResultQuality::Uncertain);
        }
        let mut due = None;
        if formula.is_alarm() && is_selected && has_twin {
            let is_raised = [stored, newest].iter().flatten().any(Sample::is_true);
            let from_us = episodes_from_us(stored, job.change, now_us).unwrap_or(i64::MAX);
            let episode = past.iter().rfind(|it| it.time_us >= from_us && it.is_reading && it.is_true());
            if let Some(episode) = episode.filter(|_| !is_raised) {
                newest = Some(*episode);
                due = Some((now_us + EPISODE_SHOWN_US, true));
            } else if let Some(stored) = stored.filter(|_| newest.is_none_or(|it| it.number().is_none())) {
                // Without a value, the alarm stays as it is.
                newest = Some(Sample { quality: ResultQuality::Uncertain, ..stored });
            }
        }
        let due = due.or_else(|| Some((self.next_time_us(job, past, now_us)?, false)));
        let newest = newest.filter(|sample| sample.number().is_some());
        let change = match (is_selected, stored) {
            // The hours that have waited for a meter get their results when it is overdue, without any change.
            (true, _)
                if let Some((settled_us, newest)) = self.settled_us(job.subject).zip(newest)
                    && newest.time_us > settled_us =>
            {
                job.change.with_hours(TimeSpan { first_us: settled_us + HOUR_US, last_us: newest.time_us })
            }
            (true, _) => job.change,
            // No later erasure would reach the results of a device that has left the selection.
            (false, Some(_)) => Change { cause: Some(HistoryChangeCause::Undone), ..Change::WHOLE_PAST },
            (false, None) => Change::NONE,
        };
        let announced = self.changed_past(change, newest, now_us);
        // A request that fails has to announce all of this change in its next attempt.
        outbox.put(&self.evaluation.directory, &Job { change, ..job.clone() }, newest, announced);
        self.note_settled(job.subject, past);
        self.kept_until_us.extend(job.keeps_from_us.map(|_| (job.subject, now_us)));
        if let Some((time_us, is_held)) = due {
            self.due.insert(job.subject, Due { time_us, is_held, has_only_readings: false, change: Change::NONE });
        }
        if let Some(revision) = revision {
            self.make_due(job.subject, revision);
        }
    }

    /// `None` unless the formula is released, and an hour that is over may differ from its summary.
    fn keeps_from_us(
        &self,
        subject: DeviceIndex,
        span: Option<&Range<i64>>,
        change: Change,
        now_us: i64,
    ) -> Option<i64> {
        let formula = Some(self.evaluation.formula()).filter(|formula| formula.document.is_released)?;
        let kept_until_us = self.kept_until_us.get(&subject).copied().unwrap_or(self.kept_before_us);
        let from_us = kept_until_us.min(change.times.first_us.max(EARLIEST_US));
        if formula.program.is_hourly {
            return [Some(from_us), span.map(|it| it.start), self.settled_us(subject)].into_iter().flatten().min();
        }
        // The hours of every time zone end on a quarter of an hour.
        (from_us < now_us - now_us.rem_euclid(HOUR_US / 4)).then_some(from_us)
    }

    /// The times that have to be evaluated to find the newest result, and the episodes of an alarm before it.
    fn span(&self, subject: DeviceIndex, change: Change, now_us: i64) -> Option<Range<i64>> {
        let evaluation = &self.evaluation;
        let formula = evaluation.formula();
        let newest_us = evaluation.newest_us(subject).filter(|_| evaluation.gives_results(formula, subject))?;
        let stored = evaluation.directory.device(subject).value(formula.attribute.number);
        let mut span = newest_us..newest_us + to_micros(formula.program.reach()) + 1;
        if formula.program.is_hourly {
            let awaited_us = self.counters(subject).map(|(device, counter)| pending_after_us(device, counter, now_us));
            // Without a stored result, the last one may be some way back.
            let margin_us = if stored.is_some_and(|it| !change.reaches(it.time_us)) { HOUR_US } else { DAY_US };
            span = awaited_us.fold(newest_us, i64::min) - margin_us..newest_us + 1;
            // A file can bring several days, of which only the first have results.
            if let Some(stored) = stored.filter(|_| !change.is_whole()) {
                span.start = span.start.min(change.times.first_us.max(stored.time_us));
            }
            // History says only of the readings within the span whether they have revised earlier use.
            let new_from_us = change.cause.is_none().then_some(change.times.first_us);
            let unseen_us = self.settled_us.get(&subject).copied().into_iter().chain(new_from_us).min();
            span.start = span.start.min(unseen_us.unwrap_or(i64::MAX).max(newest_us - NEIGHBOUR_DISTANCE_MAX_US));
        }
        if let Some(from_us) = episodes_from_us(stored, change, now_us).filter(|_| formula.is_alarm()) {
            span.start = span.start.min(from_us);
        }
        Some(span)
    }

    /// When the result changes without a further reading: a `for` is over, or an awaited counter is overdue.
    fn next_time_us(&self, job: &Job, past: &[Sample], now_us: i64) -> Option<i64> {
        let program = &self.evaluation.formula().program;
        if program.is_hourly {
            let is_waiting = past.last().is_some_and(|last| last.quality == ResultQuality::Pending);
            let overdue_us = self.counters(job.subject).filter_map(|(device, counter)| device.overdue_us(counter));
            return overdue_us.filter(|time_us| is_waiting && *time_us > now_us).min();
        }
        let pending = past.iter().find(|sample| sample.quality == ResultQuality::Pending)?;
        Some(pending.time_us + self.evaluation.delay_us(job.subject))
    }

    fn counters(
        &self,
        subject: DeviceIndex,
    ) -> impl Iterator<Item = (&crate::Device, &kvarter_actors::formula::Input)> {
        let inputs = self.evaluation.inputs(subject).into_iter();
        let counters = inputs.filter(|(_, input)| input.attribute.summary() == kvarter_actors::Summary::Counter);
        counters.map(|(device, input)| (self.evaluation.directory.device(device), input))
    }

    /// The earlier results that `change` has altered, or that the `newest` one has overtaken.
    fn changed_past(&self, change: Change, newest: Option<Sample>, now_us: i64) -> Option<message::HistoryChanged> {
        let formula = self.evaluation.formula();
        let step_us = if formula.program.is_hourly { HOUR_US } else { 0 };
        let overtaken_before_us = newest.map_or(i64::MIN, |it| it.time_us - step_us - OVERTAKEN_MAX_US);
        if change.cause.is_none() && change.times.first_us >= overtaken_before_us || change.times.is_empty() {
            return None;
        }
        // A released total keeps its figures through an erasure.
        let cause = change.cause.filter(|cause| *cause != HistoryChangeCause::Erased || !formula.document.is_released);
        Some(message::HistoryChanged {
            attributes: formula.attributes().map(|it| it.name.clone()).collect(),
            first_us: change.times.first_us.max(EARLIEST_US),
            last_us: change
                .times
                .last_us
                .saturating_add(to_micros(formula.program.reach()) + step_us)
                .min(now_us)
                .max(change.times.first_us),
            cause: cause.unwrap_or(HistoryChangeCause::Revised).into(),
            is_imported: change.is_imported,
            ..message::HistoryChanged::default()
        })
    }
}

/// From when on an alarm's results are new to its twin. Imported history raises no alarms.
fn episodes_from_us(stored: Option<Sample>, change: Change, now_us: i64) -> Option<i64> {
    let arrived_us =
        (!change.times.is_empty() && !change.is_imported && !change.is_whole()).then_some(change.times.first_us);
    let from_us = stored.map(|stored| stored.time_us + 1).or(arrived_us)?;
    Some(from_us.max(now_us - EPISODE_AGE_MAX_US))
}
