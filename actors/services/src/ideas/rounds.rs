//! The ballots of rounds. A ballot is a derived value, which no person can set, and the service derives it only once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_control::kinds::idea::{self, Status};
use kvarter_control::kinds::idea_round::{self, BALLOT, BALLOT_BUDGET, KeyState};
use kvarter_control::kinds::ideas::{self, text};
use kvarter_control::kinds::{Idea, IdeaRound};
use kvarter_control::{Scope, Time, Twin};
use serde_json::{Value, json};

use super::{Ideas, number};

/// The portal's ballot takes no more.
const BALLOT_IDEAS_MAX: usize = 150;
/// As in the kind.
const BALLOT_BYTES_MAX: usize = 12_500;
const WINNERS_BYTES_MAX: usize = 2_300;
const BALLOT_COLUMNS: usize = 3;
/// A portal needs a few seconds to notice a round that opens, and to write whether it has an escrow.
const PORTAL_WAIT: Duration = Duration::from_secs(20);

/// What the rounds say about ideas, by their numbers.
#[derive(Default)]
pub(super) struct Votes<'a> {
    winners: BTreeSet<&'a str>,
    undecided: BTreeSet<String>,
    /// The ballots of counted rounds, by the names of those.
    counted: BTreeMap<&'a str, BTreeSet<String>>,
}

impl<'a> Votes<'a> {
    pub(super) fn read(scope: &Scope<'a, Ideas>) -> Self {
        let mut votes = Self::default();
        for round in scope.twins::<IdeaRound>() {
            let cells = round.last_known(BALLOT).and_then(|list| serde_json::from_str::<Vec<Value>>(list).ok());
            let numbers = cells.iter().flatten().step_by(BALLOT_COLUMNS).filter_map(Value::as_str).map(str::to_owned);
            match round.status() {
                Some(idea_round::Status::Cancelled) => {}
                Some(idea_round::Status::Counted) => {
                    votes.winners.extend(round.winners().unwrap_or_default().split_whitespace());
                    votes.counted.insert(round.full_name(), numbers.collect());
                }
                _ => votes.undecided.extend(numbers),
            }
        }
        votes
    }

    /// `None` if it is on no ballot, or has lost and is meant for another round.
    pub(super) fn stage(&self, idea: Twin<'_, Idea>) -> Option<Status> {
        let number = number(idea)?;
        if self.winners.contains(number) {
            Some(Status::Funded)
        } else if self.undecided.contains(number) {
            Some(Status::Voting)
        } else {
            self.counted.get(&*idea.target(idea::ROUND)?)?.contains(number).then_some(Status::Unfunded)
        }
    }
}

/// `waiting_since` is when a round began to wait for a portal with an escrow, if one does.
pub(super) fn fix_ballots(
    scope: &mut Scope<'_, Ideas>,
    all: &[(Twin<'_, Idea>, Status)],
    waiting_since: &mut Option<Time>,
) {
    let since = waiting_since.take().unwrap_or(scope.now);
    for round in scope.twins::<IdeaRound>() {
        if round.status() != Some(idea_round::Status::Open) || round.observed(BALLOT).is_some() {
            continue;
        }
        let chosen = all.iter().filter(|(idea, stage)| *stage == Status::Ready && idea.refers_to(idea::ROUND, round));
        match ballot(round, &chosen.map(|(idea, _)| *idea).collect::<Vec<_>>()) {
            // Without an escrow, the loss of the portal's store would lose the ballots, although the town has backups.
            Ok(_) if !matches!(round.key_state(), Some(KeyState::Escrowed | KeyState::Waived)) => {
                *waiting_since = Some(since);
                if scope.now.since(since) >= PORTAL_WAIT {
                    scope.report_problem(text::no_escrow(round.name()));
                }
            }
            Ok((list, budget)) => {
                scope.derive(round, BALLOT, &list);
                scope.derive(round, BALLOT_BUDGET, budget);
            }
            Err(problem) => scope.report_problem(problem),
        }
    }
}

/// The list and the budget, or why the round cannot open.
fn ballot(round: Twin<'_, IdeaRound>, chosen: &[Twin<'_, Idea>]) -> Result<(String, i64), String> {
    let (Some(budget), [_, ..]) = (round.budget(), chosen) else { return Err(text::empty_round(round.name())) };
    for idea in chosen {
        let has_other_currency = idea.currency().is_some_and(|own| !own.is_empty() && Some(own) != round.currency());
        if idea.cost() > Some(budget) || has_other_currency {
            return Err(text::unaffordable(round.name(), idea.name()));
        }
    }
    let cells = chosen.iter().flat_map(|idea| [json!(number(*idea)), json!(idea.title()), json!(idea.cost())]);
    let list = cells.collect::<Value>().to_string();
    let numbers: Vec<_> = chosen.iter().copied().filter_map(number).collect();
    if chosen.len() > BALLOT_IDEAS_MAX || list.len() > BALLOT_BYTES_MAX || numbers.join(" ").len() > WINNERS_BYTES_MAX {
        return Err(text::long_ballot(round.name()));
    }
    Ok((list, budget))
}

/// Counts the rounds whose key is missing, and those whose key no backup could restore.
pub(super) fn report_keys(scope: &mut Scope<'_, Ideas>) {
    let mut rounds = scope.twins::<IdeaRound>();
    rounds.retain(|round| matches!(round.status(), Some(idea_round::Status::Open | idea_round::Status::Closed)));
    let count = |state| rounds.iter().filter(|round| round.key_state() == Some(state)).count();
    scope.report_count(ideas::ROUNDS_WITHOUT_KEY, count(KeyState::Missing));
    scope.report_count(ideas::ROUNDS_WITHOUT_ESCROW, count(KeyState::Unescrowed));
}

pub(super) fn report_last(scope: &mut Scope<'_, Ideas>) {
    let mut rounds = scope.twins::<IdeaRound>();
    rounds.retain(|round| round.status() == Some(idea_round::Status::Counted) && round.voters() > Some(0));
    let last = rounds.into_iter().max_by_key(|round| round.observed(BALLOT));
    if let Some((voters, satisfied)) = last.and_then(|round| round.voters().zip(round.satisfied_voters())) {
        scope.report(ideas::VOTERS, voters);
        scope.report(ideas::SATISFIED_SHARE, 100.0 * satisfied as f64 / voters as f64);
    }
}
