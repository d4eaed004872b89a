//! The errors of NGSI-LD, as problem details.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use http::header::ACCESS_CONTROL_ALLOW_ORIGIN;
use serde_json::json;

use crate::{Problem, Visit};

#[derive(Debug)]
pub(crate) enum Error {
    Invalid(String),
    NotFound(String),
    Unsupported(String),
    TooComplex(String),
    TooMany(String),
    NoTenant,
    NotAcceptable,
    Portal(Problem),
}

impl From<Problem> for Error {
    fn from(problem: Problem) -> Self {
        Self::Portal(problem)
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        let (status, name, detail): (_, _, &str) = match &self {
            Self::Invalid(detail) => (StatusCode::BAD_REQUEST, "BadRequestData", detail),
            Self::NotFound(detail) => (StatusCode::NOT_FOUND, "ResourceNotFound", detail),
            Self::Unsupported(detail) => (StatusCode::UNPROCESSABLE_ENTITY, "OperationNotSupported", detail),
            Self::TooComplex(detail) => (StatusCode::FORBIDDEN, "TooComplexQuery", detail),
            Self::TooMany(detail) => (StatusCode::FORBIDDEN, "TooManyResults", detail),
            Self::NoTenant => (StatusCode::NOT_FOUND, "NonexistentTenant", "leave out the header NGSILD-Tenant"),
            Self::NotAcceptable => {
                (StatusCode::NOT_ACCEPTABLE, "InvalidRequest", "accept application/json or application/ld+json")
            }
            Self::Portal(problem) => return problem.clone().into_response(),
        };
        respond(status, name, detail)
    }
}

pub(crate) fn problem(visit: &Visit, problem: &Problem) -> Response {
    let name = match problem {
        Problem::NotFound => "ResourceNotFound",
        Problem::Unavailable | Problem::Busy => "InternalError",
        _ => "InvalidRequest",
    };
    respond(problem.status(), name, &problem.text(visit.portal.languages.english()))
}

fn respond(status: StatusCode, name: &str, detail: &str) -> Response {
    let body = json!({
        "type": format!("https://uri.etsi.org/ngsi-ld/errors/{name}"),
        "title": status.canonical_reason(),
        "status": status.as_u16(),
        "detail": detail,
    });
    (status, [(ACCESS_CONTROL_ALLOW_ORIGIN, "*")], crate::download("application/json", body.to_string()))
        .into_response()
}
