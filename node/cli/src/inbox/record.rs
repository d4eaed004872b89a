//! A citizen's report as staff see it, read from its record.

use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Twin, Value};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::last_part;
use kvarter_edge::record::{Content, records};
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_model::CITY;
use serde::Serialize;
use serde_json::json;

use crate::table::Table;

pub(super) const KIND: &str = "report";

/// Times are seconds since 1970.
#[derive(Serialize)]
pub(super) struct CitizenReport {
    /// Last part of its record's name.
    pub(super) name: String,
    pub(super) status: String,
    category: String,
    description: String,
    address: String,
    /// Latitude and longitude.
    location: Option<[f64; 2]>,
    photo_links: Vec<String>,
    /// `None`: nobody has reviewed it.
    published: Option<bool>,
    pub(super) is_overdue: bool,
    pub(super) reported_s: i64,
    expected_s: Option<i64>,
    known_since_s: Option<i64>,
    device: String,
    work_order: String,
    pub(super) duplicate_of: String,
    forwarded_to: String,
    updates: Vec<Update>,
}

#[derive(Serialize)]
struct Update {
    time_s: i64,
    event: String,
    answer: String,
}

impl CitizenReport {
    /// `None`: the twin is no report.
    pub(super) fn of(twin: &Twin) -> Option<Self> {
        let record = twin.device.as_ref().filter(|record| record.kind == KIND)?;
        let content = Content::of(twin);
        let time = |attribute| Some(content.number(attribute)).filter(|seconds| *seconds > 0);
        let flag = |attribute| twin.value(attribute).map(|value| *value == Value::from(true));
        let update = |row: &[serde_json::Value]| {
            let [_, time, event, _, answer] = row else { return None };
            Some(Update { time_s: time.as_i64()?, event: event.as_str()?.into(), answer: answer.as_str()?.into() })
        };
        let cells: Vec<serde_json::Value> = serde_json::from_str(&content.text("updates")).unwrap_or_default();
        let status = twin.value("status").and_then(Value::text).unwrap_or("open");
        Some(Self {
            name: last_part(&record.name).to_owned(),
            status: status.to_owned(),
            category: content.text("category"),
            description: content.text("description"),
            address: content.text("address"),
            location: record.location.map(|place| [place.latitude, place.longitude]),
            photo_links: content.text("photoLinks").split_whitespace().map(str::to_owned).collect(),
            published: flag("published"),
            is_overdue: is_open(status) && flag("promiseKept") == Some(false),
            reported_s: time("reportedAt").unwrap_or(twin.register_time?.seconds),
            expected_s: time("expectedBy"),
            known_since_s: time("knownSince"),
            device: content.text("device"),
            work_order: content.text("workOrder"),
            duplicate_of: content.text("duplicateOf"),
            forwarded_to: content.text("forwardedTo"),
            updates: cells.chunks(5).filter_map(update).collect(),
        })
    }

    /// `typed` is its name, or the number that the citizen has got.
    pub(super) async fn find(typed: &str, client: &Client) -> anyhow::Result<Self> {
        let id = last_part(typed).to_lowercase();
        let names = [DeviceName::new(CITY, &format!("report-{id}")), DeviceName::new(CITY, &id)];
        let twins = client.twins_named(&Vec::from_iter(names.into_iter().flatten()), Duration::ZERO).await?;
        let found = twins.iter().find_map(Self::of);
        found.with_context(|| format!("there is no report `{typed}`: see `kvarter inbox list --all`"))
    }

    pub(super) fn is_open(&self) -> bool {
        is_open(&self.status)
    }

    pub(super) fn state(&self) -> String {
        let mut words = vec![self.status.as_str()];
        words.extend(self.is_overdue.then_some("overdue"));
        words.extend((!self.duplicate_of.is_empty()).then_some("duplicate"));
        words.push(match self.published {
            None => "not reviewed",
            Some(true) => "published",
            Some(false) => "private",
        });
        words.join(", ")
    }

    fn expected(&self, zone: &TimeZone) -> String {
        match self.expected_s {
            _ if !self.is_open() || self.updates.is_empty() => "-".to_owned(),
            Some(seconds) => zone.to_datetime(timestamp(seconds)).date().to_string(),
            None => "no date".to_owned(),
        }
    }

    pub(super) fn table(reports: &[Self], zone: &TimeZone) -> Table {
        let mut table = Table::new(&["REPORT", "CATEGORY", "STATE", "EXPECTED", "TEXT"]);
        for report in reports {
            let mut text = format!("{:.50}", report.description);
            text.extend((text.len() < report.description.len()).then_some('…'));
            table.row([&report.name, &report.category, &report.state(), &report.expected(zone), &text]);
        }
        table
    }

    pub(super) async fn print(&self, client: &Client, output: &mut Output) -> anyhow::Result<()> {
        let zone = time::shown_zone(client, *output).await;
        let moment = |seconds| time::show(timestamp(seconds), &zone);
        let mut rows = vec![
            ("category", self.category.clone()),
            ("text", self.description.clone()),
            ("address", self.address.clone()),
            ("place", self.location.map(|[north, east]| format!("{north},{east}")).unwrap_or_default()),
            ("photos", self.photo_links.join(" ")),
            ("device", self.device.clone()),
            ("known since", self.known_since_s.map(moment).unwrap_or_default()),
            ("work order", self.work_order.clone()),
            ("duplicate of", self.duplicate_of.clone()),
            ("forwarded to", self.forwarded_to.clone()),
            ("expected", self.expected(&zone)),
        ];
        rows.extend(self.updates.iter().map(|it| (it.event.as_str(), format!("{} {}", moment(it.time_s), it.answer))));
        let mut comments = Vec::new();
        for comment in records(client, "report_comment").await?.iter().map(Content::of) {
            if last_part(&comment.text("report")) == self.name {
                comments.push(json!({ "claim": comment.text("claim"), "description": comment.text("description") }));
                rows.extend([("comment", comment.text("description")), ("said to be", comment.text("claim"))]);
            }
        }
        let mut table = Table::new(&[&self.name, &self.state()]);
        rows.iter().filter(|(_, value)| !value.is_empty()).for_each(|(title, value)| table.row([title, value]));
        let mut all = json!(self);
        all["comments"] = comments.into();
        Ok(output.say(&all, table)?)
    }
}

fn is_open(status: &str) -> bool {
    matches!(status, "open" | "ordered" | "started")
}

fn timestamp(seconds: i64) -> Timestamp {
    Timestamp::from_second(seconds).unwrap_or(Timestamp::MAX)
}
