//! Waste containers: people fill them, crews empty them.
use jiff::Timestamp;

use super::{Site, choice, rounded};
use crate::causes::calendar::{LocalTime, moment_of};
use crate::city::plan::Ordinal;
use crate::city::registers::Sum;
use crate::draw::Subject;
use crate::signal::{Signal, Value};

/// Daily filling as a share of the volume, by the share of bins that fill more slowly: 323 litter bins in Edinburgh,
/// 2016 (City of Edinburgh Council, Open Government Licence v3.0) have 14, 33 and 61 % at the 10th, 50th and 90th
/// percentile.
const FILL_A_DAY: [(f64, f64); 5] = [(0.0, 0.06), (0.1, 0.139), (0.5, 0.334), (0.9, 0.611), (1.0, 0.9)];
/// Mean filling at which crews of a fixed round come. With it, bins are emptied 0.44 times a day, as in Edinburgh.
const ROUND_AT: (f64, f64) = (0.4, 0.9);
/// Maximum days between two rounds. Assumed.
const ROUND_DAYS_MAX: f64 = 14.0;
/// Hour of the emptying, different for each bin. The rounds of Edinburgh are in the morning and at noon.
const ROUND_HOURS: (f64, f64) = (5.0, 15.0);
/// Maximum deviation of a crew from that hour, in hours. Assumed.
const CREW_H: f64 = 3.0;
/// What exceeds a full bin lies beside it.
const FULL: f64 = 1.0;

pub(super) fn bin_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    Some(match signal {
        Signal::WasteContainerFillingLevel => {
            let error = site.city.recorded_bins.as_ref().map_or(Some(0.0), |bins| bins.error(site.ordinal, site.at))?;
            rounded((filling(site) + error).clamp(0.0, FULL))
        }
        Signal::WasteContainerTemperature => {
            rounded(site.causes.weather.temperature + 6.0 * site.causes.sun.max(0.0) + 0.5 * site.noise(signal).bell())
        }
        Signal::WasteContainerStatus => {
            let status = match site.draw(Subject::Day, site.causes.local.day).share() {
                _ if site.is_broken() => "burning",
                share if share < 0.001 => "lidOpen",
                share if share < 0.0013 => "moved",
                share if share < 0.0014 => "burning",
                _ => "ok",
            };
            choice(signal, status)
        }
        Signal::WasteContainerBinCapacity => rounded(capacity(site.ordinal)),
        Signal::WasteContainerBinFullnessThreshold => rounded(threshold(site).unwrap_or(75.0)),
        Signal::WasteContainerStoredWasteKind => choice(signal, "other"),
        Signal::WasteContainerBatteryLevel => site.charge_of_sensor(),
        _ => return None,
    })
}

/// Litres.
pub(crate) fn capacity(bin: Ordinal) -> f64 {
    if bin.is_multiple_of(5) { 3_000.0 } else { 240.0 }
}

/// Share of the volume that people fill on a mean day.
pub(crate) fn rate(site: &Site<'_>) -> f64 {
    let recorded = site.city.recorded_bins.as_ref();
    recorded.map_or_else(|| site.build().of_quantiles(&FILL_A_DAY), |bins| bins.rate(site.ordinal))
}

/// Share of the volume.
pub(crate) fn filling(site: &Site<'_>) -> f64 {
    let (fleet, mut round) = (&site.city.fleet, last_round(site, site.causes.local));
    if let Some((from, _)) = fleet.rounds_paused.filter(|(from, until)| (*from..*until).contains(&round)) {
        round = last_round(site, LocalTime::of(from));
    }
    let emptied = fleet.emptied.get(&site.ordinal).map_or(round, |by_truck| round.max(*by_truck));
    let gathered = match &site.city.recorded_bins {
        Some(bins) => bins.gathered(site.ordinal, site.at) - bins.gathered(site.ordinal, emptied),
        None => {
            let luck = site.draw(Subject::Day, LocalTime::of(emptied).day).around_one(0.25);
            rate(site) * site.sum_since(Sum::People, emptied) / 24.0 * luck
        }
    };
    gathered.clamp(0.0, FULL)
}

/// When a fixed round last came before `local`. With a commanded threshold, it comes on the day on which the bin would
/// otherwise pass that.
fn last_round(site: &Site<'_>, local: LocalTime) -> Timestamp {
    let mut build = site.build();
    let a_day = build.of_quantiles(&FILL_A_DAY);
    let round_at = build.between(ROUND_AT.0, ROUND_AT.1);
    let hour = build.between(ROUND_HOURS.0, ROUND_HOURS.1);
    let (wanted, days): (f64, fn(f64) -> f64) = match threshold(site) {
        Some(percent) => (percent / 100.0, f64::floor),
        None => (round_at, f64::round),
    };
    #[expect(clippy::cast_possible_truncation, reason = "clamped to some days")]
    let round_days = days(wanted / a_day).clamp(1.0, ROUND_DAYS_MAX) as i64;
    let shift = i64::from(build.below(14));
    let crew_hour = |day| hour + site.draw(Subject::Day, -1 - day).between(-CREW_H, CREW_H);
    // The last day on which the crew has come.
    let mut emptied_day = local.day - (local.day + shift).rem_euclid(round_days);
    if emptied_day == local.day && local.hour < crew_hour(local.day) {
        emptied_day -= round_days;
    }
    moment_of(emptied_day, crew_hour(emptied_day))
}

pub(super) fn is_overfull(site: &Site<'_>) -> bool {
    filling(site) >= FULL
}

/// The commanded threshold in percent, if any.
fn threshold(site: &Site<'_>) -> Option<f64> {
    site.wanted_number(Signal::WasteContainerBinFullnessThreshold)
}
