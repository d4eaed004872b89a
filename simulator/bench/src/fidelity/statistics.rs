//! The statistics that are compared, from samples of either side.
use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_simulator::{DayType, LocalTime};

use super::{Content, Means, Statistic};

/// Flow by hour from the counts of road sensors, as multiples of each sensor's mean.
pub(super) fn traffic(counts: &[(u64, Timestamp, f64)]) -> Vec<Statistic> {
    let mut sensors: BTreeMap<u64, (f64, f64)> = BTreeMap::new();
    for (sensor, _, count) in counts {
        let (sum, number) = sensors.entry(*sensor).or_default();
        (*sum, *number) = (*sum + count, *number + 1.0);
    }
    let mut days: [Means; 4] = Default::default();
    for (sensor, observed, count) in counts {
        let (local, (sum, number)) = (LocalTime::of(*observed), sensors[sensor]);
        if sum > 0.0 {
            days[local.day_type as usize].add(local.hour, count / (sum / number));
        }
    }
    let titles = ["Traffic, Monday to Thursday", "Traffic, Friday", "Traffic, Saturday", "Traffic, Sunday"];
    by_hour(titles, days, "of the mean")
}

/// Occupied shares of garages, from samples with the type of day and the local hour.
pub(super) fn garages(shares: impl Iterator<Item = (DayType, f64, f64)>) -> Vec<Statistic> {
    let mut days: [Means; 3] = Default::default();
    for (day_type, hour, share) in shares {
        let day = match day_type {
            DayType::MondayToThursday | DayType::Friday => 0,
            DayType::Saturday => 1,
            DayType::Sunday => 2,
        };
        days[day].add(hour, share);
    }
    by_hour(["Garages, workday", "Garages, Saturday", "Garages, Sunday"], days, "share occupied")
}

/// From emptyings of bins in order: the bin, the time in days, and the filling then.
pub(super) fn bins<Bin: Ord>(emptyings: impl Iterator<Item = (Bin, f64, Option<f64>)>) -> Vec<Statistic> {
    let (mut fillings, mut gaps, mut last) = (Vec::new(), Vec::new(), BTreeMap::new());
    for (bin, day, filling) in emptyings {
        fillings.extend(filling);
        gaps.extend(last.insert(bin, day).map(|before| day - before));
    }
    vec![
        Statistic { title: "Filling at emptying", unit: "share of the volume", content: Content::Values(fillings) },
        Statistic { title: "Days between emptyings", unit: "days", content: Content::Values(gaps) },
    ]
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Session {
    /// Local time.
    pub(super) arrival_hour: f64,
    pub(super) energy_kwh: Option<f64>,
    pub(super) duration_h: Option<f64>,
}

pub(super) fn sessions(sessions: &[Session]) -> Vec<Statistic> {
    let mut arrivals = Means::default();
    sessions.iter().for_each(|session| arrivals.add(session.arrival_hour, 1.0));
    let values = |value: fn(&Session) -> Option<f64>| Content::Values(sessions.iter().filter_map(value).collect());
    vec![
        Statistic { title: "Arrivals of electric cars", unit: "share of all", content: Content::HourShares(arrivals) },
        Statistic { title: "Energy of a charging session", unit: "kWh", content: values(|session| session.energy_kwh) },
        Statistic {
            title: "Time that a car is connected",
            unit: "hours",
            content: values(|session| session.duration_h),
        },
    ]
}

/// EUR/MWh of western Denmark by hour.
pub(super) fn prices(prices: impl Iterator<Item = (Timestamp, f64)>) -> Vec<Statistic> {
    let (mut summer, mut winter, mut all) = (Means::default(), Means::default(), Vec::new());
    for (moment, price) in prices {
        let local = LocalTime::of(moment);
        let season = if (91..274).contains(&local.day_of_year) { &mut summer } else { &mut winter };
        season.add(local.hour, price);
        all.push(price);
    }
    vec![
        Statistic { title: "Price, April to September", unit: "EUR/MWh", content: Content::Hours(summer) },
        Statistic { title: "Price, October to March", unit: "EUR/MWh", content: Content::Hours(winter) },
        Statistic { title: "Price, all hours", unit: "EUR/MWh", content: Content::Values(all) },
    ]
}

/// Flow of a water main by local hour, as multiples of its mean.
pub(super) fn water(flows: impl Iterator<Item = (f64, f64)>) -> Vec<Statistic> {
    let mut hours = Means::default();
    flows.for_each(|(hour, flow)| hours.add(hour, flow));
    vec![Statistic { title: "Flow of a water main", unit: "of the mean", content: Content::Hours(hours.normalized()) }]
}

fn by_hour<const DAYS: usize>(titles: [&'static str; DAYS], days: [Means; DAYS], unit: &'static str) -> Vec<Statistic> {
    let statistic = |(title, means)| Statistic { title, unit, content: Content::Hours(means) };
    titles.into_iter().zip(days).map(statistic).collect()
}
