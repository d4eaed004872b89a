//! Compares the values that the schedules currently demand with the twins of a shard, and plans steps of bounded size
//! that apply the differences. Pure.
//!
//! The planner examines only the devices of schedules that have changed or switched, and the devices in changed pages
//! of the state. It assumes that each of its steps is applied. After a step that may not have been applied, start a new
//! planner.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kvarter_cluster::LogIndex;
use kvarter_control::{Time, Value};
use kvarter_conventions::time::MINUTE_US;
use kvarter_conventions::{Calendar, district_of_short};
use kvarter_schedule::Schedule;
use prost::Message as _;

use super::PlanContext;
use super::copies::Copies;
use super::records::{KIND, has_schedules, stored};
use super::selection::{Selection, SelectorIndex, selects};
use super::tracker::{Directive, Tracker};
use crate::{CITY, DesiredValue, DeviceNumber, Kind, Priority, TwinRef, message};

/// Maximum number of devices and schedule status reports in one step (one write request to the shard), and its
/// approximate maximum size in bytes. Steps are kept small because the shard's other requests wait while one is
/// decided.
const STEP_PARTS_MAX: usize = 2_000;
const STEP_BYTES_MAX: usize = 256 * 1024;

/// Maximum number of scheduled values whose end time is extended in one request. Each such renewal starts a device
/// actor, and enough actors must remain available for devices that have to switch.
const RENEWALS_MAX: usize = 500;

/// If a scheduled value expires within this time, extending it is as urgent as changing a value.
const RENEWAL_SLACK_US: i64 = 2 * MINUTE_US;

#[derive(Default)]
pub(super) struct Planner {
    /// One tracker per schedule, by the name of the schedule's record.
    trackers: BTreeMap<Arc<str>, Tracker>,
    copies: Copies,
    index: SelectorIndex<Arc<str>>,
    selection: Selection,
    /// The kinds with which the schedules were parsed, kept to detect changes of the catalog.
    kinds: Vec<Arc<Kind>>,
    /// The town's holidays with which the schedules were parsed.
    calendar: Calendar,
    /// The log index of the last state that the planner has examined.
    seen: Option<LogIndex>,
    /// The groups of devices that still have to be compared with the schedules, each with the label values that select
    /// its devices. `unexamined` holds single devices.
    unexamined_groups: BTreeMap<Group, BTreeSet<String>>,
    unexamined: Vec<DeviceNumber>,
    /// The schedules whose status must be stored. This queue goes before `switchings` and `renewals`, so that a device
    /// never gets a value before the sensor condition that caused it is stored.
    reports: BTreeSet<Arc<str>>,
    switchings: BTreeSet<DeviceNumber>,
    renewals: BTreeSet<DeviceNumber>,
}

/// A set of devices that a new schedule may select.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    district: String,
    kind: String,
    /// The label to filter by, or `None` for all devices of the kind.
    label: Option<String>,
}

/// What a planner needs from other shards.
pub(super) struct Questions {
    /// The version of each schedule record that the planner already has. See [`message::ReadSchedules`].
    pub(super) known_records: BTreeMap<u32, u64>,
    pub(super) sensors: Vec<String>,
    /// The city-wide schedules for which other shards should count how many of their devices are selected.
    pub(super) uncounted: Vec<message::ScheduleContent>,
}

/// The answers of other shards to a planner's questions. Anything that could not be read is left out.
#[derive(Default)]
pub(super) struct Answers {
    pub(super) records: Option<message::SchedulesRead>,
    /// Each sensor's name with its twin, or with `None` if the sensor is not registered.
    pub(super) sensors: Vec<(String, Option<message::Twin>)>,
    pub(super) counts: Vec<(message::ScheduleContent, usize)>,
}

/// Which city-wide schedules should have their selected devices in other shards counted now.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Counting {
    Nothing,
    OfNewSchedules,
    All,
}

impl Planner {
    /// Whether there is nothing to plan, because the shard has neither schedules nor values set by schedules.
    pub(super) fn is_idle(&self, ctx: &PlanContext<'_>) -> bool {
        let has_work = !self.trackers.is_empty() || !self.unexamined.is_empty() || self.is_behind();
        let has_records = || ctx.state.of_kind(KIND, DeviceNumber(0)).next().is_some();
        // A device that moves here may bring along values set by another shard's schedules.
        let has_moves = || ctx.state.name_records(self.seen).next().is_some();
        !has_schedules(ctx.catalog) || self.seen.is_some() && !has_work && !has_records() && !has_moves()
    }

    /// Whether urgent work is queued, so that the next step should follow at once.
    pub(super) fn is_behind(&self) -> bool {
        !self.reports.is_empty() || !self.switchings.is_empty()
    }

    /// Returns the next request with changes for the shard to commit, or `None` if all twins already match the
    /// schedules.
    pub(super) fn plan(&mut self, ctx: &PlanContext<'_>) -> Option<message::StepSchedules> {
        self.follow_catalog(ctx);
        self.follow_state(ctx);
        for (name, tracker) in &mut self.trackers {
            let before = tracker.directive;
            if tracker.advance(&mut self.copies, ctx) {
                self.reports.insert(Arc::clone(name));
            }
            if tracker.directive != before {
                self.unexamined.extend(self.selection.devices_of(name));
            }
        }
        for device in self.take_unexamined(ctx) {
            self.examine(device, ctx);
        }
        let step = self.step(ctx);
        (!step.reports.is_empty() || !step.changes.is_empty()).then_some(step)
    }

    pub(super) fn questions(&mut self, counting: Counting, now: Time) -> Questions {
        let is_counted = |tracker: &&Tracker| {
            let is_of_city = tracker.schedule.as_ref().is_some_and(|schedule| schedule.district() == CITY);
            tracker.is_own && is_of_city && (counting == Counting::All || tracker.devices_elsewhere.is_none())
        };
        let uncounted = match counting {
            Counting::Nothing => Vec::new(),
            _ => self.trackers.values().filter(is_counted).map(|tracker| tracker.record.clone()).collect(),
        };
        Questions { known_records: self.copies.record_versions(), sensors: self.copies.needed_sensors(now), uncounted }
    }

    pub(super) fn take(&mut self, answers: Answers, ctx: &PlanContext<'_>) {
        for (name, twin) in answers.sensors {
            self.copies.note_sensor(&name, twin, ctx.now);
        }
        for (counted, devices) in answers.counts {
            let Some(tracker) = self.trackers.get_mut(counted.name.as_str()) else { continue };
            if tracker.record.document == counted.document && tracker.devices_elsewhere != Some(devices) {
                tracker.devices_elsewhere = Some(devices);
                self.reports.insert(counted.name.into());
            }
        }
        let Some(read) = answers.records else { return };
        let had_records = self.copies.has_records();
        let Some(gone) = self.copies.note_records(&read, ctx.now) else { return };
        if self.copies.has_records() != had_records {
            // The shard has just received the city-wide schedules for the first time. Examine all devices again, to
            // find values that were set by city-wide schedules which no longer exist.
            self.seen = None;
        }
        for name in gone {
            self.forget(&name);
        }
        for record in read.changed {
            self.note(record, false, ctx);
        }
    }

    /// Reads all schedules again when a kind or the town's calendar has changed.
    fn follow_catalog(&mut self, ctx: &PlanContext<'_>) {
        let has_same_kinds = self.kinds.iter().map(Arc::as_ptr).eq(ctx.catalog.kinds().map(Arc::as_ptr));
        if has_same_kinds && self.calendar == *ctx.catalog.calendar() {
            return;
        }
        self.calendar.clone_from(ctx.catalog.calendar());
        self.kinds = ctx.catalog.kinds().cloned().collect();
        let records: Vec<_> = self.trackers.values().map(|tracker| (tracker.record.clone(), tracker.is_own)).collect();
        for (record, is_own) in records {
            self.track(record, is_own, ctx);
        }
    }

    /// Finds the schedule records and the devices that may have changed since the last plan.
    fn follow_state(&mut self, ctx: &PlanContext<'_>) {
        for (number, twin) in ctx.state.twins_changed_after(self.seen.replace(ctx.applied)) {
            let name = &*twin.identity.name;
            if ctx.state.kind_name(twin.identity.kind) == KIND {
                // Look the record up by name, since a retired record may have been replaced by a new one with the same
                // name.
                match ctx.state.device_named(name).filter(|record| record.kind() == KIND) {
                    Some(record) => self.note(stored(record), true, ctx),
                    None => self.forget(name),
                }
            } else if !self.trackers.is_empty() || twin.desired_values.all().iter().any(DesiredValue::is_of_schedule) {
                self.unexamined.push(number);
            }
        }
    }

    fn note(&mut self, record: message::ScheduleContent, is_own: bool, ctx: &PlanContext<'_>) {
        let known = self.trackers.get_mut(record.name.as_str()).filter(|tracker| {
            let before = &tracker.record;
            before.device == record.device && before.status == record.status && before.document == record.document
        });
        match known {
            Some(_) if is_own => {}
            Some(tracker) => tracker.follow(record),
            None => self.track(record, is_own, ctx),
        }
    }

    fn track(&mut self, record: message::ScheduleContent, is_own: bool, ctx: &PlanContext<'_>) {
        let name: Arc<str> = record.name.as_str().into();
        self.forget(&name);
        let tracker = Tracker::new(record, is_own, ctx.catalog);
        if let Some(schedule) = &tracker.schedule {
            let (district, document) = (schedule.district(), &schedule.document);
            self.index.insert(&name, district, document);
            let names = document.device_names(district);
            self.unexamined
                .extend(names.iter().filter_map(|name| ctx.state.device_meant_by(name)).map(TwinRef::number));
            if document.devices.is_empty() {
                let (label, value) = document.labels.first_key_value().unzip();
                let group = Group { district: district.to_owned(), kind: document.kind.clone(), label: label.cloned() };
                self.unexamined_groups.entry(group).or_default().extend(value.cloned());
            }
        }
        self.reports.insert(Arc::clone(&name));
        self.trackers.insert(name, tracker);
    }

    fn forget(&mut self, name: &str) {
        let Some((name, tracker)) = self.trackers.remove_entry(name) else { return };
        self.unexamined.extend(self.selection.devices_of(&name));
        if let Some(schedule) = &tracker.schedule {
            self.index.remove(&name, schedule.district(), &schedule.document);
        }
    }

    fn take_unexamined(&mut self, ctx: &PlanContext<'_>) -> Vec<DeviceNumber> {
        let mut devices = std::mem::take(&mut self.unexamined);
        for (Group { district, kind, label }, values) in std::mem::take(&mut self.unexamined_groups) {
            let is_meant = |device: &TwinRef<'_>| {
                label.as_ref().is_none_or(|label| device.labels().get(label).is_some_and(|it| values.contains(it)))
            };
            if district == CITY {
                devices.extend(ctx.state.of_kind(&kind, DeviceNumber(0)).filter(is_meant).map(TwinRef::number));
            } else {
                let in_district = ctx.state.of_kind_in(&kind, &district, DeviceNumber(0));
                devices.extend(in_district.filter(is_meant).map(TwinRef::number));
            }
        }
        devices.sort_unstable();
        devices.dedup();
        devices
    }

    /// Finds the schedules that select a device, and queues the device if its values differ from what they demand.
    fn examine(&mut self, number: DeviceNumber, ctx: &PlanContext<'_>) {
        let device = ctx.state.device(number);
        let schedules = device.map(|device| self.selecting(device)).unwrap_or_default();
        self.reports.extend(self.selection.assign(number, schedules));
        let Some(device) = device else { return };
        let (set, released) = self.difference(device, ctx);
        let can_wait = |desired: &DesiredValue| {
            let held = device.twin.desired_values.at(&desired.place()).filter(|held| held.value == desired.value);
            held.and_then(|held| held.until_us).is_some_and(|until_us| until_us > ctx.now.0 + RENEWAL_SLACK_US)
        };
        if !released.is_empty() || !set.iter().all(can_wait) {
            self.switchings.insert(number);
        } else if !set.is_empty() {
            self.renewals.insert(number);
        }
    }

    fn selecting(&self, device: TwinRef<'_>) -> Vec<Arc<str>> {
        let selects = |schedule: &Schedule| selects(&schedule.document, schedule.district(), device);
        let mut names = self.index.candidates(device);
        names.retain(|name| self.trackers.get(name).and_then(|tracker| tracker.schedule.as_ref()).is_some_and(selects));
        names
    }

    /// Returns the values that have to be set on the device, and the numbers of the attributes whose scheduled value
    /// has to be withdrawn.
    fn difference(&self, device: TwinRef<'_>, ctx: &PlanContext<'_>) -> (Vec<DesiredValue>, Vec<u32>) {
        let mut set = self.ordered(device, ctx);
        let mut released = Vec::new();
        for held in device.desired_values().iter().filter(|desired| desired.is_of_schedule()) {
            if self.is_undecided(held.holder.as_str(), device, ctx) || set.contains(held) {
                set.retain(|desired| desired.attribute != held.attribute);
            } else if set.iter().all(|desired| desired.attribute != held.attribute) {
                released.push(held.attribute.to_message());
            }
        }
        (set, released)
    }

    /// Returns the values that the schedules demand for the device. For each attribute, the schedule with the best rank
    /// wins.
    fn ordered(&self, device: TwinRef<'_>, ctx: &PlanContext<'_>) -> Vec<DesiredValue> {
        if device.is_out_of_service() {
            return Vec::new();
        }
        let Some(kind) = ctx.catalog.kind(device.kind()) else { return Vec::new() };
        let mut holds = Vec::new();
        for name in self.selection.schedules_of(device.number()) {
            let Some(tracker) = self.trackers.get(name) else { continue };
            if let (Some(schedule), Directive::Hold { is_on, until }) = (&tracker.schedule, tracker.directive) {
                let values = if is_on { &schedule.set } else { &schedule.otherwise };
                holds.push((schedule.rank(is_on), name, values, until));
            }
        }
        holds.sort_by_key(|(rank, ..)| *rank);
        let mut desired_values: Vec<DesiredValue> = Vec::new();
        for (_, name, values, until) in holds {
            for (attribute, value) in values {
                let Some(attribute) = kind.attribute_named(attribute) else { continue };
                if desired_values.iter().all(|desired| desired.attribute != attribute.number) {
                    desired_values.push(DesiredValue {
                        holder: Arc::clone(name).into(),
                        until_us: Some(until.0),
                        tolerance: attribute.tolerance,
                        ..DesiredValue::new(attribute.number, Priority::Schedule, value.clone())
                    });
                }
            }
        }
        desired_values
    }

    /// Whether it is currently unknown what the schedule `holder` demands for the device.
    fn is_undecided(&self, holder: &str, device: TwinRef<'_>, ctx: &PlanContext<'_>) -> bool {
        let Some(tracker) = self.trackers.get(holder) else {
            return district_of_short(holder) == CITY && !ctx.has_city && !self.copies.has_records();
        };
        tracker.directive == Directive::Undecided
            && self.selection.schedules_of(device.number()).iter().any(|name| **name == *holder)
    }

    fn step(&mut self, ctx: &PlanContext<'_>) -> message::StepSchedules {
        let mut step = message::StepSchedules::default();
        let mut bytes = 0;
        while step.reports.len() + step.changes.len() < STEP_PARTS_MAX && bytes < STEP_BYTES_MAX {
            if let Some(name) = self.reports.pop_first() {
                let Some(report) = self.report(&name) else { continue };
                bytes += report.encoded_len();
                step.reports.push(report);
            } else if let Some(number) = self.next_device(step.changes.len()) {
                let Some(change) = self.change(number, ctx) else { continue };
                bytes += change.encoded_len();
                step.changes.push(change);
            } else {
                break;
            }
        }
        step
    }

    fn next_device(&mut self, changes: usize) -> Option<DeviceNumber> {
        match self.switchings.pop_first() {
            None if changes < RENEWALS_MAX => self.renewals.pop_first(),
            switching => switching,
        }
    }

    fn report(&self, name: &str) -> Option<message::DeviceFigures> {
        let tracker = self.trackers.get(name).filter(|tracker| tracker.is_own)?;
        let named = |(name, value): (&str, Value)| message::NamedValue {
            name: name.to_owned(),
            value: Some(value.to_message()),
            bound: 0,
        };
        let values = tracker.report(self.selection.count_of(name)).into_iter().map(named).collect();
        Some(message::DeviceFigures { name: name.to_owned(), figures: values })
    }

    fn change(&self, number: DeviceNumber, ctx: &PlanContext<'_>) -> Option<message::ScheduledChange> {
        let (set, released) = self.difference(ctx.state.device(number)?, ctx);
        if set.is_empty() && released.is_empty() {
            return None;
        }
        Some(message::ScheduledChange {
            device: number.0,
            set: set.iter().map(DesiredValue::to_message).collect(),
            released,
        })
    }
}
