//! A new idea: its place, and then its text. A form that is sent again has no effect, since the idea's name follows
//! from it.

use axum::response::{IntoResponse as _, Redirect};
use kvarter_conventions::citizens::{IDEAS_MAX, NEW_IDEAS_MAX, is_discarded};
use kvarter_records::idea::Idea;
use kvarter_records::kinds::{self, idea};
use kvarter_records::report::KEY_LABEL;
use kvarter_records::set;
use maud::html;

use super::record;
use crate::form::Fields;
use crate::reports::details::token;
use crate::reports::intake::{check_in_town, locate, plain};
use crate::reports::record::with_given;
use crate::reports::{followers, place};
use crate::{Answer, Form, Listed as _, Page, Problem, Visit, dotted, icon, secret, text};

/// In UTF-16 units, as browsers count. Each takes at most three bytes of the kind's limit.
const TITLE_LENGTH_MAX: usize = 80;
const TEXT_LENGTH_MAX: usize = 1_000;

fn step<'a>(visit: &'a Visit, number: u32, street: &str) -> Page<'a> {
    let step = text!(visit, "portal-step", number = number, all = 2);
    super::frame(visit, &text!(visit, "portal-ideas-propose")).subtitle(dotted(&[&step, street]))
}

pub(super) async fn place(visit: Visit) -> Answer {
    let (chooser, pin) = place::chooser(&visit).await?;
    let streets = visit.streets().await;
    let street = pin.and_then(|pin| streets.name_near(pin)).unwrap_or_default();
    Ok(step(&visit, 1, street).asset("report-place.js").render(html! {
        (chooser)
        div.actions {
            @if let Some(pin) = pin {
                a.button.primary href={ "/ideas/new/details?at=" (place::coordinates(pin)) } { (text!(visit, "portal-place-confirm")) }
            } @else {
                a.button href="/ideas/new/details" { (text!(visit, "portal-place-in-words")) }
            }
        }
    }))
}

pub(super) async fn details(visit: Visit) -> Answer {
    render(&visit, &Fields::default(), None).await
}

pub(super) async fn submit(visit: Visit, form: Form) -> Answer {
    let key = secret::digest([&token(&form), visit.query.text("at"), &form.digest()]);
    match store(&visit, &form, &key).await {
        Ok(id) => Ok(Redirect::to(&format!("/ideas/{id}?key={key}")).into_response()),
        Err(problem) => Ok((problem.status(), render(&visit, &form, Some(&problem)).await?).into_response()),
    }
}

/// Returns the idea's id.
async fn store(visit: &Visit, form: &Fields, key: &str) -> Result<String, Problem> {
    let title = plain(form.text("title")).replace('\n', " ");
    let text = plain(form.text("text"));
    let fits = |text: &str, most| (1..=most).contains(&text.encode_utf16().count());
    if !fits(&title, TITLE_LENGTH_MAX) || !fits(&text, TEXT_LENGTH_MAX) {
        return Err(Problem::Invalid(text!(
            visit,
            "portal-proposal-length",
            title = TITLE_LENGTH_MAX,
            text = TEXT_LENGTH_MAX
        )));
    }
    if let Some(email) = form.get("email") {
        followers::address(visit, email)?;
    }
    let place = place::given(visit)?;
    check_in_town(visit, place).await.map_err(Problem::Invalid)?;
    let id = secret::number(key);
    let name = record::name_of(&id)?;
    let texts = [set(idea::PROPOSED_TITLE, &title), set(idea::PROPOSAL, &text), set(idea::CONTACT, form.text("email"))];
    let mut idea = with_given::<kinds::Idea>(&name, texts);
    idea.labels.insert(KEY_LABEL.to_owned(), secret::digest([key]));
    locate(visit, &mut idea, place).await;
    admit(visit).await?;
    match visit.city().current_twin(&name).await?.as_ref().and_then(Idea::of) {
        None => visit.city().register(idea).await?,
        Some(earlier) if earlier.key_digest == secret::digest([key]) => {}
        // Two keys have the same number.
        Some(_) => return Err(Problem::Invalid(text!(visit, "portal-send-changed"))),
    }
    Ok(id)
}

async fn admit(visit: &Visit) -> Result<(), Problem> {
    record::check_kind(visit).await?;
    let limits = &visit.portal.limits;
    limits.ideas.admit(visit.client)?;
    limits.posts.admit(visit.client)?;
    let all = visit.city().all::<Idea>().await?;
    let unmoderated = all.iter().filter(|idea| idea.status == "new").count();
    let kept = all.iter().filter(|idea| !is_discarded(Idea::KIND, &idea.status)).count();
    limits
        .records
        .unless(kept < IDEAS_MAX && unmoderated < NEW_IDEAS_MAX)
        .map_err(|_busy| Problem::Forbidden(text!(visit, "portal-proposal-too-many")))
}

async fn render(visit: &Visit, typed: &Fields, problem: Option<&Problem>) -> Answer {
    let streets = visit.streets().await;
    let street = place::given(visit)?.and_then(|place| streets.name_near(place)).unwrap_or_default();
    Ok(step(visit, 2, street).render(html! {
        form.details method="post" {
            input type="hidden" name="token" value=(token(typed));
            section {
                @if let Some(problem) = problem { p.notice.alarm role="alert" { (icon("triangle-alert")) (problem.text(visit.language)) } }
                label {
                    (text!(visit, "portal-proposal-title"))
                    input name="title" value=(typed.text("title")) maxlength=(TITLE_LENGTH_MAX) autocomplete="off" required;
                }
                label {
                    (text!(visit, "portal-proposal-text"))
                    textarea name="text" rows="7" required { (typed.text("text")) }
                    span.quiet { (text!(visit, "portal-proposal-text-hint", most = TEXT_LENGTH_MAX)) }
                }
                label {
                    (text!(visit, "portal-proposal-address"))
                    input type="email" name="email" value=(typed.text("email")) autocomplete="email";
                    span.quiet { (text!(visit, "portal-proposal-privacy")) }
                }
            }
            div.actions { button.primary { (icon("send")) (text!(visit, "portal-proposal-send")) } }
        }
    }))
}
