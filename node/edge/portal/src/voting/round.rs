//! A round as voters see it. Its rules are in `kvarter_records::round`.

use std::ops::Range;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::{Kind, Twin};
use kvarter_records::Record;
use kvarter_records::kinds::{IdeaRound, idea_round};
pub(super) use kvarter_records::round::Stage;
use kvarter_voting::{CodeKey, Project};

use crate::city::City;
use crate::reports::record::in_city;
use crate::{Listed, Problem, Visit, text};

/// Smaller amounts are shown with their hundredths.
const WHOLE_FROM: f64 = 100.0;

#[derive(Clone)]
pub(crate) struct Round {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(super) budget: f64,
    pub(super) projects: Vec<Project>,
    pub(crate) twin: Record<'static, IdeaRound>,
}

impl Listed for Round {
    type Kind = IdeaRound;
    const REFRESH: Duration = Duration::from_secs(2);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let title = record.text(idea_round::TITLE);
        Some(Self {
            id: record.name().strip_prefix("city/round-")?.to_owned(),
            title: if title.is_empty() { record.heading() } else { title.to_owned() },
            budget: record.ballot_budget(),
            projects: Vec::new(),
            twin: Record::owning(Twin::clone(record)),
        })
    }

    fn with_rows(self, _twin: &Twin, kind: Option<&Kind>) -> Option<Self> {
        let rows = self.twin.ballot(kind).into_iter().collect::<Option<Vec<_>>>()?;
        let projects =
            rows.into_iter().map(|row| Project { id: row.id, name: row.title, cost: row.cost as f64 }).collect();
        Some(Self { projects, ..self })
    }
}

impl Round {
    /// From the portal's copy.
    pub(super) async fn find(city: &City, id: &str) -> Result<Self, Problem> {
        city.all::<Self>().await?.iter().find(|round| round.id == id).cloned().ok_or(Problem::NotFound)
    }

    /// As it is in the cluster now.
    pub(super) async fn current(&self, city: &City) -> Result<Self, Problem> {
        let twin = city.current_twin(&in_city(&format!("round-{}", self.id))?).await?;
        city.decode(twin.as_ref()).await
    }

    pub(super) fn path(&self) -> String {
        format!("/vote/{}", self.id)
    }

    pub(super) fn registered_at(&self) -> Timestamp {
        self.twin.registered_at()
    }

    pub(crate) fn has_ballot(&self) -> bool {
        !self.projects.is_empty()
    }

    /// `None` if the idea is not on the ballot, or has no title there.
    pub(crate) fn project(&self, idea: &str) -> Option<&Project> {
        self.projects.iter().find(|project| project.id == idea && !project.name.is_empty())
    }

    pub(super) fn code_key(&self) -> Option<CodeKey> {
        CodeKey::stored(self.twin.text(idea_round::CODE_KEY))
    }

    /// Of the key of its ballots; empty until a portal has made that.
    pub(crate) fn fingerprint(&self) -> &str {
        self.twin.text(idea_round::BALLOT_KEY)
    }

    /// When it began and ceased to take ballots.
    pub(super) fn open_time(&self) -> Range<Timestamp> {
        let twin = &self.twin;
        let ends =
            [twin.time(idea_round::CLOSES_AT), twin.time(idea_round::SEALED_AT), twin.time(idea_round::CANCELLED_AT)];
        let begin = twin.observed_at(idea_round::BALLOT).unwrap_or_else(|| self.registered_at());
        begin..ends.into_iter().flatten().min().unwrap_or(Timestamp::MAX)
    }

    pub(super) fn stage(&self, now: Timestamp) -> Stage {
        self.twin.stage(self.has_ballot(), now)
    }

    pub(super) fn stage_in_words(&self, visit: &Visit) -> String {
        match (self.stage(visit.now), self.twin.time(idea_round::CLOSES_AT).map(|end| visit.moment(end))) {
            (Stage::Planned, _) => text!(visit, "portal-vote-planned"),
            (Stage::Open, Some(end)) => text!(visit, "portal-vote-open-until", end = end),
            (Stage::Open, None) => text!(visit, "portal-vote-open"),
            (Stage::Counting, _) => text!(visit, "portal-vote-counting"),
            (Stage::Counted, _) => text!(visit, "portal-vote-counted"),
            (Stage::Cancelled, _) => text!(visit, "portal-vote-cancelled"),
        }
    }

    /// `12,500 DKK`
    pub(super) fn money(&self, visit: &Visit, amount: f64) -> String {
        let has_hundredths = amount < WHOLE_FROM && (amount * 100.0).round() % 100.0 > 0.0;
        let amount = visit.language.number(amount, if has_hundredths { 2 } else { 0 });
        let money = text!(visit, "portal-vote-money", amount = amount, currency = self.twin.text(idea_round::CURRENCY));
        money.trim_end().to_owned()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// With `times` in seconds.
    pub(in crate::voting) fn round(texts: &[(&'static str, &str)], times: &[(&str, i64)]) -> Round {
        let texts = texts.iter().map(|(attribute, text)| (*attribute, (*text).into()));
        let mut record = kvarter_records::new_record::<IdeaRound>(in_city("round-parks").unwrap().as_str(), texts);
        record.properties.extend(times.iter().map(|(attribute, time)| ((*attribute).to_owned(), (*time).into())));
        Round::of(&Twin { device: Some(record), ..Twin::default() }).unwrap()
    }

    #[test]
    fn a_round_is_abandoned_only_30_days_after_a_cancellation_that_still_holds() {
        let day = |number: i64| Timestamp::from_second(number * 86_400).unwrap();
        let cancelled = [("cancelledAt", day(1).as_second())];
        assert!(!round(&[("status", "cancelled")], &cancelled).twin.is_abandoned(day(31)));
        assert!(round(&[("status", "cancelled")], &cancelled).twin.is_abandoned(day(32)));
        assert!(!round(&[("status", "closed")], &cancelled).twin.is_abandoned(day(32)));
        assert!(!round(&[("status", "cancelled")], &[]).twin.is_abandoned(day(32)));
    }
}
