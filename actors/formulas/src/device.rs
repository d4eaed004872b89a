//! What formulas need to know about a device: where it has belonged, and the last values of their inputs.

use std::collections::BTreeMap;

use kvarter_actors::formula::{DeviceSelection, Input, value_code};
use kvarter_actors::message::{self, DeviceLife};
use kvarter_actors::{Attribute, AttributeNumber, Kind, ValueRef, label_digest};
use kvarter_control::resolve;
use kvarter_conventions::time::{SECOND_US, to_micros};
use kvarter_conventions::{NOT_PERSONAL_LABEL, district_of_short};

use crate::sample::{ResultQuality, Sample};

/// The qualities of [`message::ReportedAttribute`] that say nothing against the value itself.
const GOOD_OR_STALE: [u32; 2] = [1, 4];
/// A device of which nothing is expected may still be a daily one with a slow clock.
const AWAITED_DEFAULT: std::time::Duration = std::time::Duration::from_hours(30);

/// Where a registered device has its twin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct TwinAddress {
    pub shard: u32,
    pub number: u32,
}

#[derive(Clone, Debug, Default)]
pub struct Device {
    pub life: DeviceLife,
    /// `None` for a device that is retired or on its way to another shard.
    pub address: Option<TwinAddress>,
    /// The full names that its reference properties have now.
    pub(crate) references: BTreeMap<String, String>,
    /// The last readings, and the properties, which hold since the beginning of time.
    pub(crate) values: Vec<(AttributeNumber, Sample)>,
    pub(crate) is_personal: bool,
    /// How long after its last reading the next is overdue.
    pub(crate) awaited_for_us: i64,
    /// How old its readings may be when they arrive.
    pub(crate) delay_us: i64,
}

impl Device {
    /// Keeps the values of the attributes that `is_needed` selects.
    pub(crate) fn of_twin(
        shard: u32,
        twin: message::Twin,
        kind: &Kind,
        is_needed: impl Fn(AttributeNumber) -> bool,
    ) -> Self {
        let mut device = Self::without_values(DeviceLife::of_twin(&twin), kind);
        for attribute in &kind.attributes {
            let number = attribute.number.to_message();
            let reported = twin.reported.iter().find(|reported| reported.attribute == number);
            let stated = twin.desired.iter().find(|desired| desired.attribute == number && attribute.property);
            let value = stated.map(|it| &it.value).or(reported.map(|it| &it.value));
            let value = value.and_then(|value| ValueRef::from_message(value.as_ref()?));
            if let Some(ValueRef::Text(target)) = value.filter(|_| attribute.property && attribute.is_reference()) {
                device.references.insert(attribute.name.clone(), resolve(target, &twin.name));
            }
            let value = value.and_then(value_code).or_else(|| default_of(attribute, kind));
            let Some(value) = value.filter(|_| is_needed(attribute.number)) else { continue };
            let sample = match reported.filter(|_| !attribute.property) {
                Some(reported) => {
                    let is_good = GOOD_OR_STALE.contains(&reported.quality) && reported.doubt == 0;
                    let quality = if is_good { ResultQuality::Good } else { ResultQuality::Uncertain };
                    Sample::reading(reported.observed_us, value, quality)
                }
                None => property(value),
            };
            device.values.push((attribute.number, sample));
        }
        if let Some(reporting) = twin.reporting {
            device.awaited_for_us = i64::from(reporting.silent_after_s) * SECOND_US;
            device.delay_us = i64::from(reporting.delay_allowance_s) * SECOND_US;
        }
        device.life.label_history = twin.label_history;
        device.life.stale_after_s = twin.stale_after_s;
        Self { address: Some(TwinAddress { shard, number: twin.device }), ..device }
    }

    /// Keeps the properties that `is_needed` selects.
    pub(crate) fn of_life(life: DeviceLife, kind: &Kind, is_needed: impl Fn(AttributeNumber) -> bool) -> Self {
        let last = |attribute: &Attribute| {
            let stated = life.properties.get(&attribute.number.to_message()).copied();
            Some((attribute.number, property(stated.or_else(|| default_of(attribute, kind))?)))
        };
        let values = kind.attributes.iter().filter(|it| is_needed(it.number)).filter_map(last).collect();
        Self { values, ..Self::without_values(life, kind) }
    }

    fn without_values(life: DeviceLife, kind: &Kind) -> Self {
        let is_personal = kind.is_personal_device(&life.labels);
        Self { life, is_personal, awaited_for_us: to_micros(AWAITED_DEFAULT), ..Self::default() }
    }

    pub fn name(&self) -> &str {
        self.life.last_name()
    }

    /// The last reading of an attribute, or the value of a property.
    pub fn value(&self, attribute: AttributeNumber) -> Option<Sample> {
        self.values.iter().find(|(number, _)| *number == attribute).map(|(_, sample)| *sample)
    }

    pub(crate) fn set_value(&mut self, attribute: AttributeNumber, sample: Option<Sample>) {
        self.values.retain(|(number, _)| *number != attribute);
        self.values.extend(sample.map(|sample| (attribute, sample)));
    }

    /// How long a reading holds if no other follows it, as in history. `None`: without end.
    pub(crate) fn holds_for_us(&self, input: &Input) -> Option<i64> {
        let own_s = self.life.stale_after_s.get(&input.attribute.name);
        own_s.map(|seconds| i64::from(*seconds) * SECOND_US).or_else(|| input.attribute.stale_after_us())
    }

    /// When the reading after the last one of a counter is overdue.
    pub(crate) fn overdue_us(&self, counter: &Input) -> Option<i64> {
        Some(self.value(counter.attribute.number)?.time_us.saturating_add(self.awaited_for_us))
    }

    pub(crate) fn registered_us(&self) -> i64 {
        self.life.names.first().map_or(i64::MIN, |first| first.since_us)
    }

    /// The times at which its name, its labels or its references have changed.
    pub(crate) fn change_times_us(&self) -> impl Iterator<Item = i64> {
        let ends_us = self.life.names.iter().map(|period| period.until_us).filter(|until_us| *until_us != 0);
        ends_us.chain(self.life.label_history.iter().map(|earlier| earlier.time_us))
    }

    /// The device's name at a time. Times before its registration get its first name.
    pub(crate) fn name_at(&self, time_us: i64) -> &str {
        let period = self.life.names.iter().find(|period| period.until_us > time_us);
        period.map_or(self.name(), |period| &period.name)
    }

    /// The digests among which its label `key` was at a time, or `None` if the present label counts. Before the label was
    /// first set, its first value counts.
    pub(crate) fn label_digests_at(&self, key: &str, time_us: i64) -> Option<&[u32]> {
        let history = &self.life.label_history;
        let (before, later) = history.split_at(history.partition_point(|earlier| earlier.time_us <= time_us));
        let then = later.first()?;
        let has_key = |earlier: &&message::EarlierLabels| earlier.key_digests.contains(&label_digest(key, ""));
        if !has_key(&then) && before.iter().any(|earlier| has_key(&earlier)) {
            return Some(&[]);
        }
        later.iter().find(has_key).map(|earlier| &earlier.digests[..])
    }

    /// The first target of each reference, which counts for all earlier times, and the number of recorded changes.
    pub(crate) fn first_membership(&self) -> (BTreeMap<String, String>, usize) {
        let mut targets = self.references.clone();
        targets.extend(self.life.label_history.iter().rev().flat_map(|earlier| earlier.references.clone()));
        let history = self.life.label_history.iter();
        (targets, history.filter(|it| !it.references.is_empty() || !it.key_digests.is_empty()).count())
    }

    /// The full name that the property `reference` had at a time. Before it was first set, that is its first value.
    pub(crate) fn reference_at(&self, reference: &str, time_us: i64) -> Option<&str> {
        let mut later = self.life.label_history.iter().filter(|earlier| earlier.time_us > time_us);
        let target = later.find_map(|earlier| earlier.references.get(reference)).or(self.references.get(reference));
        target.map(String::as_str).filter(|target| !target.is_empty())
    }

    /// Whether the property or the label `reference` had a value at a time.
    pub(crate) fn has_target(&self, reference: &str, time_us: i64) -> bool {
        let digests = self.label_digests_at(reference, time_us);
        self.reference_at(reference, time_us).is_some()
            || digests.map_or_else(|| self.life.labels.contains_key(reference), |digests| !digests.is_empty())
    }

    pub(crate) fn is_in(&self, selection: &DeviceSelection, time_us: i64) -> bool {
        let has_label = |(key, value): (&String, &String)| {
            let has_it_now = self.life.labels.get(key) == Some(value);
            let digests = self.label_digests_at(key, time_us);
            // The past of a device is personal again once its declaration is withdrawn.
            (has_it_now || key != NOT_PERSONAL_LABEL)
                && digests.map_or(has_it_now, |digests| digests.contains(&label_digest(key, value)))
        };
        self.life.kind == selection.kind
            && (selection.district.is_empty() || selection.district == district_of_short(self.name_at(time_us)))
            && selection.labels.iter().all(has_label)
    }

    pub(crate) fn was_ever_in(&self, selection: &DeviceSelection) -> bool {
        self.change_times_us().chain([i64::MIN]).any(|time_us| self.is_in(selection, time_us))
    }
}

/// The value that a property has unless one is stated.
fn default_of(attribute: &Attribute, kind: &Kind) -> Option<f64> {
    value_code(kind.safe_state.get(&attribute.name).filter(|_| attribute.property)?.as_ref())
}

/// A property holds since the beginning of time.
fn property(value: f64) -> Sample {
    Sample { time_us: i64::MIN, value, ..Sample::default() }
}
