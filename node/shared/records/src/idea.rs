//! A citizen's idea without its personal data, and its rules.

use jiff::Timestamp;
use kvarter_api::v1::{Kind, Twin};
use kvarter_conventions::Point;

use crate::kinds::{self, idea};
use crate::report::{KEY_LABEL, STREET_LABEL};
use crate::{Change, Record, rows, set};

/// The public stages, in the order of the portal's list.
pub const STAGES: [&str; 9] =
    ["voting", "support", "review", "ready", "funded", "done", "unfunded", "declined", "expired"];

pub struct Idea {
    pub id: String,
    pub status: String,
    pub place: Option<Point>,
    pub street: String,
    pub proposed_at: Timestamp,
    /// Of the key in the author's link.
    pub key_digest: String,
    pub title: String,
    pub description: String,
    /// Its public texts in lower case.
    pub searched: String,
    pub supporters: i64,
    pub supporter_keys: String,
    pub support_needed: i64,
    pub support_until: Option<Timestamp>,
    pub answer_by: Option<Timestamp>,
    pub answer: String,
    pub cost: Option<i64>,
    pub currency: String,
    /// In the order of time. Empty until [`Self::with_steps`].
    pub steps: Vec<(Timestamp, String)>,
}

impl Record<'_, kinds::Idea> {
    pub fn status(&self) -> &str {
        if self.has(idea::STATUS) { self.variant(idea::STATUS) } else { idea::Status::New.name() }
    }

    /// Whether it is new, and staff have not given it a title.
    pub fn is_unreviewed(&self) -> bool {
        self.status() == idea::Status::New.name() && self.text(idea::TITLE).is_empty()
    }
}

pub fn rejection(answer: &str) -> [Change; 2] {
    [set(idea::STATUS, idea::Status::Rejected), set(idea::ANSWER, answer)]
}

impl Idea {
    pub fn of(twin: &Twin) -> Option<Self> {
        let record = Record::<kinds::Idea>::of(twin);
        let street = record.label(STREET_LABEL);
        Some(Self {
            id: record.name().strip_prefix("city/idea-")?.to_owned(),
            status: record.status().to_owned(),
            place: record.place(),
            street: street.to_owned(),
            proposed_at: record.registered_at(),
            key_digest: record.label(KEY_LABEL).to_owned(),
            title: record.text(idea::TITLE).to_owned(),
            description: record.text(idea::DESCRIPTION).to_owned(),
            searched: [record.text(idea::TITLE), record.text(idea::DESCRIPTION), street].join(" ").to_lowercase(),
            supporters: record.whole(idea::SUPPORTERS).unwrap_or(0),
            supporter_keys: record.text(idea::SUPPORTER_KEYS).to_owned(),
            support_needed: record.whole(idea::SUPPORT_NEEDED).unwrap_or(0),
            support_until: record.time(idea::SUPPORT_UNTIL),
            answer_by: record.time(idea::ANSWER_BY),
            answer: record.text(idea::ANSWER).to_owned(),
            cost: record.whole(idea::COST),
            currency: record.text(idea::CURRENCY).to_owned(),
            steps: Vec::new(),
        })
    }

    pub fn with_steps(mut self, twin: &Twin, kind: Option<&Kind>) -> Self {
        let rows = Record::<kinds::Idea>::of(twin).rows::<rows::idea::Steps>(kind);
        self.steps = rows.into_iter().filter_map(|step| Some((step.time?, step.text))).collect();
        self.steps.sort_by_key(|(time, _)| *time);
        self
    }

    pub fn is_public(&self) -> bool {
        !self.title.is_empty() && STAGES.contains(&self.status.as_str())
    }

    pub fn takes_support(&self, now: Timestamp) -> bool {
        self.status == "support" && self.supporters < self.support_needed && self.support_until >= Some(now)
    }

    /// Once the town has answered, it may be on its way to a ballot.
    pub fn can_be_withdrawn(&self) -> bool {
        self.cost.is_none() && matches!(self.status.as_str(), "new" | "support" | "review" | "expired")
    }
}
