//! What the portal keeps of ideas and rounds, and their words.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Attribute, Twin, Value};
use kvarter_conventions::Point;

use crate::reports::joined;
use crate::reports::record::{KEY_LABEL, STREET_LABEL, in_city};
use crate::{Content as _, Listed, Problem, Snapshot, Visit, say};

pub(super) struct Idea {
    pub(super) id: String,
    pub(super) status: String,
    pub(super) place: Option<Point>,
    pub(super) street: String,
    pub(super) proposed_at: Timestamp,
    /// Of the key in the author's link.
    pub(super) key_digest: String,
    title: String,
    pub(super) description: String,
    /// Its public texts in lower case.
    pub(super) searched: String,
    pub(super) supporters: f64,
    pub(super) supporter_keys: String,
    pub(super) support_needed: f64,
    pub(super) support_until: Option<Timestamp>,
    pub(super) answer_by: Option<Timestamp>,
    pub(super) answer: String,
    cost: Option<f64>,
    currency: String,
    pub(super) steps: Vec<(Timestamp, String)>,
}

impl Listed for Idea {
    const KIND: &str = "idea";
    const REFRESH: Duration = Duration::from_secs(3);

    fn of(twin: &Twin) -> Option<Self> {
        let labels = &twin.device.as_ref()?.labels;
        let label = |key| labels.get(key).cloned().unwrap_or_default();
        let step = |row: &[serde_json::Value]| {
            Some((Value::from(row[0].as_f64()?).time()?.try_into().ok()?, row[1].as_str()?.to_owned()))
        };
        let mut steps: Vec<_> = cells(twin.text("steps")).chunks_exact(2).filter_map(step).collect();
        steps.sort_by_key(|(time, _)| *time);
        Some(Self {
            id: twin.name().strip_prefix("city/idea-")?.to_owned(),
            status: twin.value("status").and_then(Value::text).unwrap_or("new").to_owned(),
            place: twin.place(),
            street: label(STREET_LABEL),
            proposed_at: twin.registered_at(),
            key_digest: label(KEY_LABEL),
            title: twin.text("title").to_owned(),
            description: twin.text("description").to_owned(),
            searched: [twin.text("title"), twin.text("description"), &label(STREET_LABEL)].join(" ").to_lowercase(),
            supporters: twin.number("supporters").unwrap_or(0.0),
            supporter_keys: twin.text("supporterKeys").to_owned(),
            support_needed: twin.number("supportNeeded").unwrap_or(0.0),
            support_until: twin.time("supportUntil"),
            answer_by: twin.time("answerBy"),
            answer: twin.text("answer").to_owned(),
            cost: twin.number("cost"),
            currency: twin.text("currency").to_owned(),
            steps,
        })
    }
}

impl Idea {
    pub(super) fn is_public(&self) -> bool {
        !self.title.is_empty() && super::STAGES.contains(&self.status.as_str())
    }

    pub(super) fn takes_support(&self, now: Timestamp) -> bool {
        self.status == "support" && self.supporters < self.support_needed && self.support_until >= Some(now)
    }

    /// Once the town has answered, it may be on its way to a ballot.
    pub(super) fn can_be_withdrawn(&self) -> bool {
        self.cost.is_none() && matches!(self.status.as_str(), "new" | "support" | "review" | "expired")
    }
}

pub(super) fn name_of(id: &str) -> Result<DeviceName, Problem> {
    in_city(&format!("idea-{id}"))
}

/// One that has opened, and is not cancelled.
pub(super) struct Round {
    pub(super) id: String,
    pub(super) title: String,
    status: String,
    closes_at: Option<Timestamp>,
    /// Titles and costs by the ids of ideas.
    pub(super) ballot: BTreeMap<String, (String, f64)>,
}

impl Listed for Round {
    const KIND: &str = "idea_round";
    const REFRESH: Duration = Duration::from_secs(3);

    fn of(twin: &Twin) -> Option<Self> {
        let entry = |row: &[serde_json::Value]| {
            Some((row[0].as_str()?.to_owned(), (row[1].as_str()?.to_owned(), row[2].as_f64()?)))
        };
        let round = Self {
            id: twin.name().strip_prefix("city/round-")?.to_owned(),
            title: twin.text("title").to_owned(),
            status: twin.text("status").to_owned(),
            closes_at: twin.time("closesAt"),
            ballot: cells(twin.current("ballot")?.text()?).chunks_exact(3).filter_map(entry).collect(),
        };
        (round.status != "cancelled").then_some(round)
    }
}

impl Round {
    pub(super) fn is_open(&self, now: Timestamp) -> bool {
        self.status == "open" && self.closes_at.is_none_or(|end| now < end)
    }
}

fn cells(list: &str) -> Vec<serde_json::Value> {
    serde_json::from_str(list).unwrap_or_default()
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
    fn on_ballot(&self, idea: &Idea) -> Option<&(String, f64)> {
        self.rounds.iter().filter(|round| round.status != "counted").find_map(|round| round.ballot.get(&idea.id))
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
    attribute("supporterKeys").and(attribute("status")).cloned().ok_or(Problem::NotFound)
}
