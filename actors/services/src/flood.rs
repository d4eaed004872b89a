//! Floods and cloudbursts: shows how much time is left at each basin and level station, and runs storm pumps. Alarm
//! rules of the kinds warn of the time left. `gates` steers the gates of basins, so that they share their free volume.
//! `comparison` estimates what that gains.

mod comparison;
mod gates;
mod trend;

use std::time::Duration;

use kvarter_control::kinds::flood::{WhenFull, reason, text};
use kvarter_control::kinds::{self, Basin, FloodLevel, Pump, Weather, basin, flood, flood_level, pump};
use kvarter_control::{AttributeKey, Correction, Gain, Gains, Kind as _, Reading, Reason, Scope, Service, Twin};
use prost::Message;

use gates::Storage;
use trend::Trend;

/// Gates return to their own control this long after the last decision.
const HOLD: Duration = Duration::from_mins(5);

/// A pump does so only after this time, since its station may report less often.
const PUMP_HOLD: Duration = Duration::from_mins(15);

/// The time that `precipitationForecast` covers, hours.
const RAIN_AHEAD_H: f64 = 6.0;

/// A storm pump without a `station` serves the nearest one within this distance, metres.
const NEAR_MAX_M: f64 = 300.0;

/// A pump's speed follows the level that is expected after this time, hours.
const PUMP_AHEAD_H: f64 = 0.5;

/// Step of a pump's speed, percent.
const SPEED_STEP_PERCENT: f64 = 25.0;

/// Least span of levels over which a pump goes from rest to full speed, metres.
const SPAN_MIN_M: f64 = 0.1;

/// A level that does not move may be frozen. It steers a pump for this long, hours.
const UNCHANGED_MAX_H: f64 = 1.0;

/// A reason names the time of an overflow that is nearer than this, hours, rounded down to this step.
const NAMED_AHEAD_H: f64 = 2.0;
const NAMED_STEP: Duration = Duration::from_mins(5);

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Flood {
    #[prost(message, required, tag = "1")]
    gains: Gains,
}

impl Service for Flood {
    type Kind = kinds::Flood;
    type Item = Trend;
    const RUNS_WITH: &[&str] = &[Basin::NAME, FloodLevel::NAME];
    const SENSORS: &[AttributeKey] = &[basin::VOLUME.key, basin::LEVEL.key];
    const READS: &[AttributeKey] = &[basin::VOLUME.key, flood_level::CURRENT_LEVEL.key];

    fn on_reading(&mut self, reading: &Reading<'_>, trend: &mut Trend) {
        if let Some(value) = reading.value().number() {
            trend.observe(value, reading.observed);
        }
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let may_exceed = scope.setting(flood::WHEN_FULL) == Some(WhenFull::Release);
        let needs_permit = scope.setting(flood::UNLIMITED_OUTFLOW) == Some(false);
        let mut held_m3 = 0.0;
        let mut has_trusted_basin = false;
        let mut storages = Vec::new();
        for basin in scope.all::<Basin>() {
            let Some(capacity_m3) = basin.capacity() else {
                scope.explain(basin, reason::no_warning());
                continue;
            };
            let Some(trend) = volume_trend(scope, basin) else {
                let lacks_curve = basin.level().is_some();
                let cause = if lacks_curve { text::NO_CURVE } else { text::VOLUME_UNKNOWN };
                hand_back(scope, basin, cause);
                continue;
            };
            if trend.is_frozen || trend.volume_jumps.is_erratic() {
                hand_back(scope, basin, text::VOLUME_ERRATIC);
                continue;
            }
            held_m3 += trend.value;
            has_trusted_basin = true;
            let minutes_left = trend.minutes_until(capacity_m3);
            scope.derive(basin, basin::MINUTES_LEFT, minutes_left);
            scope.explain(basin, outlook(scope, minutes_left));
            let is_steered = !scope.is_released(basin) && (basin.outflow_max().is_some() || !needs_permit);
            match Storage::new(basin, &trend, is_steered, may_exceed) {
                Some(_) if trend.flow_jumps.is_erratic() => hand_back(scope, basin, text::OUTFLOW_ERRATIC),
                Some(storage) => storages.push(storage),
                None if basin.opening().is_some() => hand_back(scope, basin, text::OUTFLOW_UNKNOWN),
                None => {}
            }
        }
        let rain_mm = coming_rain_mm(scope);
        for storage in &storages {
            if storage.may_be_stuck_closed(rain_mm) && !storage.is_empty() {
                scope.fall_back(storage.twin, text::RETAINS_NOTHING);
            }
            match storage.next_opening(&storages, rain_mm) {
                Some((opening, reason)) => {
                    scope.set_for(storage.twin, basin::OPENING, opening, HOLD);
                    scope.explain(storage.twin, reason);
                }
                None => scope.unset(storage.twin, basin::OPENING),
            }
        }
        let avoided_m3 = comparison::avoided_m3(scope, &storages);
        scope.count_gain(&mut self.gains, Gain::of(avoided_m3));
        scope.report_baseline(reason::baseline_open_gates());
        scope.twins::<FloodLevel>().into_iter().for_each(|station| warn(scope, station));
        scope.twins::<Pump>().into_iter().for_each(|pump| run_pump(scope, pump));
        scope.report(flood::WATER_HELD, held_m3.round());
        // A sensor may be erratic although each of its readings is good.
        if !has_trusted_basin && scope.all::<Basin>().iter().any(|it| it.volume().or(it.level()).is_some()) {
            scope.doubt_metric(flood::WATER_HELD);
        }
    }

    fn correct_item_times(item: &mut Self::Item, correction: &mut Correction) {
        correction.nested(item);
    }
}

/// Of the reported volume, or else of the volume at the reported level. A level below the bottom means empty.
fn volume_trend(scope: &mut Scope<'_, Flood>, basin: Twin<'_, Basin>) -> Option<Trend> {
    let known = scope.item(basin).copied().unwrap_or_default();
    let mut trend = known;
    let (volume_m3, observed) = match basin.volume() {
        Some(volume_m3) => (volume_m3, basin.observed(basin::VOLUME)?),
        None => (volume_at(basin, basin.level()?.max(0.0))?, basin.observed(basin::LEVEL)?),
    };
    if basin.volume().is_none() && basin.observed(basin::VOLUME).is_some() {
        scope.fall_back(basin, text::STEERED_BY_LEVEL);
    }
    if trend.is_before(observed) {
        trend.observe(volume_m3, observed);
    }
    gates::check_sensors(basin, basin.capacity()?, &mut trend);
    gates::note_excess(basin, &mut trend);
    if trend != known {
        scope.store(basin, trend);
    }
    Some(trend)
}

/// By the basin's `volumeCurve`, which begins with no volume at its bottom. Above its last row, it is the last volume.
fn volume_at(basin: Twin<'_, Basin>, level_m: f64) -> Option<f64> {
    let cells: Vec<f64> =
        basin.cells(basin::VOLUME_CURVE).iter().map(serde_json::Value::as_f64).collect::<Option<_>>()?;
    let mut rows = cells.as_chunks::<2>().0.to_vec();
    rows.sort_by(|one, other| one[0].total_cmp(&other[0]));
    let [high_m, high_m3] = *rows.iter().find(|row| row[0] > level_m).or(rows.last())?;
    if level_m >= high_m {
        return Some(high_m3);
    }
    let [low_m, low_m3] = rows.iter().copied().rfind(|row| row[0] <= level_m).unwrap_or([0.0; 2]);
    Some(low_m3 + (high_m3 - low_m3) * (level_m - low_m) / (high_m - low_m))
}

/// Without readings, no opening is known to keep both the permit and the basin's brim. `cause` follows "since".
fn hand_back(scope: &mut Scope<'_, Flood>, basin: Twin<'_, Basin>, cause: &str) {
    if basin.observed(basin::OPENING).is_none() {
        scope.explain(basin, reason::no_warning());
        return scope.fall_back(basin, &text::no_warning(cause));
    }
    scope.leave_out(basin, &text::gate_left_alone(cause));
    scope.explain_release(basin, reason::left_without_readings());
}

/// The highest forecast of the district's stations, or else the city's.
fn coming_rain_mm(scope: &Scope<'_, Flood>) -> Option<f64> {
    let stations = scope.twins::<Weather>();
    let local_mm = stations.iter().filter_map(|station| station.precipitation_forecast()).reduce(f64::max);
    let until = scope.in_hours(RAIN_AHEAD_H);
    local_mm.or_else(|| scope.forecast().precipitation.total(scope.now.seconds(), until.seconds()))
}

fn warn(scope: &mut Scope<'_, Flood>, station: Twin<'_, FloodLevel>) {
    let (Some(danger_m), Some(trend)) = (station.danger_level(), level_trend(scope, station)) else {
        return scope.explain(station, reason::no_warning());
    };
    let minutes_left = trend.minutes_until(danger_m);
    scope.derive(station, flood_level::MINUTES_LEFT, minutes_left);
    scope.explain(station, outlook(scope, minutes_left));
}

/// The reason of a station, or of a basin without a gate.
fn outlook(scope: &Scope<'_, Flood>, minutes_left: f64) -> Reason<kinds::Flood> {
    let hours = minutes_left / 60.0;
    let step_minutes = NAMED_STEP.as_secs_f64() / 60.0;
    if hours > NAMED_AHEAD_H {
        reason::steady(NAMED_AHEAD_H)
    } else if minutes_left <= step_minutes {
        reason::imminent(step_minutes)
    } else {
        reason::rising(scope.in_hours(hours).floor(NAMED_STEP))
    }
}

fn level_trend(scope: &Scope<'_, Flood>, station: Twin<'_, FloodLevel>) -> Option<Trend> {
    station.current_level().and(scope.item(station).copied())
}

/// A pump runs the faster, the nearer its station will soon be to the alert level.
fn run_pump(scope: &mut Scope<'_, Flood>, pump: Twin<'_, Pump>) {
    let Some(station) = scope.linked(pump, pump::STATION).or_else(|| nearest_station(scope, pump)) else {
        scope.unset(pump, pump::SPEED);
        scope.explain(pump, reason::no_station());
        return scope.fall_back(pump, text::NO_STATION);
    };
    let left_alone = |fault: &str| text::left_alone(station.name(), fault);
    let (Some(alert_m), Some(danger_m)) = (station.alert_level(), station.danger_level()) else {
        scope.unset(pump, pump::SPEED);
        scope.explain(pump, reason::no_station());
        return scope.fall_back(pump, &left_alone(text::NO_LIMITS));
    };
    let Some(trend) = level_trend(scope, station) else {
        scope.explain_release(pump, reason::failed_station(station.name()));
        if station.is_excluded() {
            return scope.unset(pump, pump::SPEED);
        }
        return scope.leave_out(pump, &left_alone(text::NO_LEVEL));
    };
    let soon_m = trend.value + trend.smoothed_rise.max(0.0) * PUMP_AHEAD_H;
    let share = (1.0 + (soon_m - alert_m) / (danger_m - alert_m).max(SPAN_MIN_M)).clamp(0.0, 1.0);
    let speed = (100.0 * share / SPEED_STEP_PERCENT).round() * SPEED_STEP_PERCENT;
    let may_be_dead = trend.value == 0.0 || trend.unchanged_h >= UNCHANGED_MAX_H;
    let reason = match speed {
        _ if may_be_dead => reason::still_water(station.name()),
        0.0 => reason::low_water(station.name(), alert_m),
        _ => reason::pumping(speed, station.name(), soon_m, alert_m),
    };
    scope.explain(pump, reason);
    // A dry well and still water read like a dead sensor. Only a running pump shows that it is one.
    if may_be_dead && pump.speed().is_some_and(|speed| speed > 0.0) {
        scope.leave_out(pump, &left_alone(&text::implausible_level(trend.value)));
    } else if may_be_dead || speed == 0.0 {
        // An order of 0 would hold the pump against its float switch.
        scope.unset(pump, pump::SPEED);
    } else {
        scope.set_for(pump, pump::SPEED, speed, PUMP_HOLD);
    }
}

fn nearest_station<'a>(scope: &Scope<'a, Flood>, pump: Twin<'_, Pump>) -> Option<Twin<'a, FloodLevel>> {
    let place = pump.place()?;
    let stations = scope.all::<FloodLevel>().into_iter();
    let distances = stations.filter_map(|station| Some((station.place()?.distance_m(place), station)));
    let near = distances.filter(|(distance_m, _)| *distance_m < NEAR_MAX_M);
    near.min_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, station)| station)
}

#[cfg(test)]
mod tests;
