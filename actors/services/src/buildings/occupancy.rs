//! When a building is used: by its opening hours, or else by the weekly profile of its people, or else on working days.

use std::ops::Range;
use std::time::Duration;

use kvarter_control::kinds::Building;
use kvarter_control::kinds::building::{OPENING_HOURS, PEOPLE_OCCUPANCY};
use kvarter_control::kinds::buildings::text;
use kvarter_control::{Scope, Time, Twin};
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};

use super::Buildings;
use super::closed_days::{self, ClosedDays};

/// Use is forecast for a day; without opening hours, in steps of ten minutes.
const AHEAD_H: f64 = 24.0;
const STEP: Duration = Duration::from_mins(10);

/// The hours of a building about which nothing is known. They include those of offices, schools and day care. Assumed.
const DEFAULT_HOURS: Range<f64> = 6.0..18.0;
const WORKING_DAYS: Range<i64> = 0..5;

/// A time counts as used from this mean number of people on.
const PEOPLE_MIN: f64 = 0.5;

/// The profile has hours, so an opening shows as a slope. The use begins where the slope has this share of the
/// value half an hour away.
const SLOPE_SHARE: f64 = 0.4;

/// By [`SLOPE_SHARE`], learnt hours begin this much before a sudden opening, and end this much after the closing.
const LEARNT_MARGIN_H: f64 = (0.5 - SLOPE_SHARE) / (1.0 - SLOPE_SHARE);

const DAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// The use of a building at one time.
#[derive(Clone, Copy)]
pub(super) struct Occupancy {
    pub(super) is_used: bool,
    /// Zero within its usual hours, and infinite if they do not begin soon.
    pub(super) opens_in_h: f64,
    /// Infinite outside its usual hours, so that people who stay longer keep their comfort.
    pub(super) closes_in_h: f64,
    /// How much the usual hours exceed the true ones at each end.
    pub(super) margin_h: f64,
}

/// The use of a building in the next day.
pub(super) struct Schedule {
    /// Its usual hours, in hours from now and in their order. One that lasts beyond the day has no end.
    pub(super) periods: Vec<Range<f64>>,
    people: Option<i64>,
    /// As in [`Occupancy`].
    margin_h: f64,
}

/// One row of the opening hours.
struct Opening {
    /// Counted from Monday.
    weekday: i64,
    /// Since midnight. They may end on the next day.
    hours: Range<f64>,
}

/// A day on which a building is not closed altogether.
struct Day {
    /// Its midnight, in hours from now on the local clock.
    begin_h: f64,
    /// The weekday whose hours it has, and the seconds from this day to that weekday.
    weekday: i64,
    shift_s: f64,
}

impl Occupancy {
    pub(super) fn is_open_or_used(self) -> bool {
        self.is_used || self.opens_in_h == 0.0
    }
}

impl Schedule {
    pub(super) fn of(scope: &mut Scope<'_, Buildings>, building: Twin<'_, Building>, closed_days: &ClosedDays) -> Self {
        let openings = openings(building);
        let people = building.people_occupancy();
        let is_learnt = openings.is_empty() && is_typically_used(scope, building, scope.now).is_some();
        if openings.is_empty() && people.is_none() && !is_learnt {
            scope.fall_back(building, text::NO_HOURS);
        }
        let days = days(scope, building, closed_days);
        let parts =
            if openings.is_empty() { typical_hours(scope, building, &days) } else { entered(scope, &openings, &days) };
        Self { periods: join(parts), people, margin_h: if is_learnt { LEARNT_MARGIN_H } else { 0.0 } }
    }

    pub(super) fn now(&self) -> Occupancy {
        let next = self.periods.first();
        let current = next.filter(|period| period.start == 0.0);
        Occupancy {
            is_used: self.people.map_or(current.is_some(), |people| people > 0),
            opens_in_h: next.map_or(f64::INFINITY, |period| period.start),
            closes_in_h: current.map_or(f64::INFINITY, |period| period.end),
            margin_h: self.margin_h,
        }
    }
}

fn days(scope: &Scope<'_, Buildings>, building: Twin<'_, Building>, closed_days: &ClosedDays) -> Vec<Day> {
    let hour = scope.hour_of_week(scope.now) % 24.0;
    let day = |ahead: i64| {
        let day = closed_days.today + ahead;
        let weekday = closed_days.hours_of(building, day)?;
        let shift_s = (weekday - closed_days::weekday(day)) as f64 * DAY_S;
        Some(Day { begin_h: 24.0 * ahead as f64 - hour, weekday, shift_s })
    };
    closed_days::KNOWN_DAYS.filter_map(day).collect()
}

/// The opening hours of these days, in hours from now.
fn entered(scope: &Scope<'_, Buildings>, openings: &[Opening], days: &[Day]) -> Vec<Range<f64>> {
    let hour = scope.hour_of_week(scope.now);
    let true_h = |clock_h: f64| {
        // Zero unless the clocks change in between.
        let change_h = (scope.hour_of_week(scope.in_hours(clock_h)) - hour - clock_h + 12.0).rem_euclid(24.0) - 12.0;
        ((clock_h - change_h) * HOUR_S).round() / HOUR_S
    };
    let mut parts = Vec::new();
    for day in days {
        for Opening { hours, .. } in openings.iter().filter(|opening| opening.weekday == day.weekday) {
            parts.push(true_h(day.begin_h + hours.start)..true_h(day.begin_h + hours.end));
        }
    }
    parts
}

/// The steps in which a building without opening hours is usually used, in hours from now.
fn typical_hours(scope: &Scope<'_, Buildings>, building: Twin<'_, Building>, days: &[Day]) -> Vec<Range<f64>> {
    let has_counter = building.people_occupancy().is_some();
    let is_used = |in_h: f64| {
        let day = days.iter().find(|day| (0.0..24.0).contains(&(in_h - day.begin_h)))?;
        let is_working_time = WORKING_DAYS.contains(&day.weekday) && DEFAULT_HOURS.contains(&(in_h - day.begin_h));
        let learnt = is_typically_used(scope, building, scope.in_hours(in_h).plus_seconds(day.shift_s));
        // While a counter works, a time that it has not seen yet counts as used.
        Some(learnt.unwrap_or(has_counter || is_working_time))
    };
    let past_s = scope.now.since(scope.now.floor(STEP)).as_secs_f64();
    let begin_h = |step: u32| (f64::from(step) * STEP.as_secs_f64() - past_s) / HOUR_S;
    let steps = (0..).map(|step| begin_h(step)..begin_h(step + 1)).take_while(|step| step.start < AHEAD_H);
    steps.filter(|step| is_used(step.start.midpoint(step.end)) == Some(true)).collect()
}

/// Sorts the parts that lie in the next day, and joins those that touch.
fn join(mut parts: Vec<Range<f64>>) -> Vec<Range<f64>> {
    parts.retain(|part| !part.is_empty() && part.end > 0.0 && part.start < AHEAD_H);
    parts.sort_by(|one, other| one.start.total_cmp(&other.start));
    let mut periods: Vec<Range<f64>> = Vec::new();
    for part in parts {
        let end = if part.end < AHEAD_H { part.end } else { f64::INFINITY };
        match periods.last_mut() {
            Some(last) if part.start <= last.end => last.end = last.end.max(end),
            _ => periods.push(part.start.max(0.0)..end),
        }
    }
    periods
}

/// Reports of how many buildings it knows a whole week, among those whose hours it has to learn.
pub(super) fn report_learning(scope: &mut Scope<'_, Buildings>) {
    let mut learners = scope.twins::<Building>();
    learners.retain(|building| building.people_occupancy().is_some() && openings(*building).is_empty());
    let knows_week = |building: Twin<'_, Building>| {
        (0..7 * 24)
            .all(|hours| scope.typical_of_weekday(building, PEOPLE_OCCUPANCY, scope.in_hours(hours.into())).is_some())
    };
    let learnt = learners.iter().filter(|building| knows_week(**building)).count();
    let progress = text::learnt(learnt, learners.len());
    scope.report_learning(if learnt < learners.len() { &progress } else { "" });
}

fn openings(building: Twin<'_, Building>) -> Vec<Opening> {
    building.cells(OPENING_HOURS).as_chunks().0.iter().filter_map(Opening::read).collect()
}

impl Opening {
    fn read([day, opens, closes]: &[serde_json::Value; 3]) -> Option<Self> {
        let (weekday, _) = (0..).zip(DAYS).find(|(_, name)| day == name)?;
        let opens_h = opens.as_f64()?;
        let closes_h = closes.as_f64()?;
        let end_h = if closes_h < opens_h { closes_h + 24.0 } else { closes_h };
        Some(Self { weekday, hours: opens_h..end_h })
    }
}

/// `None`: people were never counted at that time of the week.
fn is_typically_used(scope: &Scope<'_, Buildings>, building: Twin<'_, Building>, time: Time) -> Option<bool> {
    let people = |hours: f64| {
        Some(scope.typical_of_weekday(building, PEOPLE_OCCUPANCY, time.plus_seconds(hours * HOUR_S))?.mean)
    };
    let then = people(0.0)?;
    Some(then >= PEOPLE_MIN && then >= SLOPE_SHARE * [-0.5, 0.5].into_iter().filter_map(people).fold(0.0, f64::max))
}
