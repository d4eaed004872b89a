//! What can be reported, and the words for a report's progress in one language. Both come from the cluster.

use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, Title, Twin};
use kvarter_conventions::name_part;
use kvarter_records::Record;
use kvarter_records::catalog::Kinds;
use kvarter_records::kinds::report_category::{DEVICE_KINDS, TITLE_DA, TITLE_EN};
use kvarter_records::kinds::{ReportCategory, report};
use kvarter_records::report::{Update, form_fields};

use super::record::Report;
use crate::city::City;
use crate::{Language, Listed, Problem, Snapshot, entered, text};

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
    type Kind = ReportCategory;
    const REFRESH: Duration = Duration::from_secs(10);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let code = record.name().strip_prefix("city/category-")?.to_owned();
        Some(Self { code, twin: Record::owning(Twin::clone(record)) })
    }
}

pub(crate) struct Catalog {
    kinds: Snapshot<Kinds>,
    categories: Snapshot<Vec<Category>>,
    pub(super) language: Language,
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
        let built_in = self.kinds.named(Category::KIND).into_iter().flat_map(|kind| kind.texts.keys());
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

    /// What staff have entered, or else the title of a built-in category, which the kind has in all languages.
    pub(crate) fn title<'a>(&'a self, code: &'a str) -> &'a str {
        let built_in = self.kinds.named(Category::KIND).and_then(|kind| self.translated(kind.texts.get(code)?));
        let Some(record) = self.record(code) else { return built_in.unwrap_or(code) };
        let attributes = entered(self.language, [TITLE_EN, TITLE_DA], [TITLE_DA, TITLE_EN]);
        match attributes.into_iter().find(|attribute| !record.text(*attribute).is_empty()) {
            Some(attribute) if record.is_by_service(attribute) => built_in.unwrap_or(record.text(attribute)),
            Some(attribute) => record.text(attribute),
            None if record.title().is_empty() => built_in.unwrap_or(code),
            None => record.title(),
        }
    }

    pub(super) fn has_devices_of(&self, code: &str, kind: &str) -> bool {
        match self.record(code) {
            Some(twin) => twin.text(DEVICE_KINDS).split([' ', ',']).any(|own| own == kind),
            None => BUILT_IN.iter().any(|(own_code, _, own_kind)| *own_code == code && *own_kind == kind),
        }
    }

    /// `None` for the cluster's own rules, which are about connections and data.
    pub(super) fn fault(&self, kind: &str, rule: &str) -> Option<String> {
        if self.kinds.named("alarm")?.alarm_titles.contains_key(rule) {
            return None;
        }
        let title = self.kinds.named(kind)?.alarm_titles.get(rule).and_then(|title| self.translated(title));
        Some(title.map_or_else(|| text!(self.language, "portal-known-fault"), str::to_owned))
    }

    /// `Forwarded to the Road Directorate`
    pub(crate) fn status(&self, report: &Report) -> String {
        self.outcome(report, self.kinds.stored(report::STATUS.key), &report.status)
    }

    /// `Delayed. Expected by 8 January 2027.`, and the staff's answer.
    pub(crate) fn update(&self, report: &Report, update: &Update, zone: &TimeZone) -> String {
        let columns = self.kinds.stored(report::UPDATES.key).map_or(&[][..], |list| &list.columns);
        let event = self.outcome(report, columns.iter().find(|column| column.name == "event"), &update.event);
        let text = match update.expected_by {
            Some(time) if update.is_open => {
                let date = self.language.date(zone.to_datetime(time).date());
                text!(
                    self.language,
                    "portal-report-update-with-date",
                    event = event,
                    date = date,
                    answer = &update.answer
                )
            }
            _ => text!(self.language, "portal-report-update", event = event, answer = &update.answer),
        };
        text.trim_end().to_owned()
    }

    /// The further fields of the form, with their titles.
    pub(super) fn fields(&self) -> Vec<(&Attribute, &str)> {
        let fields = form_fields(self.kinds.named(Report::KIND)).into_iter();
        fields.map(|field| (field, self.language.translated(&field.title).unwrap_or(&field.name))).collect()
    }

    fn outcome(&self, report: &Report, attribute: Option<&Attribute>, value: &str) -> String {
        let title =
            attribute.and_then(|attribute| self.translated(attribute.value_titles.get(value)?)).unwrap_or(value);
        if value == "forwarded" && !report.forwarded_to.is_empty() {
            return text!(self.language, "portal-report-forwarded", status = title, receiver = &report.forwarded_to);
        }
        title.to_owned()
    }

    #[cfg(test)]
    pub(super) fn without_titles(language: Language) -> Self {
        let read_at = jiff::Timestamp::UNIX_EPOCH;
        let kinds = Snapshot { value: Kinds::default().into(), read_at };
        Self { kinds, categories: Snapshot { value: Vec::new().into(), read_at }, language }
    }

    fn record(&self, code: &str) -> Option<&Record<'static, ReportCategory>> {
        self.categories.iter().find(|category| category.code == code).map(|category| &category.twin)
    }

    fn translated<'a>(&self, title: &'a Title) -> Option<&'a str> {
        self.language.translated(&title.title)
    }
}
