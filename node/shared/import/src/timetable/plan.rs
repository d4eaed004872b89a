//! Decides what an import changes, from the feed's twins and those that the district has. It does no I/O, so a dry run
//! and an import have the same plan. `node/docs/guide/timetables.md` has the rules.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use kvarter_api::v1::Device;
use kvarter_model::check_labels;
use kvarter_records::kinds::timetable::{self, Status};

use super::calendar::Period;
use super::record::Content;
use super::twins::{STOP, Twins};

/// What a district holds before the import. Twins are listed by their full names.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct District {
    pub(super) devices: BTreeMap<String, Device>,
    pub(super) timetables: BTreeMap<String, Stored>,
    /// Names of the records of other kinds.
    pub(super) other_records: BTreeSet<String>,
    /// The most devices that it may have, and the most records.
    pub(super) twins_max: usize,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Stored {
    /// The values with the default priority, at which imports write.
    pub(super) content: Content,
    /// Whether it has values with a higher priority, which people have set. Then it is neither reused nor retired.
    pub(super) is_edited: bool,
}

#[derive(Debug, Default)]
pub(super) struct TimetablePlan {
    pub(super) new_stops: Vec<Device>,
    pub(super) changed_stops: Vec<Device>,
    pub(super) new_timetables: BTreeMap<String, Content>,
    /// Existing records that get trips of the feed.
    pub(super) updated: BTreeMap<String, Content>,
    /// Old records that lose the days of the feed, and keep those before.
    pub(super) shortened: BTreeMap<String, Content>,
    /// Old records that have no trips left.
    pub(super) expired: BTreeSet<String>,
    /// Records that expired before. If capacity is short, also some that expire now.
    pub(super) retired: BTreeSet<String>,
    /// Old records that stay in force until the feed begins, and the last day of their trips.
    pub(super) earlier: usize,
    pub(super) earlier_end: Option<Date>,
    /// The last day of the running timetable that the feed replaces, as it was before the import.
    pub(super) replaced_end: Option<Date>,
    /// Records of a feed that begins after this one ends.
    pub(super) later: usize,
    /// Lines of expiring records that the feed does not have.
    pub(super) ended_lines: BTreeSet<String>,
    /// Stops of the district that the feed does not serve.
    pub(super) unserved_stops: usize,
    /// Numbers of the district's twins after the import.
    pub(super) devices: usize,
    pub(super) records: usize,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    #[error("the feed's last trip ran on {0}, and the district has a timetable that still runs; get a newer feed")]
    FeedIsOver(Date),
    #[error("stop `{id}` would be {name}, which is a {kind}; choose another --district")]
    NameTaken { id: String, name: String, kind: String },
    #[error("{name} cannot take the stop's labels: {cause}")]
    Labels { name: String, cause: String },
    #[error(
        "the district has no room: it would have {needed} {what} and may have {most}; import a part with --agency or \
         --route-type, or raise `city.district_devices_max` of the nodes"
    )]
    OverCapacity { what: &'static str, needed: usize, most: usize },
}

impl TimetablePlan {
    pub(super) fn new(twins: &Twins, district: &District) -> Result<Self, Refusal> {
        let is_running = |stored: &Stored| stored.is_valid() && stored.content.runs_from(twins.today);
        let is_over = !twins.timetables.iter().any(|timetable| timetable.content.runs_from(twins.today));
        if is_over && district.timetables.values().any(is_running) {
            return Err(Refusal::FeedIsOver(twins.period.last));
        }
        let mut plan = Self::default();
        plan.add_stops(twins, district)?;
        let mut missing: BTreeSet<&Content> = twins.timetables.iter().map(|timetable| &timetable.content).collect();
        for (name, stored) in &district.timetables {
            if !missing.remove(&stored.content) {
                plan.replace(name, stored, twins.period, twins.today);
            }
        }
        plan.add_timetables(twins, &missing, district);
        let lines: BTreeSet<&str> = twins.timetables.iter().map(|it| it.content.text(timetable::LINE)).collect();
        let old_lines = plan.expired.iter().map(|name| district.timetables[name].content.text(timetable::LINE));
        plan.ended_lines = old_lines.filter(|line| !lines.contains(line)).map(str::to_owned).collect();
        // Repeating an import changes nothing.
        if plan.new_timetables.is_empty() && plan.updated.is_empty() && plan.expired.is_empty() {
            plan.retired.clear();
        }
        plan.fit_into(district)?;
        Ok(plan)
    }

    pub(super) fn changes_nothing(&self) -> bool {
        let stops = self.new_stops.len() + self.changed_stops.len();
        let written = self.new_timetables.len() + self.updated.len() + self.shortened.len();
        stops + written + self.expired.len() + self.retired.len() == 0
    }

    fn add_stops(&mut self, twins: &Twins, district: &District) -> Result<(), Refusal> {
        for stop in &twins.stops {
            let name = || kvarter_conventions::short(&stop.name);
            let taken =
                |kind: &str| Refusal::NameTaken { id: stop.labels["id"].clone(), name: name(), kind: kind.into() };
            if district.has_record(&stop.name) {
                return Err(taken("record"));
            }
            let Some(known) = district.devices.get(&stop.name) else {
                self.new_stops.push(stop.clone());
                continue;
            };
            if known.kind != STOP {
                return Err(taken(&known.kind));
            }
            // What people have added stays.
            let mut merged = Device { location: stop.location.or(known.location), ..known.clone() };
            let is_imported = known.title.is_none() || known.title.as_ref() == known.labels.get("name");
            if is_imported && stop.title.is_some() {
                merged.title.clone_from(&stop.title);
            }
            merged.labels.extend(stop.labels.clone());
            let labels = merged.labels.clone().into_iter().collect();
            check_labels(&labels).map_err(|cause| Refusal::Labels { name: name(), cause })?;
            if merged != *known {
                self.changed_stops.push(merged);
            }
        }
        let known_stops = district.devices.values().filter(|device| device.kind == STOP).count();
        self.unserved_stops = known_stops + self.new_stops.len() - twins.stops.len();
        Ok(())
    }

    /// Decides on a stored record that the feed does not have as it is.
    fn replace(&mut self, name: &str, stored: &Stored, feed: Period, today: Date) {
        let content = &stored.content;
        if !stored.is_valid() {
            // An empty one is left from an import that was interrupted.
            let is_unused = content.text(timetable::STATUS) == Status::Expired.name() || content.0.is_empty();
            if is_unused && !stored.is_edited {
                self.retired.insert(name.to_owned());
            }
            return;
        }
        if content.first_day().is_some_and(|first| first > feed.last) && content.runs_from(today) {
            self.later += 1;
            return;
        }
        if content.runs_from(today) {
            self.replaced_end = self.replaced_end.max(content.period().map(|period| period.last));
        }
        let rest = content.ending_before(feed.first);
        if !rest.runs_from(today) {
            self.expired.insert(name.to_owned());
            return;
        }
        self.earlier += 1;
        self.earlier_end = self.earlier_end.max(rest.period().map(|period| period.last));
        if rest != *content {
            self.shortened.insert(name.to_owned(), rest);
        }
    }

    /// Gives each missing timetable the first name with its stem that is free, or whose record is no longer needed.
    fn add_timetables(&mut self, twins: &Twins, missing: &BTreeSet<&Content>, district: &District) {
        let mut numbers: BTreeMap<&str, u32> = BTreeMap::new();
        for timetable in twins.timetables.iter().filter(|timetable| missing.contains(&timetable.content)) {
            let number = numbers.entry(&timetable.stem).or_default();
            loop {
                *number += 1;
                let name = format!("{}-{number}", timetable.stem);
                if !district.has_record(&name) && !district.devices.contains_key(&name) {
                    self.new_timetables.insert(name, timetable.content.clone());
                    break;
                }
                let is_reusable = district.timetables.get(&name).is_some_and(|stored| !stored.is_edited);
                if is_reusable && (self.expired.remove(&name) || self.retired.remove(&name)) {
                    self.updated.insert(name, timetable.content.clone());
                    break;
                }
            }
        }
    }

    fn fit_into(&mut self, district: &District) -> Result<(), Refusal> {
        let most = district.twins_max;
        self.devices = district.devices.len() + self.new_stops.len();
        if self.devices > most && !self.new_stops.is_empty() {
            return Err(Refusal::OverCapacity { what: "devices", needed: self.devices, most });
        }
        self.records = district.records() + self.new_timetables.len() - self.retired.len();
        if self.new_timetables.is_empty() {
            return Ok(());
        }
        let expiring = self.expired.iter().filter(|name| !district.timetables[*name].is_edited);
        for name in expiring.take(self.records.saturating_sub(most)) {
            self.retired.insert(name.clone());
            self.records -= 1;
        }
        if self.records > most {
            return Err(Refusal::OverCapacity { what: "records", needed: self.records, most });
        }
        Ok(())
    }
}

impl District {
    pub(super) fn records(&self) -> usize {
        self.timetables.len() + self.other_records.len()
    }

    fn has_record(&self, name: &str) -> bool {
        self.timetables.contains_key(name) || self.other_records.contains(name)
    }
}

impl Stored {
    fn is_valid(&self) -> bool {
        self.content.text(timetable::STATUS) == Status::Valid.name()
    }
}
