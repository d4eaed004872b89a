//! References that name no twin, or one of a wrong kind. All that name the same are one condition.

use std::collections::BTreeMap;

use kvarter_control::kinds::alarm::text;
use kvarter_conventions::district_of_short;

use super::rules::KindRules;
use crate::message::Condition;
use crate::state::TwinRef;

/// Imports and people register a twin some time after those that refer to it, seconds.
const LASTING_S: u32 = 60;

#[derive(Default)]
pub(super) struct BrokenReferences {
    by_target: BTreeMap<String, Condition>,
}

impl BrokenReferences {
    /// Adds those of a twin. Other districts may be in other shards, so references to them are not checked.
    pub(super) fn add(&mut self, twin: TwinRef<'_>, rules: &KindRules<'_>) {
        for attribute in &rules.references {
            let Some(target) = twin.target_of(attribute) else { continue };
            if district_of_short(&target) != district_of_short(twin.name()) {
                continue;
            }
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
