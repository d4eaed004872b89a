//! An error as JSON, with its HTTP status. The codes are those of the Connect protocol.

use axum::response::{IntoResponse, Response};
use http::header::{ALLOW, RETRY_AFTER};
use http::{HeaderValue, StatusCode};
use serde_json::json;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

pub(crate) struct HttpError {
    http_status: StatusCode,
    status: Status,
    allowed_methods: Option<&'static str>,
}

impl HttpError {
    /// For what HTTP has a more exact status than gRPC.
    pub(super) fn new(http_status: StatusCode, status: Status) -> Self {
        Self { http_status, status, allowed_methods: None }
    }

    /// The request has none of `methods`, such as `GET, POST`.
    pub(crate) fn only(methods: &'static str) -> Self {
        let status = Status::invalid_argument(format!("this address answers only {methods}"));
        Self { http_status: StatusCode::METHOD_NOT_ALLOWED, status, allowed_methods: Some(methods) }
    }
}

impl From<Status> for HttpError {
    fn from(status: Status) -> Self {
        let http_status = match status.code() {
            Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => StatusCode::BAD_REQUEST,
            Code::Unauthenticated => StatusCode::UNAUTHORIZED,
            Code::PermissionDenied => StatusCode::FORBIDDEN,
            Code::NotFound => StatusCode::NOT_FOUND,
            Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
            Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
            Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
            Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
            Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
            Code::Ok | Code::Cancelled | Code::Unknown | Code::Internal | Code::DataLoss => {
                StatusCode::INTERNAL_SERVER_ERROR
            }
        };
        Self::new(http_status, status)
    }
}

impl IntoResponse for HttpError {
    fn into_response(self) -> Response {
        // A proxy gives these statuses for a node that is gone. Pages of all releases tell a node's own answer from that by
        // its exact type, so it has no charset.
        let is_like_proxy = matches!(self.http_status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT);
        let media_type = if is_like_proxy { super::JSON } else { crate::JSON_ANSWER };
        let mut response = crate::answer(self.http_status, media_type, error_of(&self.status).to_string());
        if let Some(methods) = self.allowed_methods {
            response.headers_mut().insert(ALLOW, HeaderValue::from_static(methods));
        }
        if self.http_status == StatusCode::TOO_MANY_REQUESTS {
            let delay = self.status.get_details_retry_info().and_then(|info| info.retry_delay).unwrap_or_default();
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from(delay.as_secs() + 1));
        }
        response
    }
}

pub(super) fn error_of(status: &Status) -> serde_json::Value {
    let mut error = json!({ "code": code(status.code()), "message": status.message() });
    if let Some(details) = status.get_details_error_info() {
        error["reason"] = details.reason.into();
        if !details.metadata.is_empty() {
            error["metadata"] = json!(details.metadata);
        }
    }
    if let Some(violation) = status.get_details_bad_request().and_then(|it| it.field_violations.into_iter().next()) {
        error["field"] = violation.field.into();
    }
    error
}

fn code(code: Code) -> &'static str {
    match code {
        Code::Ok => "ok",
        Code::Cancelled => "canceled",
        Code::Unknown => "unknown",
        Code::InvalidArgument => "invalid_argument",
        Code::DeadlineExceeded => "deadline_exceeded",
        Code::NotFound => "not_found",
        Code::AlreadyExists => "already_exists",
        Code::PermissionDenied => "permission_denied",
        Code::ResourceExhausted => "resource_exhausted",
        Code::FailedPrecondition => "failed_precondition",
        Code::Aborted => "aborted",
        Code::OutOfRange => "out_of_range",
        Code::Unimplemented => "unimplemented",
        Code::Internal => "internal",
        Code::Unavailable => "unavailable",
        Code::DataLoss => "data_loss",
        Code::Unauthenticated => "unauthenticated",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_that_a_proxy_could_give_has_the_type_by_which_pages_know_a_node() {
        let cases = [
            (Code::Unavailable, "application/json"),
            (Code::DeadlineExceeded, "application/json"),
            (Code::NotFound, "application/json; charset=utf-8"),
        ];
        for (code, media_type) in cases {
            let response = HttpError::from(Status::new(code, "")).into_response();
            assert_eq!(response.headers()["content-type"], media_type, "{code:?}");
        }
    }
}
