//! The categories of reports: the built-in ones, and what a town has entered in their records.

use kvarter_control::kinds::report_category::{self, text as title};
use kvarter_control::kinds::reports::text;
use kvarter_control::kinds::{FloodLevel, Luminaire, Report, ReportCategory, TrafficSignal, WasteContainer, WaterPipe};
use kvarter_control::{Kind as _, Scope, Twin};
use kvarter_conventions::name_part;

use super::Reports;
use super::history::History;
use crate::clock::LocalClock;
use crate::names::first_few;

const PREFIX: &str = "category-";
const OTHER: &str = "other";

/// The kinds of devices of the built-in categories. Their codes and titles are the texts of the kind.
const DEVICE_KINDS: [(&str, &str); 5] = [
    ("lamp", Luminaire::NAME),
    ("signal", TrafficSignal::NAME),
    ("bin", WasteContainer::NAME),
    ("flooding", FloodLevel::NAME),
    ("leak", WaterPipe::NAME),
];

pub(super) fn code(typed: &str) -> String {
    let code = name_part(typed);
    if code.is_empty() { OTHER.to_owned() } else { code }
}

/// A code needs no record.
pub(super) struct Category<'a> {
    pub(super) code: String,
    record: Option<Twin<'a, ReportCategory>>,
}

impl<'a> Category<'a> {
    pub(super) fn of(report: Twin<'_, Report>, scope: &Scope<'a, Reports>) -> Self {
        let code = code(report.category().unwrap_or_default());
        Self { record: scope.find(&format!("{PREFIX}{code}")), code }
    }

    pub(super) fn device_kinds(&self) -> impl Iterator<Item = &'a str> {
        let entered = self.record.and_then(|record| record.device_kinds());
        entered.unwrap_or(built_in_kind(&self.code)).split([' ', ',']).filter(|kind| !kind.is_empty())
    }

    /// The days to promise on a local day.
    pub(super) fn promise(&self, history: &History, day: i64) -> Option<i64> {
        match self.record.and_then(|record| record.overridden(report_category::PROMISE_DAYS)) {
            Some(0) => None,
            Some(days) => Some(days),
            None => history.promise(&self.code, day),
        }
    }

    /// The description of a work order.
    pub(super) fn task(&self) -> String {
        let english = self.record.and_then(|record| record.title_en());
        match english {
            Some(english) if title::ALL.iter().any(|(_, built_in)| *built_in == english) => text::reported(english),
            _ => text::reported_under(self.record.and_then(|it| it.title_da()).or(english).unwrap_or(&self.code)),
        }
    }
}

fn built_in_kind(code: &str) -> &'static str {
    DEVICE_KINDS.iter().find(|(known, _)| *known == code).map_or("", |(_, kind)| kind)
}

/// Keeps the records of the built-in categories, and today's promise in all. The API adds their Danish titles.
pub(super) fn keep_all(scope: &mut Scope<'_, Reports>, history: &History) {
    for (code, english) in title::ALL {
        let content =
            [report_category::TITLE_EN.with(english), report_category::DEVICE_KINDS.with(built_in_kind(code))];
        scope.keep_record::<ReportCategory>(&format!("{PREFIX}{code}"), None, &content);
    }
    let today = LocalClock::of(scope).day(scope.now.seconds());
    let mut undated = Vec::new();
    for record in scope.twins::<ReportCategory>() {
        let Some(code) = record.name().strip_prefix(PREFIX) else { continue };
        scope.set(record, report_category::PROMISE_DAYS, history.promise(code, today).unwrap_or(0));
        if record.promise_days() == Some(0) {
            undated.push(record.name());
        }
    }
    if !undated.is_empty() {
        scope.report_fallback(&text::no_date(first_few(&undated)));
    }
}
