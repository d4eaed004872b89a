//! Twins from the API, in the form in which the guards of services inspect them.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::{self, Device, Priority, Twin};
use kvarter_control::{Desired, Identity, Quality, Reported, Role, Time, TwinId, Twins, ValueRef};
use kvarter_conventions::{district_of_short, short};

use crate::catalog::{Kinds, role};
use crate::conversion::microseconds;
use crate::conversion::value::{borrowed, point_from_public};

/// A live reading may be this much older than its device, because of a wrong clock or a gateway's buffer.
const LIVE_DELAY_MAX: Duration = Duration::from_mins(30);

pub struct Snapshot<'a> {
    pub(super) kinds: &'a Kinds,
    entries: Vec<Entry>,
    ids: BTreeMap<String, TwinId>,
}

struct Entry {
    /// `{district}/{device}`
    name: String,
    device: Device,
    twin: Twin,
}

impl<'a> Snapshot<'a> {
    pub fn new(kinds: &'a Kinds, twins: Vec<Twin>) -> Self {
        let entry = |mut twin: Twin| {
            let device = twin.device.take().unwrap_or_default();
            Entry { name: short(&device.name), device, twin }
        };
        let entries: Vec<Entry> = twins.into_iter().map(entry).collect();
        let mut ids = BTreeMap::new();
        for (entry, id) in entries.iter().zip(0..) {
            ids.insert(entry.name.clone(), TwinId(id));
            // References keep the name that a twin had before it was renamed within its district.
            let former_names = entry.twin.former_names.iter().map(|former| short(&former.name));
            for name in former_names.filter(|name| district_of_short(name) == district_of_short(&entry.name)) {
                ids.entry(name).or_insert(TwinId(id));
            }
        }
        Self { kinds, entries, ids }
    }

    /// The time of the newest measurement of these kinds, if they are replayed. A replay is recognised by a measurement
    /// that is older than its device; an old measurement alone may also mean that all devices are silent.
    pub(super) fn replay_time(&self, kinds: &[String]) -> Option<Time> {
        let ids = kinds.iter().flat_map(|kind| self.of_kind(kind));
        let (observed, id) = ids.filter_map(|id| Some((self.last_measured(id)?, id))).max()?;
        (self.identity(id).registered.since(observed) > LIVE_DELAY_MAX).then_some(observed)
    }

    fn last_measured(&self, id: TwinId) -> Option<Time> {
        let Entry { device, twin, .. } = self.entry(id);
        let is_measured = |name: &str| self.role(&device.kind, name) == Some(Role::Measured);
        let measured = twin.reported.iter().filter(|reported| is_measured(&reported.attribute));
        measured.map(|reported| time_of(reported.observe_time)).max()
    }

    /// Without its `device`.
    pub(super) fn twin(&self, id: TwinId) -> &Twin {
        &self.entry(id).twin
    }

    fn entry(&self, id: TwinId) -> &Entry {
        &self.entries[id.0 as usize]
    }

    fn is_in_range(&self, kind: &str, attribute: &str, value: ValueRef<'_>) -> bool {
        let Some((attribute, number)) = self.kinds.attribute(kind, attribute).zip(value.number()) else { return true };
        (attribute.minimum.unwrap_or(f64::MIN)..=attribute.maximum.unwrap_or(f64::MAX)).contains(&number)
    }
}

/// No service decides on a snapshot, so it has no desired values of its own.
impl Twins for Snapshot<'_> {
    fn of_kind(&self, kind: &str) -> Vec<TwinId> {
        let entries = self.entries.iter().zip(0..);
        entries.filter(|(entry, _)| entry.device.kind == kind).map(|(_, id)| TwinId(id)).collect()
    }

    fn find(&self, name: &str) -> Option<TwinId> {
        self.ids.get(name).copied()
    }

    fn identity(&self, id: TwinId) -> Identity<'_> {
        let Entry { name, device, twin } = self.entry(id);
        Identity {
            name,
            kind: &device.kind,
            location: device.location.as_ref().and_then(point_from_public),
            labels: &device.labels,
            registered: time_of(twin.register_time),
            version: twin.version,
        }
    }

    fn reported(&self, id: TwinId, attribute: &str) -> Option<Reported<'_>> {
        let Entry { device, twin, .. } = self.entry(id);
        let reported = twin.reported.iter().find(|reported| reported.attribute == attribute)?;
        let value = borrowed(reported.value.as_ref()?)?;
        let quality = match reported.quality() {
            v1::Quality::Uncertain => Quality::Uncertain,
            v1::Quality::OutOfRange => Quality::OutOfRange,
            // The API's *stale* hides the stored quality, and all values of a replay have it.
            v1::Quality::Stale if !self.is_in_range(&device.kind, attribute, value) => Quality::OutOfRange,
            v1::Quality::Stale | v1::Quality::Good | v1::Quality::Unspecified => Quality::Good,
        };
        Some(Reported { value, observed: time_of(reported.observe_time), quality })
    }

    fn has_reported(&self, id: TwinId) -> bool {
        self.last_measured(id).is_some()
    }

    fn desired(&self, id: TwinId, attribute: &str) -> Desired<'_> {
        let Entry { device, twin, .. } = self.entry(id);
        let desired = twin.desired.iter().find(|desired| desired.attribute == attribute);
        let value = desired.and_then(|desired| desired.value.as_ref()).or_else(|| device.properties.get(attribute));
        let priority = desired.map(v1::DesiredValue::priority);
        let is_overridden = matches!(priority, Some(Priority::Operator | Priority::Emergency));
        Desired { in_force: value.and_then(borrowed), is_overridden, ..Desired::default() }
    }

    fn steered_attributes(&self, _id: TwinId) -> Vec<&str> {
        Vec::new()
    }

    fn role(&self, kind: &str, attribute: &str) -> Option<Role> {
        self.kinds.attribute(kind, attribute).map(role)
    }

    fn default_value(&self, kind: &str, attribute: &str) -> Option<ValueRef<'_>> {
        borrowed(self.kinds.named(kind)?.safe_state.get(attribute)?)
    }
}

fn time_of(time: Option<prost_types::Timestamp>) -> Time {
    Time(microseconds(time.unwrap_or_default()))
}
