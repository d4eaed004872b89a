//! The names and kinds of a shard's devices. A feed reader needs them because facts refer to devices only by number.
//!
//! A subscriber gets a fact if its filter selected the device when the fact happened, and its rights cover the device now.
//! Withdrawals also reach those who got the device's facts earlier.

use std::sync::Arc;

use fnv::FnvHashMap;
use kvarter_access::{Target, copied_label};
use kvarter_actors::message::{self, FormerName, HistoryChangeCause};
use kvarter_actors::{AttributeNumber, Catalog, Kind};
use kvarter_api::v1;
use kvarter_conventions::{DeviceId, DeviceName, NOT_PERSONAL_LABEL};

use super::filter::Filter;
use super::past_selection::PastSelection;

/// A feed reader's cache of one shard's devices, by device number. It is filled before facts are translated.
pub(crate) type Identities = FnvHashMap<u32, Identity>;

pub(crate) struct Identity {
    /// The device's permanent id, or `None` for a service or a record.
    pub(crate) id: Option<DeviceId>,
    /// The short name, `{district}/{device}`.
    pub(crate) name: String,
    /// The name in the API, `districts/{district}/devices/{device}`.
    public_name: String,
    /// The device's kind, or `None` while this node does not know that kind.
    pub(crate) kind: Option<Arc<Kind>>,
    /// The name of that kind, or empty if the subscriber has not asked for it.
    shown_kind: String,
    /// Whether the filter selects the device's district and kind.
    is_selected: bool,
    /// Whether the filter selects the labels that the device has at the reader's position.
    has_labels: bool,
    /// Whether the subscriber may read the twin as it was looked up, which is after the facts that are translated.
    may_read: bool,
    /// Whether the device has personal attributes that the subscriber must not get. If its kind is unknown, every
    /// attribute counts as personal.
    hides_personal: bool,
    hides_reasons: bool,
    /// The results of formulas whose inputs the subscriber may not read.
    hidden_results: Box<[u32]>,
    /// The device's former names. The list is empty unless a merge has moved the device, since only then do rights
    /// depend on them.
    former_names: Box<[FormerName]>,
    past_selection: Option<Box<PastSelection>>,
}

/// Whether a twin with the label `key` is declared not personal, or is a record about such devices.
fn is_declaration(key: &str) -> bool {
    key.strip_suffix(NOT_PERSONAL_LABEL)
        .is_some_and(|prefix| prefix.is_empty() || key == copied_label(NOT_PERSONAL_LABEL))
}

impl Identity {
    pub(crate) fn new(id: Option<DeviceId>, target: Target<'_>, catalog: &Catalog, filter: &Filter) -> Self {
        let Target { name, kind, labels } = target;
        let may_have_personal = catalog.kind(kind).is_none_or(|kind| kind.has_personal());
        Self {
            id,
            name: name.to_owned(),
            public_name: DeviceName::in_full(name),
            kind: catalog.kind(kind).cloned(),
            shown_kind: if filter.has_details { kind.to_owned() } else { String::new() },
            is_selected: filter.selects_device(name, &[], kind),
            has_labels: filter.selects_labels(labels),
            may_read: filter.may_read(target, &[]),
            hides_personal: may_have_personal && !filter.shows_personal(target),
            hides_reasons: !filter.passes_reasons,
            hidden_results: filter.hidden_results(catalog, kind, name),
            former_names: Box::default(),
            past_selection: None,
        }
    }

    /// The identity after `registered`. If the twin is not `known` any more, its declaration may have been withdrawn, and
    /// does not count.
    pub(crate) fn after(
        known: Option<Self>,
        registered: &message::DeviceRegistered,
        catalog: &Catalog,
        filter: &Filter,
    ) -> Self {
        let message::DeviceRegistered { name, kind, labels, .. } = registered;
        let known = known.unwrap_or_else(|| {
            let mut labels = labels.clone();
            labels.retain(|key, _| !is_declaration(key));
            Self::new(None, Target { name, kind, labels: &labels }, catalog, filter)
        });
        // A registration shows its labels, so the rights must cover those too.
        let has_labels =
            filter.selects_labels(labels) && filter.may_read(Target { name, kind, labels }, &known.former_names);
        Self { name: name.clone(), public_name: DeviceName::in_full(name), has_labels, ..known }
    }

    /// The identity of a twin that was looked up. If it was `known`, only the rights to it are news.
    pub(crate) fn of_twin(known: Option<&Self>, twin: &message::Twin, catalog: &Catalog, filter: &Filter) -> Self {
        let message::Twin { id, name, kind, labels, former_names, earlier_labels, .. } = twin;
        let now = Self::new(DeviceId::from_message(*id), Target { name, kind, labels }, catalog, filter);
        let had_labels = earlier_labels.as_ref().map(|earlier| filter.selects_digests(&earlier.digests));
        let is_merged = former_names.iter().any(|former| former.merged);
        Self {
            is_selected: filter.selects_device(name, former_names, kind),
            may_read: filter.may_read(Target { name, kind, labels }, former_names),
            former_names: if is_merged { former_names.as_slice().into() } else { Box::default() },
            past_selection: PastSelection::of(twin, filter).map(Box::new),
            has_labels: known.map(|known| known.has_labels).or(had_labels).unwrap_or(now.has_labels),
            ..now
        }
    }

    /// Whether the subscriber gets the device's facts at the reader's position.
    pub(crate) fn passes(&self) -> bool {
        self.is_selected && self.has_labels && self.may_read
    }

    /// The past selection by which `changed` concerns the subscriber, although the device does not pass. An undo is of no
    /// use without the right to read what counts after it.
    pub(crate) fn withdrawn_from(&self, changed: &message::HistoryChanged) -> Option<&PastSelection> {
        let is_undo = changed.cause() == HistoryChangeCause::Undone;
        let is_deletion = [HistoryChangeCause::Erased, HistoryChangeCause::Removed].contains(&changed.cause());
        let is_withdrawal = is_deletion || is_undo && self.may_read;
        self.past_selection
            .as_deref()
            .filter(|past| is_withdrawal && !self.passes() && changed.first_us <= past.until_us)
    }

    /// Returns a fact about this device, without its position, time and caller.
    pub(crate) fn fact(&self, fact: v1::fact::Fact) -> v1::Fact {
        let device_id = self.id.map(|id| id.to_string()).unwrap_or_default();
        let kind = self.shown_kind.clone();
        v1::Fact { device: self.public_name.clone(), device_id, kind, fact: Some(fact), ..v1::Fact::default() }
    }

    pub(crate) fn shows(&self, attribute: u32) -> bool {
        let Some(kind) = &self.kind else { return !self.hides_personal };
        let is_hidden_personal = self.hides_personal && kind.is_personal(attribute);
        let is_hidden_reason = self.hides_reasons && kind.is_reason_or_plan(attribute);
        // A removed formula has no attribute any more, but the log still has its results.
        let is_known = AttributeNumber::from_message(attribute).is_some_and(|number| kind.attribute(number).is_some());
        is_known && !is_hidden_personal && !is_hidden_reason && !self.hidden_results.contains(&attribute)
    }
}

#[cfg(test)]
mod tests {
    use kvarter_access::{Permission, Rights};

    use super::*;

    #[test]
    fn values_of_an_unknown_kind_need_the_permission_for_personal_data() {
        let shows = |rights: &Rights, kind| {
            let filter = Filter::from_public(None, rights).unwrap();
            Identity::new(None, Target::without_labels("a/b", kind), &Catalog::built_in(), &filter).shows(1)
        };
        let reader = Rights::unrestricted().only(Permission::Read);
        assert!(shows(Rights::unrestricted(), "unknown"));
        assert!(!shows(&reader, "unknown"));
        assert!(shows(&reader, "luminaire"));
    }

    #[test]
    fn reasons_and_plans_are_only_for_subscribers_who_ask_for_them() {
        let catalog = Catalog::built_in();
        let shown = |passes_reasons| {
            let mut filter = Filter::from_public(None, Rights::unrestricted()).unwrap();
            filter.passes_reasons = passes_reasons;
            let battery = Identity::new(None, Target::without_labels("a/b", "battery"), &catalog, &filter);
            ["reason", "plan", "daysLeft"].map(|name| {
                let attribute = catalog.kind("battery").unwrap().attribute_named(name).unwrap();
                battery.shows(attribute.number.to_message())
            })
        };
        assert_eq!(shown(false), [false, false, true]);
        assert_eq!(shown(true), [true; 3]);
    }
}
