//! The result of a round with the reason for each idea, and its ballots for a recount.

use axum::extract::Path;
use axum::response::IntoResponse as _;
use kvarter_conventions::portal_store::{VOTE_BALLOTS, VOTE_OUTCOME};
use kvarter_voting::{Outcome, Project, Tally, Verdict};
use maud::{Html, html};

use super::frame;
use super::round::{Round, Stage};
use crate::{Answer, Problem, Visit, download, rich_text, text};

/// A smaller difference is rounding.
const CENT: f64 = 0.01;

pub(super) async fn ballots(visit: Visit, Path(id): Path<String>) -> Answer {
    let round = Round::find(visit.city(), &id).await?;
    if round.stage(visit.now) != Stage::Counted {
        return Err(Problem::NotFound);
    }
    visit.portal.limits.searches.admit(visit.client)?;
    let file = download("text/plain; charset=utf-8", visit.portal.vault.stream(&round, VOTE_BALLOTS).await?);
    Ok(([("access-control-allow-origin", "*")], file).into_response())
}

pub(super) async fn page(visit: Visit, Path(id): Path<String>) -> Answer {
    let round = Round::find(visit.city(), &id).await?;
    let text = match round.stage(visit.now) {
        Stage::Counted => {
            let count = visit.portal.vault.count(&round).await?;
            let count = count.filter(|count| count.outcome.tallies.len() == round.projects.len());
            let count = count.ok_or_else(|| visit.portal.vault.missing(&round, VOTE_OUTCOME))?;
            let notices = count.losses.in_words(visit.language, &visit.portal.zone);
            return Ok(frame(&visit, &round).render(html! {
                @for notice in notices { p.notice.alarm { (notice) } }
                (explanation(&visit, &round, &count.outcome))
            }));
        }
        Stage::Cancelled => text!(visit, "portal-result-cancelled"),
        Stage::Planned => text!(visit, "portal-result-planned"),
        Stage::Open | Stage::Counting => text!(visit, "portal-result-pending"),
    };
    Ok(frame(&visit, &round).render(html! {
        section { p { (text) } a.button href=(round.path()) { (text!(visit, "portal-result-vote-link")) } }
    }))
}

fn explanation(visit: &Visit, round: &Round, outcome: &Outcome) -> Html {
    let Outcome { winners, voters, satisfied_voters, tallies, .. } = outcome;
    let mut losers: Vec<_> = (0..tallies.len()).filter(|index| !winners.contains(index)).collect();
    losers.sort_by_key(|index| std::cmp::Reverse(tallies[*index].votes));
    let spent = round.money(visit, outcome.spent);
    let budget = round.money(visit, round.budget);
    let groups = [(text!(visit, "portal-result-funded"), winners), (text!(visit, "portal-result-not-funded"), &losers)];
    html! {
        section {
            p.big { (text!(visit, "portal-result-spent", spent = spent, budget = budget)) }
            @if round.budget - outcome.spent >= 1.0 { (remainder(visit, round, outcome, &losers)) }
            p { (text!(visit, "portal-result-satisfied", satisfied = *satisfied_voters, voters = *voters)) }
            @if *voters > 0 { (method(visit, round, outcome)) }
        }
        @for (heading, indexes) in groups.into_iter().filter(|(_, indexes)| !indexes.is_empty()) {
            section {
                h2 { (heading) }
                @for index in indexes { (card(visit, round, &round.projects[*index], &tallies[*index], outcome.purse)) }
            }
        }
        section {
            h2 { (text!(visit, "portal-result-recount")) }
            p {
                (rich_text!(visit, "portal-result-file", command = html! { code { "kvarter vote count ballots.pb" } }))
            }
            a.button href={ (round.path()) "/ballots.pb" } download { (text!(visit, "portal-result-download")) }
        }
    }
}

fn remainder(visit: &Visit, round: &Round, outcome: &Outcome, losers: &[usize]) -> Html {
    let left = round.budget - outcome.spent;
    let would_fit = |index: &usize| outcome.tallies[*index].votes > 0 && round.projects[*index].cost <= left;
    let left = round.money(visit, left);
    html! {
        p {
            (text!(visit, "portal-result-unspent", left = left)) " "
            @if losers.iter().any(would_fit) {
                (text!(visit, "portal-result-unspent-reason"))
            }
        }
    }
}

fn method(visit: &Visit, round: &Round, outcome: &Outcome) -> Html {
    let share = round.money(visit, round.budget / outcome.voters as f64);
    let purse = round.money(visit, outcome.purse);
    html! {
        h2 { (text!(visit, "portal-result-method-title")) }
        p {
            (text!(visit, "portal-result-share", share = &share)) " "
            @if purse != share {
                (text!(visit, "portal-result-share-raised", purse = &purse)) " "
            }
            @if outcome.tallies.iter().filter(|tally| tally.votes > 0).count() > outcome.winners.len() {
                (text!(visit, "portal-result-share-limit")) " "
            }
            (text!(visit, "portal-result-method"))
        }
    }
}

fn card(visit: &Visit, round: &Round, project: &Project, tally: &Tally, purse: f64) -> Html {
    let (Verdict::Won { funds, .. } | Verdict::Lost { funds, .. }) = tally.verdict;
    html! {
        article.card.won[matches!(tally.verdict, Verdict::Won { .. })] {
            h3 { a href={ "/ideas/" (project.id) } { (project.name) } }
            p.quiet { (text!(visit, "portal-result-votes", votes = tally.votes, cost = round.money(visit, project.cost))) }
            svg.funds aria-hidden="true" { rect height="100%" width=(format!("{:.0}%", 100.0 * (funds / project.cost).min(1.0))) {} }
            p { (reason(visit, round, project, tally, purse)) }
        }
    }
}

fn reason(visit: &Visit, round: &Round, project: &Project, tally: &Tally, purse: f64) -> String {
    match tally.verdict {
        _ if tally.votes == 0 => text!(visit, "portal-result-no-votes"),
        Verdict::Won { funds, price } => {
            let is_even = price * tally.votes as f64 - project.cost < CENT;
            let [funds, price] = [funds, price].map(|amount| round.money(visit, amount));
            if is_even {
                text!(visit, "portal-result-won", funds = funds, price = price)
            } else {
                text!(visit, "portal-result-won-unevenly", funds = funds, price = price)
            }
        }
        Verdict::Lost { funds, spent_on } => {
            // Other ideas are the cause only if the whole shares would have been enough.
            let shares = purse * tally.votes as f64;
            let (funds, spent_on) = if shares + CENT < project.cost { (shares, None) } else { (funds, spent_on) };
            // Rounding up could show as much as the cost.
            let funds = round.money(visit, (funds + CENT * CENT).floor());
            match spent_on.map(|index| &round.projects[index].name) {
                Some(other) => text!(visit, "portal-result-lost-to-others", funds = funds, other = other),
                None => text!(visit, "portal-result-lost", funds = funds),
            }
        }
    }
}
