//! Voting in a round of citizens' ideas. `node/docs/decisions/ballots.md` explains how ballots stay secret.
//!
//! A voter types a code or goes through `login`, and gets the `ballot`. `boxes` keeps it in the cluster, encrypted with
//! a key from the `vault`, which `custody` watches. When the round is over, `closing` counts it and finds its `losses`,
//! and `result` explains the count.

mod ballot;
mod boxes;
pub(crate) mod closing;
pub(crate) mod custody;
pub(crate) mod login;
mod losses;
mod migration;
mod result;
pub(crate) mod round;
pub(crate) mod vault;

use axum::Router;
use axum::routing::get;
use maud::html;

use self::round::{Round, Stage};
use crate::{Answer, Entry, Module, Page, Visit, icon, text};

pub(crate) const MODULE: Module = Module {
    routes,
    entry: Some(Entry { path: "/vote", icon: "list-checks", title: "portal-vote-title" }),
    assets: &[("voting.css", include_str!("../web/voting.css"))],
};

fn routes() -> Router {
    Router::new()
        .route("/vote", get(rounds))
        .route("/vote/{round}", get(ballot::page).post(ballot::submit))
        .route("/vote/{round}/login", get(login::begin))
        .route("/vote/{round}/result", get(result::page))
        .route("/vote/{round}/ballots.pb", get(result::ballots))
        .route(login::CALLBACK, get(login::finish))
}

fn frame<'a>(visit: &'a Visit, round: &Round) -> Page<'a> {
    Page::new(visit, &round.title).subtitle(round.stage_in_words(visit)).asset("voting.css")
}

async fn rounds(visit: Visit) -> Answer {
    let all = visit.city().all::<Round>().await?;
    let mut rounds: Vec<_> = all.iter().filter(|round| round.has_ballot()).collect();
    rounds.sort_by_key(|round| (round.stage(visit.now) == Stage::Open, round.registered_at()));
    Ok(Page::new(&visit, text!(visit, "portal-vote-title")).read_at(all.read_at).render(html! {
        @if rounds.is_empty() {
            section { p { (text!(visit, "portal-vote-none")) } }
        }
        ul.rows {
            @for round in rounds.iter().rev() {
                li { a href=(round.path()) {
                    div.grow { strong { (round.title) } p.quiet { (round.stage_in_words(&visit)) } }
                    (icon("chevron-right"))
                } }
            }
        }
    }))
}
