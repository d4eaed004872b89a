//! Finds the devices that an alarm, an incident or a work order is about, and matches them with selections.
//!
//! A record gives an [`Origin`]: the names of its devices, and what it says about them. The caller reads those twins, and
//! gets a [`Concern`]. So routing uses the present kind, district and labels of each device. What cannot be found out
//! counts as a possible match, since a needless message is better than a missing one.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Device, Twin};
use kvarter_control::{Kind as _, resolve};
use kvarter_conventions::{DeviceName, district_of, district_of_short, last_part};
use kvarter_model::{LABELS_MAX, system};

use super::{Roster, Selection};
use crate::Record;
use crate::kinds::{self, alarm, incident, work_order};
use crate::rows::alarm::Members;
use crate::rows::incident::Districts;

/// The labels in which an alarm has what its devices have in common.
const KIND_LABEL: &str = "about_kind";
const DISTRICT_LABEL: &str = "about_district";
const LABEL_PREFIX: &str = "of_";

/// The rule of the alarm that stands for the alarms which wait because of a limit.
const OVERFLOW: &str = "overflow";

/// The rules of alarms about the cluster, its edge and its deliveries. A kind of device may have a rule of the same name,
/// such as `overflow`, so the alarm's source counts too.
const CLUSTER_RULES: [&str; 21] = [
    "backup",
    "backup_damaged",
    "backup_unverified",
    "cluster",
    "conditions_omitted",
    "link_broken",
    "node_gone",
    OVERFLOW,
    "part_certificate",
    "part_down",
    "part_failing",
    "portal_store",
    "publisher_gap",
    "records_nearly_full",
    "replica_lags",
    "restore_waits",
    "schedule_problem",
    "shard_unchecked",
    "undelivered",
    "unknown_selection",
    "unserved",
];

/// The rules of alarms about the portal's limits, which have no twin as their source.
const PORTAL_RULES: [&str; 3] = ["ideas_nearly_full", "moderation_nearly_full", "reports_nearly_full"];

/// Whether a selection matches a device. The weakest answer comes first, so the minimum combines several criteria.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Match {
    No,
    Perhaps,
    Yes,
}

/// One device, or several that selections cannot tell apart. `None` means unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Subject {
    kind: Option<String>,
    district: Option<String>,
    labels: BTreeMap<String, String>,
    /// If false, the device may have further labels.
    has_all_labels: bool,
}

/// The devices that an alarm or a work order is about.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Concern {
    /// The alarm is about the cluster itself, so selections do not apply.
    pub(super) is_about_cluster: bool,
    pub(super) subjects: BTreeSet<Subject>,
}

/// What a record says about its devices.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    names: BTreeSet<DeviceName>,
    /// What all its devices have in common. It stands in for them if their twins cannot be read.
    common: Subject,
    /// What it is about besides the named twins.
    unnamed: Concern,
    /// It is an incident that alarms have joined.
    has_alarms: bool,
}

impl Subject {
    /// Stands for a cause that is no device, which only the rest and the system `other` take.
    pub(super) fn nothing() -> Self {
        Self::known("", "", BTreeMap::new())
    }

    fn known(kind: &str, district: &str, labels: BTreeMap<String, String>) -> Self {
        Self { kind: Some(kind.to_owned()), district: Some(district.to_owned()), labels, has_all_labels: true }
    }

    fn of(device: &Device) -> Self {
        Self::known(&device.kind, district_of(&device.name).unwrap_or_default(), device.labels.clone())
    }

    /// Returns this subject with everything that is unknown taken as absent.
    fn settled(&self) -> Self {
        let kind = self.kind.as_deref().unwrap_or_default();
        Self::known(kind, self.district.as_deref().unwrap_or_default(), self.labels.clone())
    }

    fn system<'a>(&self, declared: &'a BTreeMap<String, String>) -> Option<&'a str> {
        let kind = self.kind.as_deref()?;
        Some(system::of(kind, declared.get(kind).map_or("", String::as_str)))
    }

    /// `declared` has the field `system` of the kinds that set it.
    pub(super) fn matches(&self, selection: &Selection, declared: &BTreeMap<String, String>) -> Match {
        if selection.is_empty() {
            return Match::Yes;
        }
        let mut found = among(self.system(declared), &selection.systems)
            .min(among(self.kind.as_deref(), &selection.kinds))
            .min(among(self.district.as_deref(), &selection.districts));
        for (key, value) in &selection.labels {
            found = found.min(match self.labels.get(key) {
                Some(own) if own == value => Match::Yes,
                None if !self.has_all_labels => Match::Perhaps,
                _ => Match::No,
            });
        }
        found
    }
}

fn among(own: Option<&str>, selected: &[String]) -> Match {
    match own {
        _ if selected.is_empty() => Match::Yes,
        Some(own) if selected.iter().any(|name| name == own) => Match::Yes,
        Some(_) => Match::No,
        None => Match::Perhaps,
    }
}

impl Concern {
    /// For a hypothetical alarm or work order about `twin`.
    pub fn of_twin(twin: &Twin) -> Self {
        Self { is_about_cluster: false, subjects: twin.device.iter().map(Subject::of).collect() }
    }

    /// Adds a member of an incident.
    pub fn include(&mut self, member: &Self) {
        self.is_about_cluster |= member.is_about_cluster;
        self.subjects.extend(member.subjects.iter().cloned());
    }

    /// The city systems of its devices, sorted.
    pub fn systems(&self, roster: &Roster) -> Vec<String> {
        let systems = self.subjects.iter().filter_map(|subject| subject.system(&roster.kind_systems));
        let systems: BTreeSet<&str> = systems.collect();
        systems.into_iter().map(str::to_owned).collect()
    }
}

impl Origin {
    pub fn of_alarm(twin: &Twin) -> Self {
        let record = Record::<kinds::Alarm>::of(twin);
        let rule = record.text(alarm::RULE);
        let kind = record.label(KIND_LABEL);
        let mut origin = Self::default();
        let is_of_cluster =
            CLUSTER_RULES.contains(&rule) && ["", kinds::Receiver::NAME, kinds::Part::NAME].contains(&kind);
        if is_of_cluster && !is_overflow_of_devices(&record) {
            origin.unnamed.is_about_cluster = true;
            return origin;
        }
        if PORTAL_RULES.contains(&rule) && kind.is_empty() {
            let district = record.text(alarm::ALERT_SOURCE);
            origin.unnamed.subjects.insert(Subject::known(kinds::Reports::NAME, district, BTreeMap::new()));
            return origin;
        }
        let members: Vec<String> = record.rows::<Members>(None).into_iter().map(|row| row.member).collect();
        let names = members.iter().map(String::as_str).chain([record.text(alarm::ALERT_SOURCE)]);
        origin.names = names.filter_map(|name| DeviceName::from_short(name).ok()).collect();
        origin.common = common_of(&record, members.is_empty());
        let count = usize::try_from(record.whole(alarm::MEMBER_COUNT).unwrap_or(0)).unwrap_or(0);
        if count > members.len() {
            origin.unnamed.subjects = unnamed_members(record.text(alarm::MEMBER_KINDS), &origin.common);
        }
        origin
    }

    /// An order without a device belongs to the service that has opened it, and has its own district and labels.
    pub fn of_work_order(twin: &Twin) -> Self {
        let record = Record::<kinds::WorkOrder>::of(twin);
        let name = record.name();
        let kind = if record.is_by_service(work_order::DESCRIPTION) {
            last_part(record.holder(work_order::DESCRIPTION))
        } else {
            kinds::WorkOrder::NAME
        };
        let labels = twin.device.as_ref().map(|device| device.labels.clone()).unwrap_or_default();
        let mut origin = Self { common: Subject::known(kind, district_of_short(&name), labels), ..Self::default() };
        let device = record.text(work_order::DEVICE);
        if !device.is_empty() {
            origin.names.extend(DeviceName::from_short(&resolve(device, &name)).ok());
        }
        origin
    }

    /// The result lacks the devices of the incident's alarms, which the caller adds with [`Concern::include`].
    pub fn of_incident(twin: &Twin) -> Self {
        let record = Record::<kinds::Incident>::of(twin);
        let mut origin = Self { has_alarms: record.whole(incident::ALARMS).unwrap_or(0) > 0, ..Self::default() };
        let has_reports = record.whole(incident::REPORTS).unwrap_or(0) > 0;
        if has_reports || !origin.has_alarms {
            let kind = if has_reports { kinds::Report::NAME } else { kinds::Incident::NAME };
            for row in record.rows::<Districts>(None) {
                origin.unnamed.subjects.insert(Subject::known(kind, last_part(&row.district), BTreeMap::new()));
            }
        }
        origin
    }

    /// The twins that [`Self::concern`] needs.
    pub fn names(&self) -> &BTreeSet<DeviceName> {
        &self.names
    }

    /// Whether it is an incident that alarms have joined.
    pub fn has_alarms(&self) -> bool {
        self.has_alarms
    }

    /// `twins` has those of its names that exist, also if they have been renamed or moved since.
    pub fn concern(&self, twins: &BTreeMap<DeviceName, Twin>) -> Concern {
        let mut concern = self.unnamed.clone();
        let devices = self.names.iter().filter_map(|name| twins.get(name)?.device.as_ref());
        concern.subjects.extend(devices.map(Subject::of));
        // A connector belongs to the people whose devices it serves.
        let is_device = |subject: &Subject| subject.kind.as_deref() != Some(kinds::Connector::NAME);
        if concern.subjects.iter().any(is_device) {
            concern.subjects.retain(is_device);
        }
        if concern.subjects.is_empty() && self.common != Subject::default() {
            concern.subjects.insert(self.common.settled());
        }
        concern
    }

    /// What has to be assumed while its twins cannot be read.
    pub fn assumed_concern(&self) -> Concern {
        let mut concern = self.concern(&BTreeMap::new());
        if !self.names.is_empty() {
            concern.subjects.clone_from(&self.unnamed.subjects);
            concern.subjects.insert(self.common.clone());
        }
        concern
    }
}

/// Whether this is the cluster's alarm `overflow`, and it knows the devices of all the alarms that wait. It then belongs to
/// the owners of those devices.
fn is_overflow_of_devices(record: &Record<'_, kinds::Alarm>) -> bool {
    if record.text(alarm::RULE) != OVERFLOW {
        return false;
    }
    // Its source is the severity and the rule of the alarms that wait, such as `high dark`. Only a device's own rule
    // `overflow` can wait.
    let rule = record.text(alarm::ALERT_SOURCE).rsplit(' ').next().unwrap_or_default();
    let are_about_cluster = rule != OVERFLOW && CLUSTER_RULES.contains(&rule);
    let members = record.rows::<Members>(None);
    let count = usize::try_from(record.whole(alarm::MEMBER_COUNT).unwrap_or(0)).unwrap_or(0);
    let are_known = if count > members.len() {
        !record.text(alarm::MEMBER_KINDS).is_empty()
    } else {
        !members.is_empty() && members.iter().all(|row| DeviceName::from_short(&row.member).is_ok())
    };
    are_known && !are_about_cluster
}

fn common_of(record: &Record<'_, kinds::Alarm>, is_single: bool) -> Subject {
    let Some(device) = &record.device else { return Subject::default() };
    let mut labels = BTreeMap::new();
    for (key, value) in &device.labels {
        if let Some(key) = key.strip_prefix(LABEL_PREFIX) {
            labels.insert(key.to_owned(), value.clone());
        }
    }
    let kind = device.labels.get(KIND_LABEL).cloned();
    // The labels of an old alarm may have been cut off at `LABELS_MAX`.
    let has_all_labels = is_single && kind.is_some() && device.labels.len() != LABELS_MAX;
    Subject { kind, district: device.labels.get(DISTRICT_LABEL).cloned(), labels, has_all_labels }
}

/// `member_kinds` is the alarm's attribute of that name, which is empty if the cluster could not store it.
fn unnamed_members(member_kinds: &str, common: &Subject) -> BTreeSet<Subject> {
    let mut subjects = BTreeSet::new();
    for (district, kind) in member_kinds.split_whitespace().filter_map(|entry| entry.split_once('/')) {
        subjects.insert(Subject { has_all_labels: false, ..Subject::known(kind, district, common.labels.clone()) });
    }
    if subjects.is_empty() {
        subjects.insert(common.clone());
    }
    subjects
}
