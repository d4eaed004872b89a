//! Applies the facts about devices and their desired values to a shard's state.

use std::collections::BTreeMap;

use kvarter_cluster::LogIndex;
use kvarter_conventions::{DeviceId, InDistrict as _, district_of_short};

use crate::kind::Class;
use crate::twins::identity::new_id;
use crate::twins::state::commands::{self, Moment};
use crate::twins::state::desired_values::{DesiredValue, DesiredValues, Place};
use crate::twins::state::identity::Identity;
use crate::twins::state::twins::{self, Twin};
use crate::twins::state::{items, names, page, recent};
use crate::{AttributeNumber, Description, DeviceNumber, Priority, ShardState, message};

impl ShardState {
    /// Registers a new device, or changes the description of a known one.
    pub(super) fn apply_device_registered(&mut self, moment: Moment, fact: &message::DeviceRegistered) {
        let number = DeviceNumber(fact.device);
        if self.twin(number).is_some() {
            self.apply_device_described(moment, fact);
            return;
        }
        let header = self.header_mut(moment.index);
        header.next_device = header.next_device.max(fact.device.saturating_add(1));
        let class = Class::from_message(fact.class).unwrap_or_default();
        header.count(class, district_of_short(&fact.name), true);
        let kind = header.intern_kind(&fact.kind);
        let mut identity = Identity::new(fact.name.clone(), kind, class, moment.time_us);
        identity.id = DeviceId::from_message(fact.id);
        if identity.id.is_none() && header.has_ids && class == Class::Device {
            identity.id = Some(new_id(&fact.name, fact.device, moment.time_us));
        }
        let (number_of_page, slot) = page::place(number.0, twins::PER_PAGE);
        let twins = self.twins.page_mut(number_of_page, moment.index);
        twins.insert(slot, identity);
        twins.describe(slot, fact.description());
        let (number_of_page, slot) = page::place(number.0, recent::PER_PAGE);
        let recent = self.recent.page_mut(number_of_page, moment.index);
        recent.register(slot, kind);
        recent.raise_version(slot);
        self.names.insert(&fact.name, number, moment.index);
        self.groups.insert(&names::group(&fact.name, &fact.kind), number, moment.index);
    }

    fn apply_device_described(&mut self, moment: Moment, fact: &message::DeviceRegistered) {
        let index = moment.index;
        let number = DeviceNumber(fact.device);
        if self.device(number).is_none() {
            return;
        }
        let (number_of_page, slot) = page::place(number.0, twins::PER_PAGE);
        let twins = self.twins.page_mut(number_of_page, index);
        if let Some(since_us) = fact.keeps_labels_since_us {
            twins.change_ends(slot, |twin| {
                twin.identity
                    .keep_labels(earlier_labels(&twin.identity, moment, fact.replaced_references.clone()), since_us);
            });
        }
        twins.describe(slot, fact.description());
        self.raise_version(number, index);
    }

    pub(super) fn apply_binding_changed(&mut self, moment: Moment, fact: &message::BindingChanged) {
        let number = DeviceNumber(fact.device);
        let Some(twin) = self.device(number) else { return };
        let description = Description { binding: fact.binding.clone(), ..twin.description() };
        let (number_of_page, slot) = page::place(number.0, twins::PER_PAGE);
        self.twins.page_mut(number_of_page, moment.index).describe(slot, description);
        self.raise_version(number, moment.index);
        self.header_mut(moment.index).binding_revision += u64::from(fact.raises_revision);
    }

    /// Retires a device. Its name and kind are kept, so that facts about the device can still be displayed. If the
    /// device has to be handed back, the twin also keeps what must be sent, and its streams.
    pub(super) fn apply_device_retired(&mut self, moment: Moment, fact: &message::DeviceRetired) {
        let number = DeviceNumber(fact.device);
        let Some(twin) = self.device(number).map(|device| device.twin.clone()) else { return };
        let Identity { name, kind, class, .. } = &twin.identity;
        self.keep_life(fact, moment);
        self.keep_ages_of_moved(fact, moment);
        for session in twin.sessions() {
            self.set_attached(session, number, false, moment.index);
            if fact.keeps_streams {
                self.set_retired(session, name, true, moment.index);
            }
        }
        self.raise_version(number, moment.index);
        let (number_of_page, slot) = page::place(number.0, twins::PER_PAGE);
        let twins = self.twins.page_mut(number_of_page, moment.index);
        let mut kept = Description::default();
        if fact.keeps_labels {
            kept.labels = twin.identity.description().labels;
        }
        twins.describe(slot, kept);
        if fact.releases.is_empty() && fact.safe_values.is_empty() {
            twins.set_sessions(slot, Vec::new(), 0);
        }
        twins.change_ends(slot, |twin| {
            twin.identity.is_retired = true;
            twin.desired_values = DesiredValues::default();
            for safe in fact.safe_values.iter().filter_map(DesiredValue::from_message) {
                twin.desired_values.put(safe);
            }
            twin.releases = fact.releases.iter().cloned().collect();
            twin.until_us = (fact.until_us != 0).then_some(fact.until_us);
        });
        let (number_of_page, slot) = page::place(number.0, recent::PER_PAGE);
        self.recent.page_mut(number_of_page, moment.index).retire(slot);
        let (number_of_page, slot) = page::place(number.0, commands::PER_PAGE);
        if self.commands.page(number_of_page).is_some() {
            self.commands.page_mut(number_of_page, moment.index).forget_all(slot);
        }
        if self.items.page(number.0 / items::PER_PAGE).is_some() {
            self.items.page_mut(number.0 / items::PER_PAGE, moment.index).forget(number.0 % items::PER_PAGE);
        }
        self.names.remove(name, number, moment.index);
        let group = names::group(name, self.kind_name(*kind));
        self.groups.remove(&group, number, moment.index);
        self.header_mut(moment.index).count(*class, district_of_short(name), false);
        if *class == Class::Service {
            self.forget_service(moment, name);
        }
    }

    /// Stores the life of a device that is being retired, so that its history can still be found. A device that is moving
    /// takes its life along. Devices of drills are kept only if they had other names, since each drill may register many
    /// thousands.
    fn keep_life(&mut self, fact: &message::DeviceRetired, moment: Moment) {
        let Some(twin) = self.device(DeviceNumber(fact.device)) else { return };
        let is_moving = self.departure(twin.name()).is_some();
        let is_kept = twin.counts_for_town() || !twin.former_names().is_empty();
        if twin.id().is_none() || is_moving || !is_kept {
            return;
        }
        let name = twin.name().to_owned();
        let mut life = message::DeviceLife {
            names: twin.names_until(moment.time_us),
            is_retired: true,
            stale_after_s: fact.stale_after_s.clone(),
            binding: fact.binding.clone(),
            properties: fact.properties.clone(),
            ..twin.life()
        };
        if !fact.references.is_empty() {
            life.label_history.push(earlier_labels(&twin.twin.identity, moment, fact.references.clone()));
        }
        self.change_name_record(&name, moment.index, |record| record.retired.push(life));
    }

    /// Notes when the values of a moving device were stale, under each name that it has had in this shard. The shard
    /// needs that to summarise the readings that stay behind.
    fn keep_ages_of_moved(&mut self, fact: &message::DeviceRetired, moment: Moment) {
        let twin = self.device(DeviceNumber(fact.device));
        let Some(twin) = twin.filter(|twin| twin.id().is_some() && self.departure(twin.name()).is_some()) else {
            return;
        };
        let periods = twin.names_until(moment.time_us);
        for message::FormerName { name, .. } in periods {
            if self.name_record(&name).is_some() {
                self.change_name_record(&name, moment.index, |record| {
                    record.moved_stale_after_s.clone_from(&fact.stale_after_s);
                });
            }
        }
    }

    pub(super) fn apply_label_erased(&mut self, moment: Moment, fact: &message::LabelErased) {
        self.change_name_record(&fact.name, moment.index, |record| {
            if let Some(life) = record.retired.iter_mut().find(|life| life.id == fact.id) {
                life.labels.remove(&fact.key);
                life.label_history =
                    life.label_history.iter().filter_map(message::EarlierLabels::only_references).collect();
            } else if let Some(departure) = &mut record.departure {
                departure.labels.remove(&fact.key);
            }
        });
    }

    pub(super) fn apply_device_forgotten(&mut self, moment: Moment, fact: &message::DeviceForgotten) {
        if self.twin(DeviceNumber(fact.device)).is_some_and(|twin| twin.identity.is_retired) {
            self.forget_settled_copy(DeviceNumber(fact.device), moment.index);
            let (number_of_page, slot) = page::place(fact.device, twins::PER_PAGE);
            self.twins.page_mut(number_of_page, moment.index).forget(slot);
        }
    }

    pub(super) fn apply_record_closed(&mut self, moment: Moment, fact: &message::RecordClosed) {
        if self.device(DeviceNumber(fact.device)).is_some() {
            let (number_of_page, slot) = page::place(fact.device, twins::PER_PAGE);
            let until_us = (fact.until_us != 0).then_some(fact.until_us);
            self.twins.page_mut(number_of_page, moment.index).change_ends(slot, |twin| twin.until_us = until_us);
        }
    }

    pub(super) fn apply_desired_changed(&mut self, moment: Moment, fact: &message::DesiredChanged) {
        let number = DeviceNumber(fact.device);
        let (number_of_page, slot) = page::place(number.0, twins::PER_PAGE);
        if self.handed_back(number).is_some() {
            let confirm =
                |twin: &mut Twin| fact.confirmed.iter().for_each(|attribute| twin.releases.remove(*attribute));
            self.twins.page_mut(number_of_page, moment.index).change_ends(slot, confirm);
        }
        if self.device(number).is_none() {
            return;
        }
        let twins = self.twins.page_mut(number_of_page, moment.index);
        twins.change_ends(slot, |Twin { desired_values, releases, expired_holds, .. }| {
            let cleared = fact.clear.iter().filter_map(|attribute| AttributeNumber::from_message(*attribute));
            cleared.for_each(|attribute| desired_values.end(&Place::exact(attribute, Priority::Default)));
            fact.ended.iter().filter_map(Place::from_message).for_each(|place| desired_values.end(&place));
            fact.expired.iter().for_each(|hold| expired_holds.put(hold));
            for desired in fact.set.iter().filter_map(DesiredValue::from_message) {
                if desired.is_order() {
                    expired_holds.remove(desired.attribute.to_message());
                }
                desired_values.put(desired);
            }
            let steered = desired_values
                .in_force()
                .filter(|desired| !desired.is_property)
                .map(|desired| desired.attribute.to_message());
            steered.chain(fact.confirmed.iter().copied()).for_each(|attribute| releases.remove(attribute));
            fact.released.iter().for_each(|release| releases.put(release));
        });
        if !fact.replaced_references.is_empty() {
            twins.change_ends(slot, |twin| {
                let earlier = earlier_labels(&twin.identity, moment, fact.replaced_references.clone());
                twin.identity.keep_labels(earlier, i64::MIN);
            });
        }
        if fact.corrects_past {
            twins.change_ends(slot, |twin| twin.identity.forget_membership());
        }
        twins.share_properties(slot);
        if fact.steers() {
            self.desired_traces.on_change(number, &fact.traceparent, self.time());
        }
        self.raise_version(number, moment.index);
    }

    pub(super) fn raise_version(&mut self, number: DeviceNumber, index: LogIndex) {
        let (number_of_page, slot) = page::place(number.0, recent::PER_PAGE);
        self.recent.page_mut(number_of_page, index).raise_version(slot);
    }
}

/// The labels that a twin has had until `moment`, with the `references` that end then.
fn earlier_labels(identity: &Identity, moment: Moment, references: BTreeMap<String, String>) -> message::EarlierLabels {
    message::EarlierLabels {
        references,
        ..message::EarlierLabels::of(identity.labels(), moment.index.0, moment.time_us)
    }
}
