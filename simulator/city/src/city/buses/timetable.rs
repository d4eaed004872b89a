//! The timetable: trips there and back on each line, from morning to night, with more time where traffic is slower.
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_conventions::time::{DAY_S, MINUTE_S};
use serde_json::json;

use super::typical_leg_s;
use crate::causes::calendar::{DayType, LocalTime};
use crate::causes::traffic::speed_share;
use crate::city::plan::{Ordinal, Plan};
use crate::record::Record;
use crate::signal::SimulatedKind;

/// Parts of a day with their own running times: the hour at which each begins, and one that is typical of it.
const PERIODS: [(f64, f64); 5] = [(0.0, 6.0), (7.0, 8.0), (9.0, 11.0), (15.0, 16.0), (17.5, 20.0)];
/// Buses leave for the first time from this hour on, and for the last time before the other.
const FIRST_H: f64 = 5.0;
const LAST_H: f64 = 24.25;
/// The least break at the end of a line, and as a share of the trip.
const BREAK_MIN_S: i64 = 5 * MINUTE_S;
const BREAK_SHARE: f64 = 0.15;
/// Days for which the timetable is published.
const DAYS: i64 = 400;
/// Trips in one document.
const TRIPS_MAX: usize = 50;

/// The trips of the same line and direction that have the same running times.
#[derive(Clone, Debug)]
pub(super) struct Pattern {
    /// From 1.
    pub(super) line: u32,
    pub(super) is_back: bool,
    is_on_free_days: bool,
    pub(super) stops: Vec<Ordinal>,
    /// Metres from the stop before; 0 for the first.
    pub(super) legs_m: Vec<f64>,
    /// Metres from the beginning of the line.
    pub(super) places_m: Vec<f64>,
    /// Whole minutes after the departure, in seconds.
    pub(super) times_s: Vec<i64>,
}

#[derive(Clone, Debug)]
pub(super) struct Trip {
    pub(super) pattern: usize,
    /// After midnight.
    pub(super) start_s: i64,
    pub(super) id: String,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Timetable {
    pub(super) patterns: Vec<Pattern>,
    /// By bus, its trips on workdays and on free days.
    blocks: Vec<[Vec<Trip>; 2]>,
}

impl Timetable {
    pub(super) fn new(plan: &Plan) -> Self {
        let mut timetable = Self::default();
        let lines = u32::try_from(plan.bus_lines().len()).unwrap_or(u32::MAX);
        for line in 1..=lines {
            for (is_on_free_days, is_back, period) in each_pattern() {
                timetable.patterns.push(Pattern::new(plan, line, (is_on_free_days, is_back, period)));
            }
        }
        let buses = plan.count(SimulatedKind::Bus);
        for bus in (0..buses).filter(|_| lines > 0) {
            let line = plan.bus_line_number(bus);
            // Buses of a line leave at equal distances.
            let (own, all) = ((bus / lines), (buses - line) / lines + 1);
            let block = |is_free| timetable.block(plan, (bus, line), (own, all), is_free);
            let block = [false, true].map(block);
            timetable.blocks.push(block);
        }
        timetable
    }

    /// The trips of a bus on a day.
    fn block(&self, plan: &Plan, (bus, line): (Ordinal, u32), (own, all): (u32, u32), is_free: bool) -> Vec<Trip> {
        let round_s = 2 * self.trip_s(line, (is_free, false, 2));
        let mut start_s = whole_minutes(FIRST_H * HOUR_S + round_s as f64 * f64::from(own) / f64::from(all));
        let mut trips = Vec::new();
        // A night bus is back in time for its first trip of the next day.
        let night_end_s = start_s + DAY_S - round_s;
        let end_s = if plan.is_live { night_end_s } else { whole_minutes(LAST_H * HOUR_S) };
        let town = plan.name();
        while start_s < end_s || plan.is_live && trips.len() % 2 == 1 {
            let is_back = trips.len() % 2 == 1;
            let hour = start_s as f64 / HOUR_S;
            let period = PERIODS.iter().rposition(|(begin, _)| *begin <= hour).unwrap_or_default();
            let id = format!("{town}-{line}-{bus}-{}{}", trips.len() + 1, if is_free { "f" } else { "" });
            trips.push(Trip { pattern: place_of(line, (is_free, is_back, period)), start_s, id });
            start_s += self.trip_s(line, (is_free, is_back, period));
        }
        trips
    }

    /// Time of a trip with the break after it.
    fn trip_s(&self, line: u32, which: (bool, bool, usize)) -> i64 {
        let driving_s = self.patterns[place_of(line, which)].times_s.last().copied().unwrap_or_default();
        driving_s + BREAK_MIN_S.max(whole_minutes(driving_s as f64 * BREAK_SHARE))
    }

    pub(super) fn trips(&self, bus: Ordinal, is_free: bool) -> &[Trip] {
        self.blocks.get(bus as usize).map_or(&[], |blocks| &blocks[usize::from(is_free)])
    }

    /// The records that publish the timetable from `first_day` (local days since 1970) on.
    pub(crate) fn records(&self, plan: &Plan, first_day: i64) -> Vec<Record> {
        let days = |is_free: bool| {
            let runs = |day| super::is_free_day(day) == is_free;
            (first_day..first_day + DAYS).map(|day| if runs(day) { '1' } else { '0' }).collect::<String>()
        };
        let date = jiff::civil::date(1970, 1, 1) + jiff::Span::new().days(first_day);
        let mut records = Vec::new();
        for (place, pattern) in self.patterns.iter().enumerate() {
            let blocks = self.blocks.iter().enumerate();
            let trips = blocks.flat_map(|(bus, blocks)| blocks.iter().flatten().map(move |trip| (bus, trip)));
            let trips: Vec<_> = trips
                .filter(|(_, trip)| trip.pattern == place)
                .map(|(bus, trip)| [json!(trip.id), json!(trip.start_s), json!(format!("{}-{bus}", plan.name()))])
                .collect();
            let end = pattern.stops.last().map(|stop| plan.segment(SimulatedKind::BusStop, *stop));
            let destination = end.map_or("", |segment| plan.streets().name_of(segment));
            let stops: Vec<String> =
                pattern.stops.iter().map(|stop| plan.name_of(SimulatedKind::BusStop, *stop)).collect();
            for (part, trips) in trips.chunks(TRIPS_MAX).enumerate() {
                let mut name = format!("line-{}-{}-{}", pattern.line, place % PATTERNS, part + 1);
                if let Some((district, _)) = stops[0].split_once('/') {
                    name = format!("districts/{district}/devices/{name}");
                }
                let sequences: Vec<usize> = (1..=stops.len()).collect();
                let times = json!(pattern.times_s).to_string();
                records.push(Record {
                    name,
                    kind: "timetable",
                    title: None,
                    place: None,
                    content: [
                        ("status", "valid".to_owned()),
                        ("line", pattern.line.to_string()),
                        ("headSign", destination.to_owned()),
                        ("stops", json!(stops).to_string()),
                        ("stopSequences", json!(sequences).to_string()),
                        ("arrivalTimes", times.clone()),
                        ("departureTimes", times),
                        ("trips", json!(trips.concat()).to_string()),
                        ("firstDay", date.to_string()),
                        ("operatingDays", days(pattern.is_on_free_days)),
                        ("timezone", "Europe/Copenhagen".to_owned()),
                    ]
                    .map(|(attribute, value)| (attribute, value.into()))
                    .into(),
                });
            }
        }
        records
    }
}

/// Patterns of each line.
const PATTERNS: usize = 4 * PERIODS.len();

/// Whether it is for free days, leads back, and in which period, in order.
fn each_pattern() -> impl Iterator<Item = (bool, bool, usize)> {
    (0..PATTERNS).map(|place| (place >= PATTERNS / 2, place % 2 == 1, place % (PATTERNS / 2) / 2))
}

fn place_of(line: u32, (is_free, is_back, period): (bool, bool, usize)) -> usize {
    (line as usize - 1) * PATTERNS + usize::from(is_free) * PATTERNS / 2 + period * 2 + usize::from(is_back)
}

impl Pattern {
    fn new(plan: &Plan, line: u32, (is_on_free_days, is_back, period): (bool, bool, usize)) -> Self {
        let way = &plan.bus_lines()[line as usize - 1];
        let mut places: Vec<(f64, Ordinal)> =
            way.stops.iter().map(|(driven_m, crossing)| (*driven_m, plan.bus_stop(*crossing))).collect();
        if is_back {
            places.reverse();
        }
        let (places_m, stops): (Vec<f64>, _) = places.into_iter().unzip();
        let legs_m: Vec<f64> =
            std::iter::once(0.0).chain(places_m.windows(2).map(|pair| (pair[1] - pair[0]).abs())).collect();
        let day_type = if is_on_free_days { DayType::Saturday } else { DayType::MondayToThursday };
        let share = speed_share(&LocalTime { day_type, hour: PERIODS[period].1, day_of_year: 1, day: 0 });
        let mut since_s = 0.0;
        let times_s = legs_m.iter().map(|leg_m| {
            since_s += if *leg_m > 0.0 { typical_leg_s(*leg_m, share) } else { 0.0 };
            whole_minutes(since_s)
        });
        let times_s = times_s.collect();
        Self { line, is_back, is_on_free_days, stops, legs_m, places_m, times_s }
    }
}

/// The nearest whole minute, in seconds.
fn whole_minutes(seconds: f64) -> i64 {
    #[expect(clippy::cast_possible_truncation, reason = "minutes of a day")]
    let minutes = (seconds / MINUTE_S as f64).round() as i64;
    minutes * MINUTE_S
}
