//! Citizens' ideas: their list and map. `proposal` takes a new one, `progress` shows one, and `support` counts its
//! supporters. The service `ideas` sets stages and deadlines.

mod progress;
mod proposal;
mod record;
mod support;

use std::cmp::Reverse;

use axum::Router;
use axum::routing::{get, post};
use kvarter_records::idea::{Idea, STAGES};
use maud::{Html, html};

use self::record::Ideas;
use crate::voting::round::Round;
use crate::{Answer, Entry, Map, Mark, Module, Page, Problem, Tone, Visit, icon, text};

const PAGE_ROWS: usize = 25;

pub(crate) const MODULE: Module = Module {
    routes,
    entry: Some(Entry { path: "/ideas", icon: "lightbulb", title: "portal-ideas-title" }),
    assets: &[("ideas.css", include_str!("../web/ideas.css"))],
};

fn routes() -> Router {
    Router::new()
        .route("/ideas", get(list))
        .route("/ideas/new", get(proposal::place))
        .route("/ideas/new/details", get(proposal::details).post(proposal::submit))
        .route("/ideas/{id}", get(progress::page).post(progress::act))
        .route("/ideas/{id}/support", post(support::add))
}

fn frame<'a>(visit: &'a Visit, title: &str) -> Page<'a> {
    Page::new(visit, title).asset("report.css").asset("ideas.css")
}

async fn list(visit: Visit) -> Answer {
    let ideas = Ideas::read(&visit).await?;
    let found = matching(&visit, &ideas);
    let skipped: usize = visit.query.get("from").map_or(Ok(0), str::parse).or(Err(Problem::NotFound))?;
    let shown: Vec<_> = (1..).zip(&found).skip(skipped).take(PAGE_ROWS).collect();
    let next = skipped + shown.len();
    let mut map = Map::fitting(&shown.iter().filter_map(|(_, idea)| idea.place).collect::<Vec<_>>());
    for (number, place) in shown.iter().rev().filter_map(|(number, idea)| Some((*number, idea.place?))) {
        map = map.mark(place, Mark::Number(number), Tone::Accent);
    }
    let map = map.render(&visit, &text!(visit, "portal-ideas-map")).await;
    Ok(frame(&visit, &text!(visit, "portal-ideas-title")).read_at(ideas.all.read_at).render(html! {
        (map)
        section {
            @for round in ideas.rounds().filter(|round| round.twin.is_open(visit.now)) { (round_link(&visit, round)) }
            a.button href="/ideas/new" { (icon("plus")) (text!(visit, "portal-ideas-propose")) }
            (filters(&visit, &ideas))
            @if shown.is_empty() { p { (text!(visit, "portal-ideas-none")) } }
        }
        ul.rows.ideas {
            @for (number, idea) in &shown {
                li { a href={ "/ideas/" (idea.id) } {
                    span.number { (number) }
                    div.grow { strong { (ideas.title(idea)) } p.quiet { (ideas.summary(idea)) } }
                    (icon("chevron-right"))
                } }
            }
        }
        @if next < found.len() {
            div.actions { a.button href=(visit.query.with(&[("from", &next.to_string())])) { (text!(visit, "portal-ideas-more")) } }
        }
    }))
}

fn matching<'a>(visit: &Visit, ideas: &'a Ideas<'_>) -> Vec<&'a Idea> {
    let mut found: Vec<_> = ideas.all.iter().filter(|idea| idea.is_public()).collect();
    if let Some(stage) = visit.query.get("stage") {
        found.retain(|idea| idea.status == stage);
    }
    if let Some(words) = visit.query.get("q").map(str::to_lowercase) {
        found.retain(|idea| words.split_whitespace().all(|word| idea.searched.contains(word)));
    }
    found.sort_by_cached_key(|idea| (STAGES.iter().position(|stage| *stage == idea.status), Reverse(idea.proposed_at)));
    found
}

fn filters(visit: &Visit, ideas: &Ideas<'_>) -> Html {
    html! {
        form.search {
            label { (text!(visit, "portal-ideas-search")) input type="search" name="q" value=(visit.query.text("q")); }
            label {
                (text!(visit, "portal-ideas-status"))
                select name="stage" {
                    option value="" { (text!(visit, "portal-ideas-any-status")) }
                    @for stage in STAGES {
                        option value=(stage) selected[visit.query.text("stage") == stage] { (ideas.stage_title(stage)) }
                    }
                }
            }
            button { (text!(visit, "portal-find")) }
        }
    }
}

fn round_link(visit: &Visit, round: &Round) -> Html {
    html! {
        @if round.twin.is_open(visit.now) {
            a.button.primary href={ "/vote/" (round.id) } { (text!(visit, "portal-ideas-vote-link", round = &round.title)) }
        } @else {
            a.button href={ "/vote/" (round.id) "/result" } { (text!(visit, "portal-ideas-result-link", round = &round.title)) }
        }
    }
}
