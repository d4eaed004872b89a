//! Reports for tests, from given changes of counters.

use jiff::civil::Date;
use kvarter_api::v1::{Attribute, Kind, ServiceGains};
use kvarter_records::gain::{Changes, Valuation};

use super::{Currency, Period, Report, Service};

const NOW: &str = "2027-01-01T00:30:00+01:00[Europe/Copenhagen]";

pub(super) fn month(text: Option<&str>) -> anyhow::Result<Period> {
    let first = text.map(|text| format!("{text}-01").parse::<Date>()).transpose()?;
    Period::month(first, NOW.parse::<jiff::ZonedDateTime>()?)
}

#[cfg(test)]
pub(super) fn year(year: i16) -> anyhow::Result<Period> {
    Period::year(Date::new(year, 1, 1)?, NOW.parse::<jiff::ZonedDateTime>()?)
}

pub(super) fn service(name: &str, unit: &str) -> Service {
    let gain = Attribute { name: "gain".to_owned(), unit: unit.to_owned(), ..Attribute::default() };
    let baseline = [("en".to_owned(), "timers".to_owned())].into();
    let kind = Kind { name: name.to_owned(), attributes: vec![gain], baseline, ..Kind::default() };
    Service { is_running: true, ..Service::new(kind) }
}

/// For December, at 10 SEK for a euro.
pub(super) fn report(services: Vec<Service>) -> Report {
    let currency = Currency::new("SEK", Some(10.0)).expect("it has a rate");
    Report::new(month(None).expect("December has begun"), currency, services)
}

/// Adds a district as a node values it. Each change has a counter, the index of a day, and a value.
pub(super) fn add(report: &mut Report, index: usize, district: &str, changes: &[(&'static str, usize, f64)]) {
    let service = &report.services[index];
    let valuation = Valuation { unit: service.unit(), per_eur: report.currency.per_eur, price: service.price };
    let mut days = vec![Changes::new(); report.period.day_count()];
    for (metric, day, change) in changes {
        days[*day].insert(metric, *change);
    }
    let periods = days.iter().map(|day| valuation.period(day)).collect();
    report.add(index, ServiceGains { name: format!("districts/{district}/devices/it"), periods, ..Default::default() });
}

/// Lamps gain in one district and advise in another, and batteries lose money.
pub fn loss_and_advice() -> Report {
    let mut report = report(vec![service("lamps", "KWH"), service("batteries", "EUR")]);
    add(&mut report, 0, "quay", &[("gain", 0, 100.0), ("gainMoney", 0, 9.0), ("gainCo2", 0, 12.0)]);
    add(&mut report, 0, "hill", &[("possibleGain", 4, 70.0), ("possibleGainMoney", 4, 6.0)]);
    add(&mut report, 1, "quay", &[("gain", 0, 1.0), ("gain", 1, -3.0)]);
    report
}
