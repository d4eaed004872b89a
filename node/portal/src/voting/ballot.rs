//! A voter's pages: the entrance, the ballot, and the answer to it. No page shows a stored ballot.

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect, Response};
use http::StatusCode;
use http::header::CACHE_CONTROL;
use kvarter_voting::Ballot;
use maud::{Markup, html};

use super::boxes::{self, Standing};
use super::round::{Round, Stage};
use super::{frame, login};
use crate::{Answer, Form, Visit, say, secret};

pub(super) async fn page(visit: Visit, Path(id): Path<String>) -> Answer {
    let round = Round::find(visit.city(), &id).await?;
    Ok(match round.stage(visit.now) {
        Stage::Open => entrance(&visit, &round, None),
        _ => Redirect::to(&format!("{}/result", round.path())).into_response(),
    })
}

pub(super) async fn submit(visit: Visit, Path(id): Path<String>, form: Form) -> Answer {
    let round = Round::find(visit.city(), &id).await?;
    let code = form.text("code");
    let vote = async |ballot| {
        visit.portal.limits.ballots.admit(visit.client)?;
        boxes::vote(&visit.portal, &round, code, ballot).await
    };
    if form.get("cast").is_none() {
        return Ok(answer(&visit, &round, code, &vote(None).await?));
    }
    let Some(ballot) = ticked(&round, &form) else {
        let text = visit
            .pick("Choose at least one of the ideas on this ballot.", "Vælg mindst ét af forslagene på stemmesedlen.");
        return Ok((StatusCode::BAD_REQUEST, paper(&visit, &round, code, &[], Some(text))).into_response());
    };
    Ok(match vote(Some(&ballot)).await {
        Ok(standing) => answer(&visit, &round, code, &standing),
        Err(problem) => {
            let text = visit.pick(
                "We could not confirm your vote. Send it again in a minute, or later if that fails too: it counts only once.",
                "Vi kunne ikke bekræfte din stemme. Send den igen om et minut, eller senere, hvis det heller ikke lykkes: Den tæller kun én gang.",
            );
            (problem.status(), paper(&visit, &round, code, &ballot, Some(text))).into_response()
        }
    })
}

/// `None` if it is empty, or has an idea that is not on the ballot.
fn ticked(round: &Round, form: &Form) -> Option<Ballot> {
    let fields = form.iter().filter(|(name, _)| *name == "idea");
    let mut ballot: Ballot =
        fields.map(|(_, id)| round.projects.iter().position(|it| it.id == id)).collect::<Option<_>>()?;
    ballot.sort_unstable();
    ballot.dedup();
    (!ballot.is_empty()).then_some(ballot)
}

pub(super) fn answer(visit: &Visit, round: &Round, code: &str, standing: &Standing) -> Response {
    let text = match standing {
        Standing::MayVote => return paper(visit, round, code, &[], None),
        Standing::UnknownCode => {
            let text = visit.pick(
                "That code is not valid in this vote. Check it, and type it again.",
                "Koden gælder ikke til denne afstemning. Tjek den, og skriv den igen.",
            );
            return entrance(visit, round, Some(text));
        }
        Standing::Received => {
            visit.pick("Thank you. Your vote is in the ballot box.", "Tak. Din stemme er i stemmeurnen.")
        }
        Standing::VotedBefore => visit.pick(
            "You have already voted. Your first ballot counts, and cannot be changed.",
            "Du har allerede stemt. Din første stemmeseddel tæller og kan ikke ændres.",
        ),
        Standing::Closed => visit.pick(
            "This vote is not open, and takes no ballots now.",
            "Afstemningen er ikke åben og modtager ikke stemmer nu.",
        ),
        Standing::CodesChanged => visit.pick(
            "This vote takes no ballots now, because its codes were changed after it began. Please contact the town.",
            "Afstemningen modtager ikke stemmer nu, fordi koderne er ændret undervejs. Kontakt kommunen.",
        ),
        Standing::BoxFull => visit.pick(
            "Your vote was not stored, because the ballot box is full. Please contact the town.",
            "Din stemme blev ikke gemt, fordi stemmeurnen er fuld. Kontakt kommunen.",
        ),
    };
    let status = if matches!(standing, Standing::Received) { StatusCode::OK } else { StatusCode::CONFLICT };
    let page = frame(visit, round).render(html! {
        section { p.big role="status" { (text) } }
        div.actions { a.button href={ (round.path()) "/result" } { (visit.pick("The result, after the count", "Resultatet, efter optællingen")) } }
    });
    (status, page).into_response()
}

fn alert(problem: Option<&str>) -> Markup {
    html! { @if let Some(text) = problem { p.notice.alarm role="alert" { (text) } } }
}

pub(super) fn entrance(visit: &Visit, round: &Round, problem: Option<&str>) -> Response {
    let budget = round.money(visit, round.budget);
    let has_login = login::provider(visit, round).is_some();
    let page = frame(visit, round).render(html! {
        section {
            (alert(problem))
            p { (say!(visit,
                "Help decide how {budget} are spent. You can vote once, and your vote is secret.",
                "Vær med til at fordele {budget}. Du kan stemme én gang, og din stemme er hemmelig.")) }
            @if has_login {
                a.button.primary href={ (round.path()) "/login" } { (visit.pick("Log in to vote", "Log ind for at stemme")) }
            }
            @if round.code_key().is_some() {
                form.card method="post" action=(round.path()) {
                    label {
                        (visit.pick("Your printed code", "Din trykte kode"))
                        input name="code" required autocomplete="off" autocapitalize="characters" spellcheck="false" placeholder="XXXX-XXXX-XXXX-XXXX";
                    }
                    button.primary[!has_login] { (visit.pick("Show my ballot", "Vis min stemmeseddel")) }
                }
            } @else if !has_login {
                p.notice { (visit.pick("The town has not issued codes for this vote yet.", "Kommunen har endnu ikke udstedt koder til afstemningen.")) }
            }
            h2 { (visit.pick("On the ballot", "På stemmesedlen")) }
        }
        ul.rows {
            @for project in &round.projects {
                li { a href={ "/ideas/" (project.id) } { span.grow { (project.name) } span.quiet { (round.money(visit, project.cost)) } } }
            }
        }
    });
    (if problem.is_some() { StatusCode::FORBIDDEN } else { StatusCode::OK }, page).into_response()
}

fn paper(visit: &Visit, round: &Round, code: &str, ticked: &[usize], problem: Option<&str>) -> Response {
    // The first ideas of a list get more votes, so each voter has another order.
    let mut projects: Vec<_> = round.projects.iter().enumerate().collect();
    projects.sort_by_cached_key(|(_, project)| secret::digest([code, &project.id]));
    let page = frame(visit, round).render(html! {
        form.ballot method="post" action=(round.path()) autocomplete="off" {
            input type="hidden" name="code" value=(code);
            input type="hidden" name="cast" value="1";
            section {
                (alert(problem))
                h2 id="task" { (visit.pick("Choose all the ideas that you want", "Vælg alle de forslag, du ønsker")) }
                p { (visit.pick(
                    "You need not add up the costs. Each voter has an equal share of the budget, and yours goes only to ideas that you choose.",
                    "Du behøver ikke lægge priserne sammen. Hver vælger har en lige stor andel af budgettet, og din går kun til forslag, du vælger.")) }
            }
            ul.rows aria-labelledby="task" {
                @for (index, project) in projects {
                    li { label {
                        input type="checkbox" name="idea" value=(project.id) checked[ticked.contains(&index)];
                        span.grow { (project.name) } " "
                        span.quiet { (round.money(visit, project.cost)) }
                    } }
                }
            }
            div.actions {
                p.quiet { (visit.pick(
                    "You cannot change your vote. After the count, all ballots are published without names.",
                    "Du kan ikke ændre din stemme. Efter optællingen offentliggøres alle stemmesedler uden navne.")) }
                button.primary { (visit.pick("Cast my vote", "Afgiv min stemme")) }
            }
        }
    });
    ([(CACHE_CONTROL, "no-store")], page).into_response()
}
