//! Maps failures of the city to the gRPC statuses for callers. This is the only place that does so.
//!
//! Every status carries `google.rpc.ErrorInfo` with domain `kvarter` and a reason that programs may match on; a wrong
//! field adds `BadRequest`, a full queue or disk `RetryInfo`. `UNAVAILABLE` always means *certainly not applied*, and
//! `DEADLINE_EXCEEDED` with reason `OUTCOME_UNKNOWN` means *perhaps applied*.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_access::ChangeError;
use kvarter_actors::message::{Failure, FailureCause, FailureReason};
use kvarter_api::ERROR_DOMAIN;
use kvarter_api::v1::{ErrorCause, ErrorReason};
use kvarter_cluster::{MetaError, NodeId, ShardId};
use kvarter_records::conversion::{Invalid, shortened};
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use crate::access::AccessError;
use crate::api::conversion::{timestamp_if_any, twin};

/// The retry delay that is sent if an overloaded shard did not specify one.
const RETRY_DELAY_DEFAULT: Duration = Duration::from_millis(100);

pub(crate) fn of_failure(failure: &Failure) -> Status {
    let reason = failure.reason();
    let (code, public) = match reason {
        // A reason that this release does not know says nothing about whether the request was applied.
        FailureReason::Unspecified => (Code::Unknown, ErrorReason::OutcomeUnknown),
        FailureReason::NotLeader => (Code::Unavailable, ErrorReason::NotLeader),
        FailureReason::Unknown => (Code::DeadlineExceeded, ErrorReason::OutcomeUnknown),
        FailureReason::Overloaded => (Code::ResourceExhausted, ErrorReason::Overloaded),
        FailureReason::DiskFull => (Code::ResourceExhausted, ErrorReason::DiskFull),
        FailureReason::NotFound => (Code::NotFound, ErrorReason::NotFound),
        FailureReason::Invalid => (Code::InvalidArgument, ErrorReason::Invalid),
        FailureReason::Conflict => (Code::Aborted, ErrorReason::VersionConflict),
        FailureReason::StreamExpired => (Code::FailedPrecondition, ErrorReason::StreamExpired),
        FailureReason::Forbidden => (Code::PermissionDenied, ErrorReason::Forbidden),
        FailureReason::SequenceGap | FailureReason::AlreadyAccepted => (Code::Aborted, ErrorReason::SequenceGap),
        FailureReason::Limit => (Code::FailedPrecondition, ErrorReason::Limit),
        FailureReason::InUse => (Code::FailedPrecondition, ErrorReason::KindInUse),
        FailureReason::Held => (Code::FailedPrecondition, ErrorReason::Held),
        FailureReason::Gone => (Code::OutOfRange, ErrorReason::Gone),
        FailureReason::Defect => (Code::Internal, ErrorReason::Defect),
        FailureReason::Superseded => (Code::Aborted, ErrorReason::Superseded),
    };
    let mut details = match failure.cause() {
        FailureCause::Unspecified => details(public),
        FailureCause::UnknownKind => caused(public, ErrorCause::UnknownKind, &failure.missing),
        FailureCause::UnknownDevice => caused(public, ErrorCause::UnknownDevice, &failure.missing),
        FailureCause::Moved => moved(public, failure),
        FailureCause::OutOfService => caused(public, ErrorCause::OutOfService, ""),
        FailureCause::UnconfirmedCount => caused(public, ErrorCause::UnconfirmedCount, ""),
        FailureCause::RestoreUnconfirmed => caused(public, ErrorCause::RestoreUnconfirmed, ""),
    };
    if matches!(reason, FailureReason::Overloaded | FailureReason::DiskFull) {
        let delay = match failure.retry_after_ms {
            0 => RETRY_DELAY_DEFAULT,
            delay_ms => Duration::from_millis(u64::from(delay_ms)),
        };
        details.set_retry_info(Some(delay));
    }
    let mut text = failure.message.clone();
    if let Some(held) = &failure.held {
        let mut facts = HashMap::from([
            ("holder".to_owned(), held.holder.clone()),
            ("priority".to_owned(), twin::priority_to_public(held.priority).as_str_name().to_owned()),
        ]);
        if let Some(until) = timestamp_if_any(held.until_us) {
            text = format!("{text}, until {until}");
            facts.insert("until".to_owned(), until.to_string());
        }
        details.set_error_info(public.as_str_name(), ERROR_DOMAIN, facts);
    }
    if !failure.field.is_empty() {
        details.add_bad_request_violation(shortened(&failure.field), shortened(&failure.message));
    }
    let status = answer(code, text, details);
    if failure.is_denial { as_denial(status) } else { status }
}

fn moved(reason: ErrorReason, failure: &Failure) -> ErrorDetails {
    let metadata = HashMap::from([
        ("cause".to_owned(), ErrorCause::Moved.as_str_name().to_owned()),
        ("name".to_owned(), failure.missing.to_string()),
        ("moved_to".to_owned(), failure.moved.as_ref().map(|moved| moved.to.clone()).unwrap_or_default()),
    ]);
    ErrorDetails::with_error_info(reason.as_str_name(), ERROR_DOMAIN, metadata)
}

/// Marks a status as caused by the caller's lack of rights, even if it says NOT_FOUND. It is attached as the status's
/// source for the audit log, and is not sent.
#[derive(Debug, thiserror::Error)]
#[error("the caller's rights do not allow this")]
pub(crate) struct Denial;

pub(crate) fn as_denial(mut status: Status) -> Status {
    status.set_source(Arc::new(Denial));
    status
}

pub(crate) fn of_meta_error(error: &MetaError) -> Status {
    match error {
        MetaError::NotFound { reason } => not_found(reason),
        MetaError::Refused { reason } => limit(reason),
        MetaError::Unavailable { .. } => not_leader(error.to_string()),
        MetaError::Unknown | MetaError::Conflict => unknown(error.to_string()),
    }
}

/// Converts the error of an operation on `node`, naming that node if it does not exist.
pub(crate) fn of_node_error(node: NodeId, error: &MetaError) -> Status {
    if matches!(error, MetaError::NotFound { .. }) { no_node(node) } else { of_meta_error(error) }
}

pub(crate) fn of_access_error(error: AccessError) -> Status {
    match error {
        AccessError::Refused(ChangeError::Invalid { field, problem }) => invalid(field, problem),
        AccessError::Refused(ChangeError::NotFound { problem }) => not_found(problem),
        AccessError::Refused(ChangeError::Forbidden { problem }) => forbidden(problem),
        AccessError::Meta(error) => of_meta_error(&error),
        AccessError::Refused(ChangeError::Limit { .. } | ChangeError::LastAdmin) => limit(error.to_string()),
    }
}

/// The status for a request whose `field` is invalid. Nothing was changed.
pub(crate) fn invalid(field: impl Into<String>, problem: impl Into<String>) -> Status {
    violation(&field.into(), &problem.into(), details(ErrorReason::Invalid))
}

/// Like [`invalid`], with a machine-readable `code` in the error details.
pub(crate) fn invalid_with_code(field: &str, problem: &str, code: &str) -> Status {
    let metadata = HashMap::from([("code".to_owned(), code.to_owned())]);
    violation(field, problem, ErrorDetails::with_error_info(ErrorReason::Invalid.as_str_name(), ERROR_DOMAIN, metadata))
}

/// The status for a request whose `field` names a `kind` that does not exist.
pub(crate) fn invalid_kind(field: &str, kind: &str) -> Status {
    let details = caused(ErrorReason::Invalid, ErrorCause::UnknownKind, kind);
    violation(field, &Failure::kind_not_found(kind).message, details)
}

fn violation(field: &str, problem: &str, mut details: ErrorDetails) -> Status {
    details.add_bad_request_violation(shortened(field), shortened(problem));
    answer(Code::InvalidArgument, format!("{field}: {problem}"), details)
}

pub(crate) fn of_invalid(Invalid { field, problem }: Invalid) -> Status {
    invalid(field, problem)
}

pub(crate) fn not_found(message: impl Into<String>) -> Status {
    answer(Code::NotFound, message, details(ErrorReason::NotFound))
}

pub(crate) fn no_district(district: &str) -> Status {
    let details = caused(ErrorReason::NotFound, ErrorCause::UnknownDistrict, district);
    answer(Code::NotFound, format!("there is no district `{district}`"), details)
}

pub(crate) fn no_node(node: NodeId) -> Status {
    let details = caused(ErrorReason::NotFound, ErrorCause::UnknownNode, &node.0.to_string());
    answer(Code::NotFound, format!("there is no {node}"), details)
}

/// The status for a device that is not registered. `name` is `{district}/{device}`.
pub(crate) fn no_device(name: &str) -> Status {
    let details = caused(ErrorReason::NotFound, ErrorCause::UnknownDevice, name);
    answer(Code::NotFound, format!("`{name}` is not registered"), details)
}

pub(crate) fn session_ended(message: impl Into<String>) -> Status {
    answer(Code::Unauthenticated, message, caused(ErrorReason::Unauthenticated, ErrorCause::SessionEnded, ""))
}

/// The status for a caller that is not authenticated, or whose credential has expired or was revoked.
pub(crate) fn unauthenticated(message: impl Into<String>) -> Status {
    answer(Code::Unauthenticated, message, details(ErrorReason::Unauthenticated))
}

/// The status for data that is no longer retained.
pub(crate) fn gone(message: impl Into<String>) -> Status {
    answer(Code::OutOfRange, message, details(ErrorReason::Gone))
}

/// The status for a request that a limit or the cluster's current state does not allow.
pub(crate) fn limit(message: impl Into<String>) -> Status {
    answer(Code::FailedPrecondition, message, details(ErrorReason::Limit))
}

/// The status for a revocation that lacks a choice for the `holds` that it would leave behind. They are one on each line.
pub(crate) fn holds_undecided(message: impl Into<String>, holds: &str) -> Status {
    let metadata = HashMap::from([("holds".to_owned(), shortened(holds))]);
    let details = ErrorDetails::with_error_info(ErrorReason::Held.as_str_name(), ERROR_DOMAIN, metadata);
    answer(Code::FailedPrecondition, message, details)
}

/// The status for a change that no leader could be asked to make. Nothing was changed.
pub(crate) fn not_leader(message: impl Into<String>) -> Status {
    answer(Code::Unavailable, message, details(ErrorReason::NotLeader))
}

/// The status for a request that may or may not have been applied.
pub(crate) fn unknown(message: impl Into<String>) -> Status {
    answer(Code::DeadlineExceeded, message, details(ErrorReason::OutcomeUnknown))
}

/// The status for a request that the caller's rights do not allow.
pub(crate) fn forbidden(message: impl Into<String>) -> Status {
    as_denial(answer(Code::PermissionDenied, message, details(ErrorReason::Forbidden)))
}

/// The status with which a draining node refuses new work. The caller should use another node.
pub(crate) fn draining() -> Status {
    answer(Code::Unavailable, "the node is draining, use another one", details(ErrorReason::Draining))
}

/// The status that ends a stream because its node is stopping. The stream can be resumed on another node.
pub(crate) fn stopping() -> Status {
    answer(Code::Unavailable, "the node is stopping, resume on another one", details(ErrorReason::Stopping))
}

/// The status that ends a stream when the caller's rights have changed. It uses the reason `Stopping`, because clients
/// of all releases resume their stream after that.
pub(crate) fn rights_changed() -> Status {
    answer(Code::Unavailable, "your rights have changed, resume the stream", details(ErrorReason::Stopping))
}

pub(crate) fn superseded() -> Status {
    let message = "the stream was resumed on another connection";
    answer(Code::Aborted, message, details(ErrorReason::Superseded))
}

/// The status for a subscriber that did not read in time. It can resume from the `next` cursor of its last message.
pub(crate) fn too_slow() -> Status {
    let message = "the subscriber reads too slowly, resume from the `next` of each shard's last message";
    answer(Code::Aborted, message, details(ErrorReason::TooSlow))
}

/// The status that ends a map stream when the map is rebuilt. It uses the reason `TooSlow`, because released clients
/// call again after that.
pub(crate) fn map_renewed() -> Status {
    let message = "the map begins anew without the twins that are gone, call again";
    answer(Code::Aborted, message, details(ErrorReason::TooSlow))
}

/// The status for a request that needs a replica of `shard`, when none answered this node in time.
pub(crate) fn no_replica(shard: ShardId) -> Status {
    let message = format!("no replica of {shard} answers this node: see ClusterAdmin.GetClusterStatus");
    answer(Code::Unavailable, message, details(ErrorReason::NoReplica))
}

pub(crate) fn left_behind(shard: ShardId) -> Status {
    let message = format!("this node's replica of {shard} is not up to date: see ClusterAdmin.GetClusterStatus");
    answer(Code::Unavailable, message, details(ErrorReason::NoReplica))
}

/// Ends a stream that another node may be able to serve.
pub(crate) fn cut_off(shard: ShardId) -> Status {
    let message = format!("this node reaches no leader of {shard}: see ClusterAdmin.GetClusterStatus");
    answer(Code::Unavailable, message, details(ErrorReason::NoReplica))
}

pub(crate) fn other_town() -> Status {
    let message = "the node belongs to another town than the one that this client has worked for. If the nodes were \
        started empty by mistake, restore the town with `kvarter restore`";
    answer(Code::Unavailable, message, details(ErrorReason::OtherTown))
}

/// The status for a shard or peer that violated the protocol. That is a bug, so `message` should say what was seen.
pub(crate) fn broken_contract(message: impl Into<String>) -> Status {
    answer(Code::Internal, message, details(ErrorReason::BrokenContract))
}

/// Builds a status with a shortened message. A status is sent in headers, whose size clients limit, and the message may
/// quote a whole request.
fn answer(code: Code, message: impl Into<String>, details: ErrorDetails) -> Status {
    Status::with_error_details(code, shortened(&message.into()), details)
}

fn details(reason: ErrorReason) -> ErrorDetails {
    ErrorDetails::with_error_info(reason.as_str_name(), ERROR_DOMAIN, HashMap::new())
}

/// Builds error details with a `cause`. `missing` names what does not exist, and is empty for other causes.
fn caused(reason: ErrorReason, cause: ErrorCause, missing: &str) -> ErrorDetails {
    let mut metadata = HashMap::from([("cause".to_owned(), cause.as_str_name().to_owned())]);
    if !missing.is_empty() {
        metadata.insert("name".to_owned(), shortened(missing));
    }
    ErrorDetails::with_error_info(reason.as_str_name(), ERROR_DOMAIN, metadata)
}

/// Fails if `field` has more than `count_max` items. `things` is the word for those items in the error message.
pub(crate) fn check_count(field: &str, count: usize, count_max: usize, things: &str) -> Result<(), Status> {
    if count > count_max {
        return Err(invalid(field, format!("{count} {things}, at most {count_max} are allowed")));
    }
    Ok(())
}

/// Validates the `size` in `field` against `size_max`, and returns it, or `default` if it is 0.
pub(crate) fn checked_size(field: &str, size: u32, default: u32, size_max: u32) -> Result<u32, Status> {
    if size > size_max {
        return Err(invalid(field, format!("{size} is above {size_max}")));
    }
    Ok(if size == 0 { default } else { size })
}

#[cfg(test)]
mod tests {
    use kvarter_records::conversion::TEXT_CHARS_MAX;

    use super::*;

    fn failure(reason: FailureReason) -> Failure {
        Failure { reason: reason.into(), message: "shard-3 said so".to_owned(), ..Failure::default() }
    }

    #[test]
    fn a_status_fits_into_headers_whatever_it_quotes() {
        let status = invalid("name", "å".repeat(100_000));
        assert!(status.message().chars().count() <= TEXT_CHARS_MAX + 1 && status.details().len() < 4_096);
        assert!(status.message().starts_with("name: åå") && status.message().ends_with('…'));
    }

    #[test]
    fn only_a_missing_leader_maps_to_unavailable() {
        let unavailable: Vec<_> = (0..=17)
            .filter_map(|number| FailureReason::try_from(number).ok())
            .filter(|reason| of_failure(&failure(*reason)).code() == Code::Unavailable)
            .collect();
        assert_eq!(unavailable, [FailureReason::NotLeader]);
    }

    #[test]
    fn an_unknown_outcome_has_the_reason_outcome_unknown() {
        let status = of_failure(&failure(FailureReason::Unknown));
        assert_eq!(status.code(), Code::DeadlineExceeded);
        let info = status.get_error_details().error_info().cloned().expect("an error info");
        assert_eq!((info.reason.as_str(), info.domain.as_str()), ("OUTCOME_UNKNOWN", "kvarter"));
    }

    #[test]
    fn overload_and_a_full_disk_have_distinct_reasons_and_a_retry_delay() {
        for (reason, public) in [(FailureReason::Overloaded, "OVERLOADED"), (FailureReason::DiskFull, "DISK_FULL")] {
            let status = of_failure(&Failure { retry_after_ms: 250, ..failure(reason) });
            assert_eq!(status.code(), Code::ResourceExhausted);
            let details = status.get_error_details();
            assert_eq!(details.error_info().expect("an error info").reason, public);
            assert_eq!(details.retry_info().and_then(|info| info.retry_delay), Some(Duration::from_millis(250)));
        }
    }

    #[test]
    fn the_error_details_name_the_missing_object() {
        for (status, reason, cause, name) in [
            (of_failure(&Failure::device_not_found("a/b")), ErrorReason::NotFound, ErrorCause::UnknownDevice, "a/b"),
            (of_failure(&Failure::kind_not_found("lamp")), ErrorReason::NotFound, ErrorCause::UnknownKind, "lamp"),
            (invalid_kind("kind", "lamp"), ErrorReason::Invalid, ErrorCause::UnknownKind, "lamp"),
            (no_district("quay"), ErrorReason::NotFound, ErrorCause::UnknownDistrict, "quay"),
            (no_node(NodeId(7)), ErrorReason::NotFound, ErrorCause::UnknownNode, "7"),
        ] {
            assert_eq!(status.get_details_error_info().expect("an error info").metadata["name"], name);
            let error = kvarter_api::ApiError::from(status);
            assert_eq!((error.reason(), error.error_cause()), (Some(reason), Some(cause)));
        }
    }

    #[test]
    fn a_wrong_field_is_named() {
        let status = of_failure(&Failure { field: "set[1].value".to_owned(), ..failure(FailureReason::Invalid) });
        let details = status.get_error_details();
        let violations = &details.bad_request().expect("a bad request").field_violations;
        assert_eq!(violations[0].field, "set[1].value");
        assert_eq!(status.code(), Code::InvalidArgument);
    }
}
