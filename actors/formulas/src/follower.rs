//! Keeps the results of one formula in twins up to date. Its caller repeats a turn:
//!
//! 1. It passes on the entries of all shards ([`Follower::on_entry`]).
//! 2. It reads the twins that have changed in other ways than by a reading ([`Follower::outdated_names`]).
//! 3. It asks history how far the changes of counters reach ([`Follower::changed_counters`]).
//! 4. It takes the [`Job`]s, keeps the summaries of a released total, and completes each job with what history has.
//! 5. It sends the [`Outbox`] to the shards.
//!
//! All state follows from twins and history, so a follower on another node can take over at any time.

mod changes;
mod dependents;
mod jobs;
mod outbox;
mod reach;
mod waiting;

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::{AttributeNumber, message};
use kvarter_conventions::time::EARLIEST_US;

use self::changes::Change;
pub use self::jobs::Job;
pub use self::outbox::{Outbox, Parcel};
pub use self::reach::{ChangedCounters, CounterChange, RevisedUse};
use crate::device::TwinAddress;
use crate::directory::{DeviceIndex, Directory};
use crate::evaluation::{CommonTotals, Evaluation};
use crate::sample::Sample;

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
    /// For each subject and one of its inputs, the last reading whose revision of earlier use has been taken up.
    revised_until_us: fnv::FnvHashMap<(DeviceIndex, DeviceIndex), i64>,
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
            revised_until_us: fnv::FnvHashMap::default(),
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

    pub fn take_jobs(&mut self, counters: &ChangedCounters, now_us: i64) -> Vec<Job> {
        let (directory, outdated) = (&self.evaluation.directory, &self.outdated);
        let changes = self.changes.extract_if(|address, _| !outdated.contains_key(address));
        let mut changed: Vec<_> =
            changes.filter_map(|(it, change)| Some((directory.at_address(it)?, change))).collect();
        if !self.replaced.is_empty() {
            let replaced = Vec::from_iter(std::mem::take(&mut self.replaced));
            // The totals that a device has left change too.
            self.spread(&replaced, counters);
            self.evaluation.link();
            self.awaited.clear();
            self.common = CommonTotals::default();
            self.find_dependents();
            changed.extend(replaced);
        }
        self.common.forget(&Vec::from_iter(changed.iter().map(|(device, _)| *device)));
        self.spread(&changed, counters);
        let mut due: Vec<_> = self.due.extract_if(.., |_, due| due.time_us <= now_us).collect();
        if self.evaluation.formula().program.is_hourly {
            due.retain(|(subject, due)| !(due.has_only_readings && self.waits(*subject, due.change, now_us)));
        }
        due.into_iter().filter_map(|(subject, due)| self.job(subject, due.change, now_us)).collect()
    }

    /// Keeps a job for a later turn, since its history could not be read.
    pub fn postpone(&mut self, job: &Job) {
        self.make_due(job.subject, job.change);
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
            let later = self.due.remove(&job.subject);
            self.postpone(job);
            later.into_iter().for_each(|later| self.make_due(job.subject, later.change));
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
}
