//! Tells the access policy which kinds of devices are about people.
//!
//! The kinds are read from the same documents as the policy, so a role never holds with an older catalog than its own.

use kvarter_access::Policy;
use kvarter_actors::{Catalog, Class, SETTINGS_OMIT_PEOPLE};
use kvarter_cluster::MetaView;
use parking_lot::Mutex;

/// The record of a delivered file quotes its rows, which may be those of households.
const FILE_DELIVERY: &str = "file_delivery";

/// The catalog that was read last, so that only changed kinds are decoded again.
#[derive(Default)]
pub(super) struct PersonalKinds(Mutex<Option<Catalog>>);

impl PersonalKinds {
    /// Returns `policy` as it is enforced.
    pub(super) fn applied(&self, mut policy: Policy, meta: &MetaView) -> Policy {
        if !meta.documents.contains_key(SETTINGS_OMIT_PEOPLE) {
            policy.bindings.iter_mut().for_each(|binding| binding.omits_people &= !binding.is_configured);
        }
        if !policy.bindings.iter().any(|binding| binding.omits_people) {
            return policy;
        }
        let mut last = self.0.lock();
        let catalog = last.get_or_insert_with(Catalog::built_in);
        // The city reports a damaged kind. The last good catalog then stays in force here too.
        if let Ok(updated) = catalog.updated(&meta.documents) {
            *catalog = updated;
        }
        let kinds = catalog.kinds().filter(|kind| kind.class == Class::Device && kind.is_about_people());
        let kinds = kinds.map(|kind| kind.name.clone()).chain([FILE_DELIVERY.to_owned()]);
        policy.with_personal_kinds(&Vec::from_iter(kinds))
    }
}
