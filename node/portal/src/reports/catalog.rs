//! What can be reported, and the words for a report's progress in one language. Both come from the cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, Kind, Title, Twin};
use kvarter_conventions::name_part;
use kvarter_records::Record;
use kvarter_records::kinds::report_category::{DEVICE_KINDS, TITLE_DA, TITLE_EN};
use kvarter_records::kinds::{ReportCategory, report};
use kvarter_records::report::Update;

use super::record::Report;
use crate::city::City;
use crate::{Content as _, Language, Listed, Problem, Snapshot, say};

pub(super) const OTHER: &str = "other";

/// The built-in categories in the order of the page: code, icon, and the kind of their devices until the service has
/// written their records.
const BUILT_IN: [(&str, &str, &str); 9] = [
    ("lamp", "lightbulb", "luminaire"),
    ("pothole", "route", ""),
    ("bin", "trash-2", "waste_container"),
    ("signal", "traffic-cone", "traffic_signal"),
    ("flooding", "waves", "flood_level"),
    ("leak", "droplets", "water_pipe"),
    ("sign", "signpost", ""),
    ("tree", "leaf", ""),
    ("graffiti", "pencil", ""),
];

struct Category {
    code: String,
    twin: Record<'static, ReportCategory>,
}

impl Listed for Category {
    const KIND: &str = "report_category";
    const REFRESH: Duration = Duration::from_secs(10);

    fn of(twin: &Twin) -> Option<Self> {
        Some(Self { code: twin.name().strip_prefix("city/category-")?.to_owned(), twin: Record::owning(twin.clone()) })
    }
}

pub(crate) struct Catalog {
    kinds: Snapshot<BTreeMap<String, Kind>>,
    categories: Snapshot<Vec<Category>>,
    language: Language,
}

/// As the service reads a report's category.
pub(crate) fn code(typed: &str) -> String {
    if typed.is_empty() { OTHER.to_owned() } else { name_part(typed) }
}

pub(super) fn icon_of(code: &str) -> &'static str {
    BUILT_IN.iter().find(|(own, ..)| *own == code).map_or("message-square-warning", |(_, icon, _)| icon)
}

impl Catalog {
    pub(crate) async fn read(city: &City, language: Language) -> Result<Self, Problem> {
        let (kinds, categories) = tokio::try_join!(city.kinds(), city.all())?;
        Ok(Self { kinds, categories, language })
    }

    /// The codes of the categories that citizens can choose.
    pub(crate) fn offered(&self) -> Vec<&str> {
        let built_in = self.kinds.get(Category::KIND).into_iter().flat_map(|kind| kind.texts.keys());
        let mut codes: Vec<_> = built_in.chain(self.categories.iter().map(|it| &it.code)).map(String::as_str).collect();
        codes.retain(|code| self.record(code).is_none_or(|category| category.is_offered()));
        let rank = |code| BUILT_IN.iter().position(|(own, ..)| *own == code).unwrap_or(BUILT_IN.len());
        codes.sort_by_key(|code| (*code == OTHER, rank(*code), self.title(code), *code));
        codes.dedup();
        codes
    }

    pub(crate) fn check_offered(&self, code: &str) -> Result<(), Problem> {
        if self.offered().contains(&code) { Ok(()) } else { Err(Problem::NotFound) }
    }

    pub(crate) fn title<'a>(&'a self, code: &'a str) -> &'a str {
        let [own, other] = self.language.pick([TITLE_EN, TITLE_DA], [TITLE_DA, TITLE_EN]);
        let mut entered =
            self.record(code).into_iter().flat_map(|twin| [twin.text(own), twin.text(other), twin.title()]);
        let built_in = || self.translated(self.kinds.get(Category::KIND)?.texts.get(code)?);
        entered.find(|title| !title.is_empty()).or_else(built_in).unwrap_or(code)
    }

    pub(super) fn has_devices_of(&self, code: &str, kind: &str) -> bool {
        match self.record(code) {
            Some(twin) => twin.text(DEVICE_KINDS).split([' ', ',']).any(|own| own == kind),
            None => BUILT_IN.iter().any(|(own_code, _, own_kind)| *own_code == code && *own_kind == kind),
        }
    }

    /// `None` for the cluster's own rules, which are about connections and data.
    pub(super) fn fault(&self, kind: &str, rule: &str) -> Option<&str> {
        if self.kinds.get("alarm")?.alarm_titles.contains_key(rule) {
            return None;
        }
        let title = self.kinds.get(kind)?.alarm_titles.get(rule).and_then(|title| self.translated(title));
        Some(title.unwrap_or(self.language.pick("Fault", "Fejl")))
    }

    /// `Forwarded to the Road Directorate`
    pub(crate) fn status(&self, report: &Report) -> String {
        self.outcome(report, self.attribute(report::STATUS.key.name), &report.status)
    }

    /// `Delayed. Expected by 8 January 2027.`, and the staff's answer.
    pub(crate) fn update(&self, report: &Report, update: &Update, zone: &TimeZone) -> String {
        let events = self
            .attribute(report::UPDATES.key.name)
            .and_then(|list| list.columns.iter().find(|column| column.name == "event"));
        let mut text = self.outcome(report, events, &update.event) + ".";
        if update.is_open
            && let Some(time) = update.expected_by
        {
            let date = self.language.date(zone.to_datetime(time).date());
            text += &say!(self.language, " Expected by {date}.", " Forventes udbedret senest {date}.");
        }
        format!("{text} {}", update.answer).trim_end().to_owned()
    }

    fn outcome(&self, report: &Report, attribute: Option<&Attribute>, value: &str) -> String {
        let title =
            attribute.and_then(|attribute| self.translated(attribute.value_titles.get(value)?)).unwrap_or(value);
        let receiver = &report.forwarded_to;
        if value == "forwarded" && !receiver.is_empty() {
            return say!(self.language, "{title} to {receiver}", "{title} til {receiver}");
        }
        title.to_owned()
    }

    fn attribute(&self, name: &str) -> Option<&Attribute> {
        self.kinds.get(Report::KIND)?.attributes.iter().find(|attribute| attribute.name == name)
    }

    fn record(&self, code: &str) -> Option<&Record<'static, ReportCategory>> {
        self.categories.iter().find(|category| category.code == code).map(|category| &category.twin)
    }

    fn translated<'a>(&self, title: &'a Title) -> Option<&'a str> {
        title.title.get(self.language.code()).map(String::as_str)
    }
}
