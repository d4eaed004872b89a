//! One idea: its stage, the town's answer and the steps of the work. The author's link has a key, with which they see
//! it before moderation, withdraw it, and erase their address.

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect};
use http::HeaderMap;
use kvarter_records::idea::Idea;
use kvarter_records::kinds;
use kvarter_records::kinds::idea::{self, CONTACT, DESCRIPTION, PROPOSAL, PROPOSED_TITLE, SUPPORTER_KEYS, TITLE};
use kvarter_records::{Record, clear, set};
use maud::{Markup, html};

use super::record::{self, Ideas};
use super::{frame, round_link, support};
use crate::reports::joined;
use crate::{Answer, Form, Listed as _, Map, Mark, Problem, Tone, Visit, icon, say, secret};

const MAP_WIDTH_M: f64 = 500.0;

/// The idea as it is now, if the link is its author's.
async fn own(visit: &Visit, id: &str) -> Result<Option<(Record<'static, kinds::Idea>, Idea)>, Problem> {
    let Some(key) = visit.query.get("key") else { return Ok(None) };
    visit.portal.limits.searches.admit(visit.client)?;
    let twin = visit.city().current_twin(&record::name_of(id)?).await?;
    let idea = twin.as_ref().and_then(Idea::of).filter(|idea| idea.key_digest == secret::digest([key]));
    let Some((twin, idea)) = twin.zip(idea) else { return Ok(None) };
    let idea = idea.with_steps(&twin, visit.city().kinds().await?.get(Idea::KIND));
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
    let map = map.render(&visit, visit.pick("Map of the place", "Kort over stedet")).await;
    let cost = ideas.cost(idea);
    let page = frame(&visit, if title.is_empty() { visit.pick("Your idea", "Dit forslag") } else { title });
    let subtitle = joined(&[&say!(visit, "Idea {id}", "Forslag {id}"), &idea.street]);
    Ok(page.subtitle(subtitle).read_at(ideas.all.read_at).render(html! {
        (map)
        section {
            p.written { (text) }
            div.card { h2.big { (ideas.stage_title(&idea.status)) } (outlook(&visit, &ideas, idea)) }
            (support::offer(&visit, &headers, idea))
            @for round in ideas.rounds.iter().filter(|round| round.ballot.contains_key(&id)) { (round_link(&visit, round)) }
            @if cost.is_some() || !idea.answer.is_empty() {
                h2 { (visit.pick("The town's answer", "Kommunens svar")) }
                p.written { (idea.answer) }
                @if let Some(cost) = cost { p { (visit.pick("Cost: ", "Pris: ")) strong { (cost) } } }
            }
            @if !idea.steps.is_empty() { (steps(&visit, idea)) }
            @if let Some((twin, _)) = &own { (for_author(&visit, twin, idea)) }
        }
        div.actions { a.button href="/ideas" { (visit.pick("All ideas", "Alle forslag")) } }
    }))
}

/// What happens next.
fn outlook(visit: &Visit, ideas: &Ideas<'_>, idea: &Idea) -> Markup {
    let until = idea.support_until.map(|time| visit.day(time)).unwrap_or_default();
    let due = idea.answer_by.map(|time| visit.day(time)).unwrap_or_default();
    let text = match idea.status.as_str() {
        "new" => say!(
            visit,
            "Thank you. It is public when we have read it.",
            "Tak. Det bliver offentligt, når vi har læst det."
        ),
        "support" => say!(
            visit,
            "The town answers if it has enough by {until}.",
            "Kommunen svarer, hvis det har nok senest {until}."
        ),
        "review" if idea.answer_by < Some(visit.now) => {
            say!(visit, "Our answer was due on {due}. We are sorry.", "Vi skulle have svaret {due}. Vi beklager.")
        }
        "review" => say!(visit, "The town answers by {due}.", "Kommunen svarer senest {due}."),
        "ready" => {
            say!(visit, "It can be on the ballot of a coming round.", "Det kan komme med i en kommende afstemning.")
        }
        _ => return html! {},
    };
    html! {
        @if idea.status == "support" {
            label { (ideas.support(idea)) progress value=(idea.supporters) max=(idea.support_needed) {} }
        }
        p { (text) }
    }
}

fn steps(visit: &Visit, idea: &Idea) -> Markup {
    html! {
        h2 { (visit.pick("The work", "Arbejdet")) }
        ol.history reversed {
            @for (time, text) in idea.steps.iter().rev() {
                li { p { (text) } p.quiet { @if *time > visit.now { (visit.pick("Planned for ", "Planlagt til ")) } (visit.day(*time)) } }
            }
        }
    }
}

fn for_author(visit: &Visit, twin: &Record<'_, kinds::Idea>, idea: &Idea) -> Markup {
    let public = format!("/ideas/{}", idea.id);
    html! {
        form.card method="post" {
            p.fact { (icon("key-round")) (visit.pick(
                "Save the address of this page to follow your idea, and keep it to yourself. We cannot send it again.",
                "Gem denne sides adresse for at følge dit forslag, og hold den for dig selv. Vi kan ikke sende den igen.",
            )) }
            @if idea.is_public() { p { (visit.pick("To share: ", "Til deling: ")) a href=(public) { (visit.portal.url(&public)) } } }
            @if !twin.text(CONTACT).is_empty() {
                button name="action" value="erase" { (visit.pick("Erase my e-mail address", "Slet min e-mailadresse")) }
            }
            @if idea.can_be_withdrawn() {
                details {
                    summary { (visit.pick("Withdraw the idea", "Træk forslaget tilbage")) }
                    button name="action" value="withdraw" { (visit.pick("Withdraw and erase it for good", "Træk det tilbage, og slet det")) }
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
        _ => {
            let text = say!(visit, "The town has answered already.", "Kommunen har allerede svaret.");
            return Err(Problem::Invalid(text));
        }
    }
    Ok(Redirect::to(&format!("{}{}", visit.uri.path(), visit.query.with(&[]))).into_response())
}
