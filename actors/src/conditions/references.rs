//! References that name no twin, or one of a wrong kind. All that name the same are one condition.

use std::collections::BTreeMap;

use kvarter_control::kinds::alarm::text;
use kvarter_conventions::district_of_short;

use super::rules::KindRules;
use crate::message::Condition;
use crate::state::TwinRef;
use crate::{Attribute, DeviceNumber};

/// Imports and people register a twin some time after those that refer to it, seconds.
const LASTING_S: u32 = 60;

#[derive(Default)]
pub(super) struct BrokenReferences {
    by_target: BTreeMap<String, Condition>,
}

impl BrokenReferences {
    /// Adds those of a twin.
    pub(super) fn add(&mut self, twin: TwinRef<'_>, rules: &KindRules<'_>) {
        for (attribute, target) in checked(twin, rules) {
            let fault = match twin.state.device_named(&target) {
                Some(found) if attribute.may_refer_to(found.kind()) => continue,
                Some(found) => text::wrong_kind(found.kind(), attribute.refers_to.join(" or ")),
                None => text::NOT_REGISTERED.to_owned(),
            };
            let condition = self.by_target.entry(target).or_insert_with_key(|target| {
                let text = text::broken_reference(fault, &attribute.name, twin.name());
                Condition { lasting_s: LASTING_S, ..Condition::new("broken_reference", "low", target, &text) }
            });
            condition.add_twin(twin);
        }
    }

    pub(super) fn take(&mut self) -> impl Iterator<Item = Condition> + use<> {
        std::mem::take(&mut self.by_target).into_values()
    }
}

/// The twins that a twin refers to. `None`: one of its references is broken.
pub(super) fn intact_targets(twin: TwinRef<'_>, rules: &KindRules<'_>) -> Option<Vec<DeviceNumber>> {
    let intact = |(attribute, target): (&Attribute, String)| {
        let found = twin.state.device_named(&target)?;
        attribute.may_refer_to(found.kind()).then_some(found.number())
    };
    checked(twin, rules).map(intact).collect()
}

/// References with their targets. Other districts may be in other shards, so references to them are not checked.
fn checked<'k>(twin: TwinRef<'_>, rules: &KindRules<'k>) -> impl Iterator<Item = (&'k Attribute, String)> {
    let all = rules.references.iter().filter_map(move |attribute| Some((*attribute, twin.target_of(attribute)?)));
    all.filter(move |(_, target)| district_of_short(target) == district_of_short(twin.name()))
}
