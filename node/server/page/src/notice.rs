//! The small pages that a browser gets instead of the city: how to log in, and why that has failed.

use axum::response::Response;
use http::StatusCode;
use kvarter_languages::{Language, text};
use url::form_urlencoded;

use crate::{Refusal, answer};

const HEAD: &str = "<meta charset=utf-8>\n\
    <meta name=viewport content='width=device-width'>\n<meta name=color-scheme content='light dark'>\n\
    <link rel=icon href=/icon.svg>\n<title>Kvarter</title>\n";

pub(crate) fn status_of(refusal: &Refusal) -> StatusCode {
    match refusal {
        Refusal::UnusableLink | Refusal::SessionEnded(_) | Refusal::Unauthenticated(_) => StatusCode::UNAUTHORIZED,
        Refusal::Unverified(_) | Refusal::Forbidden(_) => StatusCode::FORBIDDEN,
        Refusal::Unavailable(_) | Refusal::Misconfigured(_) => StatusCode::SERVICE_UNAVAILABLE,
    }
}

/// Shows how to get in, and why the last attempt or session does not count. `login_to` is the view after a login;
/// `None`: there is no identity provider.
pub(crate) fn refused(language: Language, refusal: Option<&Refusal>, login_to: Option<&str>) -> Response {
    let mut body = match (refusal, login_to) {
        (Some(Refusal::Unverified(_) | Refusal::Forbidden(_)), _) => {
            element("h1", &text!(language, "page-notice-no-access"))
        }
        (_, Some(_)) => element("h1", "Kvarter"),
        (_, None) => {
            let hint = element("p", &text!(language, "page-notice-needs-link-hint"));
            element("h1", &text!(language, "page-notice-needs-link")) + &hint
        }
    };
    body.extend(refusal.map(|refusal| explanation(language, refusal)));
    if let Some(view) = login_to {
        let view: String = form_urlencoded::byte_serialize(view.as_bytes()).collect();
        body += &link(&format!("/login?view={view}"), &text!(language, "page-notice-log-in"));
    }
    html(refusal.map_or(StatusCode::UNAUTHORIZED, status_of), language.code(), &body)
}

/// A sentence for the person, and the message of the node or the identity provider for an admin.
fn explanation(language: Language, refusal: &Refusal) -> String {
    let (id, detail) = match refusal {
        Refusal::UnusableLink => ("page-notice-unusable-link", None),
        Refusal::SessionEnded(detail) => ("page-notice-session-ended", Some(detail)),
        Refusal::Unauthenticated(detail) => ("page-notice-login-failed", Some(detail)),
        Refusal::Unverified(detail) => ("page-notice-unverified", Some(detail)),
        Refusal::Forbidden(detail) => ("page-notice-forbidden", Some(detail)),
        Refusal::Unavailable(detail) => ("page-notice-unavailable", Some(detail)),
        Refusal::Misconfigured(detail) => ("page-notice-misconfigured", Some(detail)),
    };
    let sentence = format!("<p role=alert>{}</p>\n", with_code(&text!(language, id)));
    let Some(detail) = detail else { return sentence };
    let summary = element("summary", &text!(language, "page-device-technical"));
    format!("{sentence}<details open>{summary}<p lang=en>{}</p></details>\n", with_code(detail))
}

/// Explains why a link was not opened in a person's browser.
pub(crate) fn logged_in(language: Language) -> Response {
    let body = [
        element("h1", &text!(language, "page-notice-logged-in")),
        element("p", &text!(language, "page-notice-logged-in-hint")),
        link("/", &text!(language, "page-notice-to-page")),
    ];
    html(StatusCode::CONFLICT, language.code(), &body.concat())
}

/// Sends the browser on. After a redirect, the request would belong to the site that the browser came from, and lack the
/// strict cookie.
pub(crate) fn forward(address: &str) -> Response {
    html(StatusCode::OK, "en", &format!("<meta http-equiv=refresh content=\"0;url={}\">\n", escaped(address)))
}

fn html(status: StatusCode, language_tag: &str, body: &str) -> Response {
    let document = format!("<!doctype html>\n<html lang={language_tag}>\n{HEAD}{body}</html>\n");
    answer(status, "text/html; charset=utf-8", document)
}

fn element(name: &str, text: &str) -> String {
    format!("<{name}>{}</{name}>\n", with_code(text))
}

fn link(address: &str, text: &str) -> String {
    format!("<p><a href='{address}'>{}</a></p>\n", escaped(text))
}

/// A text as HTML, with what it has between backticks as code.
fn with_code(text: &str) -> String {
    let part = |(index, part): (usize, &str)| if index % 2 == 0 { part.into() } else { format!("<code>{part}</code>") };
    escaped(text).split('`').enumerate().map(part).collect()
}

fn escaped(text: &str) -> String {
    maud::html!((text)).into_string()
}
