//! The front page, and the files that all pages use.

use std::time::Duration;

use axum::Router;
use axum::response::Response;
use axum::routing::get;
use kvarter_conventions::Point;
use kvarter_records::{Record, kinds};
use maud::html;

use crate::{Listed, MODULES, Module, Page, Visit, assets, icon, text, warnings};

pub(crate) const MODULE: Module = Module {
    routes,
    entry: None,
    assets: &[
        ("portal.css", include_str!("../web/portal.css")),
        ("portal.js", include_str!("../web/portal.js")),
        ("icon.svg", include_str!("../../../assets/icon.svg")),
    ],
};

/// Maps have links without end, and other pages are private or change by the minute.
const ROBOTS: &str = "User-agent: *\nAllow: /$\nAllow: /data\nDisallow: /\n";

pub(crate) struct District {
    is_whole_town: bool,
    title: String,
    pub(crate) place: Option<Point>,
}

impl Listed for District {
    type Kind = kinds::District;
    const REFRESH: Duration = Duration::from_secs(60);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        Some(Self {
            is_whole_town: record.name() == "city/district",
            title: record.title().to_owned(),
            place: record.place(),
        })
    }
}

fn routes() -> Router {
    Router::new().route("/", get(front)).route("/assets/{name}", get(assets::serve)).route("/robots.txt", get(ROBOTS))
}

async fn front(visit: Visit) -> Response {
    let (districts, notices) = futures::join!(visit.city().all::<District>(), warnings::notices(&visit));
    let districts = districts.map(|districts| districts.value).unwrap_or_default();
    let town = districts.iter().find(|district| district.is_whole_town && !district.title.is_empty());
    let title = town.map_or_else(|| text!(visit, "portal-home-title"), |town| town.title.clone());
    Page::new(&visit, title).subtitle(text!(visit, "portal-home-subtitle")).render(html! {
        (notices)
        ul.rows.menu {
            @for entry in MODULES.iter().filter_map(|module| module.entry.as_ref()) {
                li { a href=(entry.path) {
                    (icon(entry.icon))
                    span.grow { (text!(visit, entry.title)) }
                    (icon("chevron-right"))
                } }
            }
        }
    })
}
