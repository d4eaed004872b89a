//! `kvarter portal`: what the public, drivers and other systems see. It is a client of the cluster with a narrow role.
//!
//! ```text
//!   server ─► limits ─► a module's handler ─► page, map ─► HTML
//!                              └─► city: cached reads and budgeted writes ─► cluster
//! ```
//!
//! A feature is a file with a `Module`, and a line in `MODULES`; `home.rs` is the smallest. Handlers get a `Visit`.
//! Its texts are in `node/locales/en/portal`.

mod arguments;
mod assets;
mod city;
mod data;
mod dcat;
mod departures;
mod drivers;
mod expiry;
mod form;
mod home;
mod ideas;
mod limits;
mod map;
mod monitoring;
mod ngsi_ld;
mod open311;
mod page;
mod parking;
mod part;
mod portal;
mod problem;
mod reports;
mod search;
mod secret;
mod server;
mod store;
mod town;
mod visit;
mod voting;
mod warnings;
mod words;
mod xml;

pub use arguments::PortalArguments;
use assets::{download, icon};
use city::{Listed, Snapshot};
use form::Form;
use kvarter_languages::{Language, text};
use kvarter_records::titles::in_words;
use map::{Map, Mark, Tone};
use page::Page;
pub use part::sort;
use portal::Portal;
use problem::{Answer, Problem};
use visit::Visit;
use words::{dotted, entered, rich_text};
use xml::xml_text;

/// In the order of the front page.
const MODULES: &[Module] = &[
    // The front page, and the files that all pages use.
    home::MODULE,
    reports::MODULE,
    ideas::MODULE,
    open311::MODULE,
    voting::MODULE,
    dcat::MODULE,
    ngsi_ld::MODULE,
    departures::MODULE,
    parking::MODULE,
    drivers::MODULE,
    warnings::MODULE,
    data::MODULE,
];

/// A feature of the portal.
struct Module {
    routes: fn() -> axum::Router,
    entry: Option<Entry>,
    /// Names and contents of the files that it adds to `/assets`.
    assets: &'static [(&'static str, &'static str)],
}

/// A link on the front page.
struct Entry {
    path: &'static str,
    icon: &'static str,
    /// The id of a text.
    title: &'static str,
}
