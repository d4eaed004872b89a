//! `/go/SECRET`: the tour of a vehicle or the work orders of a crew, for whoever has the link.
//!
//! `tour` and `orders` each read a `Round` and store taps; `view` writes it as a page and as GPX. In the browser,
//! `web/drivers.js` queues the taps, and `web/offline.js` serves the page in a dead spot.

mod orders;
mod round;
mod route;
mod tour;
mod view;

use std::time::Duration;

use axum::Router;
use axum::extract::Path;
use axum::response::IntoResponse as _;
use axum::routing::get;
use http::StatusCode;
use http::header::CONTENT_DISPOSITION;
use kvarter_records::link::{self, Assignment, Link};
use kvarter_records::{Record, kinds};

use self::round::{Round, Tap};
use crate::{Answer, Form, Listed, Module, Problem, Visit, download, text, warnings};

pub(crate) const MODULE: Module = Module {
    routes: || Router::new().route("/go/{secret}", get(page).post(tap)).route("/go/{secret}/route.gpx", get(gpx)),
    entry: None,
    assets: &[
        ("drivers.css", include_str!("../web/drivers.css")),
        ("drivers.js", include_str!("../web/drivers.js")),
        ("offline.js", include_str!("../web/offline.js")),
        ("taps.js", include_str!("../web/taps.js")),
    ],
};

impl Listed for Link {
    type Kind = kinds::Link;
    const REFRESH: Duration = Duration::from_secs(2);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        Self::of(record)
    }
}

/// A phone names the version that it has as `known`, and gets no content while that is current.
async fn page(visit: Visit, Path(secret): Path<String>) -> Answer {
    let round = read_round(&visit, &secret).await?;
    let notices = warnings::notices(&visit).await;
    if visit.query.text("known") == round.version(&notices) {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    view::page(&visit, &round, &notices).await
}

async fn gpx(visit: Visit, Path(secret): Path<String>) -> Answer {
    let file = download("application/gpx+xml", view::gpx(&read_round(&visit, &secret).await?));
    Ok(([(CONTENT_DISPOSITION, "attachment")], file).into_response())
}

/// Safe to repeat. 409 is final, and its text is for the driver.
async fn tap(visit: Visit, Path(secret): Path<String>, form: Form) -> Answer {
    let assignment = authorize(&visit, &secret).await?;
    let invalid = || Problem::Invalid(text!(visit, "portal-drivers-reload"));
    let tap = Tap::read(&form, visit.now).ok_or_else(invalid)?;
    let outcome = match assignment {
        Assignment::Vehicle(vehicle) => tour::store(&visit, &vehicle, tap).await?,
        Assignment::Crew(crew) => orders::store(&visit, &crew, tap).await?,
    };
    Ok(match outcome {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(refusal) => (StatusCode::CONFLICT, refusal.text(visit.language)).into_response(),
    })
}

async fn read_round(visit: &Visit, secret: &str) -> Result<Round, Problem> {
    match authorize(visit, secret).await? {
        Assignment::Vehicle(vehicle) => tour::read(visit, &vehicle).await,
        Assignment::Crew(crew) => orders::read(visit, &crew).await,
    }
}

/// The copy turns strangers away. Only the cluster admits, so that a revocation takes effect at once.
async fn authorize(visit: &Visit, secret: &str) -> Result<Assignment, Problem> {
    let ended = || Problem::Forbidden(text!(visit, "portal-drivers-link-ended"));
    let digest = link::digest(secret);
    let links = visit.city().all::<Link>().await?;
    let known = links.iter().find(|link| link.digest == digest).ok_or(Problem::NotFound)?;
    if !known.is_active(visit.now) {
        return Err(ended());
    }
    let current = visit.city().current_twin(&known.name).await?.as_ref().and_then(Link::of);
    current.filter(|link| link.is_active(visit.now)).map(|link| link.assignment).ok_or_else(ended)
}
