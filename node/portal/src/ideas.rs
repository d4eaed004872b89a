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
use maud::{Markup, html};

use self::record::{Ideas, Round};
use crate::{Answer, Entry, Map, Mark, Module, Page, Problem, Tone, Visit, icon};

const TITLE: (&str, &str) = ("Ideas for the town", "Forslag til byen");
const PAGE_ROWS: usize = 25;

pub(crate) const MODULE: Module = Module {
    routes,
    entry: Some(Entry { path: "/ideas", icon: "lightbulb", title: TITLE }),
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
    let map = map.render(&visit, visit.pick("Map of the listed ideas", "Kort over de viste forslag")).await;
    Ok(frame(&visit, visit.pick(TITLE.0, TITLE.1)).read_at(ideas.all.read_at).render(html! {
        (map)
        section {
            @for round in ideas.rounds.iter().filter(|round| round.record.is_open(visit.now)) { (round_link(&visit, round)) }
            a.button href="/ideas/new" { (icon("plus")) (visit.pick("Propose an idea", "Stil et forslag")) }
            (filters(&visit, &ideas))
            @if shown.is_empty() { p { (visit.pick("There are no ideas here yet.", "Her er endnu ingen forslag.")) } }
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
            div.actions { a.button href=(visit.query.with(&[("from", &next.to_string())])) { (visit.pick("More ideas", "Flere forslag")) } }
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

fn filters(visit: &Visit, ideas: &Ideas<'_>) -> Markup {
    html! {
        form.search {
            label { (visit.pick("Word or street", "Ord eller vej")) input type="search" name="q" value=(visit.query.text("q")); }
            label {
                "Status"
                select name="stage" {
                    option value="" { (visit.pick("All", "Alle")) }
                    @for stage in STAGES {
                        option value=(stage) selected[visit.query.text("stage") == stage] { (ideas.stage_title(stage)) }
                    }
                }
            }
            button { "Find" }
        }
    }
}

fn round_link(visit: &Visit, round: &Round) -> Markup {
    html! {
        @if round.record.is_open(visit.now) {
            a.button.primary href={ "/vote/" (round.id) } { (visit.pick("Vote: ", "Stem: ")) (round.title) }
        } @else {
            a.button href={ "/vote/" (round.id) "/result" } { (visit.pick("Result: ", "Resultat: ")) (round.title) }
        }
    }
}
