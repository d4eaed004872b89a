//! The rules of citizens' reports and their categories, for the portal and the inbox.

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Kind, Twin};
use kvarter_conventions::citizens::FORM_GROUP;

use crate::kinds::report::{self, Status};
use crate::kinds::{Report, ReportCategory, report_category};
use crate::rows::report::Updates;
use crate::{Change, Record, clear, set, set_time};

/// The label with the digest of the key in the citizen's own link.
pub const KEY_LABEL: &str = "key_digest";
pub const STREET_LABEL: &str = "street";
/// As statuses, and as events.
const CLOSING: [Status; 4] = [Status::Done, Status::Dismissed, Status::Forwarded, Status::Rejected];

#[derive(Clone, Debug, Default)]
pub struct Update {
    pub number: i64,
    pub time: Timestamp,
    pub event: String,
    pub expected_by: Option<Timestamp>,
    pub answer: String,
    /// Whether the report was open after it.
    pub is_open: bool,
}

impl Record<'_, Report> {
    /// A report is open from the moment of its reopening, although the service takes seconds to notice.
    pub fn status(&self) -> &str {
        let stored = self.variant(report::STATUS);
        let closed_at = self.time(report::CLOSED_AT);
        let is_reopened = closed_at.is_some() && self.time(report::REOPENED_AT) > closed_at;
        if stored.is_empty() || (is_reopened && can_be_reopened(stored)) { Status::Open.name() } else { stored }
    }

    pub fn is_overdue(&self) -> bool {
        is_open(self.status()) && self.is(report::PROMISE_KEPT, false)
    }

    /// Whether its text, address and photos are.
    pub fn is_public(&self) -> bool {
        self.is(report::PUBLISHED, true) && !self.is(report::STATUS, Status::Rejected)
    }

    /// Whether it is open, and staff have not decided on it. A status that operators have added is a decision.
    pub fn is_unreviewed(&self) -> bool {
        let is_in_progress =
            [Status::Open, Status::Ordered, Status::Started].map(Status::name).contains(&self.status());
        is_in_progress && !self.has(report::PUBLISHED) && self.text(report::DUPLICATE_OF).is_empty()
    }

    pub fn reported_at(&self) -> Timestamp {
        self.time(report::REPORTED_AT).unwrap_or_else(|| self.registered_at())
    }

    /// Those of the [`form_fields`] that the citizen has filled in.
    pub fn form_values<'k>(&self, kinds: impl IntoIterator<Item = &'k Kind>) -> Vec<(&'k Attribute, &str)> {
        form_fields(kinds)
            .into_iter()
            .filter_map(|field| Some((field, Twin::value(self, &field.name)?.text()?)))
            .collect()
    }

    pub fn updates<'k>(&self, kinds: impl IntoIterator<Item = &'k Kind>) -> Vec<Update> {
        let mut is_open = true;
        let update = |Updates { number, time, event, expected_by, answer }| {
            // Staff may answer a closed report.
            if event != "answered" {
                is_open = self::is_open(&event);
            }
            Some(Update { number, time: time?, event, expected_by, answer, is_open })
        };
        self.rows::<Updates>(kinds).into_iter().filter_map(update).collect()
    }
}

impl Record<'_, ReportCategory> {
    pub fn is_offered(&self) -> bool {
        !self.has(report_category::STATUS) || self.is(report_category::STATUS, report_category::Status::Offered)
    }
}

/// What the portal's form asks for besides the text, the address and photos. These are personal texts, and never public.
pub fn form_fields<'k>(kinds: impl IntoIterator<Item = &'k Kind>) -> Vec<&'k Attribute> {
    let of_reports = kinds.into_iter().filter(|kind| kind.name == <Report as kvarter_control::Kind>::NAME);
    of_reports.flat_map(|kind| &kind.attributes).filter(|attribute| attribute.group == FORM_GROUP).collect()
}

pub fn is_open(status: &str) -> bool {
    !CLOSING.map(Status::name).contains(&status)
}

/// By its author. Staff may reopen any report.
pub fn can_be_reopened(status: &str) -> bool {
    [Status::Done, Status::Dismissed].map(Status::name).contains(&status)
}

pub fn reopening(now: Timestamp) -> [Change; 2] {
    [set_time(report::REOPENED_AT, now), clear(report::STATUS)]
}

/// It also takes back their decisions. The page writes the same, as it does for a [`rejection`].
pub fn reopening_by_staff(now: Timestamp) -> Vec<Change> {
    let decisions = [report::DUPLICATE_OF, report::FORWARDED_TO, report::ANSWER];
    reopening(now).into_iter().chain(decisions.map(clear)).collect()
}

pub fn rejection(answer: &str) -> [Change; 3] {
    [set(report::STATUS, Status::Rejected), set(report::ANSWER, answer), set(report::PUBLISHED, false)]
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::value;

    use super::*;

    fn with(content: impl IntoIterator<Item = Change>) -> Record<'static, Report> {
        Record::owning(Twin { device: Some(crate::new_record::<Report>("", content)), ..Twin::default() })
    }

    #[test]
    fn a_reopened_report_is_open_until_it_is_closed_again() {
        let done = |at_s| [set(report::STATUS, Status::Done), set(report::CLOSED_AT, at_s)];
        let reopened = |closed_s| with(done(closed_s).into_iter().chain([set(report::REOPENED_AT, 20.0)]));
        assert_eq!(reopened(10.0).status(), "open");
        assert_eq!(reopened(30.0).status(), "done");
    }

    #[test]
    fn rejecting_and_reopening_write_the_same_changes_as_the_page() {
        let examples: serde_json::Value =
            serde_json::from_str(include_str!("../../../tests/shared-rules.json")).unwrap();
        let plain = |(attribute, value): Change| {
            let value = match value.kind {
                Some(value::Kind::Text(text)) => text.into(),
                Some(value::Kind::Integer(integer)) => integer.into(),
                Some(value::Kind::Boolean(boolean)) => boolean.into(),
                _ => serde_json::Value::Null,
            };
            (attribute, value)
        };
        let written = |changes: Vec<Change>| changes.into_iter().map(plain).collect::<serde_json::Value>();
        assert_eq!(examples["report_rejection"], written(rejection("No.").into()));
        assert_eq!(examples["idea_rejection"], written(crate::idea::rejection("No.").into()));
        assert_eq!(examples["reopening"], written(reopening_by_staff(Timestamp::from_second(20).unwrap())));
    }

    #[test]
    fn an_answer_leaves_a_closed_report_closed() {
        let list = r#"[1,10,"received",99.0,"",2,20,"done",0,"",3,30,"answered",0,"Thanks",4,40,"reopened",0,""]"#;
        let rows = with([set(report::UPDATES, list)]).updates(None);
        assert_eq!(rows.iter().map(|row| row.is_open).collect::<Vec<_>>(), [true, false, false, true]);
        assert_eq!([rows[0].expected_by, rows[1].expected_by], [Timestamp::from_second(99).ok(), None]);
    }
}
