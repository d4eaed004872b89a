//! Undoes the import of a device list. Its changes are reverted newest first, using ordinary registrations and
//! retirements of devices.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::Rights;
use prost::Message as _;

use super::fields::{Fields, restoring};
use crate::message::{self, Failure, FieldChange, KeptReason, KeptTwin, ListChange, RebasedField, fact};
use crate::twins::decide::Decider;
use crate::twins::state::imports::ImportPage;
use crate::{Class, DesiredValue, DeviceNumber, Kind, Priority, TwinRef};

/// One request ends after this many changes or bytes, so that a long list does not hold up its shard.
const PART_CHANGES: usize = 500;
const PART_BYTES: usize = 256 << 10;

/// What an undo does with one twin.
#[derive(Default)]
struct Reversal {
    retires: bool,
    registration: Option<message::DeviceRegistration>,
    kept: Option<KeptTwin>,
}

impl Decider<'_> {
    /// Reverts the next batch of changes of an imported device list, taking the first import in `pages` that has
    /// changes left. If devices in that batch may have moved to another district, nothing is reverted until the caller
    /// has looked up their new names.
    pub(in crate::twins::decide) fn revert_list_part(
        &mut self,
        pages: &[u32],
        request: &message::UndoImport,
        rights: &Rights,
    ) -> Result<message::ImportsListed, Failure> {
        let mut parts = pages.iter().filter_map(|page| Some((*page, next_part(self.scratch.imports.page(*page)?))));
        let Some((page, mut changes)) = parts.find(|(_, changes)| !changes.is_empty()) else {
            return Ok(message::ImportsListed::default());
        };
        let to_follow = self.part_to_follow(page, &changes);
        if to_follow.is_some() && to_follow != request.followed {
            return Ok(message::ImportsListed { to_follow, ..Default::default() });
        }
        let count = u32::try_from(changes.len()).expect("a part is short");
        let rebased = self.rebase_later_lists(page, &changes);
        let mut all_kept = Vec::new();
        if let Some(followed) = to_follow {
            changes.retain(|change| followed.moved.iter().all(|moved| moved.device != change.device));
            for change in &mut changes {
                self.follow_references(change, &request.new_names);
            }
            all_kept.clone_from(&request.kept);
        }
        // A renamed device keeps its number, and its name in the list may belong to another device by now.
        for change in &mut changes {
            if let Some(twin) = self.scratch.device(DeviceNumber(change.device)) {
                twin.name().clone_into(&mut change.name);
            }
        }
        let needed = self.still_referred_to(page, &changes);
        let mut listed = self.revert_changes(changes, &needed, rights)?;
        all_kept.append(&mut listed.kept);
        self.push(fact::Fact::ListReverted(message::ListReverted { page, changes: count, kept: all_kept, rebased }));
        Ok(listed)
    }

    /// Reverts what an imported device list changed in devices that have since moved to this shard. Twins that cannot
    /// be reverted are reported under the names that they had in the list.
    pub(in crate::twins::decide) fn revert_moved(
        &mut self,
        request: &message::UndoImport,
        rights: &Rights,
    ) -> Result<message::ImportsListed, Failure> {
        let mut changes = Vec::new();
        let mut skipped = Vec::new();
        for change in &request.moved {
            let name = request.new_names.get(&change.name).unwrap_or(&change.name);
            if self.scratch.departure(name).is_some() {
                let text = format!("device `{}` is being moved: repeat the undo", change.name);
                return Err(Failure::new(message::FailureReason::Conflict, text));
            }
            let is_listed = |former: &message::FormerName| former.name == change.name && former.device == change.device;
            let Some(twin) = self.scratch.device_named(name).filter(|twin| twin.former_names().iter().any(is_listed))
            else {
                skipped.push(kept(change, KeptReason::Gone));
                continue;
            };
            self.authorization(rights).check_moved_undo(twin, &change.name)?;
            let mut followed = ListChange { device: twin.number().0, ..change.clone() };
            self.follow_references(&mut followed, &request.new_names);
            changes.push(followed);
        }
        let mut listed = self.revert_changes(changes, &BTreeSet::new(), rights)?;
        listed.kept.extend(skipped);
        Ok(listed)
    }

    /// Reverts the `changes` made by an imported device list, without retiring any of the `needed` devices. Only the
    /// fields `reverted` and `kept` are set in the result.
    fn revert_changes(
        &mut self,
        changes: Vec<ListChange>,
        needed: &BTreeSet<String>,
        rights: &Rights,
    ) -> Result<message::ImportsListed, Failure> {
        // The undo restores earlier labels, which may put a device outside the caller's access scope. The undo then
        // fails, and is left to a caller with more permissions.
        let mut registrations = Vec::new();
        for change in &changes {
            let reversal = self.reversal(change);
            if reversal.retires
                && let Some(twin) = self.scratch.device_named(&change.name)
            {
                self.authorization(rights).check_moved_member(twin, None)?;
            }
            registrations.extend(reversal.registration);
        }
        for permitted in self.authorization(rights).check_registrations(&registrations) {
            permitted?;
        }
        let mut listed = message::ImportsListed::default();
        for change in changes {
            let reversal = self.reversal(&change);
            if reversal.retires && needed.contains(&change.name) {
                listed.kept.push(kept(&change, KeptReason::InUse));
                continue;
            }
            if let Err(refusal) = self.reverse(&change.name, &reversal) {
                listed.kept.push(KeptTwin { refusal, ..kept(&change, KeptReason::Refused) });
                continue;
            }
            if reversal.retires {
                listed.reverted.push(change.name);
            }
            listed.reverted.extend(reversal.registration.map(|registration| registration.name));
            listed.kept.extend(reversal.kept);
        }
        Ok(listed)
    }

    /// Corrects the undo data of device lists that were imported later and overwrote values set by `part`. Otherwise,
    /// undoing such a list would bring back the values that are being undone now.
    fn rebase_later_lists(&self, page: u32, part: &[ListChange]) -> Vec<RebasedField> {
        let mut rebased = Vec::new();
        let Some(own) = self.scratch.imports.page(page) else { return rebased };
        let mut replaced = self.replaced_fields(part);
        let mut later = self.scratch.imports_of(&own.import.district, "");
        later.retain(|(number, list)| *number != page && list.import.began_us >= own.import.began_us);
        later.sort_by_key(|(_, list)| list.import.began_us);
        for (number, list) in later {
            if !replaced.keys().any(|(device, _)| list.devices.contains(*device)) {
                continue;
            }
            for (index, change) in (0..).zip(list.oldest_changes()) {
                for next in change.fields {
                    if let Some(undone) = replaced.remove(&(change.device, next.field.clone()))
                        && undone.after == next.before
                    {
                        let joined = FieldChange { before: undone.before, ..next };
                        rebased.push(RebasedField { page: number, index, change: Some(joined) });
                    }
                }
            }
        }
        rebased
    }

    /// Returns the field changes in `part` whose values have since been overwritten, by device and field. For a twin
    /// that has moved away or is gone, all its changes are returned.
    fn replaced_fields(&self, part: &[ListChange]) -> BTreeMap<(u32, String), FieldChange> {
        let mut replaced = BTreeMap::new();
        for change in part {
            let present = self.device_with_kind(DeviceNumber(change.device)).map(|(twin, kind)| Fields::of(twin, kind));
            let is_replaced =
                |one: &&FieldChange| present.as_ref().is_none_or(|it| it.value(&one.field) != one.after.as_ref());
            for one in change.fields.iter().filter(is_replaced) {
                replaced.insert((change.device, one.field.clone()), one.clone());
            }
        }
        replaced
    }

    /// Finds the devices that the undo must not retire: those that `part` added and that a remaining device may still
    /// refer to, directly or through other added devices. The result may also name devices outside `part`.
    fn still_referred_to(&self, page: u32, part: &[ListChange]) -> BTreeSet<String> {
        let mut needed = BTreeSet::new();
        let Some(page) = self.scratch.imports.page(page) else { return needed };
        let added = part.iter().filter(|change| !change.added_digest.is_empty());
        let mut targets: Vec<_> = added.map(|change| change.name.as_str()).collect();
        if targets.is_empty() {
            return needed;
        }
        // Keep all added devices, because a device that has moved to another district may refer to them from another
        // shard.
        if self.may_have_left_district(page) {
            return targets.into_iter().map(str::to_owned).collect();
        }
        let pending: BTreeMap<_, _> = page.newest_changes().map(|change| (change.device, change)).collect();
        let mut referrers = BTreeMap::<String, Vec<_>>::new();
        for kind in self.catalog.kinds().filter(|kind| kind.class == Class::Device) {
            for twin in self.scratch.of_kind_in(&kind.name, &page.import.district, DeviceNumber(0)) {
                for (attribute, target) in twin.references(kind) {
                    referrers.entry(target).or_default().push((twin, attribute));
                }
            }
        }
        let mut reached = Vec::new();
        // The references from devices that the undo would retire. Such a reference keeps its target alive only if the
        // referring device must itself be kept.
        let mut of_retiring = BTreeMap::<&str, Vec<&str>>::new();
        while let Some(target) = targets.pop() {
            for (twin, attribute) in referrers.remove(target).unwrap_or_default() {
                let reversal = pending.get(&twin.number().0).map(|it| self.reversal(it)).unwrap_or_default();
                if reversal.retires {
                    of_retiring.entry(twin.name()).or_default().push(target);
                    targets.push(twin.name());
                } else if !reversal.registration.is_some_and(|it| it.properties.contains_key(&attribute.name)) {
                    reached.push(target);
                }
            }
        }
        while let Some(name) = reached.pop() {
            reached.extend(of_retiring.remove(name).unwrap_or_default());
            needed.insert(name.to_owned());
        }
        needed
    }

    fn reversal(&self, change: &ListChange) -> Reversal {
        let keep = |reason| Reversal { kept: Some(kept(change, reason)), ..Reversal::default() };
        let Some((twin, kind)) = self.device_with_kind(DeviceNumber(change.device)) else {
            // A moved device counts as in use, because this shard cannot see what depends on its new name.
            let is_used = !change.added_digest.is_empty() && self.may_have_moved(change);
            return keep(if is_used { KeptReason::InUse } else { KeptReason::Gone });
        };
        if kind.class != Class::Device {
            return keep(KeptReason::Record);
        }
        let present = Fields::of(twin, kind);
        if !change.added_digest.is_empty() {
            if present.digest() != change.added_digest || self.is_in_use(twin, kind) {
                return keep(KeptReason::InUse);
            }
            return Reversal { retires: true, ..Reversal::default() };
        }
        let mut reversal = Reversal::default();
        let mut restored = Vec::new();
        for one in &change.fields {
            let value = present.value(&one.field);
            if value == one.after.as_ref() {
                restored.push(one);
            } else if value != one.before.as_ref() {
                reversal.kept.get_or_insert_with(|| kept(change, KeptReason::Changed)).fields.push(one.field.clone());
            }
        }
        if !restored.is_empty() {
            reversal.registration = Some(restoring(twin, &restored));
        }
        reversal
    }

    /// Whether a device has been used since it was added. The values of services and schedules do not count, because
    /// every new device gets them.
    fn is_in_use(&self, twin: TwinRef<'_>, kind: &Kind) -> bool {
        let is_set_by_person = |desired: &DesiredValue| {
            !desired.is_property
                && (matches!(desired.priority, Priority::Emergency | Priority::Operator) || desired.is_stated())
        };
        let imports = self.scratch.imports.iter().map(|(_, page)| page);
        let mut old_readings = imports.filter(|page| !page.import.is_list() && !page.import.is_undone());
        twin.last_sign_of_life_us(kind).is_some()
            || twin.sensor().is_some()
            || twin.session().is_some()
            || twin.desired_values().iter().any(is_set_by_person)
            || twin.twin.identity.availability().is_some()
            || old_readings.any(|page| page.devices.contains(twin.number().0))
    }

    fn reverse(&mut self, name: &str, reversal: &Reversal) -> Result<(), String> {
        if let Some(registration) = &reversal.registration {
            self.register_device(registration, self.limits.district_devices_max)?;
        }
        if reversal.retires {
            self.retire_device(&message::RetireDevice { name: name.to_owned(), with_holds: false })
                .map_err(|failure| failure.message)?;
        }
        Ok(())
    }
}

/// The next batch of changes to revert. It contains each twin at most once, so that all permissions can be checked
/// beforehand.
fn next_part(page: &ImportPage) -> Vec<ListChange> {
    let mut part: Vec<ListChange> = Vec::new();
    let mut bytes = 0;
    for change in page.newest_changes().take(PART_CHANGES) {
        if bytes > PART_BYTES || part.iter().any(|other| other.device == change.device) {
            break;
        }
        bytes += change.encoded_len();
        part.push(change);
    }
    part
}

fn kept(change: &ListChange, reason: KeptReason) -> KeptTwin {
    KeptTwin { name: change.name.clone(), reason: reason.into(), ..KeptTwin::default() }
}
