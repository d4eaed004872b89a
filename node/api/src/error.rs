//! Why a call failed, and what its caller can do: repeat it, find out what it changed, or correct it.

use std::error::Error;
use std::time::Duration;

use tonic::{Code, Status};
use tonic_types::StatusExt;

use crate::DeviceName;
use crate::reason::{ERROR_DOMAIN, Effect};
use crate::v1::{ErrorCause, ErrorReason};

/// The key of an [`ErrorCause`] in the metadata of a status.
const CAUSE: &str = "cause";
/// The key of the new name, with [`ErrorCause::Moved`].
const MOVED_TO: &str = "moved_to";

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApiError {
    /// Certainly not applied: nothing changed, and the same call may succeed later. The client has already repeated it,
    /// up to its limits.
    #[error("not applied: {message}")]
    NotApplied {
        /// Absent when no node was reached, when the response to a read was lost, or when this version of the crate
        /// does not know the reason.
        reason: Option<ErrorReason>,
        message: String,
        /// Minimum delay that the node asks for before the next attempt.
        retry_after: Option<Duration>,
    },
    /// Perhaps applied: the change may have happened, or may still happen. A read never fails with this.
    #[error("perhaps applied: {message}")]
    Unknown {
        /// Absent when the response was lost, or when this version of the crate does not know the reason.
        reason: Option<ErrorReason>,
        message: String,
    },
    /// Nothing changed, and the same call will be refused again.
    #[error("rejected: {message}")]
    Rejected {
        code: Code,
        /// Absent when the refusal did not come from Kvarter, or when this version of the crate does not know the
        /// reason.
        reason: Option<ErrorReason>,
        message: String,
        /// The invalid fields. A last entry with the field `cause` has the name of [`ApiError::error_cause`].
        violations: Vec<FieldViolation>,
    },
}

/// An invalid field of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldViolation {
    /// Path of the field: `devices[3].kind`.
    pub field: String,
    pub description: String,
}

impl FieldViolation {
    /// The new name of a device, if this is the entry that has it.
    pub fn moved_to(&self) -> Option<DeviceName> {
        if self.field == MOVED_TO { DeviceName::in_full(&self.description).parse().ok() } else { None }
    }

    /// The cause, if this is the entry that names it. Released programs match all fields of [`ApiError`], so that
    /// cannot get one for it.
    pub fn error_cause(&self) -> Option<ErrorCause> {
        if self.field == CAUSE { ErrorCause::from_str_name(&self.description) } else { None }
    }
}

impl ApiError {
    /// The reason, if a node gave one that this version of the crate knows.
    pub fn reason(&self) -> Option<ErrorReason> {
        match self {
            Self::NotApplied { reason, .. } | Self::Unknown { reason, .. } | Self::Rejected { reason, .. } => *reason,
        }
    }

    /// What narrows down the reason of a rejection, if a node gave a cause that this version of the crate knows.
    pub fn error_cause(&self) -> Option<ErrorCause> {
        let Self::Rejected { violations, .. } = self else { return None };
        violations.last()?.error_cause()
    }

    /// The next name of a device, if the call was refused because it was renamed or moved.
    pub fn moved_to(&self) -> Option<DeviceName> {
        let Self::Rejected { violations, .. } = self else { return None };
        violations.iter().find_map(FieldViolation::moved_to)
    }

    /// The call was refused because something that it names does not exist.
    pub fn is_not_found(&self) -> bool {
        matches!(self, Self::Rejected { code: Code::NotFound, .. })
    }

    /// Whether the node runs a version without this call.
    pub fn is_unknown_call(&self) -> bool {
        matches!(self, Self::Rejected { code: Code::Unimplemented, .. })
    }

    /// The cause may be the called node or the connection to it, so another node may succeed.
    pub(crate) fn is_about_node(&self) -> bool {
        match self {
            Self::NotApplied { reason, .. } | Self::Unknown { reason, .. } => {
                reason.is_none_or(ErrorReason::is_about_node)
            }
            Self::Rejected { .. } => false,
        }
    }

    /// The same error, for a call that may already have changed something.
    #[must_use]
    pub fn perhaps_applied(self) -> Self {
        match self {
            Self::NotApplied { reason, message, .. } => Self::Unknown { reason, message },
            error @ (Self::Unknown { .. } | Self::Rejected { .. }) => error,
        }
    }

    /// The same error, for a call that changes nothing, and so is never perhaps applied. The client's methods already
    /// return such errors. Use this for the error of a response stream that you read yourself.
    #[must_use]
    pub fn for_read(self) -> Self {
        match self {
            Self::Unknown { reason, message } => {
                let reason = reason.filter(|reason| *reason != ErrorReason::OutcomeUnknown);
                Self::NotApplied { reason, message, retry_after: None }
            }
            error @ (Self::NotApplied { .. } | Self::Rejected { .. }) => error,
        }
    }

    /// No response arrived in time.
    pub(crate) fn silent(address: &str, waited: Duration) -> Self {
        let message = format!("{address} did not answer within {:.1} s", waited.as_secs_f64());
        Self::Unknown { reason: None, message }
    }

    /// The node at `address` violated the protocol.
    pub(crate) fn broken_contract(address: &str, problem: &str) -> Self {
        Self::Unknown {
            reason: Some(ErrorReason::BrokenContract),
            message: format!("{address} broke the protocol: {problem}"),
        }
    }
}

impl From<Status> for ApiError {
    fn from(status: Status) -> Self {
        let details = status.get_error_details();
        let info = details.error_info().filter(|info| info.domain == ERROR_DOMAIN);
        let reason = info.and_then(|info| ErrorReason::from_str_name(&info.reason));
        let effect = reason.map_or_else(|| effect_without_reason(&status), ErrorReason::effect);
        let message = described(&status);
        match effect {
            Effect::NotApplied => {
                let retry_after = details.retry_info().and_then(|info| info.retry_delay);
                Self::NotApplied { reason, message, retry_after }
            }
            Effect::PerhapsApplied => Self::Unknown { reason, message },
            Effect::Rejected => {
                let violations = details.bad_request().map(|request| request.field_violations.as_slice());
                let violations = violations.unwrap_or_default().iter().map(|violation| FieldViolation {
                    field: violation.field.clone(),
                    description: violation.description.clone(),
                });
                let entry = |key: &str| {
                    Some(FieldViolation { field: key.to_owned(), description: info?.metadata.get(key)?.clone() })
                };
                let violations = violations.chain(entry(MOVED_TO)).chain(entry(CAUSE)).collect();
                Self::Rejected { code: status.code(), reason, message, violations }
            }
        }
    }
}

/// The effect of a status without a known reason: it comes from a transport, a proxy or a newer node.
///
/// Transports report a connection that broke during a call as UNAVAILABLE, UNKNOWN, CANCELLED or INTERNAL, so these
/// codes do not prove that nothing was applied. Only two cases do: the connection was never made, or it ended before
/// the request was written.
fn effect_without_reason(status: &Status) -> Effect {
    if was_never_sent(status) {
        return Effect::NotApplied;
    }
    match status.code() {
        Code::Ok
        | Code::Cancelled
        | Code::Unknown
        | Code::DeadlineExceeded
        | Code::ResourceExhausted
        | Code::Aborted
        | Code::Internal
        | Code::Unavailable
        | Code::DataLoss => Effect::PerhapsApplied,
        Code::InvalidArgument
        | Code::NotFound
        | Code::AlreadyExists
        | Code::PermissionDenied
        | Code::FailedPrecondition
        | Code::OutOfRange
        | Code::Unimplemented
        | Code::Unauthenticated => Effect::Rejected,
    }
}

fn was_never_sent(status: &Status) -> bool {
    // Hyper reports a request as canceled if the connection ended before it was written.
    let is_unwritten = |error: &(dyn Error + 'static)| error.downcast_ref().is_some_and(hyper::Error::is_canceled);
    causes(status).any(|error| is_unwritten(error) || error.is::<tonic::ConnectError>())
}

/// The status message with its causes: "transport error" alone does not help.
fn described(status: &Status) -> String {
    let mut text = match (status.message(), status.code()) {
        ("" | "there is no such method", Code::Unimplemented) => {
            "the node does not know this call: upgrade it to the client's version".to_owned()
        }
        ("", code) => code.description().to_owned(),
        (message, _) => message.to_owned(),
    };
    for cause in causes(status).map(ToString::to_string) {
        if !text.ends_with(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text + status.source().map_or("", |cause| clock_advice(cause))
}

/// What to append if TLS has failed over the dates of a certificate, on either side; otherwise empty.
pub(crate) fn clock_advice(error: &dyn Error) -> &'static str {
    // The transport hides the types of these errors.
    let texts = || std::iter::successors(Some(error), |&cause| cause.source()).map(ToString::to_string);
    let mentions = |phrase: &str| texts().any(|text| text.contains(phrase));
    if mentions("certificate expired") {
        "; the node's certificate has expired: check the clocks, then renew it with `kvarter certs DIR`"
    } else if mentions("certificate not valid yet") {
        "; the node's certificate is not valid yet: check the clocks, then renew it with `kvarter certs DIR --renew`"
    } else if mentions("CertificateExpired") {
        "; this client's certificate has expired or is not valid yet: check the clocks, then renew it with `kvarter certs DIR`"
    } else {
        ""
    }
}

fn causes(status: &Status) -> impl Iterator<Item = &(dyn Error + 'static)> {
    std::iter::successors(status.source(), |&cause| cause.source())
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use hyper_util::rt::TokioIo;
    use tonic_types::ErrorDetails;

    use super::*;

    fn refused(code: Code, reason: &str, details: impl FnOnce(&mut ErrorDetails)) -> ApiError {
        let mut all = ErrorDetails::with_error_info(reason, ERROR_DOMAIN, HashMap::new());
        details(&mut all);
        Status::with_error_details(code, "because", all).into()
    }

    #[test]
    fn an_error_is_classified_by_its_reason_and_not_by_its_status_code() {
        let error = refused(Code::Unavailable, "OUTCOME_UNKNOWN", |_| {});
        assert!(matches!(error, ApiError::Unknown { reason: Some(ErrorReason::OutcomeUnknown), .. }), "{error:?}");
        let error = refused(Code::DeadlineExceeded, "NOT_LEADER", |_| {});
        assert!(matches!(error, ApiError::NotApplied { reason: Some(ErrorReason::NotLeader), .. }), "{error:?}");
    }

    #[test]
    fn a_broken_connection_has_an_unknown_outcome() {
        for code in [Code::Unavailable, Code::Unknown, Code::Internal, Code::Cancelled, Code::DeadlineExceeded] {
            let error = ApiError::from(Status::new(code, "h2 protocol error"));
            assert!(matches!(error, ApiError::Unknown { reason: None, .. }), "{error:?}");
        }
    }

    #[test]
    fn a_failure_to_connect_counts_as_not_applied() {
        let connect = tonic::ConnectError("connection refused".into());
        let error = ApiError::from(Status::from_error(Box::new(connect)));
        assert!(matches!(error, ApiError::NotApplied { reason: None, .. }), "{error:?}");
        assert!(error.is_about_node());
    }

    #[tokio::test]
    async fn a_connection_that_ends_before_the_request_is_written_applies_nothing() {
        let (near, _far) = tokio::io::duplex(64);
        let (mut requests, connection) = hyper::client::conn::http1::handshake(TokioIo::new(near)).await.unwrap();
        drop(connection);
        let error = requests.send_request(http::Request::new(String::new())).await.unwrap_err();
        let error = ApiError::from(Status::from_error(Box::new(error)));
        assert!(matches!(error, ApiError::NotApplied { reason: None, .. }), "{error:?}");
    }

    #[test]
    fn an_error_of_the_transport_lists_its_causes() {
        let broken = std::io::Error::new(std::io::ErrorKind::BrokenPipe, "broken pipe");
        let mut status = Status::unavailable("transport error");
        status.set_source(std::sync::Arc::new(tonic::ConnectError(broken.into())));
        assert!(ApiError::from(status).to_string().ends_with("transport error: broken pipe"));
    }

    #[test]
    fn a_status_without_a_message_is_explained_by_its_code() {
        let text = |code| ApiError::from(Status::new(code, "")).to_string();
        assert!(text(Code::Unimplemented).starts_with("rejected: the node does not know this call: upgrade"));
        let of_boundary = ApiError::from(Status::unimplemented("there is no such method"));
        assert_eq!(of_boundary.to_string(), text(Code::Unimplemented));
        assert_eq!(text(Code::Internal), "perhaps applied: Internal error");
    }

    #[test]
    fn overload_gives_a_retry_delay() {
        let delay = Duration::from_millis(250);
        let error = refused(Code::ResourceExhausted, "OVERLOADED", |details| {
            details.set_retry_info(Some(delay));
        });
        assert!(matches!(error, ApiError::NotApplied { retry_after: Some(after), .. } if after == delay), "{error:?}");
        assert!(!error.is_about_node());
    }

    #[test]
    fn a_bad_request_names_its_fields() {
        let error = refused(Code::InvalidArgument, "INVALID", |details| {
            details.add_bad_request_violation("devices[3].kind", "no such kind");
        });
        let ApiError::Rejected { violations, .. } = error else { panic!("{error:?}") };
        assert_eq!(violations[0].field, "devices[3].kind");
    }

    #[test]
    fn a_reason_from_another_error_domain_is_ignored() {
        let details = ErrorDetails::with_error_info("NOT_LEADER", "example.com", HashMap::new());
        let error = ApiError::from(Status::with_error_details(Code::Unavailable, "proxy", details));
        assert!(matches!(error, ApiError::Unknown { reason: None, .. }), "{error:?}");
    }

    #[test]
    fn a_certificate_outside_of_its_dates_points_to_the_clocks() {
        for (cause, names_clocks) in [
            ("invalid peer certificate: certificate expired: verification time 9", true),
            ("invalid peer certificate: certificate not valid yet: verification time 1", true),
            ("received fatal alert: CertificateExpired", true),
            ("invalid peer certificate: UnknownIssuer", false),
        ] {
            let error = ApiError::from(Status::from_error(Box::new(tonic::ConnectError(cause.into()))));
            assert_eq!(error.to_string().contains("check the clocks"), names_clocks, "{error}");
        }
    }
}
