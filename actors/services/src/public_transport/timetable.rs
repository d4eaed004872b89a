//! The timetable that a city keeps in its records: which stops a trip serves, when, and which trip its bus runs next.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::civil::Date;
use kvarter_control::kinds::{self, timetable::Status};
use kvarter_control::{Scope, Time, Twin};
use kvarter_conventions::district_of_short;
use kvarter_routing::{Cancellations, Pattern, repeated_trip};
use xxhash_rust::xxh3::xxh3_64;

use super::{Bus, PublicTransport};

/// The label of a bus that names the district of its timetable, if that is not its own.
pub(super) const DISTRICT_LABEL: &str = "timetable";

/// All trips.
#[derive(Default)]
pub(super) struct Timetable {
    patterns: Vec<Pattern>,
    /// In the order of their patterns.
    trips: Vec<Trip>,
    /// By [`trip_key`], indices into `trips`. An id is unique only within a feed, so operators and seasons may share one.
    by_id: BTreeMap<u64, Vec<usize>>,
    /// Start and index of the trips of each block, in order.
    blocks: BTreeMap<String, Vec<(i64, usize)>>,
    /// Names of the records that cannot be used.
    pub(super) incomplete: Vec<String>,
}

/// Records rarely change, and reading them takes longer than the rest of a decision.
#[derive(Default)]
pub(super) struct TimetableCache {
    /// The name, registration and version of each record of `timetable`.
    sources: Vec<(String, Time, u64)>,
    timetable: Arc<Timetable>,
}

/// Why a bus has no journey.
#[derive(Debug, PartialEq)]
pub(super) enum NoJourney {
    Unknown,
    /// Several districts have the trip, and the bus belongs to none of them.
    Ambiguous,
}

struct Trip {
    id: String,
    pattern: usize,
    /// After midnight.
    start_s: i64,
    block: String,
}

/// A trip on a certain day.
#[derive(Clone, Copy)]
pub(super) struct Journey<'a> {
    /// Index among all trips.
    pub(super) trip: usize,
    /// As the bus reports it.
    pub(super) id: &'a str,
    pub(super) pattern: &'a Pattern,
    /// The operating day, which may end after midnight.
    pub(super) day: Date,
    /// Seconds since 1970.
    pub(super) start_s: i64,
}

impl TimetableCache {
    pub(super) fn read(&mut self, scope: &Scope<'_, PublicTransport>) -> Arc<Timetable> {
        let records = scope.all::<kinds::Timetable>();
        let sources = records.iter().map(|it| (it.full_name().to_owned(), it.registered(), it.version()));
        let sources: Vec<_> = sources.collect();
        if sources != self.sources {
            let mut timetable = Timetable::read(records);
            // Running times are learnt by the names of stops, which therefore must not change with a rename.
            for stop in timetable.patterns.iter_mut().flat_map(|pattern| &mut pattern.stops) {
                *stop = scope.key_of(stop).to_string();
            }
            self.timetable = Arc::new(timetable);
            self.sources = sources;
        }
        Arc::clone(&self.timetable)
    }
}

impl Timetable {
    fn read(records: Vec<Twin<'_, kinds::Timetable>>) -> Self {
        let mut timetable = Self::default();
        for record in records {
            // An import registers records before it fills them.
            if record.status() == Some(Status::Expired) || record.trips().is_none() {
                continue;
            }
            let district = district_of_short(record.full_name());
            let Some((pattern, trips)) = Pattern::read(district, |name| record.record_text(name)) else {
                timetable.incomplete.push(record.full_name().to_owned());
                continue;
            };
            for (id, start_s, block) in trips {
                let index = timetable.trips.len();
                let trip = Trip { id, pattern: timetable.patterns.len(), start_s, block };
                if !trip.block.is_empty() {
                    timetable.blocks.entry(trip.block.clone()).or_default().push((start_s, index));
                }
                for id in trip.ids() {
                    timetable.by_id.entry(trip_key(id)).or_default().push(index);
                }
                timetable.trips.push(trip);
            }
            timetable.patterns.push(pattern);
        }
        timetable.blocks.values_mut().for_each(|trips| trips.sort_unstable());
        timetable
    }

    /// What a bus runs: among the departures with the id that it reports, the one whose times fit best.
    pub(super) fn journey(&self, twin: Twin<'_, kinds::Bus>, bus: &Bus) -> Result<Journey<'_>, NoJourney> {
        let label = twin.label(DISTRICT_LABEL);
        let home = label.unwrap_or_else(|| district_of_short(twin.full_name()));
        let is_home = |trip: &usize| self.patterns[self.trips[*trip].pattern].district == home;
        let mut trips = self.by_id.get(&bus.trip).cloned().unwrap_or_default();
        if label.is_some() || trips.iter().any(is_home) {
            trips.retain(is_home);
        }
        let journeys: Vec<_> = trips.into_iter().flat_map(|trip| self.around(trip, bus.seen_s.into())).collect();
        if journeys.windows(2).any(|pair| pair[0].pattern.district != pair[1].pattern.district) {
            return Err(NoJourney::Ambiguous);
        }
        let misfit = |journey: &Journey<'_>| (journey.start_s != i64::from(bus.start_s), journey.distance_s(bus));
        let journey = journeys.into_iter().min_by_key(misfit).ok_or(NoJourney::Unknown)?;
        let id = self.trips[journey.trip].ids().find(|id| trip_key(id) == bus.trip).unwrap_or(journey.id);
        Ok(Journey { id, ..journey })
    }

    /// The name of its trip in the timetable. A bus may report a repeated trip by a shorter id.
    fn name_of(&self, journey: &Journey<'_>) -> &str {
        &self.trips[journey.trip].id
    }

    /// What the bus does after `journey`.
    pub(super) fn next(&self, journey: &Journey<'_>) -> Option<Journey<'_>> {
        let trip = &self.trips[journey.trip];
        let mut later = self.blocks.get(&trip.block)?.iter().filter(|(start_s, _)| *start_s > trip.start_s);
        later.find_map(|(_, trip)| self.on(*trip, journey.day))
    }

    /// The other departures that passengers at a stop of `journey` could take instead, with the stop's index
    /// in each: those of the same line and destination, on its day and the days before and after.
    pub(super) fn alternatives<'a>(&'a self, journey: &Journey<'_>, place: usize) -> Vec<(Journey<'a>, usize)> {
        let own = journey.pattern;
        let days = [journey.day.yesterday(), Ok(journey.day), journey.day.tomorrow()];
        let days: Vec<Date> = days.into_iter().flatten().collect();
        let mut alternatives = Vec::new();
        for (index, pattern) in self.patterns.iter().enumerate().filter(|(_, pattern)| pattern.line == own.line) {
            let is_same_way = |other: &usize| {
                pattern.stops[*other] == own.stops[place]
                    && pattern.head_sign(*other) == own.head_sign(place)
                    && pattern.has_pickup(*other)
            };
            let Some(other) = (0..pattern.stops.len().saturating_sub(1)).find(is_same_way) else { continue };
            let first = self.trips.partition_point(|trip| trip.pattern < index);
            for day in days.iter().copied().filter(|day| pattern.runs_on(*day)) {
                let Some(midnight_s) = pattern.midnight_s(day) else { continue };
                for (trip, known) in (first..).zip(&self.trips[first..]).take_while(|(_, it)| it.pattern == index) {
                    let start_s = midnight_s + known.start_s;
                    alternatives.push((Journey { trip, id: &known.id, pattern, day, start_s }, other));
                }
            }
        }
        alternatives.retain(|(other, _)| other.trip != journey.trip || other.day != journey.day);
        alternatives
    }

    /// Whether the operator has cancelled the visit of a journey at a stop.
    pub(super) fn is_cancelled(&self, journey: &Journey<'_>, place: usize, cancellations: &Cancellations) -> bool {
        let omission = cancellations.find(&journey.pattern.district, self.name_of(journey), journey.start_s);
        omission.is_some_and(|omission| omission.leaves_out(journey.pattern.sequences[place]))
    }

    /// The runs of a trip within about a day of `at_s`.
    fn around(&self, trip: usize, at_s: i64) -> impl Iterator<Item = Journey<'_>> {
        let known = &self.trips[trip];
        let pattern = &self.patterns[known.pattern];
        let runs = pattern.runs_around(known.start_s, at_s);
        runs.map(move |(day, start_s)| Journey { trip, id: &known.id, pattern, day, start_s })
    }

    /// `None` if the trip does not run on that day.
    fn on(&self, trip: usize, day: Date) -> Option<Journey<'_>> {
        let known = &self.trips[trip];
        let pattern = Some(&self.patterns[known.pattern]).filter(|pattern| pattern.runs_on(day))?;
        let start_s = pattern.midnight_s(day)? + known.start_s;
        Some(Journey { trip, id: &known.id, pattern, day, start_s })
    }

    /// The [`stretch_key`] of every stretch that a trip has.
    pub(super) fn stretch_keys(&self) -> impl Iterator<Item = u32> {
        self.patterns.iter().flat_map(|pattern| (1..pattern.stops.len()).map(|place| stretch_key(pattern, place)))
    }
}

impl Trip {
    /// The ids by which a bus may report it. An import names each departure of a repeated trip `ID HH:MM:SS`.
    fn ids(&self) -> impl Iterator<Item = &str> {
        let repeated = repeated_trip(&self.id, self.start_s).map(|(id, _)| id);
        std::iter::once(self.id.as_str()).chain(repeated)
    }
}

impl Journey<'_> {
    /// When it should arrive at a stop, seconds since 1970.
    pub(super) fn arrival_s(&self, place: usize) -> i64 {
        self.start_s + self.pattern.arrivals_s[place]
    }

    pub(super) fn departure_s(&self, place: usize) -> i64 {
        self.start_s + self.pattern.departures_s[place]
    }

    /// How far a bus is from these times, early or late.
    fn distance_s(&self, bus: &Bus) -> i64 {
        let (planned_s, seen_s) = match self.pattern.place(bus.stop) {
            // It may wait at the first stop for long.
            None | Some(0) => (self.start_s, bus.seen_s),
            Some(place) if bus.is_standing => (self.arrival_s(place), bus.since_s),
            Some(place) => (self.departure_s(place - 1), bus.since_s),
        };
        (planned_s - i64::from(seen_s)).abs()
    }
}

/// Stands for a trip's id in the stored state.
pub(super) fn trip_key(id: &str) -> u64 {
    xxh3_64(id.as_bytes())
}

/// Identifies the way to a stop from the one before. What was learnt is stored under it.
pub(super) fn stretch_key(pattern: &Pattern, place: usize) -> u32 {
    crc32fast::hash(format!("{} {}", pattern.stops[place - 1], pattern.stops[place]).as_bytes())
}
