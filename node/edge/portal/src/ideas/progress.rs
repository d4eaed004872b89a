//! One idea: its stage, the town's answer and the steps of the work. The author's link has a key, with which they see
//! it before moderation, withdraw it, and erase their address.

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect};
use http::HeaderMap;
use kvarter_records::idea::Idea;
use kvarter_records::kinds;
use kvarter_records::kinds::idea::{self, CONTACT, DESCRIPTION, PROPOSAL, PROPOSED_TITLE, SUPPORTER_KEYS, TITLE};
use kvarter_records::{Record, clear, set};
use maud::{Html, html};

use super::record::{self, Ideas};
use super::{frame, round_link, support};
use crate::{Answer, Form, Listed as _, Map, Mark, Problem, Tone, Visit, dotted, icon, rich_text, secret, text};

const MAP_WIDTH_M: f64 = 500.0;

/// The idea as it is now, if the link is its author's.
async fn own(visit: &Visit, id: &str) -> Result<Option<(Record<'static, kinds::Idea>, Idea)>, Problem> {
    let Some(key) = visit.query.get("key") else { return Ok(None) };
    visit.portal.limits.searches.admit(visit.client)?;
    let twin = visit.city().current_twin(&record::name_of(id)?).await?;
    let idea = twin.as_ref().and_then(Idea::of).filter(|idea| idea.key_digest == secret::digest([key]));
    let Some((twin, idea)) = twin.zip(idea) else { return Ok(None) };
    let idea = idea.with_steps(&twin, visit.city().kinds().await?.named(Idea::KIND));
    Ok(Some((Record::owning(twin), idea)))
}

pub(super) async fn page(visit: Visit, Path(id): Path<String>, headers: HeaderMap) -> Answer {
    let ideas = Ideas::read(&visit).await?;
    let own = own(&visit, &id).await?;
    let idea = match &own {
        Some((_, idea)) => idea,
        None => ideas.all.iter().find(|idea| idea.id == id && idea.is_public()).ok_or(Problem::NotFound)?,
    };
    let (title, text) = match &own {
        Some((twin, _)) if !idea.is_public() => (twin.text(PROPOSED_TITLE), twin.text(PROPOSAL)),
        _ => (ideas.title(idea), idea.description.as_str()),
    };
    let map = idea.place.map_or_else(
        || Map::fitting(&[]),
        |place| Map::around(place, MAP_WIDTH_M).mark(place, Mark::Icon("lightbulb"), Tone::Accent),
    );
    let map = map.render(&visit, &text!(visit, "portal-map-of-place")).await;
    let cost = ideas.cost(idea);
    let untitled = text!(visit, "portal-idea-untitled");
    let page = frame(&visit, if title.is_empty() { &untitled } else { title });
    let subtitle = dotted(&[&text!(visit, "portal-idea-number", id = &id), &idea.street]);
    Ok(page.subtitle(subtitle).read_at(ideas.all.read_at).render(html! {
        (map)
        section {
            p.written { (text) }
            div.card { h2.big { (ideas.stage_title(&idea.status)) } (outlook(&visit, &ideas, idea)) }
            (support::offer(&visit, &headers, idea))
            @for round in ideas.rounds().filter(|round| round.project(&id).is_some()) { (round_link(&visit, round)) }
            @if cost.is_some() || !idea.answer.is_empty() {
                h2 { (text!(visit, "portal-idea-answer")) }
                p.written { (idea.answer) }
                @if let Some(cost) = cost { p { (rich_text!(visit, "portal-idea-cost", cost = html! { strong { (cost) } })) } }
            }
            @if !idea.steps.is_empty() { (steps(&visit, idea)) }
            @if let Some((twin, _)) = &own { (for_author(&visit, twin, idea)) }
        }
        div.actions { a.button href="/ideas" { (text!(visit, "portal-idea-all")) } }
    }))
}

/// What happens next.
fn outlook(visit: &Visit, ideas: &Ideas<'_>, idea: &Idea) -> Html {
    let until = idea.support_until.map(|time| visit.day(time)).unwrap_or_default();
    let due = idea.answer_by.map(|time| visit.day(time)).unwrap_or_default();
    let text = match idea.status.as_str() {
        "new" => text!(visit, "portal-idea-new"),
        "support" => text!(visit, "portal-idea-needs-support", until = until),
        "review" if idea.answer_by < Some(visit.now) => text!(visit, "portal-idea-answer-overdue", due = due),
        "review" => text!(visit, "portal-idea-answer-due", due = due),
        "ready" => text!(visit, "portal-idea-ready"),
        _ => return html! {},
    };
    html! {
        @if idea.status == "support" {
            label { (ideas.support(idea)) progress value=(idea.supporters) max=(idea.support_needed) {} }
        }
        p { (text) }
    }
}

fn steps(visit: &Visit, idea: &Idea) -> Html {
    html! {
        h2 { (text!(visit, "portal-idea-work")) }
        ol.history reversed {
            @for (time, text) in idea.steps.iter().rev() {
                @let day = visit.day(*time);
                li { p { (text) } p.quiet { @if *time > visit.now { (text!(visit, "portal-idea-step-planned", day = day)) } @else { (day) } } }
            }
        }
    }
}

fn for_author(visit: &Visit, twin: &Record<'_, kinds::Idea>, idea: &Idea) -> Html {
    let public = format!("/ideas/{}", idea.id);
    let link = html! { a href=(public) translate="no" { (visit.portal.url(&public)) } };
    html! {
        form.card method="post" {
            p.fact { (icon("key-round")) (text!(visit, "portal-idea-own-link")) }
            @if idea.is_public() { p { (rich_text!(visit, "portal-idea-share", link = link)) } }
            @if !twin.text(CONTACT).is_empty() {
                button name="action" value="erase" { (text!(visit, "portal-idea-erase-address")) }
            }
            @if idea.can_be_withdrawn() {
                details {
                    summary { (text!(visit, "portal-idea-withdraw")) }
                    button name="action" value="withdraw" { (text!(visit, "portal-idea-withdraw-confirm")) }
                }
            }
        }
    }
}

pub(super) async fn act(visit: Visit, Path(id): Path<String>, form: Form) -> Answer {
    visit.portal.limits.ideas.admit(visit.client)?;
    let (twin, idea) = own(&visit, &id).await?.ok_or(Problem::NotFound)?;
    match form.text("action") {
        "erase" => visit.city().patch(&twin, [clear(CONTACT)]).await?,
        "withdraw" if idea.can_be_withdrawn() || idea.status == "withdrawn" => {
            let erased = [PROPOSED_TITLE, PROPOSAL, CONTACT, TITLE, DESCRIPTION, SUPPORTER_KEYS];
            let values = erased.map(clear).into_iter().chain([set(idea::STATUS, idea::Status::Withdrawn)]);
            if !visit.city().patch_unchanged(&twin, values).await? {
                return Err(Problem::Busy);
            }
        }
        _ => return Err(Problem::Invalid(text!(visit, "portal-idea-answered"))),
    }
    Ok(Redirect::to(&format!("{}{}", visit.uri.path(), visit.query.with(&[]))).into_response())
}
