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
use crate::reports::{followers, joined, place};
use crate::{Answer, Form, Listed as _, Page, Problem, Visit, icon, say, secret};

/// In UTF-16 units, as browsers count. Each takes at most three bytes of the room in the kind.
const TITLE_LENGTH_MAX: usize = 80;
const TEXT_LENGTH_MAX: usize = 1_000;

fn step<'a>(visit: &'a Visit, number: u8, street: &str) -> Page<'a> {
    let step = say!(visit, "Step {number} of 2", "Trin {number} af 2");
    super::frame(visit, visit.pick("Propose an idea", "Stil et forslag")).subtitle(joined(&[&step, street]))
}

pub(super) async fn place(visit: Visit) -> Answer {
    let (chooser, pin) = place::chooser(&visit).await?;
    let streets = visit.streets().await;
    let street = pin.and_then(|pin| streets.name_near(pin)).unwrap_or_default();
    Ok(step(&visit, 1, street).asset("report-place.js").render(html! {
        (chooser)
        div.actions {
            @if let Some(pin) = pin {
                a.button.primary href={ "/ideas/new/details?at=" (place::coordinates(pin)) } { (visit.pick("It is here", "Det er her")) }
            } @else {
                a.button href="/ideas/new/details" { (visit.pick("Describe the place in words", "Beskriv stedet med ord")) }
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
        return Err(Problem::Invalid(say!(
            visit,
            "Write a title of at most {TITLE_LENGTH_MAX} characters, and a text of at most {TEXT_LENGTH_MAX}.",
            "Skriv en titel på højst {TITLE_LENGTH_MAX} tegn og en tekst på højst {TEXT_LENGTH_MAX}."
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
        Some(_) => {
            let text = say!(visit, "Please change a word, and send it again.", "Ret et ord, og send igen.");
            return Err(Problem::Invalid(text));
        }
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
    limits.records.unless(kept < IDEAS_MAX && unmoderated < NEW_IDEAS_MAX).map_err(|_busy| {
        Problem::Forbidden(say!(
            visit,
            "The town has more ideas than it can handle now. Please keep your text, and try another day.",
            "Kommunen har flere forslag, end den kan behandle nu. Gem din tekst, og prøv en anden dag."
        ))
    })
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
                    (visit.pick("Title", "Titel"))
                    input name="title" value=(typed.text("title")) maxlength=(TITLE_LENGTH_MAX) autocomplete="off" required;
                }
                label {
                    (visit.pick("What should the town do, where, and why?", "Hvad skal kommunen gøre, hvor og hvorfor?"))
                    textarea name="text" rows="7" required { (typed.text("text")) }
                    span.quiet { (say!(
                        visit,
                        "At most {TEXT_LENGTH_MAX} characters, and no names, please. Our staff read it before it is public.",
                        "Højst {TEXT_LENGTH_MAX} tegn, og undgå navne. Vi læser teksten, før den bliver offentlig."
                    )) }
                }
                label {
                    (visit.pick("E-mail, in case we have questions (optional)", "E-mail, hvis vi har spørgsmål (valgfrit)"))
                    input type="email" name="email" value=(typed.text("email")) autocomplete="email";
                    span.quiet { (visit.pick(
                        "It is never public. We erase it after a year, and you can erase it sooner.",
                        "Den bliver aldrig offentlig. Vi sletter den efter et år, og du kan selv slette den før.",
                    )) }
                }
            }
            div.actions { button.primary { (icon("send")) (visit.pick("Send the idea", "Send forslaget")) } }
        }
    }))
}
