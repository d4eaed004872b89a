//! Refuses manual writes to attributes that only one of Kvarter's own components should write.
//! [`kvarter_model::ownership`] lists these attributes.
//!
//! This prevents mistakes, and is not access control. The alarm notifier and `kvarter edge` (which runs connectors) may
//! use a person's credential, so their writes are recognised only by which attributes they set. Clearing such an
//! attribute is allowed, because earlier releases accepted values for it.

use kvarter_control::kinds::{self, part, receiver};
use kvarter_control::{AttributeKey, Kind as _};

use super::{RecordContext, RecordWrite};
use crate::Priority;
use crate::message::{self, Failure};
use crate::twins::state::desired_values::DesiredValue;

/// A patch that sets one of these attributes is taken to come from the alarm notifier or from `kvarter edge`, writing
/// its lease. In every version of Kvarter, their lease writes set one of them.
const OF_LEASES: [AttributeKey; 2] = [receiver::DELIVERED.key, part::LEASE_HOLDER.key];

/// The attributes that `kvarter edge` may set when it registers the record of a component that it runs (a part, such as
/// a connector), even if that record already exists.
const OF_ENROLMENT: [AttributeKey; 3] = [part::STATUS.key, part::SORT.key, part::RENEWED_AT.key];

/// The kinds of records that people may also create by hand, with any content.
const HAND_MADE: [&str; 3] = [kinds::Incident::NAME, kinds::IncidentStep::NAME, kinds::Tour::NAME];

/// Whether a patch has the form in which the notifier or `kvarter edge` writes a lease, or removes a part.
fn is_patch_of_owner(change: &RecordWrite<'_>, patch: &message::PatchDesired) -> bool {
    let sets = |key: AttributeKey| change.kind.has(key) && patch.set.iter().any(|named| named.name == key.name);
    let is_lease = patch.if_version != 0 && OF_LEASES.into_iter().any(sets);
    let is_removal = sets(part::STATUS.key)
        && patch.set.len() == 1
        && change.text_after(part::STATUS.key) == part::Status::Removed.name();
    is_lease || is_removal
}

fn is_enrolment(change: &RecordWrite<'_>, record: &message::DeviceRegistration) -> bool {
    let has_its_form = record.properties.contains_key(part::RENEWED_AT.key.name)
        && record.properties.keys().all(|name| OF_ENROLMENT.iter().any(|key| key.name == name.as_str()));
    change.kind.name == kinds::Part::NAME && (change.known.is_none() || has_its_form)
}

impl RecordContext<'_> {
    pub(super) fn check_owner(self, change: &RecordWrite<'_>) -> Result<(), Failure> {
        if change.patch.is_some_and(|patch| is_patch_of_owner(change, patch))
            || change.registration.is_some_and(|record| is_enrolment(change, record))
        {
            return Ok(());
        }
        // Recognise the values that a service has set. They name the service's twin as their holder, whereas a caller
        // who merely uses the service priority is named as the holder itself.
        let is_of_service =
            |desired: &DesiredValue| desired.priority == Priority::Service && !desired.holder.is_named(self.caller);
        let has_service = change.known.is_some_and(|known| known.desired_values().iter().any(is_of_service));
        if self.caller.is_empty() || HAND_MADE.contains(&change.kind.name.as_str()) && !has_service {
            return Ok(());
        }
        let edits = change.new_values().filter(|desired| !is_of_service(desired));
        for attribute in edits.filter_map(|desired| change.kind.attribute(desired.attribute)) {
            if let Some(owner) = change.kind.owner_of(attribute) {
                let text = format!(
                    "only {} writes `{}` of `{}`, and your value would have no effect: {}",
                    owner.program, attribute.name, change.name, owner.advice
                );
                return Err(Failure::invalid("set", text));
            }
        }
        Ok(())
    }
}
