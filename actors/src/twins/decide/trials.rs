//! Stores the progress and the result of a trial, an experiment that measures what a service saves, and finishes the
//! trial. `records/rules/trial.rs` checks what people may write.

use kvarter_control::Value;
use kvarter_control::kinds::trial::{RESULT, STATUS, Status};

use crate::message::{self, Failure};
use crate::records::trials;
use crate::twins::authorization::forbidden;
use crate::twins::decide::Decider;
use crate::twins::decide::services::{StepValue, values_of};
use crate::twins::state::desired_values::DesiredValue;
use crate::{Class, Kind, Priority, TwinRef};

/// Validates the progress or result that a service reports for its trial (an experiment that measures its savings), and
/// returns the values to store. Returns none if the trial was stopped in the meantime, so such a trial has no result.
pub(super) fn reported(
    step: &message::StepService,
    record: TwinRef<'_>,
    kind: &Kind,
    values: &[message::NamedValue],
) -> Result<Vec<StepValue>, Failure> {
    if !trials::is_of(record, &step.name) {
        return Err(forbidden("only the service of a trial reports its blocks and its result"));
    }
    if !trials::is_active(record) {
        return Ok(Vec::new());
    }
    let values = values_of(kind, values, "derived", |attribute| attribute.derived)?;
    Ok(values.into_iter().map(|(attribute, value)| (record.number(), attribute, value)).collect())
}

impl Decider<'_> {
    /// Sets a trial's status to finished if the values that its service has `reported` include the trial's result.
    pub(super) fn finish_trials(&mut self, reported: &[StepValue]) {
        for (number, ..) in reported.iter().filter(|(_, attribute, _)| attribute.to_message() == RESULT.key.number) {
            let Some((_, kind)) = self.device_with_kind(*number) else { continue };
            if kind.is_trial()
                && let Some(status) = kind.attribute_named(STATUS.key.name)
            {
                let finished =
                    DesiredValue::new(status.number, Priority::Operator, Value::from(Status::Finished.name()));
                self.change_desired(*number, &[finished], &[]);
            }
        }
    }

    pub(super) fn is_trial(&self, twin: TwinRef<'_>) -> bool {
        twin.twin.identity.class == Class::Record && self.catalog.kind(twin.kind()).is_some_and(|kind| kind.is_trial())
    }
}
