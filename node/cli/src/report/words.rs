//! Numbers, dates and sentences of a report in English and Danish, as plain text. Pure.

use kvarter_conventions::unit_symbol;

use super::currency::{DKK, EUR};
use super::gains::{Absence, Gain, Report, Service};
use crate::language::{Language, say};

/// Stands for a figure that was not counted.
pub(super) const NOT_COUNTED: &str = "–";

pub(super) const MINUS: &str = "−";

/// The code of the unit, whose symbol few people outside engineering know.
const HOURS: &str = "HUR";

#[derive(Clone, Copy)]
pub(super) struct Words<'a> {
    pub(super) report: &'a Report,
    pub(super) language: Language,
}

impl<'a> Words<'a> {
    pub(super) fn pick<T>(self, english: T, danish: T) -> T {
        self.language.pick(english, danish)
    }

    /// The text of a kind's title in this language, or else in English, or else in any.
    pub(super) fn translated<'t>(self, title: impl IntoIterator<Item = (&'t String, &'t String)>) -> Option<&'t str> {
        let order = |code: &'t String| (code != self.pick("en", "da"), code != "en", code);
        title.into_iter().min_by_key(|(code, _)| order(code)).map(|(_, text)| text.as_str())
    }

    pub(super) fn title(self, service: &Service) -> &str {
        self.translated(&service.kind.title).unwrap_or(&service.kind.name)
    }

    pub(super) fn gain_title(self, service: &Service) -> &str {
        service.counter().and_then(|counter| self.translated(&counter.title)).unwrap_or(self.pick("Gain", "Gevinst"))
    }

    pub(super) fn baseline(self, service: &Service) -> &str {
        self.translated(&service.kind.baseline).unwrap_or_default()
    }

    /// With separators of thousands.
    pub(super) fn exactly(self, number: f64, decimals: usize) -> String {
        let digits = format!("{:.decimals$}", number.abs());
        let (whole, fraction) = digits.split_once('.').unwrap_or((&digits, ""));
        let is_negative = number < 0.0 && digits.contains(|digit| ('1'..='9').contains(&digit));
        let mut text = String::from(if is_negative { MINUS } else { "" });
        for (index, digit) in whole.chars().enumerate() {
            if index > 0 && (whole.len() - index).is_multiple_of(3) {
                text.push(self.pick(',', '.'));
            }
            text.push(digit);
        }
        if !fraction.is_empty() {
            text.push(self.pick('.', ','));
        }
        text + fraction
    }

    /// Estimates have decimals only while they are small.
    pub(super) fn number(self, number: f64) -> String {
        self.exactly(number, if number.abs() >= 10.0 || number.fract() == 0.0 { 0 } else { 2 })
    }

    /// A rate or a price with all its decimals, and at least two.
    fn given(self, number: f64) -> String {
        let decimals = number.to_string().split_once('.').map_or(0, |(_, fraction)| fraction.len());
        self.exactly(number, decimals.max(2))
    }

    pub(super) fn currency(self) -> &'a str {
        let code = self.report.currency.code.as_str();
        if code == DKK { self.pick(DKK, "kr.") } else { code }
    }

    pub(super) fn unit(self, service: &'a Service) -> &'a str {
        self.symbol(service.unit())
    }

    pub(super) fn symbol(self, unit: &'a str) -> &'a str {
        match unit {
            EUR => self.currency(),
            HOURS => self.pick("hours", "timer"),
            code => unit_symbol(code),
        }
    }

    pub(super) fn quantity(self, number: Option<f64>, unit: &str) -> String {
        let shown = |number| format!("{} {unit}", self.number(number)).trim_end().to_owned();
        number.map_or_else(|| NOT_COUNTED.to_owned(), shown)
    }

    pub(super) fn amount(self, service: &'a Service, amount: f64) -> String {
        self.quantity(Some(amount), self.unit(service))
    }

    pub(super) fn money(self, gain: Gain) -> String {
        self.quantity(gain.money, self.currency())
    }

    pub(super) fn co2(self, gain: Gain) -> String {
        self.quantity(gain.co2_kg, "kg")
    }

    /// `26 of 31`
    pub(super) fn share_of_days(self, days: usize) -> String {
        format!("{days} {} {}", self.pick("of", "af"), self.report.month.day_count())
    }

    /// Why the figures may not cover the whole month.
    pub(super) fn cautions(self) -> Vec<String> {
        let Report { month, extent, .. } = self.report;
        let mut cautions = Vec::new();
        if !month.is_complete() {
            let date = self.language.date(month.now.date());
            let time = month.now.strftime(self.pick("%H:%M", "%H.%M"));
            cautions.push(say!(
                self,
                "The month is incomplete: the figures end on {date} at {time}.",
                "Måneden er ikke afsluttet: Tallene går til den {date} kl. {time}."
            ));
        }
        if let Some(begin) = self.report.late_history_begin() {
            let date = self.language.date(begin);
            cautions.push(say!(
                self,
                "History begins on {date}. Earlier days were not recorded or have expired.",
                "Historikken begynder den {date}. Tidligere dage er ikke registreret eller er slettet."
            ));
        }
        if !extent.warnings.is_empty() {
            cautions.push(say!(
                self,
                "A server lacks a part of its history, so gains may be missing or shown on a later day.",
                "En server mangler en del af sin historik, så gevinster kan mangle eller stå på en senere dag."
            ));
        }
        cautions
    }

    /// `None`: nothing is converted.
    pub(super) fn conversion(self) -> Option<String> {
        let currency = &self.report.currency;
        let rate = format!("1 EUR = {} {}", self.given(currency.per_eur), currency.code);
        let source = if currency.has_central_rate {
            self.pick("the krone's central rate in ERM II", "kronens centralkurs i ERM II")
        } else {
            self.pick("a rate chosen for this report", "en kurs, der er valgt til denne rapport")
        };
        let sentence = say!(
            self,
            "Money is counted in euros and converted at {source}: {rate}.",
            "Beløb er opgjort i euro og omregnet med {source}: {rate}."
        );
        (currency.code != EUR).then_some(sentence)
    }

    /// Why a gain has no money, or where it comes from. `None`: the service has counted all of it.
    pub(super) fn pricing(self, service: &'a Service, gain: Gain) -> Option<String> {
        let amount = self.amount(service, gain.unpriced);
        let unit = match service.unit() {
            HOURS => self.pick("hour", "time"),
            code if unit_symbol(code).is_empty() => self.pick("unit", "enhed"),
            code => unit_symbol(code),
        };
        Some(match (service.price, gain.money) {
            (_, None) if service.reads_prices() => say!(
                self,
                "No money is counted, since no electricity prices were known.",
                "Der er ikke opgjort et beløb, da elpriserne var ukendte."
            ),
            (_, None) => say!(
                self,
                "No money is counted, since this gain has no price.",
                "Der er ikke opgjort et beløb, da denne gevinst ikke har en pris."
            ),
            _ if !gain.has_unpriced_part() => return None,
            (Some(price), _) => {
                let price = format!("{} {}", self.given(price), self.currency());
                say!(
                    self,
                    "For {amount} no price was known. The report assumes {price} per {unit} for that.",
                    "For {amount} var prisen ukendt. Her regner rapporten med {price} pr. {unit} i stedet."
                )
            }
            (None, _) => say!(
                self,
                "The money leaves out {amount} from days without a known price.",
                "Beløbet omfatter ikke {amount} fra dage uden kendt pris."
            ),
        })
    }

    pub(super) fn absence(self, absence: Absence) -> &'static str {
        match absence {
            Absence::OnlyAdvised => {
                self.pick("Only advised, and controlled nothing", "Rådgav kun og styrede ikke noget")
            }
            Absence::Unchanged => self.pick(
                "No different from the baseline so far, or switched off",
                "Hidtil uden forskel fra sammenligningsgrundlaget, eller slået fra",
            ),
            Absence::NoData => self.pick("No data in this month", "Ingen data i denne måned"),
            Absence::NoBaseline => self.pick(
                "No baseline to compare with, so no gain is counted",
                "Intet sammenligningsgrundlag, så der opgøres ingen gevinst",
            ),
            Absence::NotRunning => self.pick("Not in use", "Ikke i brug"),
        }
    }
}
