//! Explains why a call failed, and what the caller can do.

use kvarter_api::v1::ErrorReason;
use kvarter_api::{ApiError, FieldViolation};

/// The error of a command whose call failed.
#[expect(clippy::needless_pass_by_value, reason = "callers pass it to `map_err`")]
pub fn explained(error: ApiError) -> anyhow::Error {
    let mut lines = vec![error.to_string()];
    if let ApiError::Rejected { message, violations, .. } = &error {
        let further = violations.iter().filter(|violation| !message.contains(&violation.description));
        lines.extend(further.map(|violation| format!("{}: {}", violation.field, violation.description)));
    }
    lines.extend(advice(&error).map(str::to_owned));
    anyhow::Error::msg(lines.join("\n  "))
}

/// [`explained`] if `error` is that of a call; otherwise unchanged.
pub fn explained_if_of_a_call(error: anyhow::Error) -> anyhow::Error {
    error.downcast().map_or_else(|other| other, explained)
}

fn advice(error: &ApiError) -> Option<&'static str> {
    match (error, error.reason()) {
        (ApiError::Rejected { message, violations, .. }, Some(ErrorReason::NotFound | ErrorReason::Invalid)) => {
            list_of_what_is_missing(message).or_else(|| is_about_kind(violations).then_some(KIND_HELP))
        }
        (_, Some(ErrorReason::KindInUse)) => Some("list its devices with `kvarter twin list --kind KIND`"),
        (ApiError::Rejected { message, .. }, _) if message.contains("`kvarter restore confirm`") => None,
        (_, Some(ErrorReason::VersionConflict)) => {
            Some("it was changed in the meantime: check it with `kvarter twin get`, then try again")
        }
        (_, Some(ErrorReason::Overloaded)) => Some("the cluster is busy: try again later"),
        (_, Some(ErrorReason::DiskFull)) => {
            Some("the disks are nearly full: make room, or lower `retention.bytes` and restart the node")
        }
        (ApiError::Rejected { message, .. }, Some(ErrorReason::Unauthenticated)) if message.contains("the session") => {
            Some("log in again with `kvarter login`")
        }
        (_, Some(ErrorReason::Unauthenticated)) => {
            Some("use another profile with --profile, or ask an admin for a new one (`kvarter client rotate`)")
        }
        (_, Some(ErrorReason::Forbidden)) => Some("`kvarter whoami` shows your roles"),
        (_, Some(ErrorReason::OtherTown)) => Some("to work for this town instead, name another directory"),
        (ApiError::NotApplied { .. }, _) => Some("nothing was changed; `kvarter cluster status` shows what is wrong"),
        (ApiError::Unknown { .. }, _) => Some("it may have been applied, or may still be: check before you repeat it"),
        (ApiError::Rejected { .. }, _) => None,
    }
}

const KIND_HELP: &str = "see what the kind allows with `kvarter kind get KIND`";

/// The command that lists what exists, for a request that names something that does not.
fn list_of_what_is_missing(message: &str) -> Option<&'static str> {
    let lists = [
        ("there is no kind", "list the kinds with `kvarter kind list`"),
        ("there is no node", "list the nodes with `kvarter cluster status`"),
        ("there is no district", "list the devices with `kvarter twin list`"),
        ("is not registered", "list the devices with `kvarter twin list`"),
    ];
    lists.into_iter().find(|(missing, _)| message.contains(missing)).map(|(_, list)| list)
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

    fn invalid(message: &str, field: &str, description: &str) -> String {
        let violation = FieldViolation { field: field.to_owned(), description: description.to_owned() };
        let error = ApiError::Rejected {
            code: tonic::Code::InvalidArgument,
            reason: Some(ErrorReason::Invalid),
            message: message.to_owned(),
            violations: vec![violation],
        };
        explained(error).to_string()
    }

    #[test]
    fn fields_that_are_wrong_are_listed() {
        assert!(invalid("no", "set[0]", "is not writable").contains("\n  set[0]: is not writable\n"));
    }

    #[test]
    fn advice_is_about_what_is_wrong() {
        assert!(invalid("kind: there is no kind `lamp`", "kind", "").contains("`kvarter kind list`"));
        assert!(invalid("`level` is out of range", "set", "").contains("`kvarter kind get KIND`"));
        let told = invalid("filter.labels: no", "filter.labels", "no");
        assert_eq!(told, "rejected: filter.labels: no");
    }
}
