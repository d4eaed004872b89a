//! Constructors of [`message::Failure`], which has a machine-readable reason and a human-readable text.

use std::time::Duration;

use kvarter_conventions::HolderKind;

use crate::DesiredValue;
use crate::message::{self, FailureCause, FailureReason};

impl message::Failure {
    /// The name of the failure's reason, such as `NOT_LEADER`.
    pub(crate) fn code(&self) -> &'static str {
        self.reason().as_str_name().trim_start_matches("FAILURE_REASON_")
    }

    pub fn new(reason: FailureReason, text: impl Into<String>) -> Self {
        Self { reason: reason.into(), message: text.into(), ..Self::default() }
    }

    /// Creates an `INVALID` failure about the request's field `field`.
    pub fn invalid(field: &str, text: impl Into<String>) -> Self {
        Self { field: field.to_owned(), ..Self::new(FailureReason::Invalid, text) }
    }

    pub fn overloaded(text: impl Into<String>, retry_after: Duration) -> Self {
        let retry_after_ms = u32::try_from(retry_after.as_millis()).unwrap_or(u32::MAX);
        Self { retry_after_ms, ..Self::new(FailureReason::Overloaded, text) }
    }

    pub fn device_not_found(name: &str) -> Self {
        Self::not_found(FailureCause::UnknownDevice, name, format!("device `{name}` is not registered"))
    }

    pub fn kind_not_found(name: &str) -> Self {
        Self::not_found(FailureCause::UnknownKind, name, format!("there is no kind `{name}`"))
    }

    fn not_found(cause: FailureCause, name: &str, text: String) -> Self {
        Self { cause: cause.into(), missing: name.to_owned(), ..Self::new(FailureReason::NotFound, text) }
    }

    pub(crate) fn restore_unconfirmed() -> Self {
        let text = "the cluster was restored, and sends no orders before `kvarter restore confirm`";
        Self { cause: FailureCause::RestoreUnconfirmed.into(), ..Self::new(FailureReason::Conflict, text) }
    }

    pub(crate) fn command_not_found(device: &str, id: &str) -> Self {
        let text = format!("device `{device}` has no command `{id}`, or it ended too long ago");
        Self::new(FailureReason::NotFound, text)
    }

    /// Creates a `HELD` failure: the given desired value is in force for an attribute of a device, and the caller's
    /// priority is lower.
    pub(crate) fn held(device: &str, attribute: &str, desired: &DesiredValue) -> Self {
        let holder =
            if desired.holder.kind() == HolderKind::Unknown { "an unknown holder" } else { desired.holder.as_str() };
        let text =
            format!("`{attribute}` of device `{device}` is held by {holder}, with priority {:?}", desired.priority);
        Self { held: Some(Box::new(desired.to_message())), ..Self::new(FailureReason::Held, text) }
    }

    pub(crate) fn with_totals(self, totals: message::StreamTotals) -> Self {
        Self { totals: Some(Box::new(totals)), ..self }
    }
}
