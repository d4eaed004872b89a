//! The rules of a round of voting: its ballot, which the service `ideas` fixes at the opening, and its stage.

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Kind, Value};
use kvarter_conventions::citizens::CANCELLED_ROUND_KEPT_S;
use kvarter_conventions::time::HOUR_S;

use crate::Record;
use crate::kinds::IdeaRound;
use crate::kinds::idea_round::{self, Status};
use crate::rows::{self, idea_round::Ballot};

/// The time in which the cluster lets staff close a cancelled round, and an hour for clocks that differ.
const CANCELLED_KEPT: SignedDuration = SignedDuration::from_secs(CANCELLED_ROUND_KEPT_S + HOUR_S);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    Planned,
    Open,
    Counting,
    Counted,
    Cancelled,
}

impl Record<'_, IdeaRound> {
    /// Only the service's value counts.
    fn derived(&self, attribute: &str) -> Option<&Value> {
        self.reported.iter().find(|it| it.attribute == attribute)?.value.as_ref()
    }

    pub fn status(&self) -> &str {
        if self.has(idea_round::STATUS) { self.variant(idea_round::STATUS) } else { Status::Planned.name() }
    }

    /// `None` for an idea without a cost.
    pub fn ballot(&self, kind: Option<&Kind>) -> Vec<Option<Ballot>> {
        self.derived(idea_round::BALLOT.key.name).map(|list| rows::decode(list, kind)).unwrap_or_default()
    }

    pub fn ballot_budget(&self) -> f64 {
        self.derived(idea_round::BALLOT_BUDGET.key.name).and_then(Value::number).unwrap_or_default()
    }

    pub fn is_sealed(&self) -> bool {
        self.has(idea_round::SEALED_AT)
    }

    pub fn is_open(&self, now: Timestamp) -> bool {
        self.is(idea_round::STATUS, Status::Open) && self.time(idea_round::CLOSES_AT).is_none_or(|end| now < end)
    }

    /// Whether voters can still be put on its roll.
    pub fn takes_voters(&self) -> bool {
        let is_ahead = matches!(self.get(idea_round::STATUS), Some(Status::Planned | Status::Open));
        (is_ahead || !self.has(idea_round::STATUS)) && !self.is_sealed()
    }

    /// For a cancelled round that can still be counted. The time runs from when a portal has seen the cancellation.
    pub fn countable_until_s(&self, now_s: i64) -> Option<i64> {
        let has_ballot = !self.ballot(None).is_empty();
        let until_s = self.whole(idea_round::CANCELLED_AT).unwrap_or(now_s).saturating_add(CANCELLED_ROUND_KEPT_S);
        (self.is(idea_round::STATUS, Status::Cancelled) && has_ballot && now_s < until_s).then_some(until_s)
    }

    /// Whether it was cancelled so long ago that it can no longer be counted.
    pub fn is_abandoned(&self, now: Timestamp) -> bool {
        let is_old = |cancelled_at| now.duration_since(cancelled_at) > CANCELLED_KEPT;
        self.is(idea_round::STATUS, Status::Cancelled) && self.time(idea_round::CANCELLED_AT).is_some_and(is_old)
    }

    /// A sealed round never opens again, whatever status it is given.
    pub fn stage(&self, has_ballot: bool, now: Timestamp) -> Stage {
        match self.get(idea_round::STATUS) {
            Some(Status::Cancelled) => Stage::Cancelled,
            _ if !has_ballot => Stage::Planned,
            Some(Status::Counted) if self.is_sealed() && self.has(idea_round::VOTERS) => Stage::Counted,
            _ if self.is_sealed() => Stage::Counting,
            _ if self.is_open(now) => Stage::Open,
            Some(Status::Open | Status::Closed | Status::Counted) => Stage::Counting,
            Some(Status::Planned) | None => Stage::Planned,
        }
    }
}
