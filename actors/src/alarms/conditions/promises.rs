//! Alarm conditions for inputs that a connector's mapping promises, and that have never arrived.
//!
//! Only the connector knows its mapping, so it notes such inputs in the bindings of its devices. All devices of a
//! connector that lack the same input share one condition, which ends as soon as their twins have a value.

use std::collections::BTreeMap;

use kvarter_control::kinds::alarm::text;

use crate::kind::Kind;
use crate::message::Condition;
use crate::twins::state::TwinRef;

const RULE: &str = "missing_input";

/// The conditions found so far, by their cause.
#[derive(Default)]
pub(super) struct MissingInputs(BTreeMap<String, Condition>);

impl MissingInputs {
    pub(super) fn add(&mut self, twin: TwinRef<'_>, kind: &Kind) {
        let Some(binding) = twin.binding() else { return };
        // A device that has never reported anything has the alarm for silence instead.
        if binding.missing_inputs.is_empty() || twin.last_sign_of_life_us(kind).is_none() {
            return;
        }
        let inputs = binding.missing_inputs.iter().filter_map(|name| kind.attribute_named(name));
        for input in inputs.filter(|input| twin.reported_attribute(input.number).is_none()) {
            let cause = text::promised_input(&input.name, &binding.connector);
            let new = |cause: &String| Condition::new(RULE, "medium", cause, &text::never_arrives(twin.name()));
            self.0.entry(cause).or_insert_with_key(new).add_twin(twin);
        }
    }

    pub(super) fn take(&mut self) -> Vec<Condition> {
        std::mem::take(&mut self.0).into_values().collect()
    }
}

/// Whether the twin's connector has noted a missing input.
pub(super) fn has_missing_input(twin: TwinRef<'_>) -> bool {
    twin.binding().is_some_and(|binding| !binding.missing_inputs.is_empty())
}
