//! A voter's pages: the entrance, the ballot, and the answer to it. No page shows a stored ballot.

use axum::extract::Path;
use axum::response::{IntoResponse as _, Redirect, Response};
use http::StatusCode;
use http::header::CACHE_CONTROL;
use kvarter_voting::Ballot;
use maud::{Html, html};

use super::boxes::{self, Standing};
use super::round::{Round, Stage};
use super::{frame, login};
use crate::{Answer, Form, Visit, secret, text};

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
        let text = text!(visit, "portal-ballot-empty");
        return Ok((StatusCode::BAD_REQUEST, paper(&visit, &round, code, &[], Some(&text))).into_response());
    };
    Ok(match vote(Some(&ballot)).await {
        Ok(standing) => answer(&visit, &round, code, &standing),
        Err(problem) => {
            let text = text!(visit, "portal-ballot-unconfirmed");
            (problem.status(), paper(&visit, &round, code, &ballot, Some(&text))).into_response()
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
            let text = text!(visit, "portal-vote-code-invalid");
            return entrance(visit, round, Some(&text));
        }
        Standing::Received => text!(visit, "portal-ballot-received"),
        Standing::VotedBefore => text!(visit, "portal-ballot-voted-before"),
        Standing::Closed => text!(visit, "portal-ballot-closed"),
        Standing::CodesChanged => text!(visit, "portal-ballot-codes-changed"),
        Standing::BoxFull => text!(visit, "portal-ballot-box-full"),
    };
    let status = if matches!(standing, Standing::Received) { StatusCode::OK } else { StatusCode::CONFLICT };
    let page = frame(visit, round).render(html! {
        section { p.big role="status" { (text) } }
        div.actions { a.button href={ (round.path()) "/result" } { (text!(visit, "portal-ballot-result-link")) } }
    });
    (status, page).into_response()
}

fn alert(problem: Option<&str>) -> Html {
    html! { @if let Some(text) = problem { p.notice.alarm role="alert" { (text) } } }
}

pub(super) fn entrance(visit: &Visit, round: &Round, problem: Option<&str>) -> Response {
    let budget = round.money(visit, round.budget);
    let has_login = login::provider(visit, round).is_some();
    let page = frame(visit, round).render(html! {
        section {
            (alert(problem))
            p { (text!(visit, "portal-vote-invitation", budget = budget)) }
            @if has_login {
                a.button.primary href={ (round.path()) "/login" } { (text!(visit, "portal-vote-login")) }
            }
            @if round.code_key().is_some() {
                form.card method="post" action=(round.path()) {
                    label {
                        (text!(visit, "portal-vote-code"))
                        input name="code" required autocomplete="off" autocapitalize="characters" spellcheck="false"
                            translate="no" placeholder="XXXX-XXXX-XXXX-XXXX";
                    }
                    button.primary[!has_login] { (text!(visit, "portal-vote-show-ballot")) }
                }
            } @else if !has_login {
                p.notice { (text!(visit, "portal-vote-no-codes")) }
            }
            h2 { (text!(visit, "portal-vote-ideas")) }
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
                h2 id="task" { (text!(visit, "portal-ballot-task")) }
                p { (text!(visit, "portal-ballot-hint")) }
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
                p.quiet { (text!(visit, "portal-ballot-final")) }
                button.primary { (text!(visit, "portal-ballot-cast")) }
            }
        }
    });
    ([(CACHE_CONTROL, "no-store")], page).into_response()
}
