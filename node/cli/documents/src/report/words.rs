//! The numbers, titles and sentences that the page, the CSV and the summary share, as plain text. Pure.

use kvarter_api::shown_decimals;
use kvarter_api::v1::Attribute;
use kvarter_conventions::unit_symbol;
use kvarter_languages::{Language, text};

use super::currency::{Currency, EUR};
use super::gains::{Absence, Gain, Report, Service};
use super::indicators::is_total;

/// Stands for an amount that was not counted.
pub(crate) const NOT_COUNTED: &str = "–";

pub(super) const MINUS: &str = "−";

/// The code of the unit, whose symbol few people outside engineering know.
const HOURS: &str = "HUR";

#[derive(Clone, Copy)]
pub struct Words<'a> {
    pub report: &'a Report,
    pub language: Language,
}

impl Words<'_> {
    pub(super) fn title(self, service: &Service) -> &str {
        self.language.translated(&service.kind.title).unwrap_or(&service.kind.name)
    }

    pub(super) fn gain_title(self, service: &Service) -> String {
        let title = service.counter().and_then(|counter| self.language.translated(&counter.title));
        title.map_or_else(|| text!(self.language, "report-gain"), str::to_owned)
    }

    /// That of the kind, which has no settings.
    pub fn baseline(self, service: &Service) -> &str {
        self.language.translated(&service.kind.baseline).unwrap_or_default()
    }

    /// How an indicator's days make its period.
    pub(super) fn summary(self, attribute: &Attribute) -> String {
        if is_total(attribute) { text!(self.language, "report-total") } else { text!(self.language, "report-mean") }
    }

    pub(super) fn district(self, district: &str) -> String {
        self.report.district_titles.of(district, self.language)
    }

    /// `number` is as in [`super::Period::bar_of`].
    pub(super) fn bar_label(self, number: i8) -> String {
        if self.report.period.is_year() {
            text!(self.language, "report-plot-month", month = number)
        } else {
            number.to_string()
        }
    }

    pub(super) fn unit(self, service: &Service) -> String {
        self.symbol(service.unit())
    }

    pub(super) fn symbol(self, unit: &str) -> String {
        symbol(unit, self.language, &self.report.currency)
    }

    /// `unit` is a code.
    pub(super) fn quantity(self, number: Option<f64>, unit: &str) -> String {
        let shown = |number| quantity(number, unit, self.language, &self.report.currency);
        number.map_or_else(|| NOT_COUNTED.to_owned(), shown)
    }

    pub fn amount(self, service: &Service, amount: f64) -> String {
        self.quantity(Some(amount), service.unit())
    }

    pub fn money(self, gain: Gain) -> String {
        self.quantity(gain.money, EUR)
    }

    pub fn co2(self, gain: Gain) -> String {
        self.quantity(gain.co2_kg, "KGM")
    }

    /// `26 of 31`
    pub fn share_of_days(self, days: usize) -> String {
        text!(self.language, "report-share-of-days", days = days, total = self.report.period.day_count())
    }

    /// Why the amounts may not cover the whole period.
    pub fn cautions(self) -> Vec<String> {
        let language = self.language;
        let Report { period, warnings, .. } = self.report;
        let mut cautions = Vec::new();
        if !period.is_complete() {
            let date = language.date(period.now.date());
            cautions.push(text!(language, "report-incomplete", date = date, time = language.time(period.now.time())));
        }
        if let Some(begin) = self.report.late_history_begin() {
            cautions.push(text!(language, "report-history-begins", date = language.date(begin)));
        }
        if !warnings.is_empty() {
            cautions.push(text!(language, "report-history-lacks"));
        }
        cautions
    }

    /// `None`: nothing is converted.
    pub fn conversion(self) -> Option<String> {
        self.report.currency.conversion(self.language)
    }

    /// Why a gain has no money, or where it comes from. `None`: the service has counted all of it.
    pub fn pricing(self, service: &Service, gain: Gain) -> Option<String> {
        let language = self.language;
        let amount = self.amount(service, gain.unpriced);
        let unit = match service.unit() {
            HOURS => text!(language, "report-hour"),
            code if unit_symbol(code).is_empty() => text!(language, "report-unit"),
            code => unit_symbol(code).to_owned(),
        };
        Some(match (service.price, gain.money) {
            (_, None) if service.reads_prices() => text!(language, "report-prices-unknown"),
            (_, None) => text!(language, "report-without-price"),
            _ if !gain.has_unpriced_part() => return None,
            (Some(price), _) => {
                let price = format!("{} {}", given(price, language), self.symbol(EUR));
                text!(language, "report-price-assumed", amount = amount, price = price, unit = unit)
            }
            (None, _) => text!(language, "report-left-out", amount = amount),
        })
    }

    pub fn absence(self, absence: Absence) -> String {
        match absence {
            Absence::OnlyAdvised => text!(self.language, "report-absence-only-advised"),
            Absence::Unchanged => text!(self.language, "report-absence-unchanged"),
            Absence::NoData => text!(self.language, "report-absence-no-data"),
            Absence::NoBaseline => text!(self.language, "report-absence-no-baseline"),
            Absence::NotRunning => text!(self.language, "report-absence-not-running"),
        }
    }
}

impl Currency {
    /// How euros become this currency. `None`: nothing is converted.
    pub(crate) fn conversion(&self, language: Language) -> Option<String> {
        let id = if self.has_central_rate { "report-central-rate" } else { "report-chosen-rate" };
        let rate = given(self.per_eur, language);
        (self.code != EUR).then(|| text!(language, id, rate = rate, code = &self.code))
    }
}

/// An amount without its unit, which is a code.
pub(crate) fn format_amount(amount: f64, unit: &str, language: Language) -> String {
    language.number(amount, shown_decimals(amount, unit))
}

/// An amount with the symbol of its unit, which is a code. Money must be in `currency`.
pub fn quantity(amount: f64, unit: &str, language: Language, currency: &Currency) -> String {
    format!("{} {}", format_amount(amount, unit, language), symbol(unit, language, currency)).trim_end().to_owned()
}

/// Of a unit's code. Euros have the sign of `currency`.
pub(crate) fn symbol(unit: &str, language: Language, currency: &Currency) -> String {
    match unit {
        EUR => text!(language, "report-currency", code = &currency.code),
        HOURS => text!(language, "report-hours"),
        code => unit_symbol(code).to_owned(),
    }
}

/// A rate or a price with all its decimals, and at least two.
fn given(number: f64, language: Language) -> String {
    let decimals = number.to_string().split_once('.').map_or(0, |(_, fraction)| fraction.len());
    language.number(number, decimals.max(2))
}
