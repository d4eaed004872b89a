//! What `kvarter report` prints: a short table for people, or all results as JSON. Pure.

use std::path::Path;

use kvarter_api::v1::TrialGain;
use kvarter_conventions::unit_symbol;
use kvarter_documents::report::{Account, Baseline, District, Gain, Indicator, Service, Words, rounded};
use kvarter_documents::trial::Finding;
use serde_json::{Value, json};

use crate::json::fields;
use crate::table::Table;

pub(super) fn text(words: Words<'_>, page: &Path, sheet: &Path) -> String {
    let report = words.report;
    let days = words.share_of_days(report.days_with_data());
    let period = report.period.title(words.language);
    let exception = if report.trials.is_empty() { "" } else { ", except those of trials" };
    let mut lines = vec![format!("{period}: data on {days} days. All gains are estimates{exception}.")];
    lines.extend(words.cautions());
    lines.extend(report.warnings.iter().map(|warning| format!("warning: {warning}")));
    lines.extend(words.conversion());
    lines.extend(account(words, Account::Achieved, "GAINED"));
    lines.extend(account(words, Account::Possible, "ADVICE ONLY"));
    lines.push(String::new());
    for finding in words.findings() {
        lines.push(format!("{}, in no total: {} {}", finding.trial.name, finding.verdict(), finding.statement()));
    }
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
        let marked = if service.is_rough() { format!("{name}, rough") } else { name.clone() };
        table.row([&marked, &words.amount(service, gain.amount), &words.money(gain), &words.co2(gain)]);
        let rough = if service.is_rough() { " Its gain is rough, and in no total." } else { "" };
        let comparison = words.comparison(service, account);
        remarks.push(format!("{name}: {}{rough}", comparison.sentence));
        if !comparison.rows.is_empty() {
            let mut baselines = Table::new(&["DISTRICTS", "DAYS", "COMPARED WITH"]);
            for row in &comparison.rows {
                baselines.row([&row.districts, &row.days, &row.baseline]);
            }
            remarks.extend(baselines.to_string().lines().map(|line| format!("  {line}")));
        }
        let hint =
            if service.price.is_none() { format!(" Value it with --price {name}=PRICE.") } else { String::new() };
        remarks.extend(words.pricing(service, gain).map(|pricing| format!("{name}: {pricing}{hint}")));
    }
    let total = words.report.total(account);
    let name = if account == Account::Achieved { "total" } else { "not achieved" };
    table.row([&name, &"", &words.money(total), &words.co2(total)]);
    [vec![String::new(), table.to_string()], remarks].concat()
}

pub(super) fn json(words: Words<'_>, page: &Path, sheet: &Path) -> Value {
    let report = words.report;
    let total = |account| {
        let total = report.total(account);
        json!({ "money": total.money.map(rounded), "co2_kg": total.co2_kg.map(rounded) })
    };
    let services = report.services.iter().filter(|service| service.is_listed());
    json!({
        "month": (!report.period.is_year()).then(|| report.period.to_string()),
        "year": report.period.first.year(),
        "time_zone": report.period.zone_name(),
        "complete": report.period.is_complete(),
        "estimated": true,
        "days": report.period.day_count(),
        "days_with_data": report.days_with_data(),
        "history_begins": report.late_history_begin().map(|begin| begin.to_string()),
        "warnings": report.warnings,
        "currency": report.currency.code,
        "rate": report.currency.per_eur,
        "achieved": total(Account::Achieved),
        "possible": total(Account::Possible),
        "services": services.map(|service| service_json(words, service)).collect::<Vec<_>>(),
        "trials": words.findings().into_iter().map(trial_json).collect::<Vec<_>>(),
        "indicators": report.indicators.iter().map(indicator_json).collect::<Vec<_>>(),
        "page": page.display().to_string(),
        "csv": sheet.display().to_string(),
    })
}

fn service_json(words: Words<'_>, service: &Service) -> Value {
    let district = |district: &District| {
        json!({
            "district": district.name,
            "days_with_data": district.days_with_data(),
            "achieved": district.total(Account::Achieved).map(gain_json),
            "possible": district.total(Account::Possible).map(gain_json),
        })
    };
    let counter = service.counter();
    let baselines = words.baselines(service, None);
    let mut named: Vec<&str> = Vec::new();
    for baseline in &baselines {
        if !named.contains(&baseline.sentence.as_str()) {
            named.push(&baseline.sentence);
        }
    }
    let baseline = if named.is_empty() { words.baseline(service).to_owned() } else { named.join(" / ") };
    let unit = if service.gains_money() { &words.report.currency.code } else { unit_symbol(service.unit()) };
    json!({
        "service": service.name(),
        "baseline": counter.map(|_| &baseline),
        "baselines": baselines.iter().map(baseline_json).collect::<Vec<_>>(),
        "rough": service.is_rough(),
        "unit": counter.map(|_| unit),
        "price": service.price,
        "days_with_data": counter.map(|_| service.days_with_data()),
        "achieved": service.total(Account::Achieved).map(gain_json),
        "possible": service.total(Account::Possible).map(gain_json),
        "no_gain": service.absence(),
        "districts": service.districts.iter().map(district).collect::<Vec<_>>(),
    })
}

fn baseline_json(baseline: &Baseline) -> Value {
    json!({
        "baseline": baseline.sentence,
        "districts": baseline.districts,
        "first_day": baseline.first.to_string(),
        "last_day": baseline.last.to_string(),
    })
}

/// Money is in the report's currency.
fn trial_json(finding: Finding<'_>) -> Value {
    let gain = |gain: &TrialGain| {
        let converted = |amount: f64| rounded(finding.converted(gain.measure(), amount));
        json!({
            "measure": word(gain.measure().as_str_name(), "TRIAL_MEASURE_"),
            "per_day": converted(gain.per_day),
            "low_per_day": converted(gain.low_per_day),
            "high_per_day": converted(gain.high_per_day),
        })
    };
    json!({
        "trial": finding.trial.name,
        "service": finding.plan.service,
        "state": word(finding.trial.state().as_str_name(), "TRIAL_STATE_"),
        "baseline": finding.baseline(),
        "verdict": finding.result().map(|result| word(result.verdict().as_str_name(), "TRIAL_VERDICT_")),
        "gains": finding.gains().iter().map(gain).collect::<Vec<_>>(),
    })
}

/// `TRIAL_STATE_RUNNING` as `running`.
fn word(name: &str, prefix: &str) -> String {
    name.trim_start_matches(prefix).to_lowercase()
}

fn gain_json(gain: Gain) -> Value {
    json!({
        "amount": rounded(gain.amount),
        "unpriced_amount": rounded(gain.unpriced),
        "money": gain.money.map(rounded),
        "co2_kg": gain.co2_kg.map(rounded),
    })
}

fn indicator_json(indicator: &Indicator) -> Value {
    let attribute = &indicator.attribute;
    fields!(attribute: name, group, standard, unit;
        "formula": attribute.description,
        "value": indicator.value,
        "completeness": indicator.completeness,
    )
}

#[cfg(test)]
mod tests {
    use kvarter_documents::report::test_harness::loss_and_advice;
    use kvarter_languages::test_harness::language;

    use super::*;

    #[test]
    fn losses_are_subtracted_and_advice_is_kept_apart() {
        let report = loss_and_advice();
        let words = Words { report: &report, language: language("en") };
        let summary = json(words, Path::new("a.html"), Path::new("a.csv"));
        assert_eq!(summary["achieved"], serde_json::json!({ "money": 70.0, "co2_kg": 12.0 }));
        assert_eq!(summary["possible"], serde_json::json!({ "money": 60.0, "co2_kg": null }));
        assert_eq!(summary["services"][1]["achieved"]["amount"], -20.0);
        assert_eq!(summary["days_with_data"], 3);
    }

    #[test]
    fn a_trial_is_listed_in_the_currency_of_the_report_and_changes_no_total() {
        let mut report = loss_and_advice();
        report.trials.push(kvarter_documents::trial::test_harness::finished());
        let words = Words { report: &report, language: language("en") };
        let summary = json(words, Path::new("a.html"), Path::new("a.csv"));
        assert_eq!(summary["achieved"]["money"], 70.0);
        assert_eq!(summary["trials"][0]["verdict"], "gain");
        assert_eq!(summary["trials"][0]["gains"][1]["per_day"], 50.0);
        assert_eq!(summary["services"][0]["baselines"][0]["districts"], serde_json::json!(["quay"]));
    }
}
