//! Stores the newest results of formulas in twins, and records the references and properties that their past needs.

use std::collections::BTreeMap;

use kvarter_control::resolve;

use crate::formula::value_code;
use crate::message::{self, Failure, FailureReason, shard_reply::Reply};
use crate::metering::{BUILDING, UPSTREAM};
use crate::twins::decide::Decider;
use crate::twins::reading::ReadingMark;
use crate::twins::state::desired_values::{DesiredValue, Place};
use crate::version::FORMULAS_VERSION;
use crate::{Attribute, AttributeNumber, Class, DeviceNumber, Kind, TwinRef, ValueType};

impl Decider<'_> {
    /// Skips devices that are gone, and attributes that no formula has any more.
    pub(super) fn store_results(&mut self, request: &message::StoreResults) -> Result<Reply, Failure> {
        if self.catalog.documents_version() < request.documents_version {
            return Err(Failure::new(FailureReason::NotLeader, "the shard's leader does not know the formula yet"));
        }
        let empty = message::Readings::default();
        let results = request.readings.as_ref().unwrap_or(&empty);
        let mut stored = message::Readings { base_us: results.base_us, ..Default::default() };
        stored.reserve(results.len());
        let mut marks = Vec::with_capacity(results.len());
        for (result, is_uncertain) in results.iter().zip(&request.is_uncertain) {
            let Some((twin, kind)) = self.device_with_kind(result.device) else { continue };
            let Some(number) = AttributeNumber::from_message(result.attribute) else { continue };
            let is_computed = kind.attribute(number).map(Attribute::is_computed);
            let shown = twin.reported_attribute(number);
            let mark = ReadingMark::new(true, false);
            match (result.value, shown) {
                (Some(value), _) if is_computed == Some(true) => {
                    let essence = (result.observed_us, value, *is_uncertain);
                    if shown.is_some_and(|it| (it.observed_us, it.value.as_ref(), it.is_uncertain()) == essence) {
                        continue;
                    }
                    let is_newer = shown.is_none_or(|shown| shown.observed_us < result.observed_us);
                    let mark = if is_newer { mark } else { mark.restored() };
                    stored.push(result.device, number, result.observed_us, value);
                    marks.push(if *is_uncertain { mark.withdrawn() } else { mark }.0);
                }
                (None, Some(shown)) if is_computed != Some(false) => {
                    stored.push_without_value(result.device, number, shown.observed_us);
                    marks.push(mark.restored().0);
                }
                _ => {}
            }
        }
        self.append_readings(stored, marks);
        if !request.kept.is_empty() {
            let kept = message::EarlierReadingsImported { readings: request.kept.clone(), ..Default::default() };
            self.push(message::fact::Fact::EarlierReadingsImported(kept));
        }
        for changed in &request.changes {
            let mut changed = changed.clone();
            changed.devices.retain(|device| self.scratch.device(DeviceNumber(*device)).is_some());
            self.announce(changed);
        }
        Ok(Reply::Done(message::Done::default()))
    }

    /// The targets that the reference properties of a device lose if these values are `set` and `ended`.
    pub(super) fn replaced_references(
        &self,
        device: DeviceNumber,
        former_name: Option<&str>,
        set: &[&DesiredValue],
        ended: &[&Place],
    ) -> BTreeMap<String, String> {
        let changed =
            set.iter().filter(|desired| desired.is_property).map(|desired| (desired.attribute, desired.value.text()));
        let changed =
            changed.chain(ended.iter().filter(|place| place.is_default()).map(|place| (place.attribute, None)));
        let replaced = |(number, written): (AttributeNumber, Option<&str>)| {
            let (twin, kind) = self.device_with_kind(device).filter(|(_, kind)| kind.class == Class::Device)?;
            let reference = kind.attribute(number).filter(|it| it.property && it.is_reference())?;
            if twin.named_us() == self.now.0 && former_name.is_none() {
                // A property has taken the place of a label in the device's registration.
                return None;
            }
            let before = twin.stated_or_label(Some(reference), &reference.name);
            let before = before.map(|it| self.scratch.present_name(resolve(it, former_name.unwrap_or(twin.name()))));
            let after = written.map(|written| self.scratch.present_name(resolve(written, twin.name())));
            replaced_target(twin, &reference.name, before, after.as_deref())
        };
        if self.catalog.knows(FORMULAS_VERSION) { changed.filter_map(replaced).collect() } else { BTreeMap::new() }
    }

    /// The targets that a device loses with its labels, where those stand in for the references of meters. Comparisons need
    /// them, since they cannot read the hashes of earlier labels.
    pub(super) fn replaced_label_references(&self, described: &message::DeviceRegistered) -> BTreeMap<String, String> {
        let replaced = |key: &str| {
            let (twin, kind) = self.device_with_kind(DeviceNumber(described.device))?;
            let has_property = kind.attribute_named(key).is_some_and(|attribute| twin.value(attribute).is_some());
            let [before, after] = [twin.labels(), &described.labels]
                .map(|labels| labels.get(key).map(|written| self.scratch.present_name(resolve(written, twin.name()))));
            if has_property { None } else { replaced_target(twin, key, before, after.as_deref()) }
        };
        [BUILDING, UPSTREAM].into_iter().filter_map(replaced).collect()
    }

    /// Makes the present references and labels of a device count for its whole past, unless they do already.
    pub(super) fn correct_past(&mut self, device: DeviceNumber) -> Option<message::LogPosition> {
        let mut earlier = self.scratch.device(device)?.twin.identity.earlier_labels().iter();
        let has_past = earlier.any(|earlier| !earlier.references.is_empty() || !earlier.key_digests.is_empty());
        let changed = message::DesiredChanged { device: device.0, corrects_past: true, ..Default::default() };
        has_past.then(|| self.push(message::fact::Fact::DesiredChanged(changed)))
    }

    /// The properties of a device that is being retired, with which formulas go on computing its past.
    pub(super) fn last_properties(&self, device: DeviceNumber) -> BTreeMap<u32, f64> {
        let Some((twin, kind)) = self.retiring_device(device) else { return BTreeMap::new() };
        let is_kept = |it: &&Attribute| it.property && it.value_type != ValueType::Text && !it.is_personal();
        let code = |it: &Attribute| Some((it.number.to_message(), value_code(twin.value(it)?.as_ref())?));
        kind.attributes.iter().filter(is_kept).filter_map(code).collect()
    }

    /// `None` for other twins than devices, and while the cluster keeps no past for formulas.
    fn retiring_device(&self, device: DeviceNumber) -> Option<(TwinRef<'_>, &Kind)> {
        let (twin, kind) = self.device_with_kind(device)?;
        (kind.class == Class::Device && self.catalog.knows(FORMULAS_VERSION)).then_some((twin, kind))
    }

    /// The targets of the references of a device that is being retired.
    pub(super) fn last_references(&self, device: DeviceNumber) -> BTreeMap<String, String> {
        let Some((twin, kind)) = self.retiring_device(device) else { return BTreeMap::new() };
        let properties = twin.references(kind).filter(|(reference, _)| reference.property);
        let of_meters =
            [BUILDING, UPSTREAM].into_iter().filter_map(|key| Some((key.to_owned(), twin.target(kind, key)?)));
        of_meters.chain(properties.map(|(reference, target)| (reference.name.clone(), target))).collect()
    }
}

/// The entry for the history of `twin` if its reference `name` changes from `before` to `after`. A first target replaces
/// nothing, since it counts for the whole past.
fn replaced_target(
    twin: TwinRef<'_>,
    name: &str,
    before: Option<String>,
    after: Option<&str>,
) -> Option<(String, String)> {
    let has_had_one = twin.twin.identity.earlier_labels().iter().any(|it| it.references.contains_key(name));
    (before.as_deref() != after && (before.is_some() || has_had_one))
        .then(|| (name.to_owned(), before.unwrap_or_default()))
}
