//! A twin's registered name, kind and description, in the compact form that pages keep in memory. The twins of a page
//! share one string for their names, and all the fields that most devices lack take a single pointer.

use std::collections::BTreeMap;
use std::ops::{Deref, Range};
use std::sync::Arc;

use kvarter_conventions::DeviceId;

use crate::kind::Class;
use crate::twins::state::header::KindIndex;
use crate::{Description, DeviceSettings, message};

/// A twin whose labels change more often forgets the oldest ones.
const EARLIER_LABELS_MAX: usize = 64;

static NO_LABELS: BTreeMap<String, String> = BTreeMap::new();

/// A twin's name, kind and registered details. It is kept after the twin is retired, for as long as retained log
/// entries may refer to the twin.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Identity {
    pub(crate) id: Option<DeviceId>,
    pub(crate) name: PackedName,
    pub(crate) kind: KindIndex,
    pub(crate) registered_us: i64,
    pub(crate) is_retired: bool,
    pub(crate) class: Class,
    pub(super) location: Option<message::Point>,
    /// The fields that most twins lack, such as labels and a title. `None` if the twin has none of them.
    details: Option<Arc<Details>>,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Details {
    /// The twin's labels, or `None` instead of an empty map.
    labels: Option<Arc<BTreeMap<String, String>>>,
    title: Option<Box<str>>,
    expected_interval_s: Option<u32>,
    binding: Option<Box<message::ConnectorBinding>>,
    rare: Option<Box<RareDetails>>,
    /// The twin's renames, the oldest first, or `None` instead of an empty list.
    renames: Option<Arc<Vec<message::Rename>>>,
}

/// The fields that even a twin with labels and a title usually lacks.
#[derive(Clone, Debug, Default, PartialEq)]
struct RareDetails {
    claimants: Option<Box<message::Claimants>>,
    route: Option<Box<message::Route>>,
    sensor: Option<Box<message::Sensor>>,
    availability: Option<Box<message::Availability>>,
    silent_hours: Option<Box<str>>,
    expected_delay_s: Option<u32>,
    /// The settings without a field, or `None` instead of an empty map.
    other_settings: Option<Arc<BTreeMap<String, message::Value>>>,
    /// The oldest labels come first.
    earlier_labels: Vec<message::EarlierLabels>,
}

impl Identity {
    /// Creates the identity of an active twin without a location, labels or other optional fields.
    pub(crate) fn new(name: String, kind: KindIndex, class: Class, registered_us: i64) -> Self {
        let name = name.into();
        Self { id: None, name, kind, registered_us, is_retired: false, class, location: None, details: None }
    }

    pub(crate) fn renames(&self) -> &[message::Rename] {
        let renames = self.details.as_ref().and_then(|details| details.renames.as_deref());
        renames.map_or(&[], Vec::as_slice)
    }

    pub(crate) fn add_rename(&mut self, rename: message::Rename) {
        let details = Arc::make_mut(self.details.get_or_insert_default());
        Arc::make_mut(details.renames.get_or_insert_default()).push(rename);
    }

    /// Replaces the time of each rename by the result of `change`.
    pub(crate) fn change_rename_times(&mut self, change: impl Fn(i64) -> i64) {
        if self.renames().is_empty() {
            return;
        }
        let details = Arc::make_mut(self.details.get_or_insert_default());
        for rename in Arc::make_mut(details.renames.get_or_insert_default()) {
            rename.time_us = change(rename.time_us);
        }
    }

    pub(crate) fn earlier_labels(&self) -> &[message::EarlierLabels] {
        let rare = self.details.as_ref().and_then(|details| details.rare.as_ref());
        rare.map_or(&[], |rare| &rare.earlier_labels)
    }

    /// Adds `earlier`, and keeps only the labels that were replaced at or after `since_us`. References stay.
    pub(crate) fn keep_labels(&mut self, earlier: message::EarlierLabels, since_us: i64) {
        let details = Arc::make_mut(self.details.get_or_insert_default());
        let kept = &mut details.rare.get_or_insert_default().earlier_labels;
        kept.push(earlier);
        let recent = |it: message::EarlierLabels| if it.time_us >= since_us { Some(it) } else { it.only_references() };
        *kept = std::mem::take(kept).into_iter().filter_map(recent).collect();
        kept.drain(..kept.len().saturating_sub(EARLIER_LABELS_MAX));
    }

    /// Makes the present labels and references count in totals for the whole past.
    pub(crate) fn forget_membership(&mut self) {
        let rare = self.details.as_mut().and_then(|details| Arc::make_mut(details).rare.as_mut());
        for earlier in rare.into_iter().flat_map(|rare| &mut rare.earlier_labels) {
            earlier.references.clear();
            earlier.key_digests.clear();
        }
    }

    pub(crate) fn labels(&self) -> &BTreeMap<String, String> {
        self.shared_labels().map_or(&NO_LABELS, |labels| labels)
    }

    pub(super) fn shared_labels(&self) -> Option<&Arc<BTreeMap<String, String>>> {
        self.details.as_ref()?.labels.as_ref()
    }

    pub(super) fn title(&self) -> Option<&str> {
        self.details.as_ref()?.title.as_deref()
    }

    pub(super) fn route(&self) -> Option<&message::Route> {
        self.details.as_ref()?.rare.as_ref()?.route.as_deref()
    }

    pub(super) fn expected_interval_s(&self) -> Option<u32> {
        self.details.as_ref()?.expected_interval_s
    }

    pub(super) fn expected_delay_s(&self) -> Option<u32> {
        self.details.as_ref()?.rare.as_ref()?.expected_delay_s
    }

    pub(super) fn silent_hours(&self) -> Option<&str> {
        self.details.as_ref()?.rare.as_ref()?.silent_hours.as_deref()
    }

    fn other_settings(&self) -> Option<&BTreeMap<String, message::Value>> {
        self.details.as_ref()?.rare.as_ref()?.other_settings.as_deref()
    }

    pub(super) fn sensor(&self) -> Option<&message::Sensor> {
        self.details.as_ref()?.rare.as_ref()?.sensor.as_deref()
    }

    pub(crate) fn availability(&self) -> Option<&message::Availability> {
        self.details.as_ref()?.rare.as_ref()?.availability.as_deref()
    }

    pub(super) fn binding(&self) -> Option<&message::ConnectorBinding> {
        self.details.as_ref()?.binding.as_deref()
    }

    pub(crate) fn claimants(&self) -> Option<&message::Claimants> {
        self.details.as_ref()?.rare.as_ref()?.claimants.as_deref()
    }

    pub(crate) fn description(&self) -> Description {
        Description {
            location: self.location,
            labels: self.shared_labels().cloned().unwrap_or_default(),
            title: self.title().map(str::to_owned),
            route: self.route().cloned().map(Box::new),
            settings: DeviceSettings {
                expected_interval_s: self.expected_interval_s(),
                expected_delay_s: self.expected_delay_s(),
                silent_hours: self.silent_hours().map(str::to_owned),
                others: self.other_settings().cloned().unwrap_or_default(),
            },
            sensor: self.sensor().cloned().map(Box::new),
            availability: self.availability().cloned().map(Box::new),
            binding: self.binding().cloned().map(Box::new),
            claimants: self.claimants().cloned().map(Box::new),
        }
    }

    pub(crate) fn describe(&mut self, description: Description) {
        let Description { location, labels, title, route, settings, sensor, availability, binding, claimants } =
            description;
        let DeviceSettings { expected_interval_s, expected_delay_s, silent_hours, others } = settings;
        let labels = (!labels.is_empty()).then_some(labels);
        let silent_hours = silent_hours.map(String::into_boxed_str);
        let other_settings = (!others.is_empty()).then(|| Arc::new(others));
        let rare = RareDetails {
            claimants,
            route,
            sensor,
            availability,
            silent_hours,
            expected_delay_s,
            other_settings,
            earlier_labels: self.earlier_labels().to_vec(),
        };
        let details = Details {
            labels,
            title: title.map(String::into_boxed_str),
            expected_interval_s,
            binding,
            rare: (rare != RareDetails::default()).then(|| Box::new(rare)),
            renames: self.details.as_ref().and_then(|details| details.renames.clone()),
        };
        self.location = location;
        self.details = (details != Details::default()).then(|| Arc::new(details));
    }
}

/// A name `{district}/{device}`, stored as a range of a shared string that may hold other names too.
#[derive(Clone, Debug)]
pub(crate) struct PackedName {
    text: Arc<String>,
    range: Range<u32>,
}

impl PackedName {
    /// Moves `names` into one new shared string, which holds nothing else.
    pub(super) fn pack(names: Vec<&mut Self>) {
        let parts: Vec<&str> = names.iter().map(|name| &***name).collect();
        let text = Arc::new(parts.concat());
        let mut start = 0;
        for name in names {
            let end = start + (name.range.end - name.range.start);
            *name = Self { text: Arc::clone(&text), range: start..end };
            start = end;
        }
    }
}

impl From<String> for PackedName {
    fn from(name: String) -> Self {
        let end = u32::try_from(name.len()).expect("a name is shorter than its entry or page");
        Self { text: Arc::new(name), range: 0..end }
    }
}

impl Deref for PackedName {
    type Target = str;

    #[inline]
    fn deref(&self) -> &str {
        &self.text[self.range.start as usize..self.range.end as usize]
    }
}

impl PartialEq for PackedName {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ValueRef;

    #[test]
    fn a_setting_without_a_field_passes_from_the_log_through_memory_to_a_page() {
        let settings = BTreeMap::from([("floor".to_owned(), ValueRef::Integer(3).to_message())]);
        let fact = message::DeviceRegistered { settings: settings.clone(), ..Default::default() };
        let mut identity = Identity::new("a/meter".to_owned(), KindIndex(0), Class::Device, 0);
        identity.describe(fact.description());
        assert_eq!(message::TwinRecord::from(identity.description()).settings, settings);
        identity.describe(Description::default());
        assert_eq!(identity.details, None);
    }
}
