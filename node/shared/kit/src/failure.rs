//! Explains why a call failed, and what the caller can do. The advice follows the error's codes, never its words.

use std::fmt;

use kvarter_api::v1::{ErrorCause, ErrorReason};
use kvarter_api::{ApiError, FieldViolation};
use serde_json::{Value as Json, json};

/// With the value `json`, the program writes its error [`as_json`].
pub const ERRORS_VARIABLE: &str = "KVARTER_ERRORS";

/// The error of a call, with its invalid fields and advice on further lines.
#[derive(Debug)]
struct Explained {
    error: ApiError,
    advice: Option<&'static str>,
}

impl std::error::Error for Explained {}

impl fmt::Display for Explained {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { error, advice } = self;
        write!(f, "{error}")?;
        if let ApiError::Rejected { message, violations, .. } = error {
            let fields = violations
                .iter()
                .filter(|violation| violation.error_cause().is_none() && violation.moved_to().is_none());
            for FieldViolation { field, description } in fields.filter(|it| !message.contains(&it.description)) {
                write!(f, "\n  {field}: {description}")?;
            }
        }
        advice.map_or(Ok(()), |advice| write!(f, "\n  {advice}"))
    }
}

/// The error of a command whose call failed.
pub fn explained(error: ApiError) -> anyhow::Error {
    let advice = advice(&error).or_else(|| advice_by_outcome(&error));
    Explained { error, advice }.into()
}

/// [`explained`] if `error` is that of a call; otherwise unchanged. The text of a context is kept. It replaces the advice
/// on the call's outcome, since the command may have done more than this call.
pub fn explained_if_of_a_call(error: anyhow::Error) -> anyhow::Error {
    let Some(of_call) = error.downcast_ref::<ApiError>().cloned() else { return error };
    let contexts: Vec<_> = error.chain().rev().skip(1).map(ToString::to_string).collect();
    if contexts.is_empty() {
        return explained(of_call);
    }
    let cause = anyhow::Error::new(Explained { advice: advice(&of_call), error: of_call });
    contexts.into_iter().fold(cause, anyhow::Error::context)
}

/// The error of a command that has already changed something. The failure of its last call must not claim that nothing
/// was applied, unless a context says how far the command came.
pub fn after_a_write(error: anyhow::Error) -> anyhow::Error {
    match error.downcast_ref::<ApiError>() {
        Some(of_call) if error.chain().count() == 1 => of_call.clone().perhaps_applied().into(),
        _ => error,
    }
}

/// The error of a command, for programs. The codes are null unless a call has failed.
pub fn as_json(error: &anyhow::Error) -> Json {
    let of_call = error.chain().find_map(|cause| {
        cause.downcast_ref::<ApiError>().or_else(|| cause.downcast_ref().map(|Explained { error, .. }| error))
    });
    let outcome = of_call.map(|error| match error {
        ApiError::NotApplied { .. } => "not_applied",
        ApiError::Unknown { .. } => "perhaps_applied",
        ApiError::Rejected { .. } => "rejected",
    });
    json!({
        "error": format!("{error:#}"),
        "outcome": outcome,
        "reason": of_call.and_then(ApiError::reason).map(|reason| reason.as_str_name()),
        "cause": of_call.and_then(ApiError::error_cause).map(|cause| cause.as_str_name()),
    })
}

fn advice(error: &ApiError) -> Option<&'static str> {
    match error.error_cause().unwrap_or_default() {
        ErrorCause::UnknownKind => Some("list the kinds with `kvarter kind list`"),
        ErrorCause::UnknownNode => Some("list the nodes with `kvarter cluster status`"),
        ErrorCause::UnknownDistrict | ErrorCause::UnknownDevice => Some("list the devices with `kvarter twin list`"),
        ErrorCause::SessionEnded => Some("log in again with `kvarter login`"),
        ErrorCause::UnconfirmedCount => Some("if the counts are right, add --yes"),
        // The message names the next step.
        ErrorCause::RestoreUnconfirmed | ErrorCause::OutOfService | ErrorCause::Moved => None,
        ErrorCause::Unspecified => advice_by_reason(error),
    }
}

fn advice_by_reason(error: &ApiError) -> Option<&'static str> {
    match (error, error.reason()) {
        (ApiError::Rejected { violations, .. }, Some(ErrorReason::NotFound | ErrorReason::Invalid)) => {
            is_about_kind(violations).then_some("see what the kind allows with `kvarter kind get KIND`")
        }
        (_, Some(ErrorReason::KindInUse)) => Some("list its devices with `kvarter twin list --kind KIND`"),
        (_, Some(ErrorReason::VersionConflict)) => {
            Some("it was changed in the meantime: check it with `kvarter twin get`, then try again")
        }
        (_, Some(ErrorReason::Overloaded)) => Some("the cluster is busy: try again later"),
        (_, Some(ErrorReason::DiskFull)) => {
            Some("the disks are nearly full: make room or enlarge them, and the cluster goes on by itself")
        }
        (_, Some(ErrorReason::Unauthenticated)) => {
            Some("use another profile with --profile, or ask an admin for a new one (`kvarter client rotate`)")
        }
        (_, Some(ErrorReason::Forbidden)) => Some("`kvarter whoami` shows your roles"),
        (_, Some(ErrorReason::OtherTown)) => Some("to work for this town instead, name another directory"),
        _ => None,
    }
}

fn advice_by_outcome(error: &ApiError) -> Option<&'static str> {
    match error {
        ApiError::NotApplied { .. } => Some("nothing was changed; `kvarter cluster status` shows what is wrong"),
        ApiError::Unknown { .. } => Some("it may have been applied, or may still be: check before you repeat it"),
        ApiError::Rejected { .. } => None,
    }
}

fn is_about_kind(violations: &[FieldViolation]) -> bool {
    let fields = ["set", "clear", "action", "arguments", "hold_time", "filter.where"];
    violations.iter().any(|violation| fields.iter().any(|field| violation.field.starts_with(field)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_outcome_warns_of_repeating() {
        let error = ApiError::Unknown { reason: None, message: "no answer".to_owned() };
        let text = explained(error).to_string();
        assert!(text.starts_with("perhaps applied: no answer\n") && text.contains("before you repeat"), "{text}");
    }

    #[test]
    fn a_read_that_fails_after_a_write_does_not_deny_the_write() {
        let error = ApiError::NotApplied { reason: None, message: "no answer".to_owned(), retry_after: None };
        assert_eq!(as_json(&after_a_write(error.into()))["outcome"], "perhaps_applied");
    }

    #[test]
    fn a_context_is_kept_and_replaces_only_the_advice_on_the_outcome() {
        let busy = "\n  the cluster is busy: try again later";
        for (reason, advice) in [(None, ""), (Some(ErrorReason::Overloaded), busy)] {
            let error = ApiError::NotApplied { reason, message: "no".to_owned(), retry_after: None };
            let error = explained_if_of_a_call(anyhow::Error::new(error).context("inner").context("outer"));
            assert_eq!(format!("{error:#}"), format!("outer: inner: not applied: no{advice}"));
        }
    }

    fn rejected(reason: ErrorReason, message: &str, field: &str, description: &str) -> anyhow::Error {
        explained(ApiError::Rejected {
            code: tonic::Code::InvalidArgument,
            reason: Some(reason),
            message: message.to_owned(),
            violations: vec![FieldViolation { field: field.to_owned(), description: description.to_owned() }],
        })
    }

    fn invalid(message: &str, field: &str, description: &str) -> String {
        rejected(ErrorReason::Invalid, message, field, description).to_string()
    }

    #[test]
    fn fields_that_are_wrong_are_listed() {
        assert!(invalid("no", "set[0]", "is not writable").contains("\n  set[0]: is not writable\n"));
    }

    #[test]
    fn advice_follows_the_codes_and_not_the_words() {
        for (reason, cause, advice) in [
            (ErrorReason::Invalid, ErrorCause::UnknownKind, "\n  list the kinds with `kvarter kind list`"),
            (ErrorReason::NotFound, ErrorCause::UnknownNode, "\n  list the nodes with `kvarter cluster status`"),
            (ErrorReason::NotFound, ErrorCause::UnknownDevice, "\n  list the devices with `kvarter twin list`"),
            (ErrorReason::Unauthenticated, ErrorCause::SessionEnded, "\n  log in again with `kvarter login`"),
            (ErrorReason::VersionConflict, ErrorCause::RestoreUnconfirmed, ""),
        ] {
            let text = rejected(reason, "reworded", "cause", cause.as_str_name()).to_string();
            assert_eq!(text, format!("rejected: reworded{advice}"));
        }
        assert!(invalid("`level` is out of range", "set", "").contains("`kvarter kind get KIND`"));
        assert_eq!(invalid("there is no kind `lamp`", "filter.labels", "no"), "rejected: there is no kind `lamp`");
    }

    #[test]
    fn a_program_gets_the_codes_of_a_call_also_below_a_context() {
        let error = ApiError::Unknown { reason: Some(ErrorReason::OutcomeUnknown), message: "late".to_owned() };
        for error in [explained(error.clone()), error.into()] {
            let json = as_json(&error.context("the import is incomplete"));
            assert_eq!([&json["outcome"], &json["reason"]], ["perhaps_applied", "OUTCOME_UNKNOWN"]);
        }
        let json = as_json(&rejected(ErrorReason::NotFound, "no", "cause", "ERROR_CAUSE_UNKNOWN_NODE"));
        assert_eq!([&json["outcome"], &json["cause"]], ["rejected", "ERROR_CAUSE_UNKNOWN_NODE"]);
        assert!(as_json(&anyhow::anyhow!("not applied: only words"))["outcome"].is_null());
    }
}
