//! Tracks one schedule: which values it demands now, when that may change, and what is reported in its record. Pure.

use std::time::Duration;

use kvarter_control::kinds::schedule::{self, State, Status, text};
use kvarter_control::{Time, Value, truncate};
use kvarter_model::kind::PROBLEM_BYTES_MAX;
use kvarter_schedule::Schedule;
use xxhash_rust::xxh3::xxh3_64;

use super::PlanContext;
use super::copies::Copies;
use super::watch::Watch;
use crate::{Catalog, message};

/// A scheduled value stays in force this long past the next switching time, so that there is no gap if a leader change
/// delays the next value.
const OVERLAP: Duration = Duration::from_mins(1);

/// Scheduled values are renewed at these intervals, and each renewal lasts for two intervals. `CONDITIONAL_RENEWAL`
/// applies to values that depend on sensor readings.
const RENEWAL: Duration = Duration::from_hours(12);
const CONDITIONAL_RENEWAL: Duration = Duration::from_mins(5);

/// A schedule's sensor condition is evaluated at this interval even without a new reading, since the last reading may
/// have become too old.
const CONDITION_INTERVAL: Duration = Duration::from_secs(10);

const NEVER: Time = Time(i64::MAX);

/// What a schedule currently demands for its devices.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Directive {
    /// The schedule's conditions cannot be evaluated at the moment. The current values stay until they expire.
    Undecided,
    HandBack,
    /// Keep the values of the schedule's `set` section (if `is_on`) or its `else` section in force until the given
    /// time.
    Hold {
        is_on: bool,
        until: Time,
    },
}

pub(super) struct Tracker {
    pub(super) record: message::ScheduleContent,
    /// Whether the schedule's record is in this shard. Only that shard evaluates the conditions and writes reports.
    pub(super) is_own: bool,
    /// The parsed schedule, or `None` if it was removed or no longer fits the current device kinds.
    pub(super) schedule: Option<Schedule>,
    /// Why the schedule no longer fits the current device kinds. Empty if it fits.
    misfit: String,
    watches: Vec<Watch>,
    /// The sum of the sensors' twin versions at the last evaluation, used to detect new readings.
    sensor_versions: u64,
    is_open: bool,
    /// When the schedule's time window (`is_open`) next opens or closes, if that is within a day and a half.
    switching: Option<Time>,
    /// When `is_open` and `switching` have to be computed again.
    calendar_due: Time,
    due: Time,
    pub(super) directive: Directive,
    /// Number of devices that the schedule selects in other shards, or `None` if they have not been counted yet.
    pub(super) devices_elsewhere: Option<usize>,
}

impl Tracker {
    pub(super) fn new(record: message::ScheduleContent, is_own: bool, catalog: &Catalog) -> Self {
        let is_removed = record.status == Status::Removed.name();
        let (schedule, misfit) = match Schedule::read(&record.name, &record.document, catalog) {
            _ if is_removed => (None, String::new()),
            Ok(schedule) => (Some(schedule), String::new()),
            Err(cause) => (None, text::invalid(cause)),
        };
        let when = schedule.as_ref().map(|schedule| schedule.document.when.as_slice()).unwrap_or_default();
        let watches = Watch::restore(when, &record);
        let is_everywhere = schedule.as_ref().is_some_and(|schedule| schedule.district() == crate::CITY);
        Self {
            devices_elsewhere: (!is_everywhere).then_some(0),
            record,
            is_own,
            schedule,
            misfit,
            watches,
            sensor_versions: 0,
            is_open: false,
            switching: None,
            calendar_due: Time(0),
            due: Time(0),
            directive: Directive::Undecided,
        }
    }

    /// Adopts the states of the schedule's sensor conditions from `record`, as stored by the shard that owns it.
    pub(super) fn follow(&mut self, record: message::ScheduleContent) {
        if let Some(schedule) = &self.schedule {
            self.watches = Watch::restore(&schedule.document.when, &record);
        }
        self.record = record;
        self.due = Time(0);
    }

    /// Recomputes what the schedule demands for its devices, if that may have changed. Returns whether the status to
    /// report in its record may have changed.
    pub(super) fn advance(&mut self, copies: &mut Copies, ctx: &PlanContext<'_>) -> bool {
        let sensors = self.watches.iter().flat_map(|watch| &watch.sensors);
        let versions = sensors.map(|sensor| copies.sensor_version(sensor, ctx));
        let sensor_versions = if self.is_own { versions.fold(0, u64::wrapping_add) } else { 0 };
        if ctx.now < self.due && sensor_versions == self.sensor_versions {
            return false;
        }
        self.sensor_versions = sensor_versions;
        let before = self.report(0);
        if ctx.now >= self.calendar_due {
            self.read_calendar(ctx);
        }
        let is_known = if self.is_own { self.evaluate(copies, ctx) } else { copies.has_recent_records(ctx.now) };
        self.direct(is_known, ctx.now);
        self.report(0) != before
    }

    fn read_calendar(&mut self, ctx: &PlanContext<'_>) {
        let Some(schedule) = &self.schedule else {
            self.calendar_due = NEVER;
            return;
        };
        (self.is_open, self.switching) = schedule.times.at(ctx.now, ctx.time_zone);
        self.calendar_due = after(ctx.now, RENEWAL).min(self.switching.unwrap_or(NEVER));
    }

    /// Evaluates the schedule's sensor conditions, such as `speed > 50`, and returns `false` if some could not be
    /// evaluated. This also runs while the schedule is paused or outside its time window, so that the results are
    /// current when it resumes.
    fn evaluate(&mut self, copies: &mut Copies, ctx: &PlanContext<'_>) -> bool {
        let mut is_known = true;
        for watch in &mut self.watches {
            is_known &= watch.advance(copies, ctx);
        }
        self.record.conditions = Watch::encode(&self.watches);
        is_known
    }

    /// Determines what the schedule demands for its devices, and when that must be recomputed. `is_known` is whether
    /// the states of its sensor conditions are up to date.
    fn direct(&mut self, is_known: bool, now: Time) {
        let states = || self.watches.iter().filter_map(|watch| watch.stored);
        let is_known = is_known && states().count() == self.watches.len();
        let is_conditional = self.is_open && !self.watches.is_empty();
        let interval = if is_conditional { CONDITIONAL_RENEWAL } else { RENEWAL };
        let renewal = next_renewal(&self.record.name, interval, now);
        let until = after(renewal, interval).min(after(self.switching.unwrap_or(NEVER), OVERLAP));
        let directive = if !self.is_active() || self.schedule.is_none() {
            Directive::HandBack
        } else if is_conditional && !is_known {
            Directive::Undecided
        } else if is_conditional && !states().all(|state| state.is_trusted) {
            Directive::HandBack
        } else {
            Directive::Hold { is_on: self.is_open && states().all(|state| state.latch.is_met), until }
        };
        let is_delayed = states().any(|state| state.is_trusted && state.latch.changing_since.is_some());
        let evaluation = if self.watches.is_empty() {
            NEVER
        } else if is_delayed || !is_known {
            now
        } else {
            after(now, CONDITION_INTERVAL)
        };
        self.directive = directive;
        self.due = self.calendar_due.min(renewal).min(evaluation);
    }

    /// Returns the schedule's status, such as its state and its number of devices, as attributes for the twin that
    /// stores the schedule. `devices_here` is the number of devices that the schedule selects in this shard.
    pub(super) fn report(&self, devices_here: usize) -> Vec<(&'static str, Value)> {
        let devices = self.devices_elsewhere.map(|elsewhere| devices_here + elsewhere);
        let mut values = vec![schedule::CONDITIONS.with(&self.record.conditions)];
        values.extend(devices.map(|devices| (schedule::DEVICES.key.name, Value::count(devices))));
        let Some(state) = self.state() else { return values };
        let mut problem = self.problem();
        if problem.is_empty() && self.is_active() && devices == Some(0) {
            text::WITHOUT_DEVICES.clone_into(&mut problem);
        }
        values.extend([schedule::STATE.with(state), schedule::PROBLEM.with(truncate(&problem, PROBLEM_BYTES_MAX))]);
        values
    }

    fn is_active(&self) -> bool {
        self.record.status == Status::Active.name()
    }

    fn state(&self) -> Option<State> {
        match self.directive {
            Directive::Undecided => None,
            Directive::HandBack => Some(State::HandedBack),
            Directive::Hold { is_on: true, .. } => Some(State::On),
            Directive::Hold { is_on: false, .. } => Some(State::Off),
        }
    }

    /// Returns why an active schedule has stopped controlling its devices, or an empty string if it has not stopped.
    fn problem(&self) -> String {
        if !self.is_active() || self.directive != Directive::HandBack {
            return String::new();
        }
        let faulty = self.watches.iter().find(|watch| !watch.fault.is_empty());
        faulty.map_or_else(|| self.misfit.clone(), |watch| text::handed_back(&watch.fault))
    }
}

fn after(time: Time, duration: Duration) -> Time {
    time.plus_seconds(duration.as_secs_f64())
}

/// Returns the next renewal time of the schedule `name`. It depends only on the name and the clock, so every leader
/// gives a value the same end time, while different schedules renew at different times.
fn next_renewal(name: &str, interval: Duration, now: Time) -> Time {
    let offset = Duration::from_secs(xxh3_64(name.as_bytes()) % interval.as_secs());
    let last = after(now.plus_seconds(-offset.as_secs_f64()).floor(interval), offset);
    after(last, interval)
}
