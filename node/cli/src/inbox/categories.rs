//! The categories of reports: the town's records, or the built-in ones before the service has written them.

use std::collections::BTreeMap;

use kvarter_api::v1::Device;
use kvarter_api::{Client, DeviceName};
use kvarter_control::kinds::{ReportCategory, report_category};
use kvarter_control::{TEXT_BYTES_MAX, truncate};
use kvarter_conventions::{NAME_PART_BYTES_MAX, name_part};
use kvarter_edge::record::records;
use kvarter_kit::output::Output;
use kvarter_languages::DANISH;
use kvarter_model::CITY;
use kvarter_records::translation::ENGLISH;
use kvarter_records::{Record, new_record, set};
use serde::Serialize;
use serde_json::json;
use xxhash_rust::xxh3::xxh3_64;

use crate::table::Table;

const KIND: &str = "report_category";
const PREFIX: &str = "category-";

#[derive(Default, Serialize)]
struct Category {
    code: String,
    title_en: String,
    title_da: String,
    device_kinds: String,
    is_hidden: bool,
    /// 0: no date.
    promise_days: Option<i64>,
}

pub(crate) struct Categories {
    by_code: BTreeMap<String, Category>,
    /// The language of `title_da`.
    local_tag: String,
}

impl Categories {
    pub(crate) async fn read(client: &Client) -> anyhow::Result<Self> {
        let local_tag = client.local_language().await?;
        let mut all = Vec::new();
        for (code, text) in client.kind(KIND).await?.texts {
            let [title_en, title_da] =
                [ENGLISH, local_tag.as_str()].map(|tag| text.title.get(tag).cloned().unwrap_or_default());
            all.push(Category { code, title_en, title_da, ..Category::default() });
        }
        for twin in records(client, KIND).await? {
            let content = Record::<ReportCategory>::of(&twin);
            let Some(code) = content.local_name().strip_prefix(PREFIX) else { continue };
            all.push(Category {
                code: code.to_owned(),
                title_en: content.text(report_category::TITLE_EN).to_owned(),
                title_da: content.text(report_category::TITLE_DA).to_owned(),
                device_kinds: content.text(report_category::DEVICE_KINDS).to_owned(),
                is_hidden: !content.is_offered(),
                promise_days: content.whole(report_category::PROMISE_DAYS),
            });
        }
        let by_code = all.into_iter().map(|category| (category.code.clone(), category)).collect();
        Ok(Self { by_code, local_tag })
    }

    /// The code of the category with this code or title, or else a new one.
    pub(crate) fn code(&self, text: &str) -> String {
        let text = text.to_lowercase();
        let is_meant = |it: &&Category| [&it.title_en, &it.title_da].iter().any(|title| title.to_lowercase() == text);
        if let Some(category) = self.by_code.get(&text).or_else(|| self.by_code.values().find(is_meant)) {
            return category.code.clone();
        }
        let code = name_part(&text);
        let fits = (1..=NAME_PART_BYTES_MAX - PREFIX.len()).contains(&code.len());
        if fits { code } else { name_part(&format!("{code:.36} {:x}", xxh3_64(text.as_bytes()))) }
    }

    pub(crate) fn title(&self, code: &str) -> Option<&str> {
        let Category { title_en, title_da, code, .. } = self.by_code.get(code)?;
        [title_en, title_da, code].into_iter().map(String::as_str).find(|title| !title.is_empty())
    }

    /// The record of a category that the portal does not offer.
    pub(crate) fn hidden(code: &str, title: &str) -> anyhow::Result<Device> {
        let title = truncate(title, TEXT_BYTES_MAX);
        let titles = [report_category::TITLE_EN, report_category::TITLE_DA].map(|attribute| set(attribute, title));
        let content = titles.into_iter().chain([set(report_category::STATUS, report_category::Status::Hidden)]);
        Ok(new_record::<ReportCategory>(DeviceName::new(CITY, &format!("{PREFIX}{code}"))?.as_str(), content))
    }

    pub(super) fn print(&self, output: Output) -> std::io::Result<()> {
        if output.is_json() {
            return self.by_code.values().try_for_each(|category| output.json(&json!(category)));
        }
        let local = if self.local_tag == DANISH { "DANISH" } else { "LOCAL" };
        let mut table = Table::new(&["CODE", "ENGLISH", local, "PORTAL", "PROMISE", "DEVICES"]);
        for Category { code, title_en, title_da, device_kinds, is_hidden, promise_days } in self.by_code.values() {
            let promise = match promise_days {
                None => "-".to_owned(),
                Some(0) => "no date".to_owned(),
                Some(1) => "1 day".to_owned(),
                Some(days) => format!("{days} days"),
            };
            let portal = if *is_hidden { "hidden" } else { "offered" };
            table.row([code, title_en, title_da, &portal, &promise, device_kinds]);
        }
        output.line(table)
    }
}
