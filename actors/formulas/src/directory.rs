//! The devices that the results of one formula can depend on, by their ids, names and twins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fnv::FnvHashMap;
use kvarter_actors::formula::{DeviceSelection, Formula, InputSource, Term, TotalFunction};
use kvarter_actors::message::{self, DeviceLife};
use kvarter_actors::metering::UPSTREAM;
use kvarter_actors::{AttributeNumber, Catalog, Kind};

use crate::device::{Device, TwinAddress};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DeviceIndex(pub(crate) usize);

pub struct Directory {
    pub(crate) formula: Arc<Formula>,
    catalog: Arc<Catalog>,
    /// The attributes that the formula reads or writes, by kind.
    attributes: BTreeMap<String, BTreeSet<AttributeNumber>>,
    /// The selections in which it finds other devices.
    selections: BTreeSet<DeviceSelection>,
    /// The kinds through which the members of sums can be supplied.
    supply_kinds: BTreeSet<String>,
    named_ids: BTreeSet<u64>,
    devices: Vec<Device>,
    by_id: FnvHashMap<u64, DeviceIndex>,
    by_address: FnvHashMap<TwinAddress, DeviceIndex>,
}

impl Directory {
    /// An empty directory. Add the devices of [`Self::source_kinds`] and [`Self::named_ids`], and those whose results are
    /// wanted.
    pub fn new(formula: Arc<Formula>, catalog: Arc<Catalog>) -> Self {
        let results = formula.attributes().map(|attribute| attribute.number);
        let mut attributes = BTreeMap::from([(formula.document.kind.clone(), results.collect::<BTreeSet<_>>())]);
        let (mut selections, mut named_ids, mut summed) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
        formula.program.visit(&mut |term| match term {
            Term::Total(total) => {
                selections.insert(total.members.clone());
                summed.extend((total.function == TotalFunction::Sum).then(|| total.members.kind.clone()));
            }
            Term::Value(input) | Term::Use(input) => {
                let of_kind = attributes.entry(input.kind.clone()).or_default();
                of_kind.extend(input.formula.is_none().then_some(input.attribute.number));
                match input.source {
                    InputSource::Own => {}
                    InputSource::Named(id) => named_ids.extend([id]),
                    InputSource::Reference(_) => {
                        selections.insert(DeviceSelection { kind: input.kind.clone(), ..DeviceSelection::default() });
                    }
                }
            }
            Term::Window(..) => {}
        });
        let mut supply_kinds = BTreeSet::new();
        while let Some(kind) = summed.pop().and_then(|name| catalog.kind(&name)) {
            if supply_kinds.insert(kind.name.clone()) {
                let suppliers = kind.attribute_named(UPSTREAM).into_iter().flat_map(|it| &it.refers_to);
                summed.extend(suppliers.filter(|name| catalog.kind(name).is_some()).cloned());
            }
        }
        let (devices, by_id, by_address) = Default::default();
        Self { formula, catalog, attributes, selections, supply_kinds, named_ids, devices, by_id, by_address }
    }

    pub fn formula(&self) -> &Arc<Formula> {
        &self.formula
    }

    /// The kinds in which the formula finds devices by selections and references.
    pub fn source_kinds(&self) -> BTreeSet<String> {
        self.selections.iter().map(|selection| &selection.kind).chain(&self.supply_kinds).cloned().collect()
    }

    pub fn named_ids(&self) -> &BTreeSet<u64> {
        &self.named_ids
    }

    /// Adds or replaces the device of `twin`, unless it is new and cannot matter.
    pub fn add_twin(&mut self, shard: u32, twin: message::Twin) -> Option<DeviceIndex> {
        let kind = self.catalog.kind(&twin.kind)?;
        self.add(Device::of_twin(shard, twin, kind, |number| self.needs(kind, number)))
    }

    /// Adds a device without a twin, unless it is known.
    pub fn add_life(&mut self, life: DeviceLife) -> Option<DeviceIndex> {
        let kind = self.catalog.kind(&life.kind)?;
        let device = Device::of_life(life, kind, |number| self.needs(kind, number));
        self.with_id(device.life.id).or_else(|| self.add(device))
    }

    fn needs(&self, kind: &Kind, attribute: AttributeNumber) -> bool {
        self.attributes.get(&kind.name).is_some_and(|numbers| numbers.contains(&attribute))
    }

    fn add(&mut self, device: Device) -> Option<DeviceIndex> {
        let known = self.with_id(device.life.id);
        if known.is_none() && !self.may_matter(&device) {
            return None;
        }
        let index = known.unwrap_or_else(|| {
            self.devices.push(Device::default());
            DeviceIndex(self.devices.len() - 1)
        });
        self.leave_address(index);
        self.by_id.insert(device.life.id, index);
        self.by_address.extend(device.address.map(|address| (address, index)));
        self.devices[index.0] = device;
        Some(index)
    }

    fn may_matter(&self, device: &Device) -> bool {
        let DeviceLife { id, kind, labels, .. } = &device.life;
        let has_supply = device.references.contains_key(UPSTREAM) || labels.contains_key(UPSTREAM);
        let has_result = *kind == self.formula.document.kind && device.value(self.formula.attribute.number).is_some();
        is_subject(&self.formula, device)
            || has_result
            || self.named_ids.contains(id)
            || self.selections.iter().any(|selection| device.was_ever_in(selection))
            || has_supply && self.supply_kinds.contains(kind)
    }

    /// Whether all earlier results that depend on a device have changed since it was as `before`: a property, the first value
    /// of a reference or a label, and a correction of those count for the whole past.
    pub(crate) fn has_other_past(&self, before: Option<&Device>, index: DeviceIndex) -> bool {
        let now = self.device(index);
        let Some(before) = before else {
            // A known device has got the labels of a selection.
            return now.values.iter().any(|(_, sample)| sample.is_reading) && !now.life.label_history.is_empty();
        };
        let properties =
            |device: &Device| Vec::from_iter(device.values.iter().filter(|(_, it)| !it.is_reading).copied());
        let [(first_before, changes_before), (first, changes)] = [before, now].map(Device::first_membership);
        let is_by_reference =
            |term: &Term| term.input().is_some_and(|it| matches!(it.source, InputSource::Reference(_)));
        let has_new_label =
            now.life.labels.keys().any(|key| !before.life.labels.contains_key(key) && self.selects_by(key));
        properties(before) != properties(now)
            || has_new_label
            || before.references != now.references && self.formula.program.has(is_by_reference)
            || is_subject(&self.formula, before) != is_subject(&self.formula, now)
            || !self.selections.is_empty() && (changes < changes_before || first.keys().ne(first_before.keys()))
    }

    fn selects_by(&self, label: &str) -> bool {
        let is_by_label = |term: &Term| {
            matches!(term, Term::Total(total) if total.reference.as_deref() == Some(label)
                || total.members.labels.contains_key(label)
                || total.function == TotalFunction::Sum && label == UPSTREAM)
        };
        self.formula.program.has(is_by_label)
    }

    /// How old the readings of the devices in its selections, and of those that it names, may be when they arrive.
    pub fn source_delay_us(&self) -> i64 {
        let is_source = |device: &&Device| {
            self.named_ids.contains(&device.life.id) || self.selections.iter().any(|it| device.is_in(it, i64::MAX))
        };
        self.devices
            .iter()
            .filter(|device| device.delay_us > 0)
            .filter(is_source)
            .map(|it| it.delay_us)
            .max()
            .unwrap_or(0)
    }

    /// Whether a device of this kind can matter.
    pub(crate) fn needs_kind(&self, kind: &str) -> bool {
        self.attributes.contains_key(kind)
            || self.supply_kinds.contains(kind)
            || self.selections.iter().any(|selection| selection.kind == kind)
    }

    /// Whether the formula reads this attribute of `device`.
    pub(crate) fn reads(&self, device: &Device, attribute: AttributeNumber) -> bool {
        let is_result = attribute == self.formula.attribute.number
            || self.formula.missing.as_ref().is_some_and(|missing| missing.number == attribute);
        !is_result && self.attributes.get(&device.life.kind).is_some_and(|numbers| numbers.contains(&attribute))
    }

    /// The attributes that the formula reads or writes in any kind.
    pub(crate) fn attribute_numbers(&self) -> impl Iterator<Item = AttributeNumber> {
        self.attributes.values().flatten().copied()
    }

    pub(crate) fn leave_address(&mut self, index: DeviceIndex) {
        if let Some(address) = self.devices[index.0].address.take() {
            self.by_address.remove(&address);
        }
    }

    pub(crate) fn kind_of(&self, device: &Device) -> Option<&Kind> {
        self.catalog.kind(&device.life.kind).map(AsRef::as_ref)
    }

    pub fn device(&self, index: DeviceIndex) -> &Device {
        &self.devices[index.0]
    }

    pub(crate) fn device_mut(&mut self, index: DeviceIndex) -> &mut Device {
        &mut self.devices[index.0]
    }

    pub fn devices(&self) -> impl Iterator<Item = (DeviceIndex, &Device)> {
        self.devices.iter().enumerate().map(|(index, device)| (DeviceIndex(index), device))
    }

    /// The devices that get results, with the retired ones.
    pub fn subjects(&self) -> impl Iterator<Item = DeviceIndex> {
        self.devices().filter(|(_, device)| is_subject(&self.formula, device)).map(|(index, _)| index)
    }

    pub fn with_id(&self, id: u64) -> Option<DeviceIndex> {
        self.by_id.get(&id).copied()
    }

    pub(crate) fn at_address(&self, address: TwinAddress) -> Option<DeviceIndex> {
        self.by_address.get(&address).copied()
    }
}

/// Whether `formula` gives `device` results. A device has them for its whole past while it is selected.
pub(crate) fn is_subject(formula: &Formula, device: &Device) -> bool {
    formula.document.selects(device.life.id, &device.life.kind, device.name(), &device.life.labels)
}
