//! What the portal keeps of ideas and rounds, and their words.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::DeviceName;
use kvarter_api::v1::{Attribute, Kind, Twin};
use kvarter_records::Record;
use kvarter_records::idea::Idea;
use kvarter_records::kinds::idea_round::{self, Status};
use kvarter_records::kinds::{IdeaRound, idea};

use crate::reports::joined;
use crate::reports::record::in_city;
use crate::{Content as _, Listed, Problem, Snapshot, Visit, say};

impl Listed for Idea {
    const KIND: &str = "idea";
    const REFRESH: Duration = Duration::from_secs(3);
    const HAS_ROWS: bool = true;

    fn of(twin: &Twin) -> Option<Self> {
        Self::of(twin)
    }

    fn with_rows(self, twin: &Twin, kind: Option<&Kind>) -> Option<Self> {
        Some(self.with_steps(twin, kind))
    }
}

pub(super) fn name_of(id: &str) -> Result<DeviceName, Problem> {
    in_city(&format!("idea-{id}"))
}

/// One that has opened, and is not cancelled.
pub(super) struct Round {
    pub(super) id: String,
    pub(super) title: String,
    pub(super) record: Record<'static, IdeaRound>,
    /// Titles and costs by the ids of ideas.
    pub(super) ballot: BTreeMap<String, (String, i64)>,
}

impl Listed for Round {
    const KIND: &str = "idea_round";
    const REFRESH: Duration = Duration::from_secs(3);
    const HAS_ROWS: bool = true;

    fn of(twin: &Twin) -> Option<Self> {
        let id = twin.name().strip_prefix("city/round-")?.to_owned();
        let record = Record::owning(twin.clone());
        let is_shown =
            twin.current(idea_round::BALLOT.key.name).is_some() && !record.is(idea_round::STATUS, Status::Cancelled);
        is_shown.then(|| Self { id, title: record.text(idea_round::TITLE).to_owned(), record, ballot: BTreeMap::new() })
    }

    fn with_rows(self, _twin: &Twin, kind: Option<&Kind>) -> Option<Self> {
        let rows = self.record.ballot(kind).into_iter().flatten().filter(|row| !row.title.is_empty());
        Some(Self { ballot: rows.map(|row| (row.id, (row.title, row.cost))).collect(), ..self })
    }
}

pub(super) struct Ideas<'a> {
    visit: &'a Visit,
    status: Attribute,
    pub(super) all: Snapshot<Vec<Idea>>,
    pub(super) rounds: Snapshot<Vec<Round>>,
}

impl<'a> Ideas<'a> {
    pub(super) async fn read(visit: &'a Visit) -> Result<Self, Problem> {
        let status = check_kind(visit).await?;
        let (all, rounds) = tokio::try_join!(visit.city().all(), visit.city().all())?;
        Ok(Self { visit, status, all, rounds })
    }

    pub(super) fn stage_title<'b>(&'b self, stage: &'b str) -> &'b str {
        let title = self.status.value_titles.get(stage).and_then(|it| it.title.get(self.visit.language.code()));
        title.map_or(stage, String::as_str)
    }

    /// During a vote, the ballot's title and cost are shown.
    fn on_ballot(&self, idea: &Idea) -> Option<&(String, i64)> {
        let mut uncounted = self.rounds.iter().filter(|round| !round.record.is(idea_round::STATUS, Status::Counted));
        uncounted.find_map(|round| round.ballot.get(&idea.id))
    }

    pub(super) fn title<'b>(&'b self, idea: &'b Idea) -> &'b str {
        self.on_ballot(idea).map_or(&idea.title, |(title, _)| title)
    }

    /// `120,000 DKK`
    pub(super) fn cost(&self, idea: &Idea) -> Option<String> {
        let mut digits = self.on_ballot(idea).map(|(_, cost)| *cost).or(idea.cost)?.to_string();
        for index in (1..digits.len().saturating_sub(2)).rev().step_by(3) {
            digits.insert(index, self.visit.pick(',', '.'));
        }
        Some(format!("{digits} {}", idea.currency))
    }

    pub(super) fn support(&self, idea: &Idea) -> String {
        let Idea { supporters, support_needed, .. } = idea;
        say!(self.visit, "{supporters} of {support_needed} supporters", "{supporters} af {support_needed} støtter")
    }

    pub(super) fn summary(&self, idea: &Idea) -> String {
        let figure = if idea.status == "support" { self.support(idea) } else { self.cost(idea).unwrap_or_default() };
        joined(&[self.stage_title(&idea.status), &figure, &idea.street])
    }
}

/// Returns the attribute `status`. Fails if the kind is a town's own with the same name, whose records are not public.
pub(super) async fn check_kind(visit: &Visit) -> Result<Attribute, Problem> {
    let kinds = visit.city().kinds().await?;
    let attribute = |name: &str| kinds.get(Idea::KIND)?.attributes.iter().find(|it| it.name == name);
    attribute(idea::SUPPORTER_KEYS.key.name).and(attribute(idea::STATUS.key.name)).cloned().ok_or(Problem::NotFound)
}
