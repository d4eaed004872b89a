//! The report of a month or a year: what the services gained, as a page for a town council and as CSV.
//!
//! The cluster reads its history, `gains` adds it up, and `page` and `sheet` lay it out. Nothing here knows a particular
//! service: titles, units and baselines come from the kinds. `indicators` adds the city's indicators, and `measured` the
//! trials.

mod baselines;
mod currency;
mod gains;
mod indicators;
mod measured;
mod page;
mod period;
mod plot;
mod sheet;
pub mod test_harness;
#[cfg(test)]
pub(crate) mod tests;
mod words;

use std::collections::BTreeSet;

use anyhow::bail;
use jiff::civil::Date;
use kvarter_api::v1::{Device, DistrictStatus, KindClass, ListGainsRequest};
use kvarter_api::{Client, DeviceName, SERVICES_MAX};
use kvarter_conventions::without_drills;
use kvarter_kit::progress::Progress;
use kvarter_kit::time;

use crate::district_titles::DistrictTitles;
pub use baselines::{Baseline, Comparison, ComparisonRow};
pub use currency::Currency;
pub use gains::{Absence, Account, District, Gain, Report, Service};
pub use indicators::Indicator;
pub use page::{html, render};
pub use period::Period;
pub use sheet::{csv, indicators_csv, rounded};
pub(crate) use words::{NOT_COUNTED, format_amount, symbol};
pub use words::{Words, quantity};

/// `prices` are by the name of a service's kind. Fails for a period without data, with the reason.
pub async fn read(
    client: &Client,
    period: Period,
    currency: Currency,
    prices: &[(String, f64)],
) -> anyhow::Result<Report> {
    let kinds = client.kinds().await?.into_iter().filter(|kind| kind.class() == KindClass::Service);
    let mut report = Report::new(period, currency, kinds.map(Service::new).collect());
    for (service, price) in prices {
        report.set_price(service, *price)?;
    }
    let later = add_services(client, &mut report).await?;
    let district_titles = DistrictTitles::read(client, &report.district_names()).await?;
    report.district_titles = district_titles;
    report.trials = measured::read(client, &report.period).await?;
    let has_indicators = report.indicators.iter().any(|indicator| indicator.value.is_some());
    if report.days_with_data() == 0 && !has_indicators && report.trials.is_empty() {
        let other = last_month_with_data(client, &report).await?;
        bail!(without_data(&report, other));
    }
    for service in &mut report.services {
        let name = service.name();
        let is_later = |district: &District| later.contains(&format!("districts/{}/devices/{name}", district.name));
        // A town that is played in the past has data from before its twins were created.
        service.districts.retain(|district| district.days_with_data() > 0 || !is_later(district));
    }
    Ok(report)
}

/// Adds each service's twins that the caller may read, also those that were retired since. Returns the names of
/// those that were created after the period.
async fn add_services(client: &Client, report: &mut Report) -> anyhow::Result<BTreeSet<String>> {
    let end = report.period.borders()[report.period.day_count()];
    let mut later = BTreeSet::new();
    let mut counting: Vec<(usize, String)> = Vec::new();
    for twin in client.town_services().await? {
        let Some(Device { name, kind, .. }) = &twin.device else { continue };
        if twin.register_time.is_some_and(|registered| time::from_message(registered) >= end) {
            later.insert(name.clone());
        }
        let Some(index) = report.services.iter().position(|service| service.kind.name == *kind) else { continue };
        report.services[index].is_running = true;
        let indicators = indicators::read(client, &report.services[index].kind, &twin, &report.period).await?;
        report.indicators.extend(indicators);
        if report.services[index].counter().is_some() {
            counting.push((index, name.clone()));
        }
    }
    let running = counting.len();
    let districts: Vec<_> = without_drills(client.cluster_status().await?.districts).collect();
    let retired = absent(report, &districts, &counting);
    counting.extend(retired);
    let request = ListGainsRequest {
        names: Vec::new(),
        border_times: report.period.borders().iter().copied().map(time::to_message).collect(),
        exchange_rate: report.currency.per_eur,
        prices: report.services.iter().filter_map(|it| Some((it.kind.name.clone(), it.price?))).collect(),
        with_readings: true,
    };
    // The answer for a year is twelve times as large.
    let names_max = if report.period.is_year() { SERVICES_MAX / 12 } else { SERVICES_MAX };
    let mut progress = Progress::new();
    let mut done = 0;
    while done < counting.len() {
        progress.show(format_args!("{done} of {} services are read", counting.len()));
        let names = counting[done..].iter().take(names_max).map(|(_, name)| name.clone()).collect();
        for gains in client.gains(ListGainsRequest { names, ..request.clone() }).await? {
            let index = counting[done].0;
            if done < running || gains.periods.iter().any(|day| day.has_data) {
                report.services[index].is_running = true;
                report.add(index, gains);
            }
            done += 1;
        }
    }
    for service in &mut report.services {
        service.districts.sort_by(|one, other| one.name.cmp(&other.name));
    }
    Ok(later)
}

/// The names that retired twins may have had, each with the index of its service.
fn absent(report: &Report, districts: &[DistrictStatus], running: &[(usize, String)]) -> Vec<(usize, String)> {
    let running: BTreeSet<&str> = running.iter().map(|(_, name)| name.as_str()).collect();
    let mut names = Vec::new();
    for (index, service) in report.services.iter().enumerate().filter(|(_, service)| service.counter().is_some()) {
        names.extend(districts.iter().map(|district| (index, format!("{}/devices/{}", district.name, service.name()))));
    }
    names.retain(|(_, name)| !running.contains(name.as_str()) && name.parse::<DeviceName>().is_ok());
    names
}

/// The first day of the last month outside the period in which a service has counted something, of the first services
/// that have one. The begin of history does not tell: other devices may have reported long before the services.
async fn last_month_with_data(client: &Client, report: &Report) -> anyhow::Result<Option<Date>> {
    let period = &report.period;
    let Some(begin) = report.extent.begin else { return Ok(None) };
    let months = period.months_since(begin);
    if months.is_empty() {
        return Ok(None);
    }
    let mut border_times = Vec::new();
    for day in months.iter().copied().chain([period.now.date().tomorrow()?]) {
        border_times.push(time::to_message(day.to_zoned_datetime(period.now.time_zone().clone())?.timestamp()));
    }
    let request = ListGainsRequest { border_times, ..ListGainsRequest::default() };
    let mut all = Vec::new();
    for service in &report.services {
        let name = service.name();
        all.extend(service.districts.iter().map(|district| format!("districts/{}/devices/{name}", district.name)));
    }
    let mut done = 0;
    let mut last: Option<Date> = None;
    while last.is_none() && done < all.len() {
        let names = all[done..].iter().take(SERVICES_MAX / 12).cloned().collect();
        for gains in client.gains(ListGainsRequest { names, ..request.clone() }).await? {
            for (month, counted) in months.iter().zip(&gains.periods) {
                if counted.has_data && !(period.first..=period.last).contains(month) {
                    last = last.max(Some(*month));
                }
            }
            done += 1;
        }
    }
    Ok(last)
}

/// Why there is no report for the period. `other` is a day of another period that has data.
fn without_data(report: &Report, other: Option<Date>) -> String {
    let Report { period, extent, .. } = report;
    if report.services.iter().all(|service| service.districts.is_empty()) {
        return "no service that counts a gain runs in a district that you may read: see `kvarter service list`"
            .to_owned();
    }
    let noun = period.noun();
    let Some(begin) = extent.begin.map(|begin| period.date_of(begin)) else {
        return format!("no service has reported anything in {period} or later: choose another {noun} with --{noun}");
    };
    let advice = match other {
        Some(day) => format!("try --{noun} {}", period.name_at(day)),
        None => format!("no other {noun} has gains, see `kvarter service list`"),
    };
    if begin <= period.last {
        return format!("no service has data for {period}: {advice}");
    }
    format!(
        "{period} is not in history, which begins on {begin}: {advice}\n  \
         nodes keep sums by day for ten years; what had expired before they kept sums is gone"
    )
}
