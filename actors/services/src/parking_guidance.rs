//! Parking guidance: reports how many places each garage has free now and soon, and makes signs show the nearest one
//! with free spaces.
//!
//! A forecast is the present count, plus the usual change that `profile` has learnt, plus a part of today's trend.

mod profile;

use std::time::Duration;

use kvarter_control::kinds::garage::{OCCUPIED_SPOT_NUMBER, STATUS, Status};
use kvarter_control::kinds::parking_guidance::{reason, text};
use kvarter_control::kinds::{
    self, Garage, ParkingBay, ParkingSign, garage, parking_bay, parking_guidance, parking_sign,
};
use kvarter_control::{
    Attribute, AttributeKey, Correction, Kind as _, Reading, Scope, Service, Time, Twin, stored_times,
};
use kvarter_conventions::time::MINUTE_US;
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use crate::clock::LocalClock;
use profile::{ChangeProfile, slots_between};

/// Statuses of garages that admit no cars, regardless of their counters.
const SHUT: [Status; 4] = [Status::Closed, Status::ClosedAbnormal, Status::Full, Status::FullAtEntrance];

/// A time ahead, with the attributes for the forecast and for its error.
struct Horizon {
    minutes: i64,
    forecast: Attribute<Garage, i64>,
    error: Attribute<kinds::ParkingGuidance, f64>,
}

const AHEAD: [Horizon; 3] = [
    Horizon { minutes: 15, forecast: garage::AVAILABLE_IN15_MINUTES, error: parking_guidance::ERROR_IN15_MINUTES },
    Horizon { minutes: 30, forecast: garage::AVAILABLE_IN30_MINUTES, error: parking_guidance::ERROR_IN30_MINUTES },
    Horizon { minutes: 60, forecast: garage::AVAILABLE_IN60_MINUTES, error: parking_guidance::ERROR_IN60_MINUTES },
];

/// Drivers arrive within the first of [`AHEAD`].
const ON_ARRIVAL: usize = 0;

/// With a longer gap between two reports, the values in between are unknown.
const GAP_MAX: Duration = Duration::from_mins(62);

/// This share of the last half hour's unusual change is expected in each further half hour. Tuned with the profile.
const TREND_SHARE: f64 = 0.4;

/// A count is frozen if it stays the same for this long while it usually changes by this share of the places. Assumed.
const FROZEN_AFTER: Duration = Duration::from_hours(2);
const MISSED_SHARE_MAX: f64 = 0.2;

/// The same without a weekly profile: longer than a weekend.
const UNCHANGED_MAX: Duration = Duration::from_hours(72);

/// A garage does not lose this share of its places in cars between two reports and end up exactly empty. Assumed.
const DROP_SHARE_MAX: f64 = 0.5;

/// A garage's cars and free spaces may differ from its size by this many, if they are read within this time.
const UNACCOUNTED_MAX: f64 = 5.0;
const SIMULTANEOUS: Duration = Duration::from_mins(1);

/// A larger difference is a drift only after they have added up for this long. Otherwise spaces may be reserved.
const ADDED_UP_MIN: Duration = Duration::from_hours(24);

/// Errors of the forecasts so far, in the order of [`AHEAD`].
#[derive(Clone, PartialEq, Message)]
pub(crate) struct ParkingGuidance {
    /// Sums of absolute errors, places.
    #[prost(double, repeated, tag = "1")]
    errors: Vec<f64>,
    #[prost(uint64, repeated, tag = "2")]
    evaluated: Vec<u64>,
}

/// The counter of a garage.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Counter {
    /// Number of cars in the last report.
    #[prost(double, tag = "1")]
    cars: f64,
    /// Microseconds since 1970.
    #[prost(sint64, tag = "2")]
    observed_us: i64,
    /// Forecasts still to be evaluated.
    #[prost(message, repeated, tag = "3")]
    expected: Vec<Expected>,
    /// When the count last changed, microseconds since 1970.
    #[prost(sint64, tag = "4")]
    changed_us: i64,
    /// The count before that.
    #[prost(double, tag = "5")]
    cars_before: f64,
    /// By how many cars it would usually have changed since.
    #[prost(double, tag = "6")]
    missed: f64,
    #[prost(message, optional, tag = "7")]
    profile: Option<ChangeProfile>,
    /// How many more cars than usual have come in about the last half hour.
    #[prost(double, tag = "8")]
    trend: f64,
    /// The garage's size at the last decision, by which a faulty count is kept out of the profile.
    #[prost(double, optional, tag = "9")]
    places: Option<f64>,
    /// Since when its cars and free spaces have added up to its size, microseconds since 1970.
    #[prost(sint64, optional, tag = "10")]
    adds_up_since_us: Option<i64>,
    /// Whether the garage's count has drifted. That lasts until its counts add up again.
    #[prost(bool, tag = "11")]
    has_drifted: bool,
}

stored_times!(Counter { observed_us: restart, adds_up_since_us: restart, expected: discard, changed_us: restart });

#[derive(Clone, PartialEq, Message)]
struct Expected {
    #[prost(sint64, tag = "1")]
    due_us: i64,
    /// Index in [`AHEAD`].
    #[prost(uint32, tag = "2")]
    ahead: u32,
    #[prost(double, tag = "3")]
    cars: f64,
}

stored_times!(Expected { due_us: limit(HOUR_S) });

/// A garage that admits cars.
struct Destination<'a> {
    garage: Twin<'a, Garage>,
    /// Places that are expected to be free when a driver arrives.
    free: i64,
}

impl Service for ParkingGuidance {
    type Kind = kinds::ParkingGuidance;
    type Item = Counter;
    const RUNS_WITH: &[&str] = &[Garage::NAME];
    const SENSORS: &[AttributeKey] = &[OCCUPIED_SPOT_NUMBER.key, parking_bay::STATUS.key];
    const ALSO_SEES: &[&str] = &[ParkingBay::NAME, ParkingSign::NAME];
    const READS: &[AttributeKey] = &[OCCUPIED_SPOT_NUMBER.key];

    fn on_reading(&mut self, reading: &Reading<'_>, counter: &mut Counter) {
        let Some(cars) = reading.number(OCCUPIED_SPOT_NUMBER) else { return };
        let now_us = reading.observed.0;
        let clock = LocalClock::of_reading(reading);
        let typical = |at_us| reading.typical(Time(at_us)).map(|typical| typical.mean);
        // Some garages report each single car.
        let is_first_of_minute = now_us.div_euclid(MINUTE_US) > counter.observed_us.div_euclid(MINUTE_US);
        self.evaluate(counter, now_us, cars);
        counter.observe(cars, now_us, clock, typical);
        if !is_first_of_minute {
            return;
        }
        for (ahead, horizon) in (0..).zip(&AHEAD) {
            let due_us = now_us + horizon.minutes * MINUTE_US;
            let cars = counter.expected_at(due_us, clock, typical);
            counter.expected.push(Expected { due_us, ahead, cars });
        }
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let free_min = scope.setting(parking_guidance::ROOM_AT_LEAST).unwrap_or_default();
        let mut free = 0;
        let mut open = Vec::new();
        let mut counted_garages = 0;
        for garage in scope.twins::<Garage>() {
            // An import gives a garage its weekly profile, but no cars.
            let Some(counter) = scope.item(garage).filter(|counter| counter.observed_us > 0) else { continue };
            let Some(places) = garage.number(garage::TOTAL_SPOT_NUMBER) else { continue };
            let (adds_up_since_us, has_drifted) = counter.compare_with_free_spaces(garage, places);
            let checked = (Some(places), adds_up_since_us, has_drifted);
            if (counter.places, counter.adds_up_since_us, counter.has_drifted) != checked {
                scope.store(garage, Counter { places: Some(places), adds_up_since_us, has_drifted, ..counter.clone() });
            }
            let is_shut = [garage.status(), garage.overridden(STATUS)].iter().flatten().any(|it| SHUT.contains(it));
            if !is_shut && let Some(fault) = counter.fault(places).or(has_drifted.then_some(text::DRIFTED)) {
                scope.leave_out(garage, &text::left_out(fault));
                continue;
            }
            let free_on_arrival = forecast(scope, garage, counter, places);
            free += free_of(places, counter.cars);
            counted_garages += 1;
            let reason = if is_shut {
                reason::shut()
            } else if free_on_arrival < free_min {
                reason::fills_up(free_min as f64)
            } else {
                open.push(Destination { garage, free: free_on_arrival });
                reason::has_room(free_min as f64)
            };
            scope.explain(garage, reason);
        }
        for sign in scope.twins::<ParkingSign>() {
            direct(scope, sign, &open, free_min as f64);
        }

        report_free_places(scope, counted_garages, free);
        for ((horizon, sum), count) in AHEAD.iter().zip(&self.errors).zip(&self.evaluated) {
            if *count > 0 {
                scope.report(horizon.error, sum / *count as f64);
            }
        }
    }

    fn correct_item_times(item: &mut Self::Item, correction: &mut Correction) {
        correction.nested(item);
    }
}

/// Reports the free places of the garages and bays, and the share of them that this sum includes. A garage without a
/// size is not included, even if its counter works. A sum that includes nothing is uncertain, and it is not reported at
/// all while no garage has a size.
fn report_free_places(scope: &mut Scope<'_, ParkingGuidance>, counted_garages: usize, free_in_garages: i64) {
    let statuses: Vec<_> = scope.twins::<ParkingBay>().iter().filter_map(|bay| bay.status()).collect();
    let free_bays: i64 = statuses.iter().map(|status| i64::from(*status == parking_bay::Status::Free)).sum();
    scope.report(parking_guidance::AVAILABLE_BAYS, free_bays);
    let included = counted_garages + statuses.len();
    let garages = scope.all::<Garage>();
    if included > 0 || garages.iter().any(|garage| garage.number(garage::TOTAL_SPOT_NUMBER).is_some()) {
        scope.report(parking_guidance::AVAILABLE_SPOT_NUMBER, free_in_garages + free_bays);
    }
    if included == 0 {
        scope.doubt_metric(parking_guidance::AVAILABLE_SPOT_NUMBER);
    }
    let all = garages.len() + scope.all::<ParkingBay>().len();
    scope.report(parking_guidance::COMPLETENESS, 100.0 * included as f64 / all.max(1) as f64);
}

/// Derives the free places of a garage for each time ahead, and returns those when a driver arrives.
fn forecast(scope: &mut Scope<'_, ParkingGuidance>, garage: Twin<'_, Garage>, counter: &Counter, places: f64) -> i64 {
    let clock = LocalClock::of(scope);
    let typical = |at_us| scope.typical(garage, OCCUPIED_SPOT_NUMBER, Time(at_us)).map(|typical| typical.mean);
    let cars = AHEAD.map(|horizon| counter.expected_at(scope.now.0 + horizon.minutes * MINUTE_US, clock, typical));
    for (horizon, cars) in AHEAD.iter().zip(cars) {
        scope.derive(garage, horizon.forecast, free_of(places, cars));
    }
    free_of(places, cars[ON_ARRIVAL])
}

impl ParkingGuidance {
    /// Compares the forecasts for the time since the last report with a straight line between the two reports.
    fn evaluate(&mut self, counter: &mut Counter, now_us: i64, cars: f64) {
        let before_us = counter.observed_us;
        let gap = Time(now_us).since(Time(before_us));
        let is_known = !gap.is_zero() && gap <= GAP_MAX;
        self.errors.resize(AHEAD.len(), 0.0);
        self.evaluated.resize(AHEAD.len(), 0);
        for expected in counter.expected.extract_if(.., |expected| expected.due_us <= now_us) {
            let index = expected.ahead as usize;
            if !is_known || index >= AHEAD.len() {
                continue;
            }
            let share = (expected.due_us - before_us) as f64 / (now_us - before_us) as f64;
            let actual = counter.cars + (cars - counter.cars) * share;
            self.errors[index] += (expected.cars - actual).abs();
            self.evaluated[index] += 1;
        }
    }
}

impl Counter {
    fn observe(&mut self, cars: f64, now_us: i64, clock: LocalClock<'_>, typical: impl Fn(i64) -> Option<f64>) {
        let before_us = self.observed_us;
        let change = cars - self.cars;
        let was_faulty = self.is_faulty();
        self.note_count(cars, now_us, &typical);
        if was_faulty || self.is_faulty() || Time(now_us).since(Time(before_us)) > GAP_MAX {
            self.trend = 0.0;
        } else if now_us > before_us {
            let unusual = change - self.usual_change(before_us, now_us, clock, typical);
            let half_hours = slots_between(before_us, now_us);
            self.trend = self.trend * (1.0 - half_hours).max(0.0) + unusual / half_hours.max(1.0);
            self.profile.get_or_insert_default().observe(clock, before_us, now_us, change);
        }
    }

    fn note_count(&mut self, cars: f64, now_us: i64, typical: impl Fn(i64) -> Option<f64>) {
        if cars != self.cars || self.changed_us == 0 {
            // After a gap, any count is plausible.
            let is_after_gap = Time(now_us).since(Time(self.observed_us)) > GAP_MAX;
            self.cars_before = if is_after_gap { cars } else { self.cars };
            self.changed_us = now_us;
            self.missed = 0.0;
        } else if let (Some(typical_then), Some(typical_now)) = (typical(self.changed_us), typical(now_us)) {
            self.missed = self.missed.max((typical_now - typical_then).abs());
        }
        self.cars = cars;
        self.observed_us = now_us;
    }

    /// Returns the new `adds_up_since_us` and `has_drifted`.
    fn compare_with_free_spaces(&self, garage: Twin<'_, Garage>, places: f64) -> (Option<i64>, bool) {
        let unchanged = (self.adds_up_since_us, self.has_drifted);
        let numbers = garage.number(OCCUPIED_SPOT_NUMBER).zip(garage.number(garage::AVAILABLE_SPOT_NUMBER));
        let times = garage.observed(OCCUPIED_SPOT_NUMBER).zip(garage.observed(garage::AVAILABLE_SPOT_NUMBER));
        let (Some((cars, free)), Some((counted, freed))) = (numbers, times) else { return unchanged };
        if counted.since(freed).max(freed.since(counted)) > SIMULTANEOUS {
            return unchanged;
        }
        if ((places - cars).max(0.0) - free).abs() <= UNACCOUNTED_MAX {
            return (self.adds_up_since_us.or(Some(counted.0)), false);
        }
        let has_added_up = self.adds_up_since_us.is_some_and(|since_us| counted.since(Time(since_us)) >= ADDED_UP_MIN);
        if has_added_up { (self.adds_up_since_us, true) } else { (None, false) }
    }

    fn is_faulty(&self) -> bool {
        self.places.is_some_and(|places| self.fault(places).is_some())
    }

    /// Why the count cannot be trusted. This is not a rule of the kind, since it needs the garage's size and weekly
    /// profile.
    fn fault(&self, places: f64) -> Option<&'static str> {
        if self.cars == 0.0 && self.cars_before > DROP_SHARE_MAX * places {
            return Some(text::DROPPED);
        }
        // An older program has not noted the last change.
        let unchanged =
            if self.changed_us == 0 { Duration::ZERO } else { Time(self.observed_us).since(Time(self.changed_us)) };
        let misses_cars = unchanged >= FROZEN_AFTER && self.missed > MISSED_SHARE_MAX * places;
        // A garage that stays full gets no drivers anyway.
        let is_full = self.cars >= places;
        (misses_cars && !is_full || unchanged >= UNCHANGED_MAX).then_some(text::FROZEN)
    }

    /// The number of cars that is expected at a time after the last report.
    fn expected_at(&self, at_us: i64, clock: LocalClock<'_>, typical: impl Fn(i64) -> Option<f64>) -> f64 {
        let usual = self.usual_change(self.observed_us, at_us, clock, typical);
        let unusual = TREND_SHARE * self.trend * slots_between(self.observed_us, at_us);
        (self.cars + usual + unusual).max(0.0)
    }

    fn usual_change(
        &self,
        from_us: i64,
        to_us: i64,
        clock: LocalClock<'_>,
        typical: impl Fn(i64) -> Option<f64>,
    ) -> f64 {
        self.profile.as_ref().unwrap_or(&ChangeProfile::default()).change(clock, from_us, to_us, typical)
    }
}

/// Counters drift: there may be more cars than places.
#[expect(clippy::cast_possible_truncation, reason = "garages have few places")]
fn free_of(places: f64, cars: f64) -> i64 {
    (places - cars).max(0.0).round() as i64
}

/// Leads to the nearest garage with a known location, otherwise to the one with the most free places.
fn direct(
    scope: &mut Scope<'_, ParkingGuidance>,
    sign: Twin<'_, ParkingSign>,
    open: &[Destination<'_>],
    free_min: f64,
) {
    let located =
        open.iter().filter_map(|one| Some((sign.place()?.distance_m(one.garage.place()?), one.garage.name())));
    let (destination, reason) = if let Some((distance_m, name)) = located.min_by(|one, other| one.0.total_cmp(&other.0))
    {
        (name, reason::nearest(name, distance_m, free_min))
    } else if let Some(emptiest) = open.iter().max_by_key(|destination| destination.free) {
        (emptiest.garage.name(), reason::most_room(emptiest.garage.name()))
    } else {
        ("", reason::no_room(free_min))
    };
    scope.set(sign, parking_sign::DESTINATION, destination);
    scope.explain(sign, reason);
}

#[cfg(test)]
mod tests;
