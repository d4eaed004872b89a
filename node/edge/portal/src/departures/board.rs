//! The next departures at a stop: the timetable, with live times for the buses that report, and with the operator's
//! cancellations. Pure.
//!
//! Times are seconds since 1970.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::{Attribute, Twin, Value};
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::{DAY_S, HOUR_S};
use kvarter_records::Record;
use kvarter_records::kinds::{self, bus, bus_line, timetable};
use kvarter_records::rows::{self, bus_stop::Arrivals};
use kvarter_routing::{Cancellations, Omission, Pattern, TripRow};

use super::entities::Vehicle;
use crate::Listed;

/// A bus that is silent for longer has no live time.
pub(super) const SILENT_MAX_S: i64 = 180;
/// A bus that is further from a planned time runs the same trip of another day.
pub(super) const DEVIATION_S: i64 = 3 * HOUR_S;
const AHEAD_S: i64 = DAY_S;
/// A departure stays for the time that a bus stands at the stop.
const BOARDING_S: i64 = 45;
/// A cancelled departure stays for this long, for passengers who take their bus to be late.
const CANCELLED_SHOWN_S: i64 = 300;
const ROWS: usize = 10;

pub(super) struct Timetable {
    pub(super) pattern: Pattern,
    pub(super) trips: Vec<TripRow>,
}

pub(super) struct Line {
    district: String,
    /// The stored list.
    cancellations: String,
}

/// A row of a stop's `arrivals`.
pub(super) struct Prediction {
    line: String,
    pub(super) trip: String,
    pub(super) arrival_s: i64,
}

pub(super) struct Bus {
    pub(super) trip: String,
    /// The district of its timetable, if several have its trip.
    pub(super) home: String,
    /// Of the stop at which it is, or to which it drives.
    pub(super) sequence: u32,
    pub(super) seen_s: i64,
    pub(super) delay_s: Option<i64>,
    /// Also when it is stale.
    last_delay_s: i64,
    pub(super) vehicle: Vehicle,
}

pub(super) struct Departure<'a> {
    pub(super) line: &'a str,
    pub(super) destination: &'a str,
    pub(super) planned_s: i64,
    /// `None`: only the timetable is known.
    pub(super) expected_s: Option<i64>,
    /// Why no bus comes for this departure, if none does.
    pub(super) omission: Option<&'a Omission>,
    trip: &'a str,
    pattern: &'a Pattern,
    /// Of the stop in the pattern.
    index: usize,
}

impl Listed for Timetable {
    type Kind = kinds::Timetable;
    const REFRESH: Duration = Duration::from_secs(60);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let (pattern, trips) =
            Pattern::read(district_of_short(&record.name()), |name| Twin::value(record, name)?.text())?;
        (!record.is(timetable::STATUS, timetable::Status::Expired)).then_some(Self { pattern, trips })
    }
}

impl Listed for Line {
    type Kind = kinds::BusLine;
    const REFRESH: Duration = Duration::from_secs(5);

    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let cancellations = record.value(bus_line::CANCELLATIONS)?.text()?.to_owned();
        Some(Self { district: district_of_short(&record.name()).to_owned(), cancellations })
    }
}

pub(super) fn cancellations(lines: &[Line]) -> Cancellations {
    let mut cancellations = Cancellations::default();
    for line in lines {
        cancellations.add(&line.district, &line.cancellations);
    }
    cancellations
}

impl Listed for Bus {
    type Kind = kinds::Bus;
    const REFRESH: Duration = Duration::from_secs(5);

    #[expect(clippy::cast_possible_truncation, reason = "whole seconds")]
    fn read(record: &Record<'_, Self::Kind>) -> Option<Self> {
        let seen_s = record.observed_at(bus::CURRENT_STOP_SEQUENCE)?.as_second();
        let seconds = |delay: &Value| Some(i64::from(delay.number()? as i32));
        let label = record.device.as_ref()?.labels.get("timetable").cloned();
        Some(Self {
            trip: record.text(bus::TRIP_ID).to_owned(),
            home: label.unwrap_or_else(|| district_of_short(&record.name()).to_owned()),
            sequence: record.get(bus::CURRENT_STOP_SEQUENCE)?.try_into().ok()?,
            seen_s,
            vehicle: Vehicle::of(record, seen_s),
            delay_s: record.current(bus::DELAY).and_then(seconds),
            last_delay_s: record.value(bus::DELAY).and_then(seconds).unwrap_or(0),
        })
    }
}

impl Bus {
    fn is_silent(&self, now_s: i64) -> bool {
        now_s - self.seen_s > SILENT_MAX_S
    }
}

impl Prediction {
    pub(super) fn decode(list: &Value, stored: Option<&Attribute>) -> Vec<Self> {
        let of_row = |row: Arrivals| Some(Self { line: row.line, trip: row.trip, arrival_s: row.arrival?.as_second() });
        rows::of_list(list, stored).into_iter().filter_map(of_row).collect()
    }

    /// An import names each departure of a repeated trip `ID HH:MM:SS`.
    fn may_be(&self, departure: &Departure<'_>) -> bool {
        let is_trip =
            departure.trip.strip_prefix(&self.trip).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '));
        is_trip && self.line == departure.line && (self.arrival_s - departure.planned_s).abs() < DEVIATION_S
    }
}

/// Whether passengers can get on at this stop of a pattern.
pub(super) fn departs(pattern: &Pattern, index: usize) -> bool {
    pattern.has_pickup(index) && index + 1 < pattern.stops.len()
}

/// An early bus waits at its first stop, and where the timetable has a pause.
pub(super) fn leaves_s(pattern: &Pattern, index: usize, planned_s: i64, arrival_s: i64) -> i64 {
    let waits = index == 0 || pattern.arrivals_s[index] < pattern.departures_s[index];
    if waits { arrival_s.max(planned_s) } else { arrival_s }
}

/// The soonest first.
pub(super) fn departures<'a>(
    stop: &str,
    timetables: &'a [Timetable],
    cancellations: &'a Cancellations,
    predictions: &[Prediction],
    buses: &[Bus],
    now_s: i64,
) -> Vec<Departure<'a>> {
    let mut departures = planned(stop, timetables, cancellations, now_s);
    for prediction in predictions {
        // No bus has the trip yet if it is the next one of a bus.
        let bus = buses
            .iter()
            .filter(|bus| bus.trip == prediction.trip && now_s - bus.seen_s < DEVIATION_S)
            .max_by_key(|bus| bus.seen_s);
        let candidates = departures.iter_mut().filter(|it| it.expected_s.is_none() && prediction.may_be(it));
        let nearest = candidates.min_by_key(|it| (it.planned_s - prediction.arrival_s).abs());
        if let Some(departure) = nearest
            && bus.is_none_or(|bus| !bus.is_silent(now_s))
        {
            departure.expect(prediction.arrival_s);
        }
    }
    let mut by_trip = BTreeMap::<&str, Vec<&Bus>>::new();
    for bus in buses.iter().filter(|bus| now_s - bus.seen_s < DEVIATION_S) {
        by_trip.entry(&bus.trip).or_default().push(bus);
    }
    let has_one_operator = timetables.windows(2).all(|pair| pair[0].pattern.district == pair[1].pattern.district);
    departures.retain_mut(|departure| {
        let on_trip = by_trip.get(departure.trip).into_iter().flatten().copied();
        let of_operator = on_trip.filter(|bus| has_one_operator || bus.home == departure.pattern.district);
        let bus = of_operator.max_by_key(|bus| bus.seen_s);
        departs(departure.pattern, departure.index) && departure.follow(bus, now_s)
    });
    departures.sort_by_key(Departure::time_s);
    departures.truncate(ROWS);
    departures
}

/// Includes arrivals at the end of a line, so that their predictions are not taken for other departures.
fn planned<'a>(
    stop: &str,
    timetables: &'a [Timetable],
    cancellations: &'a Cancellations,
    now_s: i64,
) -> Vec<Departure<'a>> {
    let mut departures = Vec::new();
    for Timetable { pattern, trips } in timetables {
        for index in (0..pattern.stops.len()).filter(|index| pattern.stops[*index] == stop) {
            let today = pattern.day_of(now_s);
            let days = [today.yesterday(), Ok(today), today.tomorrow()].into_iter().flatten();
            for midnight_s in days.filter(|day| pattern.runs_on(*day)).filter_map(|day| pattern.midnight_s(day)) {
                departures.extend(trips.iter().map(|(trip, start_s, _block)| {
                    Departure {
                        line: &pattern.line,
                        destination: pattern.head_sign(index),
                        planned_s: midnight_s + start_s + pattern.departures_s[index],
                        expected_s: None,
                        omission: cancellations
                            .find(&pattern.district, trip, midnight_s + start_s)
                            .filter(|omission| omission.leaves_out(pattern.sequences[index])),
                        trip,
                        pattern,
                        index,
                    }
                }));
            }
        }
    }
    departures.retain(|departure| (-DEVIATION_S..AHEAD_S).contains(&(departure.planned_s - now_s)));
    departures
}

impl Departure<'_> {
    fn time_s(&self) -> i64 {
        self.expected_s.unwrap_or(self.planned_s)
    }

    fn expect(&mut self, arrival_s: i64) {
        self.expected_s = Some(leaves_s(self.pattern, self.index, self.planned_s, arrival_s));
    }

    /// Whether its time has passed. It is then listed only while its bus is expected.
    pub(super) fn is_overdue(&self, now_s: i64) -> bool {
        self.time_s() < now_s - BOARDING_S
    }

    /// By the last report of a bus that had not left the stop at `index`. Never before the planned time.
    fn last_expected_s(&self, bus: &Bus, index: usize) -> i64 {
        let remaining_s = self.pattern.departures_s[self.index] - self.pattern.departures_s[index];
        (self.planned_s + bus.last_delay_s.max(0)).max(bus.seen_s + remaining_s)
    }

    /// Uses the reports of the bus on this trip. Returns whether the departure is still to come.
    fn follow(&mut self, bus: Option<&Bus>, now_s: i64) -> bool {
        if let Some(omission) = self.omission {
            self.expected_s = None;
            return *omission != Omission::Deleted && self.planned_s >= now_s - CANCELLED_SHOWN_S;
        }
        if let Some(bus) = bus
            && let Some(index) = self.pattern.place(bus.sequence)
            && self.planned_s - now_s < DEVIATION_S
        {
            if bus.is_silent(now_s) {
                return index <= self.index && self.last_expected_s(bus, index) >= now_s - BOARDING_S;
            }
            if let Some(delay_s) = bus.delay_s
                && self.expected_s.is_none()
            {
                self.expect(self.planned_s + delay_s);
            }
            // A live time that has passed while the bus has not is wrong.
            self.expected_s.take_if(|at_s| *at_s < now_s - SILENT_MAX_S);
            return index <= self.index;
        }
        !self.is_overdue(now_s)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 6 January 2026 at 08:00 in Copenhagen.
    const EIGHT_S: i64 = 1_767_682_800;

    /// Trips leave `a/1` at 08:00, 08:30 and 24:30 on that day only, and need five minutes to each further stop.
    fn timetables() -> [Timetable; 1] {
        let record = BTreeMap::from([
            ("line", "2A"),
            ("stops", r#"["a/1","a/2","a/3"]"#),
            ("stopSequences", "[1,2,3]"),
            ("arrivalTimes", "[0,300,600]"),
            ("departureTimes", "[0,300,600]"),
            ("trips", r#"["t1",28800,"","t2 08:30:00",30600,"","night",88200,""]"#),
            ("firstDay", "2026-01-06"),
            ("operatingDays", "10"),
            ("timezone", "Europe/Copenhagen"),
        ]);
        let (pattern, trips) = Pattern::read("a", |name| record.get(name).copied()).unwrap();
        [Timetable { pattern, trips }]
    }

    fn board(stop: &str, predictions: &[Prediction], buses: &[Bus], minute: i64) -> Vec<(i64, Option<i64>)> {
        let timetables = timetables();
        let cancellations = Cancellations::default();
        let minutes = |at_s: i64| (at_s - EIGHT_S) / 60;
        let departures = departures(stop, &timetables, &cancellations, predictions, buses, EIGHT_S + 60 * minute);
        departures.iter().map(|it| (minutes(it.planned_s), it.expected_s.map(minutes))).collect()
    }

    fn predicted(trip: &str, minute: i64) -> Vec<Prediction> {
        Prediction::decode(&format!(r#"["2A","Harbour","{trip}",{}]"#, EIGHT_S + 60 * minute).as_str().into(), None)
    }

    fn bus(sequence: u32, minute: i64, delay_s: Option<i64>) -> [Bus; 1] {
        [Bus {
            trip: "t1".to_owned(),
            home: "depot".to_owned(),
            sequence,
            seen_s: EIGHT_S + 60 * minute,
            delay_s,
            last_delay_s: delay_s.unwrap_or_default(),
            vehicle: Vehicle::default(),
        }]
    }

    #[test]
    fn without_live_buses_the_board_shows_the_timetable_also_after_midnight() {
        assert_eq!(board("a/2", &[], &[], 10), [(35, None), (995, None)]);
        assert_eq!(board("a/2", &[], &[], 980), [(995, None)]);
        assert_eq!(board("a/3", &predicted("t1", 10), &[], 0), [], "the end of the line");
    }

    #[test]
    fn a_late_bus_stays_and_an_early_one_goes() {
        assert_eq!(board("a/2", &predicted("t1", 12), &bus(2, 10, None), 10)[0], (5, Some(12)));
        assert_eq!(board("a/2", &[], &bus(2, 10, Some(480)), 10)[0], (5, Some(13)));
        assert_eq!(board("a/2", &[], &bus(3, 4, None), 4)[0], (35, None));
    }

    #[test]
    fn a_cancelled_departure_is_marked_and_has_no_live_time_and_a_deleted_one_is_left_out() {
        let timetables = timetables();
        let first = |district: &str, start_s: i64, omission: &str| {
            let line =
                Line { district: district.to_owned(), cancellations: format!(r#"["t1",{start_s},"{omission}"]"#) };
            let cancellations = cancellations(&[line]);
            let listed = departures("a/2", &timetables, &cancellations, &predicted("t1", 7), &bus(1, 0, None), EIGHT_S);
            (listed[0].planned_s - EIGHT_S, listed[0].omission.is_some(), listed[0].expected_s.is_some())
        };
        assert_eq!(first("a", EIGHT_S, "cancelled"), (300, true, false));
        assert_eq!(first("a", EIGHT_S, "2"), (300, true, false));
        assert_eq!(first("a", EIGHT_S, "deleted"), (2_100, false, false));
        assert_eq!(first("a", EIGHT_S, "1"), (300, false, true), "it skips another stop");
        assert_eq!(first("a", EIGHT_S - DAY_S, "cancelled"), (300, false, true), "that was yesterday");
        assert_eq!(first("b", EIGHT_S, "cancelled"), (300, false, true), "that is another operator");
    }

    #[test]
    fn a_silent_bus_has_no_live_time() {
        assert_eq!(board("a/2", &predicted("t1", 8), &bus(2, 0, Some(180)), 4)[0], (5, None));
    }

    #[test]
    fn a_late_bus_that_falls_silent_stays_until_it_was_last_expected() {
        let first = |buses: [Bus; 1], minute| board("a/2", &[], &buses, minute)[0];
        assert_eq!([15, 16].map(|minute| first(bus(2, 6, Some(600)), minute)), [(5, None), (35, None)]);
        assert_eq!([15, 16].map(|minute| first(bus(1, 10, None), minute)), [(5, None), (35, None)]);
        assert_eq!(first(bus(3, 6, Some(600)), 10), (35, None), "it had passed the stop");
    }

    #[test]
    fn a_repeated_trip_does_not_leave_its_first_stop_early() {
        assert_eq!(board("a/1", &predicted("t2", 22), &[], 25)[0], (30, Some(30)));
    }
}
