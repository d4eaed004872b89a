//! Alarm conditions for reference attributes that name no twin, or a twin of the wrong kind. All references to the same
//! name form one condition.

use std::collections::BTreeMap;

use kvarter_control::kinds::alarm::text;
use kvarter_conventions::district_of_short;

use super::rules::KindRules;
use crate::message::Condition;
use crate::twins::state::TwinRef;
use crate::{Attribute, DeviceNumber};

pub(super) const RULE: &str = "broken_reference";

/// Delay before a broken reference raises an alarm, because imports and people may register a twin some time after the
/// twins that refer to it.
const LASTING_S: u32 = 60;

#[derive(Default)]
pub(super) struct BrokenReferences {
    by_target: BTreeMap<String, Condition>,
}

impl BrokenReferences {
    /// Adds the broken references of `twin`.
    pub(super) fn add(&mut self, twin: TwinRef<'_>, rules: &KindRules<'_>) {
        for (attribute, target) in checked(twin, rules) {
            let fault = match twin.state.device_named(&target) {
                Some(found) if attribute.may_refer_to(found.kind()) => continue,
                Some(found) => text::wrong_kind(found.kind(), attribute.refers_to.join(" or ")),
                None => text::NOT_REGISTERED.to_owned(),
            };
            let condition = self.by_target.entry(target).or_insert_with_key(|target| {
                let text = text::broken_reference(fault, &attribute.name, twin.name());
                Condition { lasting_s: LASTING_S, ..Condition::new(RULE, "low", target, &text) }
            });
            condition.add_twin(twin);
        }
    }

    pub(super) fn take(&mut self) -> impl Iterator<Item = Condition> + use<> {
        std::mem::take(&mut self.by_target).into_values()
    }
}

/// The twins that `twin` refers to, or `None` if one of its references is broken.
pub(super) fn intact_targets(twin: TwinRef<'_>, rules: &KindRules<'_>) -> Option<Vec<DeviceNumber>> {
    let intact = |(attribute, target): (&Attribute, String)| {
        let found = twin.state.device_named(&target)?;
        attribute.may_refer_to(found.kind()).then_some(found.number())
    };
    checked(twin, rules).map(intact).collect()
}

/// The references of `twin` that can be checked, with their targets. References to other districts are skipped, because
/// those may be in other shards.
fn checked<'k>(twin: TwinRef<'_>, rules: &KindRules<'k>) -> impl Iterator<Item = (&'k Attribute, String)> {
    let all = rules.references.iter().filter_map(move |attribute| Some((*attribute, twin.target_of(attribute)?)));
    all.filter(move |(_, target)| district_of_short(target) == district_of_short(twin.name()))
}
