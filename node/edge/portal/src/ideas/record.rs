//! What the portal keeps of ideas, and their words.

use std::time::Duration;

use kvarter_api::DeviceName;
use kvarter_api::v1::{Attribute, Kind, Twin};
use kvarter_records::Record;
use kvarter_records::idea::Idea;
use kvarter_records::kinds::idea_round::{self, Status};
use kvarter_records::kinds::{self, idea};
use kvarter_voting::Project;

use crate::reports::record::in_city;
use crate::voting::round::Round;
use crate::{Listed, Problem, Snapshot, Visit, dotted, text};

impl Listed for Idea {
    type Kind = kinds::Idea;
    const REFRESH: Duration = Duration::from_secs(3);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        Self::of(record)
    }

    fn with_rows(self, twin: &Twin, kind: Option<&Kind>) -> Option<Self> {
        Some(self.with_steps(twin, kind))
    }
}

pub(super) fn name_of(id: &str) -> Result<DeviceName, Problem> {
    in_city(&format!("idea-{id}"))
}

pub(super) struct Ideas<'a> {
    visit: &'a Visit,
    status: Attribute,
    pub(super) all: Snapshot<Vec<Idea>>,
    rounds: Snapshot<Vec<Round>>,
}

impl<'a> Ideas<'a> {
    pub(super) async fn read(visit: &'a Visit) -> Result<Self, Problem> {
        let status = check_kind(visit).await?;
        let (all, rounds) = tokio::try_join!(visit.city().all(), visit.city().all())?;
        Ok(Self { visit, status, all, rounds })
    }

    pub(super) fn stage_title<'b>(&'b self, stage: &'b str) -> &'b str {
        self.status.value_titles.get(stage).and_then(|it| self.visit.language.translated(&it.title)).unwrap_or(stage)
    }

    /// Those that have opened, and are not cancelled.
    pub(super) fn rounds(&self) -> impl Iterator<Item = &Round> {
        self.rounds.iter().filter(|round| round.has_ballot() && !round.twin.is(idea_round::STATUS, Status::Cancelled))
    }

    /// During a vote, the ballot's title and cost are shown.
    fn on_ballot(&self, idea: &Idea) -> Option<&Project> {
        let mut uncounted = self.rounds().filter(|round| !round.twin.is(idea_round::STATUS, Status::Counted));
        uncounted.find_map(|round| round.project(&idea.id))
    }

    pub(super) fn title<'b>(&'b self, idea: &'b Idea) -> &'b str {
        self.on_ballot(idea).map_or(&idea.title, |project| &project.name)
    }

    /// `120,000 DKK`
    pub(super) fn cost(&self, idea: &Idea) -> Option<String> {
        let cost = self.on_ballot(idea).map(|project| project.cost).or(idea.cost.map(|cost| cost as f64))?;
        Some(text!(self.visit, "portal-idea-money", amount = cost, currency = &idea.currency))
    }

    pub(super) fn support(&self, idea: &Idea) -> String {
        text!(self.visit, "portal-idea-supporters", count = idea.supporters, needed = idea.support_needed)
    }

    pub(super) fn summary(&self, idea: &Idea) -> String {
        let detail = if idea.status == "support" { self.support(idea) } else { self.cost(idea).unwrap_or_default() };
        dotted(&[self.stage_title(&idea.status), &detail, &idea.street])
    }
}

/// Returns the attribute `status`. Fails if the kind is a town's own with the same name, whose records are not public.
pub(super) async fn check_kind(visit: &Visit) -> Result<Attribute, Problem> {
    let kinds = visit.city().kinds().await?;
    let attribute = |key| kinds.stored(key);
    attribute(idea::SUPPORTER_KEYS.key).and(attribute(idea::STATUS.key)).cloned().ok_or(Problem::NotFound)
}
