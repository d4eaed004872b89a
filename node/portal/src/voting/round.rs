//! A round as voters see it: its ballot, which the service `ideas` fixes at the opening, and its stage.

use std::ops::Range;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Twin, Value};
use kvarter_voting::{CodeKey, Project};

use crate::city::City;
use crate::reports::record::in_city;
use crate::{Content as _, Listed, Problem, Visit, say};

/// Smaller amounts are shown with their hundredths.
const WHOLE_FROM: f64 = 100.0;
/// The 30 days in which the cluster lets staff close a cancelled round, and an hour for clocks that differ.
const CANCELLED_KEPT: SignedDuration = SignedDuration::from_hours(30 * 24 + 1);

#[derive(Clone)]
pub(crate) struct Round {
    pub(super) id: String,
    pub(super) title: String,
    pub(super) budget: f64,
    pub(super) projects: Vec<Project>,
    pub(super) twin: Twin,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Planned,
    Open,
    Counting,
    Counted,
    Cancelled,
}

impl Listed for Round {
    const KIND: &str = "idea_round";
    const REFRESH: Duration = Duration::from_secs(2);

    fn of(twin: &Twin) -> Option<Self> {
        let derived = |attribute| twin.reported.iter().find(|it| it.attribute == attribute)?.value.as_ref();
        let cells = derived("ballot").and_then(Value::text).unwrap_or("[]");
        let cells: Vec<serde_json::Value> = serde_json::from_str(cells).ok()?;
        let projects = cells.as_chunks().0.iter().map(|[id, name, cost]| {
            Some(Project {
                id: id.as_str()?.to_owned(),
                name: name.as_str().unwrap_or_default().to_owned(),
                cost: cost.as_f64()?,
            })
        });
        Some(Self {
            id: twin.name().strip_prefix("city/round-")?.to_owned(),
            title: if twin.text("title").is_empty() { twin.heading() } else { twin.text("title").to_owned() },
            budget: derived("ballotBudget").and_then(Value::number).unwrap_or_default(),
            projects: projects.collect::<Option<_>>()?,
            twin: twin.clone(),
        })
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
        twin.as_ref().and_then(Self::of).ok_or(Problem::NotFound)
    }

    pub(super) fn path(&self) -> String {
        format!("/vote/{}", self.id)
    }

    pub(super) fn registered_at(&self) -> Timestamp {
        self.twin.registered_at()
    }

    pub(super) fn has_ballot(&self) -> bool {
        !self.projects.is_empty()
    }

    pub(super) fn code_key(&self) -> Option<CodeKey> {
        CodeKey::stored(self.twin.text("codeKey"))
    }

    /// Of the key of its ballots; empty until a portal has made that.
    pub(crate) fn fingerprint(&self) -> &str {
        self.twin.text("ballotKey")
    }

    pub(super) fn is_sealed(&self) -> bool {
        self.twin.value("sealedAt").is_some()
    }

    /// Whether it was cancelled so long ago that it can no longer be counted.
    pub(super) fn is_abandoned(&self, now: Timestamp) -> bool {
        let is_old = |cancelled_at| now.duration_since(cancelled_at) > CANCELLED_KEPT;
        self.stage(now) == Stage::Cancelled && self.twin.time("cancelledAt").is_some_and(is_old)
    }

    /// When it began and ceased to take ballots.
    pub(super) fn open_time(&self) -> Range<Timestamp> {
        let ends = ["closesAt", "sealedAt", "cancelledAt"].into_iter().filter_map(|end| self.twin.time(end));
        self.twin.observed_at("ballot").unwrap_or_else(|| self.registered_at())..ends.min().unwrap_or(Timestamp::MAX)
    }

    /// A sealed round never opens again, whatever status it is given.
    pub(super) fn stage(&self, now: Timestamp) -> Stage {
        match self.twin.text("status") {
            "cancelled" => Stage::Cancelled,
            _ if !self.has_ballot() => Stage::Planned,
            "counted" if self.is_sealed() && self.twin.value("voters").is_some() => Stage::Counted,
            _ if self.is_sealed() => Stage::Counting,
            "open" if self.twin.time("closesAt").is_none_or(|end| now < end) => Stage::Open,
            "open" | "closed" | "counted" => Stage::Counting,
            _ => Stage::Planned,
        }
    }

    pub(super) fn stage_in_words(&self, visit: &Visit) -> String {
        match (self.stage(visit.now), self.twin.time("closesAt").map(|end| visit.moment(end))) {
            (Stage::Planned, _) => say!(visit, "Not open yet", "Ikke åben endnu"),
            (Stage::Open, Some(end)) => say!(visit, "Open until {end}", "Åben indtil {end}"),
            (Stage::Open, None) => say!(visit, "Open for votes", "Åben for stemmer"),
            (Stage::Counting, _) => say!(visit, "Being counted", "Tælles op"),
            (Stage::Counted, _) => say!(visit, "Result", "Resultat"),
            (Stage::Cancelled, _) => say!(visit, "Cancelled", "Aflyst"),
        }
    }

    /// `12,500 DKK`
    pub(super) fn money(&self, visit: &Visit, amount: f64) -> String {
        let decimals = if amount < WHOLE_FROM { 2 } else { 0 };
        let digits = format!("{amount:.decimals$}");
        let mut text = digits.trim_end_matches(".00").replace('.', visit.pick(".", ","));
        for end in (1..digits.find('.').unwrap_or(digits.len())).rev().skip(2).step_by(3) {
            text.insert(end, visit.pick(',', '.'));
        }
        format!("{text}\u{a0}{}", self.twin.text("currency")).trim_end().to_owned()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::reports::record::with_texts;

    /// With `times` in seconds.
    pub(in crate::voting) fn round(texts: &[(&str, &str)], times: &[(&str, i64)]) -> Round {
        let mut record = with_texts(&in_city("round-parks").unwrap(), Round::KIND, texts);
        record.properties.extend(times.iter().map(|(attribute, time)| ((*attribute).to_owned(), (*time).into())));
        Round::of(&Twin { device: Some(record), ..Twin::default() }).unwrap()
    }

    #[test]
    fn a_round_is_abandoned_only_30_days_after_a_cancellation_that_still_holds() {
        let day = |number: i64| Timestamp::from_second(number * 86_400).unwrap();
        let cancelled = [("cancelledAt", day(1).as_second())];
        assert!(!round(&[("status", "cancelled")], &cancelled).is_abandoned(day(31)));
        assert!(round(&[("status", "cancelled")], &cancelled).is_abandoned(day(32)));
        assert!(!round(&[("status", "closed")], &cancelled).is_abandoned(day(32)));
        assert!(!round(&[("status", "cancelled")], &[]).is_abandoned(day(32)));
    }
}
