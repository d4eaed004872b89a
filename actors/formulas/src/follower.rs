//! Keeps the results of one formula in twins up to date. Its caller repeats a turn:
//!
//! 1. It passes on the entries of all shards ([`Follower::on_entry`]).
//! 2. It reads the twins that have changed in other ways than by a reading ([`Follower::outdated_names`]).
//! 3. It takes the [`Job`]s, keeps the summaries of a released total, and completes each job with what history has.
//! 4. It sends the [`Outbox`] to the shards.
//!
//! All state follows from twins and history, so a follower on another node can take over at any time.

mod changes;
mod outbox;
mod waiting;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use kvarter_actors::AttributeNumber;
use kvarter_actors::formula::Term;
use kvarter_actors::message::{self, HistoryChangeCause};
use kvarter_conventions::time::{DAY_US, EARLIEST_US, HOUR_US, MINUTE_US, to_micros};

use self::changes::Change;
pub use self::outbox::{Outbox, Parcel};
use crate::device::TwinAddress;
use crate::directory::{DeviceIndex, Directory};
use crate::evaluation::{CommonTotals, Evaluation, pending_after_us};
use crate::kept::CorrectedSpan;
use crate::sample::{ResultQuality, Sample};

/// An alarm's condition that was over when its readings arrived stays in the twin this long, so that the service `alarms`
/// sees it.
const EPISODE_SHOWN_US: i64 = MINUTE_US;
/// Older episodes raise no alarm.
const EPISODE_AGE_MAX_US: i64 = 31 * DAY_US;
/// Results that newer ones overtake within this time are not announced as a change of the past.
const OVERTAKEN_MAX_US: i64 = MINUTE_US;

pub struct Follower {
    evaluation: Evaluation,
    /// For each device, the other devices whose results depend on it.
    dependents: BTreeMap<DeviceIndex, Vec<DeviceIndex>>,
    /// The devices on which the results of all depend.
    common_inputs: fnv::FnvHashSet<DeviceIndex>,
    /// The attribute numbers that may be inputs, for skipping most readings cheaply.
    is_input: Box<[bool]>,
    /// What has happened to twins since the last turn.
    changes: fnv::FnvHashMap<TwinAddress, Change>,
    /// The changes of devices whose twins have been read again, or are gone.
    replaced: BTreeMap<DeviceIndex, Change>,
    /// The twins to read again, with their names.
    outdated: BTreeMap<TwinAddress, String>,
    /// The subjects whose results are to be computed, from some time on.
    due: BTreeMap<DeviceIndex, Due>,
    common: CommonTotals,
    /// For an hourly formula: the end of each subject's last hour that waits for no counter.
    settled_us: fnv::FnvHashMap<DeviceIndex, i64>,
    /// For an hourly formula: the counters for which each subject's next hour was last seen to wait.
    awaited: fnv::FnvHashMap<DeviceIndex, Vec<(DeviceIndex, AttributeNumber)>>,
    /// The subjects on which a schedule acts, although it would not trust all their inputs.
    distrusted: BTreeSet<DeviceIndex>,
    /// For a released total: up to when each subject's summaries are kept, if that is later than `kept_before_us`.
    kept_until_us: BTreeMap<DeviceIndex, i64>,
    kept_before_us: i64,
}

/// How the whole past of a formula differs from what the readers of the feed know.
#[derive(Clone, Copy)]
pub enum PastChange {
    /// The readers know the results up to this time, and what has changed those since is in the feeds.
    KnownUntil(i64),
    /// The formula is new. Its past is announced like imported history.
    New,
    Revised,
}

#[derive(Clone, Copy)]
struct Due {
    time_us: i64,
    /// Whether changes of inputs have to wait for that time too.
    is_held: bool,
    /// Whether it is due for nothing but new readings.
    has_only_readings: bool,
    change: Change,
}

/// A device whose result may have changed.
#[derive(Clone)]
pub struct Job {
    pub subject: DeviceIndex,
    /// The times whose results [`Follower::complete`] needs, or `None` if it needs no history.
    pub span: Option<Range<i64>>,
    /// For a released total: the time from which its summaries have to be kept again before the job is completed.
    pub keeps_from_us: Option<i64>,
    change: Change,
}

impl Job {
    /// The times at which its inputs have been corrected.
    pub fn corrected(&self) -> CorrectedSpan {
        self.change.corrected
    }
}

impl Follower {
    /// Begins with a job for each device.
    pub fn new(directory: Directory, past: PastChange) -> Self {
        let mut is_input = vec![false; usize::from(AttributeNumber::MAX.0) + 1];
        directory.attribute_numbers().for_each(|number| is_input[usize::from(number.0)] = true);
        let (change, kept_before_us) = match past {
            PastChange::KnownUntil(time_us) => (Change::NONE, time_us),
            PastChange::New => (Change { is_imported: true, ..Change::WHOLE_PAST }, EARLIEST_US),
            PastChange::Revised => (Change::WHOLE_PAST, EARLIEST_US),
        };
        let kind = &directory.formula.document.kind;
        let of_kind = directory.devices().filter(|(_, device)| device.life.kind == *kind);
        let due = of_kind
            .map(|(index, _)| (index, Due { time_us: i64::MIN, is_held: false, has_only_readings: false, change }))
            .collect();
        let mut follower = Self {
            evaluation: Evaluation::new(directory),
            dependents: BTreeMap::new(),
            common_inputs: fnv::FnvHashSet::default(),
            is_input: is_input.into(),
            changes: fnv::FnvHashMap::default(),
            replaced: BTreeMap::new(),
            outdated: BTreeMap::new(),
            due,
            common: CommonTotals::default(),
            settled_us: fnv::FnvHashMap::default(),
            awaited: fnv::FnvHashMap::default(),
            distrusted: BTreeSet::new(),
            kept_until_us: BTreeMap::new(),
            kept_before_us,
        };
        follower.find_dependents();
        follower
    }

    pub fn evaluation(&self) -> &Evaluation {
        &self.evaluation
    }

    /// The names of the twins that have to be read again before the next jobs, by shard.
    pub fn outdated_names(&self) -> BTreeMap<u32, Vec<String>> {
        let mut names = BTreeMap::<u32, Vec<String>>::new();
        self.outdated.iter().for_each(|(address, name)| names.entry(address.shard).or_default().push(name.clone()));
        names
    }

    /// Takes those of the outdated twins of `shard` that still exist.
    pub fn renew(&mut self, shard: u32, twins: Vec<message::Twin>) {
        self.outdated.retain(|address, _| address.shard != shard);
        for twin in twins {
            let directory = &mut self.evaluation.directory;
            let before = directory.with_id(twin.id).map(|known| directory.device(known).clone());
            let Some(index) = directory.add_twin(shard, twin) else { continue };
            let change =
                if directory.has_other_past(before.as_ref(), index) { Change::WHOLE_PAST } else { Change::NONE };
            self.replaced.entry(index).or_insert(Change::NONE).add(change);
        }
    }

    /// Makes the newest results of `subjects` uncertain, and no longer those of the others.
    pub fn distrust(&mut self, subjects: BTreeSet<DeviceIndex>) {
        for subject in &self.distrusted ^ &subjects {
            self.make_due(subject, Change::NONE);
        }
        self.distrusted = subjects;
    }

    /// Whether a change that has been passed on is still to be announced.
    pub fn has_backlog(&self) -> bool {
        !(self.changes.is_empty() && self.outdated.is_empty() && self.replaced.is_empty())
            || self.due.values().any(|due| due.change != Change::NONE)
    }

    pub fn take_jobs(&mut self, now_us: i64) -> Vec<Job> {
        let (directory, outdated) = (&self.evaluation.directory, &self.outdated);
        let changes = self.changes.extract_if(|address, _| !outdated.contains_key(address));
        let mut changed: Vec<_> =
            changes.filter_map(|(it, change)| Some((directory.at_address(it)?, change))).collect();
        if !self.replaced.is_empty() {
            let replaced = Vec::from_iter(std::mem::take(&mut self.replaced));
            // The totals that a device has left change too.
            self.spread(&replaced);
            self.evaluation.link();
            self.awaited.clear();
            self.common = CommonTotals::default();
            self.find_dependents();
            changed.extend(replaced);
        }
        self.common.forget(&Vec::from_iter(changed.iter().map(|(device, _)| *device)));
        self.spread(&changed);
        let mut due: Vec<_> = self.due.extract_if(.., |_, due| due.time_us <= now_us).collect();
        if self.evaluation.formula().program.is_hourly {
            due.retain(|(subject, due)| !(due.has_only_readings && self.waits(*subject, due.change, now_us)));
        }
        let needs_history = self.evaluation.needs_history();
        let is_alarm = self.evaluation.formula().is_alarm();
        let job = |(subject, Due { change, .. }): (DeviceIndex, Due)| {
            let device = self.evaluation.directory.device(subject);
            let has_skipped = is_alarm && change.last_us.saturating_sub(change.first_us) > OVERTAKEN_MAX_US;
            let span = match device.address {
                Some(_) => (needs_history || has_skipped).then(|| self.span(subject, change, now_us)).flatten(),
                // A device without a twin has only its past, which targets may have too.
                None if change.reaches(device.life.retired_us().unwrap_or(i64::MAX)) => None,
                None => return None,
            };
            let keeps_from_us = self.keeps_from_us(subject, span.as_ref(), change, now_us);
            Some(Job { subject, span, keeps_from_us, change })
        };
        due.into_iter().filter_map(job).collect()
    }

    /// Keeps a job for a later turn, since its history could not be read.
    pub fn postpone(&mut self, job: &Job) {
        self.make_due(job.subject, job.change);
    }

    /// Puts the result of `job` into `outbox`, unless its twin has it. `past` has the results of the job's span.
    pub fn complete(&mut self, job: &Job, past: &[Sample], now_us: i64, outbox: &mut Outbox) {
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
                job.change.with_hours(settled_us + HOUR_US..=newest.time_us)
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
    }

    /// Notes that the twin of a device has the result that an [`Outbox`] has sent.
    pub fn on_stored(&mut self, results: &[(Job, Option<Sample>)]) {
        let formula = std::sync::Arc::clone(&self.evaluation.directory.formula);
        for (job, result) in results {
            let device = self.evaluation.directory.device_mut(job.subject);
            device.set_value(formula.attribute.number, *result);
            if let Some(missing) = &formula.missing {
                device.set_value(missing.number, result.map(|it| Sample { value: it.missing.into(), ..it }));
            }
        }
    }

    /// Keeps the jobs of a request that has failed. Their twins are read again, since it may have been applied.
    pub fn on_unsent(&mut self, results: &[(Job, Option<Sample>)]) {
        for (job, _) in results {
            self.due.remove(&job.subject);
            self.postpone(job);
            self.evaluation.directory.device(job.subject).address.into_iter().for_each(|address| self.outdate(address));
        }
    }

    /// The devices on whose results a schedule acts.
    pub fn steering_subjects(&self) -> Vec<DeviceIndex> {
        if self.evaluation.formula().document.users.is_empty() {
            return Vec::new();
        }
        self.evaluation.directory.subjects().filter(|subject| self.steers(*subject)).collect()
    }

    fn steers(&self, subject: DeviceIndex) -> bool {
        let mut sensors = self.evaluation.formula().document.users.iter().flat_map(|user| &user.sensors);
        sensors.any(|name| name == self.evaluation.directory.device(subject).name())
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
        let from_us = kept_until_us.min(change.first_us.max(EARLIEST_US));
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
                span.start = span.start.min(change.first_us.max(stored.time_us));
            }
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
        if change.cause.is_none() && change.first_us >= overtaken_before_us || change.first_us > change.last_us {
            return None;
        }
        // A released total keeps its figures through an erasure.
        let cause = change.cause.filter(|cause| *cause != HistoryChangeCause::Erased || !formula.document.is_released);
        Some(message::HistoryChanged {
            attributes: formula.attributes().map(|it| it.name.clone()).collect(),
            first_us: change.first_us.max(EARLIEST_US),
            last_us: change
                .last_us
                .saturating_add(to_micros(formula.program.reach()) + step_us)
                .min(now_us)
                .max(change.first_us),
            cause: cause.unwrap_or(HistoryChangeCause::Revised).into(),
            is_imported: change.is_imported,
            ..message::HistoryChanged::default()
        })
    }

    /// Makes the results due that depend on the `changed` devices.
    fn spread(&mut self, changed: &[(DeviceIndex, Change)]) {
        let mut common = None;
        for (device, change) in changed {
            let change = &self.with_neighbours(*device, *change);
            if self.evaluation.directory.device(*device).life.kind == self.evaluation.formula().document.kind {
                self.make_due(*device, *change);
            }
            for dependent in self.dependents.get(device).cloned().unwrap_or_default() {
                self.make_due(dependent, *change);
            }
            if self.common_inputs.contains(device) {
                common.get_or_insert(Change::NONE).add(*change);
            }
        }
        if let Some(change) = common {
            for subject in Vec::from_iter(self.evaluation.directory.subjects()) {
                self.make_due(subject, change);
            }
        }
    }

    fn make_due(&mut self, subject: DeviceIndex, change: Change) {
        let due = self.due.entry(subject).or_insert(Due {
            time_us: i64::MAX,
            is_held: false,
            has_only_readings: false,
            change,
        });
        let is_idle = due.time_us > i64::MIN && !due.is_held;
        due.has_only_readings = (is_idle || due.has_only_readings) && change.cause.is_none() && change != Change::NONE;
        due.change.add(change);
        if !due.is_held {
            due.time_us = i64::MIN;
        }
    }

    fn find_dependents(&mut self) {
        let Self { evaluation, dependents, common_inputs, .. } = self;
        dependents.clear();
        common_inputs.clear();
        let current = std::cell::Cell::new(DeviceIndex(0));
        let mut walk = evaluation.walk(|device, _: &Term, is_common| {
            if is_common {
                common_inputs.insert(device);
            } else if device != current.get() {
                let known = dependents.entry(device).or_default();
                known.extend((known.last() != Some(&current.get())).then_some(current.get()));
            }
        });
        for subject in evaluation.directory.subjects() {
            current.set(subject);
            walk.subject(subject, &(i64::MIN..i64::MAX));
        }
    }
}

/// From when on an alarm's results are new to its twin. Imported history raises no alarms.
fn episodes_from_us(stored: Option<Sample>, change: Change, now_us: i64) -> Option<i64> {
    let arrived_us =
        (change.first_us <= change.last_us && !change.is_imported && !change.is_whole()).then_some(change.first_us);
    let from_us = stored.map(|stored| stored.time_us + 1).or(arrived_us)?;
    Some(from_us.max(now_us - EPISODE_AGE_MAX_US))
}
