//! Why a request gets no answer, and the page that says so.

use axum::response::{IntoResponse, Response};
use http::header::RETRY_AFTER;
use http::{HeaderValue, StatusCode};
use kvarter_api::ApiError;
use maud::html;

use crate::{Language, Page, Visit, ngsi_ld, open311, text};

pub(crate) type Answer = Result<Response, Problem>;

/// The texts are for the visitor, and in their language.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    NotFound,
    /// The cluster or the store of photos fails. A change may have been made all the same.
    Unavailable,
    /// A limit is reached; nothing was changed.
    Busy,
    Invalid(String),
    TooLarge(String),
    Forbidden(String),
    /// A data set is beyond this limit. That is cached for visitors of all languages.
    TooManyDevices(usize),
    TooManySeries(usize),
}

impl Problem {
    pub(crate) fn status(&self) -> StatusCode {
        match self {
            Self::NotFound => StatusCode::NOT_FOUND,
            Self::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
            Self::Busy => StatusCode::TOO_MANY_REQUESTS,
            Self::Invalid(_) => StatusCode::BAD_REQUEST,
            Self::TooLarge(_) | Self::TooManyDevices(_) | Self::TooManySeries(_) => StatusCode::PAYLOAD_TOO_LARGE,
            Self::Forbidden(_) => StatusCode::FORBIDDEN,
        }
    }

    pub(crate) fn text(&self, language: Language) -> String {
        match self {
            Self::NotFound => text!(language, "portal-problem-not-found"),
            Self::Unavailable => text!(language, "portal-problem-unavailable"),
            Self::Busy => text!(language, "portal-problem-busy"),
            Self::Invalid(text) | Self::TooLarge(text) | Self::Forbidden(text) => text.clone(),
            Self::TooManyDevices(most) => text!(language, "portal-problem-too-many-devices", most = *most),
            Self::TooManySeries(most) => text!(language, "portal-problem-too-many-series", most = *most),
        }
    }

    pub(crate) fn render(&self, visit: &Visit) -> Response {
        let is_open311 = visit.uri.path().starts_with(open311::PREFIX);
        let mut response = if is_open311 {
            open311::error(visit, self)
        } else if visit.uri.path().starts_with(ngsi_ld::PREFIX) {
            ngsi_ld::problem(visit, self)
        } else {
            (self.status(), self.page(visit)).into_response()
        };
        if matches!(self, Self::Busy | Self::Unavailable) {
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("10"));
        }
        response
    }

    fn page(&self, visit: &Visit) -> Response {
        let title = match self {
            Self::NotFound => text!(visit, "portal-problem-not-found-title"),
            _ => text!(visit, "portal-problem-title"),
        };
        Page::new(visit, title).render(html! { section { p { (self.text(visit.language)) } } })
    }
}

/// The cluster's own message is not for the public; `city.rs` logs it.
impl From<ApiError> for Problem {
    fn from(error: ApiError) -> Self {
        if error.is_not_found() { Self::NotFound } else { Self::Unavailable }
    }
}

/// The server renders it, since that knows the visit.
impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        (self.status(), axum::Extension(self)).into_response()
    }
}
