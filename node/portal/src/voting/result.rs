//! The result of a round with the reason for each idea, and its ballots for a recount.

use axum::extract::Path;
use axum::response::IntoResponse as _;
use kvarter_conventions::portal_store::{VOTE_BALLOTS, VOTE_OUTCOME};
use kvarter_voting::{Outcome, Project, Tally, Verdict};
use maud::{Markup, html};

use super::frame;
use super::round::{Round, Stage};
use crate::{Answer, Problem, Visit, download, say};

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
        Stage::Cancelled => visit.pick("The town has cancelled this vote.", "Kommunen har aflyst afstemningen."),
        Stage::Planned => visit.pick("Voting has not begun.", "Afstemningen er ikke begyndt."),
        Stage::Open | Stage::Counting => {
            visit.pick("The result will be here after the count.", "Resultatet kommer her efter optællingen.")
        }
    };
    Ok(frame(&visit, &round).render(html! {
        section { p { (text) } a.button href=(round.path()) { (visit.pick("To the vote", "Til afstemningen")) } }
    }))
}

fn explanation(visit: &Visit, round: &Round, outcome: &Outcome) -> Markup {
    let Outcome { winners, voters, satisfied_voters, tallies, .. } = outcome;
    let mut losers: Vec<_> = (0..tallies.len()).filter(|index| !winners.contains(index)).collect();
    losers.sort_by_key(|index| std::cmp::Reverse(tallies[*index].votes));
    let spent = round.money(visit, outcome.spent);
    let budget = round.money(visit, round.budget);
    let groups = [
        (visit.pick("Funded, in the order chosen", "Valgt, i rækkefølge"), winners),
        (visit.pick("Not funded", "Ikke valgt"), &losers),
    ];
    html! {
        section {
            p.big { (say!(visit, "{spent} of {budget} go to ideas", "{spent} af {budget} går til forslag")) }
            @if round.budget - outcome.spent >= 1.0 { (remainder(visit, round, outcome, &losers)) }
            p { (say!(visit,
                "Voters who got at least one of their ideas: {satisfied_voters} of {voters}.",
                "Vælgere, der fik mindst ét af deres forslag: {satisfied_voters} af {voters}.")) }
            @if *voters > 0 { (method(visit, round, outcome)) }
        }
        @for (heading, indexes) in groups.into_iter().filter(|(_, indexes)| !indexes.is_empty()) {
            section {
                h2 { (heading) }
                @for index in indexes { (card(visit, round, &round.projects[*index], &tallies[*index], outcome.purse)) }
            }
        }
        section {
            h2 { (visit.pick("Count it yourself", "Tæl selv efter")) }
            p {
                (visit.pick("The file has all ballots without names, in Pabulib's format: ", "Filen har alle stemmesedler uden navne, i Pabulibs format: "))
                code { "kvarter vote count ballots.pb" }
            }
            a.button href={ (round.path()) "/ballots.pb" } download { (visit.pick("Download the ballots", "Hent stemmesedlerne")) }
        }
    }
}

fn remainder(visit: &Visit, round: &Round, outcome: &Outcome, losers: &[usize]) -> Markup {
    let left = round.budget - outcome.spent;
    let would_fit = |index: &usize| outcome.tallies[*index].votes > 0 && round.projects[*index].cost <= left;
    let left = round.money(visit, left);
    html! {
        p {
            (say!(visit, "The count leaves {left} unspent. ", "Der er {left} til overs efter optællingen. "))
            @if losers.iter().any(would_fit) {
                (visit.pick(
                    "That would cover an idea that lost, but an idea can only be paid from the shares of its own voters.",
                    "Det ville række til et forslag, der tabte, men et forslag kan kun betales af dets egne vælgeres andele."))
            }
        }
    }
}

fn method(visit: &Visit, round: &Round, outcome: &Outcome) -> Markup {
    let share = round.money(visit, round.budget / outcome.voters as f64);
    let purse = round.money(visit, outcome.purse);
    html! {
        h2 { (visit.pick("How Equal Shares counts", "Sådan tælles der med lige andele")) }
        p {
            (say!(visit, "Each voter got {share} of the budget. ", "Hver vælger fik {share} af budgettet. "))
            @if purse != share {
                (say!(visit,
                    "Since not everybody could spend theirs, all shares were raised to {purse}. ",
                    "Da ikke alle kunne bruge deres, blev alle andele hævet til {purse}. "))
            }
            @if outcome.tallies.iter().filter(|tally| tally.votes > 0).count() > outcome.winners.len() {
                (visit.pick("With higher shares, the winners would cost more than the budget. ", "Med større andele ville vinderne koste mere end budgettet. "))
            }
            (visit.pick(
                "An idea wins if its voters can pay for it together. The idea with the most voters who still have money goes first.",
                "Et forslag vinder, hvis dets vælgere kan betale det sammen. Forslaget med flest vælgere, der stadig har penge, kommer først."))
        }
    }
}

fn card(visit: &Visit, round: &Round, project: &Project, tally: &Tally, purse: f64) -> Markup {
    let (Verdict::Won { funds, .. } | Verdict::Lost { funds, .. }) = tally.verdict;
    let votes = if tally.votes == 1 { visit.pick("vote", "stemme") } else { visit.pick("votes", "stemmer") };
    html! {
        article.card.won[matches!(tally.verdict, Verdict::Won { .. })] {
            h3 { a href={ "/ideas/" (project.id) } { (project.name) } }
            p.quiet { (tally.votes) " " (votes) " · " (visit.pick("costs ", "koster ")) (round.money(visit, project.cost)) }
            svg.funds aria-hidden="true" { rect height="100%" width=(format!("{:.0}%", 100.0 * (funds / project.cost).min(1.0))) {} }
            p { (reason(visit, round, project, tally, purse)) }
        }
    }
}

fn reason(visit: &Visit, round: &Round, project: &Project, tally: &Tally, purse: f64) -> String {
    match tally.verdict {
        _ if tally.votes == 0 => say!(visit, "Nobody voted for it.", "Ingen stemte på det."),
        Verdict::Won { funds, price } => {
            let is_even = price * tally.votes as f64 - project.cost < CENT;
            let or_less =
                if is_even { "" } else { visit.pick(", or what they had left", " eller det, de havde tilbage") };
            let [funds, price] = [funds, price].map(|amount| round.money(visit, amount));
            say!(
                visit,
                "Its voters had {funds}, which was enough. Each paid {price}{or_less}.",
                "Dets vælgere havde {funds}, og det var nok. Hver betalte {price}{or_less}."
            )
        }
        Verdict::Lost { funds, spent_on } => {
            // Other ideas are the cause only if the whole shares would have been enough.
            let shares = purse * tally.votes as f64;
            let (funds, spent_on) = if shares + CENT < project.cost { (shares, None) } else { (funds, spent_on) };
            // Rounding up could show as much as the cost.
            let funds = round.money(visit, (funds + CENT * CENT).floor());
            match spent_on.map(|index| &round.projects[index].name) {
                Some(other) => say!(
                    visit,
                    "Its voters had {funds} left, which was too little. They had paid for other ideas of theirs, most for “{other}”.",
                    "Dets vælgere havde {funds} tilbage, og det var for lidt. De havde betalt for andre af deres forslag, mest for “{other}”."
                ),
                None => say!(
                    visit,
                    "It had too few votes for its cost: its voters had {funds} together.",
                    "Det fik for få stemmer i forhold til prisen: Dets vælgere havde {funds} tilsammen."
                ),
            }
        }
    }
}
