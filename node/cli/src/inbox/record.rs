//! A citizen's report as staff see it, read from its record.

use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Kind, Twin};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::last_part;
use kvarter_edge::record::records;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_model::CITY;
use kvarter_records::Record;
use kvarter_records::kinds::{Report, report, report_comment};
use kvarter_records::report::is_open;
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
    pub(super) fn of(twin: &Twin, kinds: &[Kind]) -> Option<Self> {
        let record = twin.device.as_ref().filter(|record| record.kind == KIND)?;
        let content = Record::<Report>::of(twin);
        let updates = content.updates(kinds).into_iter();
        Some(Self {
            name: last_part(&record.name).to_owned(),
            status: content.status().to_owned(),
            category: content.text(report::CATEGORY).to_owned(),
            description: content.text(report::DESCRIPTION).to_owned(),
            address: content.text(report::ADDRESS).to_owned(),
            location: record.location.map(|place| [place.latitude, place.longitude]),
            photo_links: content.text(report::PHOTO_LINKS).split_whitespace().map(str::to_owned).collect(),
            published: content.get(report::PUBLISHED),
            is_overdue: content.is_overdue(),
            reported_s: content.reported_at().as_second(),
            expected_s: content.time(report::EXPECTED_BY).map(Timestamp::as_second),
            known_since_s: content.time(report::KNOWN_SINCE).map(Timestamp::as_second),
            device: content.text(report::DEVICE).to_owned(),
            work_order: content.text(report::WORK_ORDER).to_owned(),
            duplicate_of: content.text(report::DUPLICATE_OF).to_owned(),
            forwarded_to: content.text(report::FORWARDED_TO).to_owned(),
            updates: updates
                .map(|it| Update { time_s: it.time.as_second(), event: it.event, answer: it.answer })
                .collect(),
        })
    }

    /// `typed` is its name, or the number that the citizen has got.
    pub(super) async fn find(typed: &str, client: &Client) -> anyhow::Result<Self> {
        let id = last_part(typed).to_lowercase();
        let names = [DeviceName::new(CITY, &format!("report-{id}")), DeviceName::new(CITY, &id)];
        let twins = client.twins_named(&Vec::from_iter(names.into_iter().flatten()), Duration::ZERO).await?;
        let kinds = client.kinds().await?;
        let found = twins.iter().find_map(|twin| Self::of(twin, &kinds));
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
        for comment in records(client, "report_comment").await?.iter().map(Record::of) {
            if last_part(comment.text(report_comment::REPORT)) == self.name {
                let claim = comment.variant(report_comment::CLAIM);
                let description = comment.text(report_comment::DESCRIPTION);
                comments.push(json!({ "claim": claim, "description": description }));
                rows.extend([("comment", description.to_owned()), ("said to be", claim.to_owned())]);
            }
        }
        let mut table = Table::new(&[&self.name, &self.state()]);
        rows.iter().filter(|(_, value)| !value.is_empty()).for_each(|(title, value)| table.row([title, value]));
        let mut all = json!(self);
        all["comments"] = comments.into();
        Ok(output.say(&all, table)?)
    }
}

fn timestamp(seconds: i64) -> Timestamp {
    Timestamp::from_second(seconds).unwrap_or(Timestamp::MAX)
}
