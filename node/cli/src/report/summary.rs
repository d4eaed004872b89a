//! What `kvarter report` prints: a short table for people, or all figures as JSON. Pure.

use std::path::Path;

use kvarter_conventions::unit_symbol;
use serde_json::{Value, json};

use super::gains::{Absence, Account, District, Gain, Report, Service};
use super::indicators::Indicator;
use super::sheet::rounded;
use super::words::Words;
use crate::language::Language;
use crate::table::Table;

pub(super) fn text(report: &Report, page: &Path, sheet: &Path) -> String {
    let words = Words { report, language: Language::En };
    let days = words.share_of_days(report.days_with_data());
    let mut lines =
        vec![format!("{}: data on {days} days. All gains are estimates.", words.language.month(report.month.first))];
    lines.extend(words.cautions());
    lines.extend(report.extent.warnings.iter().map(|warning| format!("warning: {warning}")));
    lines.extend(words.conversion());
    lines.extend(account(words, Account::Achieved, "GAINED"));
    lines.extend(account(words, Account::Possible, "ADVICE ONLY"));
    lines.push(String::new());
    for (absence, services) in report.absences() {
        let names: Vec<_> = services.iter().map(|service| service.name()).collect();
        lines.push(format!("{}: {}", words.absence(absence), names.join(", ")));
    }
    lines.push(format!("wrote {} and {}", page.display(), sheet.display()));
    lines.join("\n")
}

fn account(words: Words<'_>, account: Account, heading: &str) -> Vec<String> {
    let gains = words.report.gains(account);
    if gains.is_empty() {
        return Vec::new();
    }
    let mut table = Table::new(&[heading, "GAIN", "MONEY", "CO2"]);
    let mut remarks = Vec::new();
    for (service, gain) in gains {
        let name = service.name();
        table.row([&name, &words.amount(service, gain.amount), &words.money(gain), &words.co2(gain)]);
        let hint =
            if service.price.is_none() { format!(" Value it with --price {name}=PRICE.") } else { String::new() };
        remarks.extend(words.pricing(service, gain).map(|pricing| format!("{name}: {pricing}{hint}")));
    }
    let total = words.report.total(account);
    let name = if account == Account::Achieved { "total" } else { "not achieved" };
    table.row([&name, &"", &words.money(total), &words.co2(total)]);
    [vec![String::new(), table.to_string()], remarks].concat()
}

/// Why there is no report for the month.
pub(super) fn without_data(report: &Report) -> String {
    let Report { month, extent, .. } = report;
    if report.services.iter().all(|service| service.districts.is_empty()) {
        return "no service that counts a gain runs in a district that you may read: see `kvarter service list`"
            .to_owned();
    }
    let Some(begin) = extent.begin.map(|begin| month.date_of(begin)) else {
        return format!("no service has reported anything in {month} or later: choose another month with --month");
    };
    if begin <= month.first.last_of_month() {
        return format!("no service has data for {month}: choose another month with --month");
    }
    format!(
        "{month} is not in history, which begins on {begin}: choose a later month with --month\n  \
         nodes keep history for {} days (`history.days`) or until `history.bytes` is reached; older months are gone",
        extent.retention_days
    )
}

pub(super) fn json(report: &Report, page: &Path, sheet: &Path) -> Value {
    let total = |account| {
        let total = report.total(account);
        json!({ "money": total.money.map(rounded), "co2_kg": total.co2_kg.map(rounded) })
    };
    let services = report.services.iter().filter(|service| service.is_listed());
    json!({
        "month": report.month.to_string(),
        "time_zone": report.month.zone_name(),
        "complete": report.month.is_complete(),
        "estimated": true,
        "days": report.month.day_count(),
        "days_with_data": report.days_with_data(),
        "history_begins": report.late_history_begin().map(|begin| begin.to_string()),
        "warnings": report.extent.warnings,
        "currency": report.currency.code,
        "rate": report.currency.per_eur,
        "achieved": total(Account::Achieved),
        "possible": total(Account::Possible),
        "services": services.map(|service| service_json(report, service)).collect::<Vec<_>>(),
        "indicators": report.indicators.iter().map(Indicator::json).collect::<Vec<_>>(),
        "page": page.display().to_string(),
        "csv": sheet.display().to_string(),
    })
}

fn service_json(report: &Report, service: &Service) -> Value {
    let words = Words { report, language: Language::En };
    let district = |district: &District| {
        json!({
            "district": district.name,
            "days_with_data": district.days_with_data(),
            "achieved": district.total(Account::Achieved).map(gain_json),
            "possible": district.total(Account::Possible).map(gain_json),
        })
    };
    let counter = service.counter();
    let unit = if service.gains_money() { &report.currency.code } else { unit_symbol(service.unit()) };
    json!({
        "service": service.name(),
        "baseline": counter.map(|_| words.baseline(service)),
        "unit": counter.map(|_| unit),
        "price": service.price,
        "days_with_data": counter.map(|_| service.days_with_data()),
        "achieved": service.total(Account::Achieved).map(gain_json),
        "possible": service.total(Account::Possible).map(gain_json),
        "no_gain": service.absence().map(code),
        "districts": service.districts.iter().map(district).collect::<Vec<_>>(),
    })
}

fn gain_json(gain: Gain) -> Value {
    json!({
        "amount": rounded(gain.amount),
        "unpriced_amount": rounded(gain.unpriced),
        "money": gain.money.map(rounded),
        "co2_kg": gain.co2_kg.map(rounded),
    })
}

fn code(absence: Absence) -> &'static str {
    match absence {
        Absence::OnlyAdvised => "only_advised",
        Absence::Unchanged => "unchanged",
        Absence::NoData => "no_data",
        Absence::NoBaseline => "no_baseline",
        Absence::NotRunning => "not_running",
    }
}
