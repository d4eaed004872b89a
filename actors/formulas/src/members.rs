//! Finds the members of each total, and when they were members.
//! Sums follow [`metering`].

use std::collections::BTreeMap;
use std::ops::Range;

use fnv::FnvHashMap;
use kvarter_actors::formula::{Total, TotalFunction};
use kvarter_actors::{label_digest, metering};
use kvarter_control::resolve;
use kvarter_conventions::{InDistrict as _, district_of_short};

use crate::device::Device;
use crate::directory::{DeviceIndex, Directory};

pub(crate) struct Member {
    pub(crate) device: DeviceIndex,
    pub(crate) span: Range<i64>,
    pub(crate) sign: f64,
}

/// The device that a total belongs to. `None`: the total is the same for all devices.
pub(crate) type Owner = Option<DeviceIndex>;

/// Stands for each target of a reference whose totals are not computed. A sub-meter is subtracted all the same.
const OTHER_OWNER: Owner = Some(DeviceIndex(usize::MAX));

/// Follows references, which may have any of a device's names.
pub(crate) struct References<'a> {
    directory: &'a Directory,
    /// The devices that have had each name, in the order in which they got it.
    by_name: FnvHashMap<&'a str, Vec<(i64, DeviceIndex)>>,
    /// The next time at which one of the names that have been looked up means another device, or its device changes.
    reuse_us: i64,
    /// For each label that has been followed into the past: the names that the digests of its values stand for.
    by_digest: BTreeMap<String, FnvHashMap<u32, Vec<&'a str>>>,
}

impl<'a> References<'a> {
    pub(crate) fn new(directory: &'a Directory) -> Self {
        let mut by_name = FnvHashMap::<&str, Vec<_>>::default();
        for (index, device) in directory.devices() {
            for period in &device.life.names {
                by_name.entry(&period.name).or_default().push((period.since_us, index));
            }
        }
        by_name.values_mut().for_each(|bearers| bearers.sort_unstable());
        Self { directory, by_name, reuse_us: i64::MAX, by_digest: BTreeMap::new() }
    }

    /// The device that a name meant at a time. A name that is used again means the new device since its registration.
    fn bearer(&mut self, name: &str, time_us: i64) -> Option<DeviceIndex> {
        let ((_, first), later) = self.by_name.get(name)?.split_first()?;
        let mut bearer = *first;
        for (_, device) in later {
            match self.directory.device(*device).registered_us() {
                registered_us if registered_us <= time_us => bearer = *device,
                registered_us => self.reuse_us = self.reuse_us.min(registered_us),
            }
        }
        Some(bearer)
    }

    /// The device that `reference` of `device` named at a time. A label stands in for a property without a value.
    pub(crate) fn target(&mut self, device: &Device, reference: &str, time_us: i64) -> Option<DeviceIndex> {
        if let Some(name) = device.reference_at(reference, time_us) {
            return self.bearer(name, time_us);
        }
        let own_name = device.name_at(time_us);
        let Some(digests) = device.label_digests_at(reference, time_us) else {
            return self.bearer(&resolve(device.life.labels.get(reference)?, own_name), time_us);
        };
        let directory = self.directory;
        let names =
            self.by_digest.entry(reference.to_owned()).or_insert_with(|| digests_of_names(directory, reference));
        let is_named = |digest: u32, name: &str| {
            digest == label_digest(reference, name) || district_of_short(name) == district_of_short(own_name)
        };
        let name = digests.iter().find_map(|digest| names.get(digest)?.iter().find(|name| is_named(*digest, name)));
        let name = *name?;
        self.bearer(name, time_us)
    }

    /// The members of `total` by their owners.
    pub(crate) fn members(&mut self, total: &Total) -> BTreeMap<Owner, Vec<Member>> {
        let mut members = BTreeMap::<Owner, Vec<Member>>::new();
        for (index, device) in self.directory.devices().filter(|(_, device)| device.life.kind == total.members.kind) {
            let end_us = device.life.retired_us().unwrap_or(i64::MAX);
            let mut begin_us = i64::MIN;
            while begin_us < end_us {
                self.reuse_us = end_us;
                let supply =
                    if total.function == TotalFunction::Sum { self.supply(index, begin_us) } else { Vec::new() };
                let shares = self.shares(total, index, &supply, begin_us);
                let changes_us =
                    supply.iter().chain([&index]).flat_map(|it| self.directory.device(*it).change_times_us());
                let until_us = changes_us.filter(|time_us| *time_us > begin_us).fold(self.reuse_us, i64::min);
                for (owner, sign) in shares {
                    let of_owner = members.entry(owner).or_default();
                    match of_owner.last_mut() {
                        Some(last) if last.device == index && last.sign == sign && last.span.end == begin_us => {
                            last.span.end = until_us;
                        }
                        _ => of_owner.push(Member { device: index, span: begin_us..until_us, sign }),
                    }
                }
                begin_us = until_us;
            }
        }
        members
    }

    /// The totals in which a device counts at a time, each with its sign.
    fn shares(
        &mut self,
        total: &Total,
        device: DeviceIndex,
        supply: &[DeviceIndex],
        time_us: i64,
    ) -> Vec<(Owner, f64)> {
        let Some(own) = self.owner(total, device, time_us) else { return Vec::new() };
        // A total of one district follows no supply through others, since neither its readers nor those who may change its
        // members need rights there.
        let directory = self.directory;
        let district = |device: DeviceIndex| district_of_short(directory.device(device).name_at(time_us));
        let mut suppliers =
            supply.iter().take_while(|supplier| !total.is_local || district(**supplier) == district(device));
        metering::shares(own, suppliers.find_map(|supplier| self.owner(total, *supplier, time_us)))
    }

    /// `None`: the device is no member at that time.
    fn owner(&mut self, total: &Total, index: DeviceIndex, time_us: i64) -> Option<Owner> {
        let device = self.directory.device(index);
        let name = device.name_at(time_us);
        if !device.is_in(&total.members, time_us) || device.life.retired_us().is_some_and(|it| it <= time_us) {
            return None;
        }
        let Some(reference) = &total.reference else {
            return (name.counts_for_town() || !total.members.district.is_empty()).then_some(None);
        };
        let target = self.target(device, reference, time_us);
        // A merge of districts may move a meter a moment before its building.
        let moves_us = target.into_iter().flat_map(|owner| self.directory.device(owner).change_times_us());
        self.reuse_us = moves_us.filter(|moved_us| *moved_us > time_us).fold(self.reuse_us, i64::min);
        let target = target.filter(|owner| {
            district_of_short(self.directory.device(*owner).name_at(time_us)) == district_of_short(name)
                || !total.is_local && name.counts_for_town()
        });
        target.map(Some).or_else(|| device.has_target(reference, time_us).then_some(OTHER_OWNER))
    }

    fn supply(&mut self, device: DeviceIndex, time_us: i64) -> Vec<DeviceIndex> {
        metering::supply_chain(device, |last| self.target(self.directory.device(last), metering::UPSTREAM, time_us))
    }
}

/// The digests that the label `key` has if it names a device, with or without its district.
fn digests_of_names<'a>(directory: &'a Directory, key: &str) -> FnvHashMap<u32, Vec<&'a str>> {
    let mut names = FnvHashMap::<u32, Vec<&str>>::default();
    for period in directory.devices().flat_map(|(_, device)| &device.life.names) {
        let (_, within_district) = period.name.split_once('/').unwrap_or_default();
        for spelling in [period.name.as_str(), within_district] {
            names.entry(label_digest(key, spelling)).or_default().push(&period.name);
        }
    }
    names
}
