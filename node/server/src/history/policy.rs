//! The policy for which devices keep hourly and daily summaries when their readings expire. It is stored as a document
//! in the meta group.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::message::DeviceMove;
use kvarter_actors::version::SUMMARIES_VERSION;
use kvarter_actors::{Attribute, Class, Kind, SUMMARY_POLICY, Summary, ValueType};
use kvarter_cluster::MetaView;
use kvarter_conventions::{InDistrict as _, district_of_short};
use prost::Message;

/// Which devices keep hourly and daily summaries after their readings expire. A new installation stores an empty
/// policy, which enables them. An upgraded one has no stored policy, and keeps no summaries until an admin enables
/// them.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct SummaryPolicy {
    #[prost(bool, tag = "1")]
    pub(crate) is_off: bool,
    /// The devices that an admin has selected to keep hourly and daily summaries, although their kind's data is about
    /// people and gets none by default. Sorted, and named as `{district}/{device}`.
    #[prost(string, repeated, tag = "2")]
    pub(crate) devices: Vec<String>,
    /// A counter that rises whenever a change of these settings requires deleting history summaries. Summaries are
    /// deleted only when the counter rises, so missing or damaged settings cannot cause their loss.
    #[prost(uint64, tag = "3")]
    pub(crate) revision: u64,
    /// The devices that an admin has excluded from summaries, sorted by name. They may be of any kind, since the kind
    /// of a retired device may be unknown.
    #[prost(string, repeated, tag = "4")]
    pub(crate) excluded: Vec<String>,
}

impl SummaryPolicy {
    pub(crate) fn of(meta: &MetaView) -> Self {
        let document = meta.documents.get(SUMMARY_POLICY).filter(|_| meta.version() >= SUMMARIES_VERSION);
        let decoded = document.and_then(|document| Self::decode(&**document).ok());
        decoded.unwrap_or(Self { is_off: true, ..Self::default() })
    }

    /// Whether this device keeps summaries, provided that summaries are not switched off.
    pub(super) fn includes(&self, kind: &Kind, device: &str) -> bool {
        let is_real_device = kind.class == Class::Device && district_of_short(device).counts_for_town();
        is_real_device && !self.excludes(device) && (!kind.is_about_people() || has(&self.devices, device))
    }

    pub(super) fn excludes(&self, device: &str) -> bool {
        has(&self.excluded, device)
    }

    /// Returns these settings with each moved device's new name added to the lists that contain its old name. The old
    /// name stays listed, since earlier history summaries are stored under it.
    pub(crate) fn after_moves(&self, moves: &[DeviceMove]) -> Self {
        let extended = |names: &[String]| {
            let added = moves.iter().filter(|it| has(names, &it.from)).map(|it| &it.to);
            Vec::from_iter(names.iter().chain(added).cloned().collect::<BTreeSet<_>>())
        };
        Self { devices: extended(&self.devices), excluded: extended(&self.excluded), ..*self }
    }

    /// Returns these settings with history summaries enabled for the devices in `add`, and disabled for those in
    /// `remove`, which wins if a device is in both. The flag in `add` says whether the device's kind has data about
    /// people, in which case the device must be listed explicitly.
    pub(crate) fn changed(&self, is_off: bool, add: &BTreeMap<String, bool>, remove: &BTreeSet<String>) -> Self {
        let selected = add.iter().filter(|(_, is_about_people)| **is_about_people).map(|(device, _)| device);
        let devices: BTreeSet<_> =
            self.devices.iter().chain(selected).filter(|it| !remove.contains(*it)).cloned().collect();
        let excluded: BTreeSet<_> =
            self.excluded.iter().filter(|it| !add.contains_key(*it)).chain(remove).cloned().collect();
        let deletes = is_off && !self.is_off || remove.iter().any(|device| !self.excludes(device));
        let revision = self.revision + u64::from(deletes);
        Self { is_off, devices: Vec::from_iter(devices), revision, excluded: Vec::from_iter(excluded) }
    }
}

fn has(sorted: &[String], device: &str) -> bool {
    sorted.binary_search_by(|known| known.as_str().cmp(device)).is_ok()
}

/// Whether `attribute` can have summaries: it must be a number that devices measure, and not personal. Directions are
/// excluded, since their means cannot be combined.
pub(super) fn is_measured(attribute: &Attribute) -> bool {
    let is_number = matches!(attribute.value_type, ValueType::Number | ValueType::Integer) && !attribute.time;
    let has_mean_or_use = !matches!(attribute.summary(), Summary::State | Summary::Balance | Summary::Direction);
    is_number && has_mean_or_use && !attribute.derived && !attribute.property && !attribute.is_personal()
}

#[cfg(test)]
mod tests {
    use kvarter_actors::Catalog;

    use super::*;

    #[test]
    fn a_meter_has_summaries_while_it_is_selected_and_only_a_removal_deletes_any() {
        let catalog = Catalog::built_in();
        let has = |policy: &SummaryPolicy, kind, device| policy.includes(catalog.kind(kind).unwrap(), device);
        let school = BTreeSet::from(["north/school".to_owned()]);
        let none = BTreeSet::new();
        let add = BTreeMap::from([("north/school".to_owned(), true)]);
        let selected = SummaryPolicy::default().changed(false, &add, &none);
        assert!(has(&selected, "electricity_meter", "north/school") && has(&selected, "luminaire", "north/lamp"));
        assert!(!has(&selected, "electricity_meter", "north/house") && !has(&selected, "luminaire", "drill-0/lamp"));

        let remove = |policy: &SummaryPolicy| policy.changed(false, &BTreeMap::new(), &school);
        let removed = remove(&selected);
        assert!(!has(&removed, "electricity_meter", "north/school") && !has(&removed, "luminaire", "north/school"));
        assert!(has(&removed.changed(false, &add, &none), "electricity_meter", "north/school"));
        let moves = [DeviceMove { from: "north/school".into(), to: "quay/school".into(), ..DeviceMove::default() }];
        assert!(has(&selected.after_moves(&moves), "electricity_meter", "quay/school"));
        assert!(removed.after_moves(&moves).excludes("quay/school"));
        let later = [&selected, &removed, &remove(&removed), &removed.changed(true, &BTreeMap::new(), &none)];
        assert_eq!(later.map(|policy| policy.revision), [0, 1, 1, 2]);
    }
}
