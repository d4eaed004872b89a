//! "Report a problem". The service `reports` promises dates and orders work; this module takes reports and shows them.
//!
//! A citizen goes through `place` and `details`, and ends at `progress`. `intake` stores a report, also for Open311.
//! `followers` and `mailer` keep people informed.

pub(crate) mod catalog;
pub(crate) mod danger;
pub(crate) mod details;
pub(crate) mod followers;
pub(crate) mod intake;
mod known;
pub(crate) mod mailer;
pub(crate) mod photos;
pub(crate) mod place;
mod progress;
pub(crate) mod record;

use axum::Router;
use axum::routing::get;
use maud::html;

use self::catalog::Catalog;
use crate::{Answer, Entry, Module, Page, Visit, dotted, icon, secret, text};

pub(crate) const MODULE: Module = Module {
    routes,
    entry: Some(Entry { path: "/report", icon: "message-square-warning", title: "portal-report-title" }),
    assets: &[
        ("report.css", include_str!("../web/report.css")),
        ("report-place.js", include_str!("../web/report-place.js")),
        ("report-details.js", include_str!("../web/report-details.js")),
    ],
};

fn routes() -> Router {
    Router::new()
        .route("/report", get(categories))
        .route("/report/{category}", get(place::page))
        .route("/report/{category}/details", get(details::page).post(details::submit))
        .route("/reports/{id}", get(progress::page).post(progress::act))
        .route("/photos/{report}/{file}", get(photos::serve))
        .route("/mails/{follower}/{secret}", get(followers::page).post(followers::act))
}

/// The frame of a step, with what was chosen so far.
fn step<'a>(visit: &'a Visit, number: u32, chosen: &[&str]) -> Page<'a> {
    let step = text!(visit, "portal-step", number = number, all = 3);
    Page::new(visit, text!(visit, "portal-report-title"))
        .subtitle(dotted(&[&step, &dotted(chosen)]))
        .asset("report.css")
}

async fn categories(visit: Visit) -> Answer {
    let catalog = Catalog::read(visit.city(), visit.language).await?;
    Ok(step(&visit, 1, &[&text!(visit, "portal-report-category-question")]).render(html! {
        p.notice { (danger::advice(&visit)) }
        ul.rows.menu {
            @for code in catalog.offered() {
                li { a href={ "/report/" (code) } {
                    (icon(catalog::icon_of(code)))
                    span.grow { (catalog.title(code)) }
                    (icon("chevron-right"))
                } }
            }
        }
    }))
}
