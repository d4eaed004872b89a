//! Updates schedules so that they follow moved devices. This module does no I/O.
//!
//! A district's schedule cannot control devices in another district. So when its devices move there, the schedule is
//! copied, unless an equivalent schedule already selects them. That exception also keeps a repeated move from making a
//! second copy. A copy never selects a device that its original did not.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::{Permission, Target};
use kvarter_actors::{CITY, check_may_schedule, message};
use kvarter_api::v1::EffectType;
use kvarter_control::kinds::schedule::Status;
use kvarter_control::{Identity, Kind as _, Time, kinds, resolve};
use kvarter_conventions::{district_of_short, last_part};
use kvarter_schedule::condition::ConditionText;
use kvarter_schedule::{DEVICES_MAX, Document, NAME_BYTES_MAX, Schedule, record_name};

use super::plan::{Mover, Plan, Situation, relative};
use super::survey::Survey;
use crate::api::schedules::record::{ScheduleRecord, status_of};

/// Maximum number of devices that the copies of one schedule may list in one district.
const COPIED_DEVICES_MAX: usize = 1_000;

/// A schedule as it is stored, or as it will be.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Entry {
    /// The schedule's name, `{district}/{name}`.
    pub(super) name: String,
    pub(super) status: Status,
    pub(super) document: Document,
    /// Precondition for writing this entry: what the stored record must still contain. If `None`, the record must not
    /// exist.
    pub(super) replaces: Option<(Status, Document)>,
}

struct Planner<'a> {
    situation: &'a Situation<'a>,
    plan: &'a mut Plan,
    /// The existing schedules as they will be after the move, followed by the new copies.
    after: Vec<Entry>,
    /// For each moving twin, maps each schedule that selects it now to the schedule that will control it after the
    /// move. Schedules are given by their indexes.
    successors: BTreeMap<&'a str, BTreeMap<usize, usize>>,
}

pub(super) fn named_devices(survey: &Survey) -> BTreeSet<String> {
    stored(survey).iter().flat_map(|entry| entry.document.device_names(entry.district())).collect()
}

pub(super) fn plan(situation: &Situation<'_>, plan: &mut Plan) {
    let before = stored(situation.survey);
    let mut planner = Planner { situation, plan, after: Vec::new(), successors: BTreeMap::new() };
    for entry in &before {
        let updated = planner.update(entry);
        planner.after.push(updated);
    }
    for (index, entry) in before.iter().enumerate() {
        planner.hand_over(index, entry);
    }
    planner.note_gains();
    planner.note_precedence(&before);
}

fn stored(survey: &Survey) -> Vec<Entry> {
    let records = survey.of_kind(kinds::Schedule::NAME).filter_map(ScheduleRecord::of);
    records
        .map(|it| Entry { name: it.name, status: status_of(it.is_paused), document: it.document, replaces: None })
        .collect()
}

impl<'a> Planner<'a> {
    fn selected_by(&self, entry: &Entry) -> Vec<Mover<'a>> {
        let is_selected = |mover: &&Mover<'_>| {
            let former_names = mover.twin.former_names.iter().map(|former| former.name.as_str());
            let mut names = former_names.filter(|name| district_of_short(name) == district_of_short(mover.from));
            entry.selects(mover.twin, mover.from) || names.any(|name| entry.selects(mover.twin, name))
        };
        self.situation.movers.values().filter(is_selected).copied().collect()
    }

    /// Returns how many of the surveyed devices the schedule `entry` selects after the move.
    fn count_after(&self, entry: &Entry) -> usize {
        let twins = self.situation.survey.twins.values().filter(|twin| twin.kind == entry.document.kind);
        twins.filter(|twin| self.situation.name_after(&twin.name).is_some_and(|name| entry.selects(twin, name))).count()
    }

    /// Gives a stored schedule the new names of its sensors and devices, and removes it if all its devices leave.
    fn update(&mut self, stored: &Entry) -> Entry {
        let situation = self.situation;
        let district = stored.district();
        let selected = self.selected_by(stored);
        let listed = stored.document.device_names(district);
        let named: Vec<_> = listed.iter().filter_map(|name| situation.mover_called(name)).copied().collect();
        let mut during = stored.clone();
        let mut sensors = Vec::new();
        during.rename_sensors(&mut |sensor| {
            let mover = situation.mover_called(sensor);
            if let (None, Some(from)) = (mover, situation.arriving.get(sensor)) {
                self.plan.effects.add(EffectType::ScheduleGains, &stored.name, "", from);
            }
            sensors.push(*mover?);
            Some(relative(mover?.to?, district).to_owned())
        });
        for sensor in &sensors {
            self.note_successor(stored, sensor.to.and(Some(stored.name.as_str())), sensor);
        }
        for retired in named.iter().chain(&sensors).filter(|mover| mover.to.is_none()) {
            self.plan.effects.add(EffectType::ScheduleKeepsName, &stored.name, "", retired.from);
        }
        let involved: Vec<_> = selected.iter().chain(&named).chain(&sensors).collect();
        let Some(cause) = involved.iter().find(|mover| mover.to.is_some()) else { return during };

        let mut after = during.clone();
        let is_emptied = if listed.is_empty() {
            district != CITY && !selected.is_empty() && self.count_after(stored) == 0
        } else {
            after.document.devices.clear();
            for (written, name) in stored.document.devices.iter().zip(&listed) {
                let Some(new) = situation.name_after(name).filter(|new| stored.reaches(new)) else { continue };
                let new = if new == name { written } else { relative(new, district) };
                after.add_device(new);
                during.add_device(new);
            }
            after.document.devices.is_empty()
        };
        if is_emptied {
            after = Entry { status: Status::Removed, ..during.clone() };
            for mover in if listed.is_empty() { &selected } else { &named } {
                self.plan.effects.add(EffectType::ScheduleRemoved, &stored.name, "", mover.from);
            }
        }
        let mut replaced: Vec<_> = sensors.iter().map(|mover| mover.from.to_owned()).collect();
        if self.plan.is_in_place || during.document.devices.len() > DEVICES_MAX {
            during = after.clone();
            replaced.extend(selected.iter().map(|mover| mover.from.to_owned()));
        }
        if after != *stored {
            self.check(&after, cause);
        }
        if after != during {
            self.plan.schedules_after.push(after.replacing(&during));
        }
        if during != *stored {
            self.plan.schedules_before.push(during.replacing(stored));
            self.plan.awaited.extend(replaced);
            let causes = involved.iter().map(|mover| mover.from.to_owned());
            self.plan.schedules_undone.push((causes.collect(), stored.replacing(&during)));
        }
        after
    }

    /// For each moving twin that the schedule at `index` selects, finds or creates the schedule that takes it over.
    fn hand_over(&mut self, index: usize, stored: &Entry) {
        let mut movers = self.selected_by(stored);
        movers.retain(|mover| !mover.has_moved());
        if movers.is_empty() {
            return;
        }
        let original = Entry { status: stored.status, ..self.after[index].clone() };
        let rule = original.rule();
        let is_equal = |other: &Entry| other.status == original.status && other.rule() == rule;
        let mut equals: Vec<_> = (0..self.after.len()).filter(|other| is_equal(&self.after[*other])).collect();
        equals.sort_by_key(|other| *other != index);

        let mut uncovered = BTreeMap::<&str, Vec<Mover<'a>>>::new();
        for mover in movers.iter().filter(|mover| self.first_selecting(&equals, mover).is_none()) {
            if let Some(to) = mover.to.filter(|to| !stored.reaches(to)) {
                uncovered.entry(district_of_short(to)).or_default().push(*mover);
            }
        }
        let first_copy = self.after.len();
        let is_emptied = self.after[index].status == Status::Removed;
        for (district, arriving) in uncovered {
            self.copy(&original, district, &arriving, is_emptied);
        }
        equals.extend(first_copy..self.after.len());

        for mover in movers {
            let successor = self.first_selecting(&equals, &mover);
            self.successors.entry(mover.from).or_default().extend(successor.map(|successor| (index, successor)));
            let name = successor.map(|successor| self.after[successor].name.clone());
            let is_unaffected = !mover.leaves_district() && self.after[index] == *stored;
            if !is_unaffected {
                self.note_successor(stored, name.as_deref(), &mover);
            }
        }
    }

    fn first_selecting(&self, indexes: &[usize], mover: &Mover<'_>) -> Option<usize> {
        let to = mover.to?;
        indexes.iter().copied().find(|index| self.after[*index].selects(mover.twin, to))
    }

    /// Copies a schedule to `district`, for the devices `arriving` there. The copy normally lists those devices by
    /// name. It keeps the original's selection by kind and labels only if all of the original's devices move, and if
    /// that selects no other device in `district`.
    fn copy(&mut self, original: &Entry, district: &str, arriving: &[Mover<'_>], is_emptied: bool) {
        let mut copy = original.clone();
        copy.rename_sensors(&mut |sensor| Some(relative(sensor, district).to_owned()));
        copy.name = self.free_name(original, district);
        let may_stay_wide = is_emptied && copy.document.devices.is_empty() && district != CITY;
        if may_stay_wide && self.count_after(&copy) == arriving.len() {
            return self.create(copy, &arriving[0]);
        }
        if arriving.len() > COPIED_DEVICES_MAX {
            for mover in arriving {
                self.plan.effects.add(EffectType::ScheduleTooWide, &original.name, district, mover.from);
            }
            return;
        }
        for movers in arriving.chunks(DEVICES_MAX) {
            copy.name = self.free_name(original, district);
            copy.document.devices = movers.iter().filter_map(|mover| Some(last_part(mover.to?).to_owned())).collect();
            self.create(copy.clone(), &movers[0]);
        }
    }

    fn create(&mut self, copy: Entry, cause: &Mover<'_>) {
        self.check(&copy, cause);
        self.plan.schedules_before.push(copy.clone());
        self.after.push(copy);
    }

    fn free_name(&self, original: &Entry, district: &str) -> String {
        let own = last_part(&original.name);
        let numbered = (2..=usize::MAX).map(|number| {
            let suffix = format!("-{number}");
            format!("{district}/{own:.own_max$}{suffix}", own_max = NAME_BYTES_MAX - suffix.len())
        });
        let mut names = std::iter::once(format!("{district}/{own}")).chain(numbered);
        names.find(|name| self.after.iter().all(|entry| entry.name != *name)).expect("some number is free")
    }

    /// Reports why the shard would refuse the schedule `entry`, so that this is known before anything is written.
    fn check(&mut self, entry: &Entry, cause: &Mover<'_>) {
        let rights = self.situation.rights;
        let mut refuse = |of_type, detail: &str| {
            self.plan.effects.add(of_type, &entry.name, detail, cause.from);
        };
        if check_may_schedule(rights, entry.district(), &entry.document).is_err() {
            refuse(EffectType::Forbidden, Permission::Steer.name());
        } else if !rights
            .allows(Permission::EditRecords, Target::without_labels(&entry.record(), kinds::Schedule::NAME))
        {
            refuse(EffectType::Forbidden, Permission::EditRecords.name());
        } else if let Err(problem) = entry.read(self.situation.survey) {
            refuse(EffectType::Refused, &problem);
        }
    }

    fn note_successor(&mut self, stored: &Entry, successor: Option<&str>, mover: &Mover<'_>) {
        let of_type = if successor.is_some() { EffectType::ScheduleFollows } else { EffectType::ScheduleLoses };
        self.plan.effects.add(of_type, &stored.name, successor.unwrap_or_default(), mover.from);
    }

    fn note_gains(&mut self) {
        for mover in self.situation.movers.values().filter(|mover| !mover.has_moved()) {
            let Some(to) = mover.to else { continue };
            let successors = self.successors.get(mover.from);
            for (index, entry) in self.after.iter().enumerate() {
                let takes_over = successors.is_some_and(|all| all.values().any(|successor| *successor == index));
                if !takes_over && entry.status == Status::Active && entry.selects(mover.twin, to) {
                    self.plan.effects.add(EffectType::ScheduleGains, &entry.name, "", mover.from);
                }
            }
        }
    }

    /// Reports devices on which a different schedule wins after the move. A copy that lists its devices by name can
    /// rank higher than its original did.
    fn note_precedence(&mut self, before: &[Entry]) {
        let read = |entry: &Entry| entry.read(self.situation.survey).ok();
        let old: Vec<_> = before.iter().map(read).collect();
        let new: Vec<_> = self.after.iter().map(read).collect();
        for (device, successors) in &self.successors {
            for (&one, &its_successor) in successors {
                for (&other, &others_successor) in successors {
                    let competes =
                        before[one].document.set.keys().any(|it| before[other].document.set.contains_key(it));
                    if competes && outranks(&old, other, one) && outranks(&new, its_successor, others_successor) {
                        let winner = &self.after[its_successor].name;
                        let loser = &self.after[others_successor].name;
                        self.plan.effects.add(EffectType::ScheduleOutranks, winner, loser, device);
                    }
                }
            }
        }
    }
}

fn outranks(all: &[Option<Schedule>], one: usize, other: usize) -> bool {
    matches!((&all[one], &all[other]), (Some(one), Some(other)) if one.rank(true) < other.rank(true))
}

impl Entry {
    pub(super) fn record(&self) -> String {
        record_name(self.district(), last_part(&self.name))
    }

    /// Adds a device to the schedule's list, unless the list has it, with or without its district.
    fn add_device(&mut self, name: &str) {
        if !self.document.device_names(self.district()).contains(&resolve(name, &self.name)) {
            self.document.devices.push(name.to_owned());
        }
    }

    fn replacing(&self, old: &Self) -> Self {
        Self { replaces: Some((old.status, old.document.clone())), ..self.clone() }
    }

    fn district(&self) -> &str {
        district_of_short(&self.name)
    }

    fn reaches(&self, device: &str) -> bool {
        [CITY, district_of_short(device)].contains(&self.district())
    }

    /// Whether this schedule selects `twin` if the twin is called `name`.
    fn selects(&self, twin: &message::Twin, name: &str) -> bool {
        let device = Identity {
            name,
            kind: &twin.kind,
            location: None,
            labels: &twin.labels,
            registered: Time(twin.registered_us),
            version: twin.version,
        };
        self.document.selects(self.district(), &device)
    }

    fn read(&self, survey: &Survey) -> Result<Schedule, String> {
        Schedule::read(&self.record(), &self.document.encode(), &survey.catalog)
    }

    /// Renames the sensors in the schedule's conditions. `rename` receives names of the form `{district}/{device}`.
    fn rename_sensors(&mut self, rename: &mut dyn FnMut(&str) -> Option<String>) {
        for condition in &mut self.document.when {
            if let Ok(mut text) = ConditionText::parse(condition) {
                let before = text.sensors().to_vec();
                text.rename(|sensor| rename(&resolve(sensor, &self.name)));
                if text.sensors() != before {
                    *condition = text.to_string();
                }
            }
        }
    }

    /// Returns what this schedule does to a device, without its title and selection, for comparing schedules. The
    /// location is ignored too, since the sun sets at nearly the same time throughout a town.
    fn rule(&self) -> Document {
        let mut entry = self.clone();
        entry.rename_sensors(&mut |sensor| Some(sensor.to_owned()));
        Document { title: String::new(), devices: Vec::new(), labels: BTreeMap::new(), at: None, ..entry.document }
    }
}
