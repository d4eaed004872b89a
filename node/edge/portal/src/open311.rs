//! Open311 GeoReport v2, with the updates of FixMyStreet. This file answers GET, and `posts.rs` answers POST.

mod filter;
mod format;
mod posts;

use std::cmp::Reverse;

use axum::Router;
use axum::extract::Path;
use axum::response::IntoResponse as _;
use axum::routing::get;
use jiff::Timestamp;
use kvarter_conventions::Point;
use serde_json::{Value as Json, json};

use self::filter::{Filter, Paging};
pub(crate) use self::format::error;
use self::format::{respond, without_format};
use crate::reports::catalog::Catalog;
use crate::reports::record::Report;
use crate::{Answer, Module, Problem, Visit, text};

pub(crate) const MODULE: Module = Module { routes, entry: None, assets: &[] };

pub(crate) const PREFIX: &str = "/open311/";
/// When this interface last changed.
const CHANGESET: &str = "2026-12-27T00:00:00Z";
/// On one page. FixMyStreet asks for no second page of updates.
const REQUESTS_MAX: usize = 1_000;
const UPDATES_MAX: usize = 5_000;

fn routes() -> Router {
    let of_one = Router::new()
        .route("/open311/v2/services/{code}", get(definition))
        .route("/open311/v2/requests/{id}", get(request));
    ["", ".xml", ".json"].iter().fold(of_one, |routes, format| {
        routes
            .route(&format!("/open311/discovery{format}"), get(discovery))
            .route(&format!("/open311/v2/discovery{format}"), get(discovery))
            .route(&format!("/open311/v2/services{format}"), get(services))
            .route(&format!("/open311/v2/requests{format}"), get(requests).post(posts::request))
            .route(&format!("/open311/v2/servicerequestupdates{format}"), get(updates).post(posts::update))
    })
}

async fn discovery(visit: Visit) -> Answer {
    let needs_key = visit.portal.settings.require_api_key;
    let discovery = json!({
        "changeset": CHANGESET,
        "contact": format!("The town that runs {}", visit.portal.url("/")),
        "key_service": if needs_key { "Ask the town for an api_key." } else { "No api_key is needed." },
        "endpoints": [{
            "specification": "http://wiki.open311.org/GeoReport_v2",
            "url": visit.portal.url("/open311/v2"),
            "changeset": CHANGESET,
            "type": "production",
            "formats": ["text/xml", "application/json"],
        }],
    });
    Ok(respond(&visit, "discovery", &discovery))
}

async fn services(visit: Visit) -> Answer {
    let catalog = Catalog::read(visit.city(), visit.language).await?;
    let service = |code| {
        json!({
            "service_code": code,
            "service_name": catalog.title(code),
            "description": catalog.title(code),
            "metadata": false,
            "type": "realtime",
            "keywords": code,
            "group": "",
        })
    };
    Ok(respond(&visit, "services", &catalog.offered().into_iter().map(service).collect()))
}

async fn definition(visit: Visit, Path(code): Path<String>) -> Answer {
    let code = without_format(&code);
    Catalog::read(visit.city(), visit.language).await?.check_offered(code)?;
    Ok(respond(&visit, "service_definition", &json!({ "service_code": code, "attributes": [] })))
}

async fn request(visit: Visit, Path(id): Path<String>) -> Answer {
    let catalog = Catalog::read(visit.city(), visit.language).await?;
    let report = Report::find(&visit, without_format(&id)).await?;
    let response = respond(&visit, "service_requests", &json!([describe(&visit, &catalog, &report)]));
    Ok((age(&visit, report.read_at), response).into_response())
}

/// The newest first.
async fn requests(visit: Visit) -> Answer {
    visit.portal.limits.searches.admit(visit.client)?;
    let filter = Filter::parse(&visit.query, &visit.zone, visit.now).map_err(Problem::Invalid)?;
    let paging = Paging::parse(&visit.query, REQUESTS_MAX).map_err(Problem::Invalid)?;
    let catalog = Catalog::read(visit.city(), visit.language).await?;
    let reports = visit.city().all::<Report>().await?;
    let mut found: Vec<_> = reports.iter().rev().filter(|report| filter.matches(report)).collect();
    found.sort_by_key(|report| Reverse(report.reported_at));
    let page = paging.of(&found).map(|report| describe(&visit, &catalog, report)).collect();
    Ok((age(&visit, reports.read_at), paging.headers(&visit, found.len()), respond(&visit, "service_requests", &page))
        .into_response())
}

/// The oldest first, since clients apply them in order.
async fn updates(visit: Visit) -> Answer {
    visit.portal.limits.searches.admit(visit.client)?;
    let span = filter::span_of_updates(&visit.query, &visit.zone, visit.now).map_err(Problem::Invalid)?;
    let paging = Paging::parse(&visit.query, UPDATES_MAX).map_err(Problem::Invalid)?;
    let ids = filter::list(&visit.query, "service_request_id");
    let catalog = Catalog::read(visit.city(), visit.language).await?;
    let reports = visit.city().all::<Report>().await?;
    let chosen = reports.iter().filter(|report| ids.is_empty() || ids.contains(&report.id));
    let all = chosen.flat_map(|report| report.updates.iter().map(move |update| (report, update)));
    let mut found: Vec<_> = all.filter(|(_, update)| span.contains(&update.time)).collect();
    found.sort_by_key(|(_, update)| update.time);
    let page = paging.of(&found).map(|(report, update)| {
        json!({
            "update_id": format!("{}-{}", report.id, update.number),
            "service_request_id": report.id,
            "status": status(update.is_open),
            "updated_datetime": datetime(&visit, update.time),
            "description": catalog.update(report, update, &visit.zone),
            "media_url": null,
        })
    });
    let response = respond(&visit, "service_request_updates", &page.collect());
    Ok((age(&visit, reports.read_at), paging.headers(&visit, found.len()), response).into_response())
}

fn describe(visit: &Visit, catalog: &Catalog, report: &Report) -> Json {
    let public = &report.public;
    json!({
        "service_request_id": report.id,
        "status": status(report.is_open()),
        "status_notes": text!(visit, "portal-report-update", event = catalog.status(report), answer = &report.answer).trim_end(),
        "service_name": catalog.title(&report.category),
        "service_code": report.category,
        "description": public.description,
        "agency_responsible": report.forwarded_to,
        "service_notice": null,
        "requested_datetime": datetime(visit, report.reported_at),
        "updated_datetime": datetime(visit, report.updated_at()),
        "expected_datetime": report.expected_by.map(|time| datetime(visit, time)),
        "address": if public.address.is_empty() { &report.street } else { &public.address },
        "address_id": null,
        "zipcode": null,
        "lat": report.place.map(Point::latitude),
        "long": report.place.map(Point::longitude),
        "media_url": public.photo_paths.first().map(|path| visit.portal.url(path)),
    })
}

fn status(is_open: bool) -> &'static str {
    if is_open { "open" } else { "closed" }
}

fn datetime(visit: &Visit, time: Timestamp) -> String {
    format!("{:.0}", time.display_with_offset(visit.zone.to_offset(time)))
}

fn age(visit: &Visit, read_at: Timestamp) -> [(&'static str, i64); 1] {
    [("age", visit.now.duration_since(read_at).as_secs().max(0))]
}
