//! A citizen's report as staff see it, read from its record.

use std::collections::BTreeMap;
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
use kvarter_records::report::{Update, is_open};
use serde_json::{Value as Json, json};

use crate::table::Table;

pub(super) const KIND: &str = "report";

pub(super) struct CitizenReport {
    pub(super) record: Record<'static, Report>,
    /// Further fields of the portal's form, by the names of their attributes.
    fields: BTreeMap<String, String>,
    updates: Vec<Update>,
}

impl CitizenReport {
    /// `None`: the twin is no report.
    pub(super) fn of(twin: Twin, kinds: &[Kind]) -> Option<Self> {
        let record = Record::<Report>::owning(twin);
        let fields = record.form_values(kinds).into_iter();
        let fields = fields.map(|(field, text)| (field.name.clone(), text.to_owned())).collect();
        let updates = record.updates(kinds);
        record.has_its_kind().then_some(Self { record, fields, updates })
    }

    /// `typed` is its name, or the number that the citizen has got.
    pub(super) async fn find(typed: &str, client: &Client) -> anyhow::Result<Self> {
        let id = last_part(typed).to_lowercase();
        let names = [DeviceName::new(CITY, &format!("report-{id}")), DeviceName::new(CITY, &id)];
        let twins = client.twins_named(&Vec::from_iter(names.into_iter().flatten()), Duration::ZERO).await?;
        let kinds = client.kinds().await?;
        let found = twins.into_iter().find_map(|twin| Self::of(twin, &kinds));
        found.with_context(|| format!("there is no report `{typed}`: see `kvarter inbox list --all`"))
    }

    pub(super) fn is_open(&self) -> bool {
        is_open(self.record.status())
    }

    pub(super) fn state(&self) -> String {
        let mut words = vec![self.record.status()];
        words.extend(self.record.is_overdue().then_some("overdue"));
        words.extend((!self.record.text(report::DUPLICATE_OF).is_empty()).then_some("duplicate"));
        words.push(match self.record.get(report::PUBLISHED) {
            None => "not reviewed",
            Some(true) => "published",
            Some(false) => "private",
        });
        words.join(", ")
    }

    fn expected(&self, zone: &TimeZone) -> String {
        match self.record.time(report::EXPECTED_BY) {
            _ if !self.is_open() || self.updates.is_empty() => "-".to_owned(),
            Some(time) => zone.to_datetime(time).date().to_string(),
            None => "no date".to_owned(),
        }
    }

    /// Latitude and longitude.
    fn location(&self) -> Option<[f64; 2]> {
        self.record.device.as_ref()?.location.map(|place| [place.latitude, place.longitude])
    }

    /// Times are seconds since 1970.
    pub(super) fn json(&self) -> Json {
        let record = &self.record;
        let update = |it: &Update| json!({ "time_s": it.time.as_second(), "event": it.event, "answer": it.answer });
        let mut json = json!({
            "name": record.local_name(),
            "status": record.status(),
            "category": record.text(report::CATEGORY),
            "description": record.text(report::DESCRIPTION),
            "address": record.text(report::ADDRESS),
            "location": self.location(),
            "photo_links": Vec::from_iter(record.text(report::PHOTO_LINKS).split_whitespace()),
            "published": record.get(report::PUBLISHED),
            "is_overdue": record.is_overdue(),
            "reported_s": record.reported_at().as_second(),
            "expected_s": record.time(report::EXPECTED_BY).map(Timestamp::as_second),
            "known_since_s": record.time(report::KNOWN_SINCE).map(Timestamp::as_second),
            "device": record.text(report::DEVICE),
            "work_order": record.text(report::WORK_ORDER),
            "duplicate_of": record.text(report::DUPLICATE_OF),
            "forwarded_to": record.text(report::FORWARDED_TO),
            "updates": Vec::from_iter(self.updates.iter().map(update)),
        });
        if !self.fields.is_empty() {
            json["fields"] = json!(self.fields);
        }
        json
    }

    pub(super) fn table(reports: &[Self], zone: &TimeZone) -> Table {
        let mut table = Table::new(&["REPORT", "CATEGORY", "STATE", "EXPECTED", "TEXT"]);
        for it in reports {
            let description = it.record.text(report::DESCRIPTION);
            let mut text = format!("{description:.50}");
            text.extend((text.len() < description.len()).then_some('…'));
            let category = it.record.text(report::CATEGORY);
            table.row([&it.record.local_name(), &category, &it.state(), &it.expected(zone), &text]);
        }
        table
    }

    pub(super) async fn print(&self, client: &Client, output: Output) -> anyhow::Result<()> {
        let zone = time::shown_zone(client, output).await;
        let moment = |time| time::show(time, &zone);
        let text = |attribute| self.record.text(attribute).to_owned();
        let mut rows = vec![
            ("category", text(report::CATEGORY)),
            ("text", text(report::DESCRIPTION)),
            ("address", text(report::ADDRESS)),
            ("place", self.location().map(|[north, east]| format!("{north},{east}")).unwrap_or_default()),
            ("photos", Vec::from_iter(text(report::PHOTO_LINKS).split_whitespace()).join(" ")),
            ("device", text(report::DEVICE)),
            ("known since", self.record.time(report::KNOWN_SINCE).map(moment).unwrap_or_default()),
            ("work order", text(report::WORK_ORDER)),
            ("duplicate of", text(report::DUPLICATE_OF)),
            ("forwarded to", text(report::FORWARDED_TO)),
            ("expected", self.expected(&zone)),
        ];
        rows.extend(self.fields.iter().map(|(name, text)| (name.as_str(), text.clone())));
        rows.extend(self.updates.iter().map(|it| (it.event.as_str(), format!("{} {}", moment(it.time), it.answer))));
        let mut comments = Vec::new();
        for comment in records(client, "report_comment").await?.iter().map(Record::of) {
            if last_part(comment.text(report_comment::REPORT)) == self.record.local_name() {
                let claim = comment.variant(report_comment::CLAIM);
                let description = comment.text(report_comment::DESCRIPTION);
                comments.push(json!({ "claim": claim, "description": description }));
                rows.extend([("comment", description.to_owned()), ("said to be", claim.to_owned())]);
            }
        }
        let mut table = Table::new(&[self.record.local_name(), &self.state()]);
        rows.iter().filter(|(_, value)| !value.is_empty()).for_each(|(title, value)| table.row([title, value]));
        let mut all = self.json();
        all["comments"] = comments.into();
        Ok(output.print(&all, table)?)
    }
}
