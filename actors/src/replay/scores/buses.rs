//! The cases of buses: what a stop showed 2, 5 and 15 minutes before a bus arrived there. Pure.
//!
//! A true arrival is midway between the reports before and after the stop. The plain rule is the timetable plus the
//! delay at the last stop, and the naive forecast is the timetable. Only a bus under way counts, which is one that was
//! seen to arrive at a stop after the first of its trip.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use kvarter_control::kinds::bus::{CURRENT_STATUS, CURRENT_STOP_SEQUENCE, CurrentStatus, TRIP_ID};
use kvarter_control::kinds::{Timetable, bus_stop};
use kvarter_control::{Kind as _, Time};
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::SECOND_US;
use kvarter_routing::{Pattern, repeated_trip};
use serde_json::Value as Json;

use super::{Case, ForecastSubject, ScoredForecast, Scores};
use crate::replay::shard::Shard;
use crate::twins::setting;
use crate::{DeviceNumber, Reading, ValueRef, message};

const MINUTES_AHEAD: [u32; 3] = [2, 5, 15];

/// A prediction counts for a horizon if it is the nearest to that time, and at most this far from it. With a step of
/// up to two minutes, there is always one.
const HORIZON_TOLERANCE_S: f64 = 60.0;

/// Arrivals between two reports that are further apart are too uncertain to score.
const GAP_MAX: Duration = Duration::from_mins(2);

/// Predictions are kept for the longest horizon, its tolerance and a gap.
const KEPT: Duration = Duration::from_mins(18);
/// With a shorter step, the predictions in between are not kept.
const PREDICTION_INTERVAL: Duration = Duration::from_secs(10);

/// The predictions of this time after the first report are scored apart, since the service has learnt little by then.
const COLD_START: Duration = Duration::from_hours(2);

/// The attribute `arrivals` of each stop, by the stop's name. It has four items for each bus.
type Boards<'a> = BTreeMap<&'a str, Vec<Json>>;

#[derive(Default)]
pub(super) struct Buses {
    /// It is read when the first bus reports.
    timetable: Option<TripIndex>,
    buses: BTreeMap<DeviceNumber, FollowedBus>,
}

struct TripIndex {
    patterns: Vec<Pattern>,
    /// By the id that a bus reports: the index of each pattern with that trip, and its start after midnight.
    trips: BTreeMap<String, Vec<(usize, i64)>>,
    cold_start_end: Time,
}

/// What a bus has reported last. The attributes of a report come one by one.
#[derive(Default)]
struct FollowedBus {
    observed: Time,
    trip: String,
    sequence: Option<f64>,
    is_standing: bool,
    /// Whether `progress` lacks this report.
    is_new: bool,
    progress: Option<TripProgress>,
}

struct TripProgress {
    trip: String,
    pattern: usize,
    /// The planned start, in seconds since 1970.
    start_s: i64,
    /// The number of stops that the bus has reached, and so the index of the next one.
    reached: usize,
    observed: Time,
    /// The delay at the last stop, if the arrival there is known.
    delay_s: Option<f64>,
    predictions: VecDeque<Prediction>,
}

struct Prediction {
    issued: Time,
    delay_s: f64,
    /// The arrival that each stop ahead showed, in seconds since 1970, by the index of the stop.
    shown_s: BTreeMap<usize, f64>,
}

impl Buses {
    pub(super) fn on_reading(&mut self, reading: &Reading<'_>, shard: &Shard, scores: &mut Scores) {
        if ![TRIP_ID.key.number, CURRENT_STOP_SEQUENCE.key.number, CURRENT_STATUS.key.number]
            .contains(&reading.attribute)
        {
            return;
        }
        let observed = Time(reading.observed_us);
        let timetable = self.timetable.get_or_insert_with(|| TripIndex::read(shard, observed));
        let bus = self.buses.entry(reading.device).or_default();
        if observed > bus.observed {
            bus.finish_report(reading.device, timetable, scores);
        }
        bus.observed = observed;
        bus.is_new = true;
        match reading.value {
            Some(ValueRef::Text(trip)) if reading.attribute == TRIP_ID.key.number => trip.clone_into(&mut bus.trip),
            Some(ValueRef::Text(status)) => bus.is_standing = status == CurrentStatus::StoppedAt.name(),
            value => bus.sequence = value.and_then(ValueRef::number),
        }
    }

    /// Takes the last report of each bus as complete.
    pub(super) fn finish_reports(&mut self, scores: &mut Scores) {
        let Some(timetable) = &self.timetable else { return };
        for (device, bus) in &mut self.buses {
            bus.finish_report(*device, timetable, scores);
        }
    }

    /// Notes what the stops show. A replay never stores their desired values, so `desired` always has all of them.
    pub(super) fn note_predictions(&mut self, now: Time, desired: &[message::PatchDesired]) {
        let Some(timetable) = &self.timetable else { return };
        let boards: Boards<'_> =
            desired.iter().filter_map(|patch| Some((patch.name.as_str(), board(patch)?))).collect();
        for progress in self.buses.values_mut().filter_map(|bus| bus.progress.as_mut()) {
            progress.note_prediction(now, &timetable.patterns[progress.pattern], &boards);
        }
    }
}

impl TripIndex {
    fn read(shard: &Shard, first_report: Time) -> Self {
        let cold_start_end = first_report.plus_seconds(COLD_START.as_secs_f64());
        let mut index = Self { patterns: Vec::new(), trips: BTreeMap::new(), cold_start_end };
        let Some(kind) = shard.catalog.kind(Timetable::NAME) else { return index };
        for record in shard.state.of_kind(Timetable::NAME, DeviceNumber(0)) {
            if setting::is_closed(kind, record) {
                continue;
            }
            let district = district_of_short(record.name());
            let content = Pattern::read(district, |name| record.value(kind.attribute_named(name)?)?.text());
            let Some((pattern, trips)) = content else { continue };
            for (id, start_s, _) in trips {
                let short_id = repeated_trip(&id, start_s).map(|(short_id, _)| short_id.to_owned());
                for id in short_id.into_iter().chain([id]) {
                    index.trips.entry(id).or_default().push((index.patterns.len(), start_s));
                }
            }
            index.patterns.push(pattern);
        }
        index
    }

    /// Among the departures with the bus's trip, the one that should be at its stop nearest to the time of its report.
    fn start(&self, bus: &FollowedBus) -> Option<TripProgress> {
        let now_s = bus.observed.0 / SECOND_US;
        let mut departures = Vec::new();
        for (index, after_midnight_s) in self.trips.get(&bus.trip)? {
            let pattern = &self.patterns[*index];
            let Some(stop) = bus.stop(pattern) else { continue };
            for (_, start_s) in pattern.runs_around(*after_midnight_s, now_s) {
                let distance_s = (start_s + pattern.arrivals_s[stop] - now_s).abs();
                departures.push((distance_s, *index, start_s));
            }
        }
        let (_, pattern, start_s) = departures.into_iter().min()?;
        Some(TripProgress {
            trip: bus.trip.clone(),
            pattern,
            start_s,
            reached: bus.reached(&self.patterns[pattern])?,
            observed: bus.observed,
            delay_s: None,
            predictions: VecDeque::new(),
        })
    }
}

impl FollowedBus {
    fn finish_report(&mut self, device: DeviceNumber, timetable: &TripIndex, scores: &mut Scores) {
        if !self.is_new {
            return;
        }
        self.is_new = false;
        // A bus that is seen to stand at a stop, and then to approach it, has not begun another trip.
        if let Some(mut progress) = self.progress.take()
            && progress.trip == self.trip
            && let Some(reached) = self.reached(&timetable.patterns[progress.pattern])
            && reached + 1 >= progress.reached
            && self.observed.since(progress.observed) <= KEPT
        {
            progress.advance(device, reached, self.observed, timetable, scores);
            self.progress = Some(progress);
        } else {
            self.progress = timetable.start(self);
        }
    }

    /// The index of the stop at which it stands, or to which it drives.
    fn stop(&self, pattern: &Pattern) -> Option<usize> {
        pattern.sequences.iter().position(|sequence| Some(f64::from(*sequence)) == self.sequence)
    }

    fn reached(&self, pattern: &Pattern) -> Option<usize> {
        Some(self.stop(pattern)? + usize::from(self.is_standing))
    }
}

impl TripProgress {
    /// Scores the arrivals at the stops that the bus has reached since its last report.
    fn advance(&mut self, device: DeviceNumber, reached: usize, now: Time, timetable: &TripIndex, scores: &mut Scores) {
        let pattern = &timetable.patterns[self.pattern];
        let is_known = now.since(self.observed) <= GAP_MAX;
        let arrival_s = self.observed.seconds().midpoint(now.seconds());
        // A bus waits at its first stop, so its arrival there says nothing about its delay.
        for stop in self.reached.max(1)..reached {
            self.delay_s = is_known.then_some(arrival_s - self.planned_s(pattern, stop));
            if is_known && (pattern.has_pickup(stop) || pattern.has_drop_off(stop)) {
                self.score(device, stop, arrival_s, timetable, scores);
            }
        }
        self.reached = self.reached.max(reached);
        self.observed = now;
    }

    fn score(&self, device: DeviceNumber, stop: usize, arrival_s: f64, timetable: &TripIndex, scores: &mut Scores) {
        let planned_s = self.planned_s(&timetable.patterns[self.pattern], stop);
        for minutes_ahead in MINUTES_AHEAD {
            let Some(prediction) = self.prediction_near(arrival_s - f64::from(minutes_ahead) * 60.0) else { continue };
            let is_first = prediction.issued < timetable.cold_start_end;
            let subject = if is_first { ForecastSubject::FirstArrivals } else { ForecastSubject::LaterArrivals };
            let case = Case {
                forecast: ScoredForecast { subject, minutes_ahead },
                device,
                issued: prediction.issued,
                published: prediction.shown_s.get(&stop).copied(),
                plain: planned_s + prediction.delay_s,
                naive: planned_s,
            };
            scores.record(case, arrival_s);
        }
    }

    fn prediction_near(&self, time_s: f64) -> Option<&Prediction> {
        let distance_s = |prediction: &Prediction| (prediction.issued.seconds() - time_s).abs();
        let nearest = self.predictions.iter().min_by(|one, other| distance_s(one).total_cmp(&distance_s(other)))?;
        (distance_s(nearest) <= HORIZON_TOLERANCE_S).then_some(nearest)
    }

    fn note_prediction(&mut self, now: Time, pattern: &Pattern, boards: &Boards<'_>) {
        self.predictions.retain(|prediction| now.since(prediction.issued) <= KEPT);
        let Some(delay_s) = self.delay_s else { return };
        let is_due = self.predictions.back().is_none_or(|last| now.since(last.issued) >= PREDICTION_INTERVAL);
        if !is_due || now.since(self.observed) > GAP_MAX {
            return;
        }
        let shown = |stop: usize| {
            let (rows, _) = boards.get(pattern.stops[stop].as_str())?.as_chunks::<4>();
            let rows = rows.iter().filter(|[_, _, trip, _]| trip.as_str() == Some(self.trip.as_str()));
            let times_s = rows.filter_map(|[.., time]| time.as_f64());
            // A stop shows a trip twice if the trip is a loop, or is repeated.
            let expected_s = self.planned_s(pattern, stop) + delay_s;
            let time_s =
                times_s.min_by(|one, other| (one - expected_s).abs().total_cmp(&(other - expected_s).abs()))?;
            Some((stop, time_s))
        };
        let shown_s = (self.reached..pattern.stops.len()).filter_map(shown).collect();
        self.predictions.push_back(Prediction { issued: now, delay_s, shown_s });
    }

    fn planned_s(&self, pattern: &Pattern, stop: usize) -> f64 {
        (self.start_s + pattern.arrivals_s[stop]) as f64
    }
}

/// `None` if the patch sets no arrivals.
fn board(patch: &message::PatchDesired) -> Option<Vec<Json>> {
    let named = patch.set.iter().find(|named| named.name == bus_stop::ARRIVALS.key.name)?;
    let ValueRef::Text(text) = ValueRef::from_message(named.value.as_ref()?)? else { return None };
    serde_json::from_str(text).ok()
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;

    use super::*;

    /// One trip from 08:00 UTC on 2 March 2026, with ten minutes between its four stops.
    fn timetable(start: Time) -> TripIndex {
        let record = BTreeMap::from([
            ("line", "1"),
            ("stops", r#"["a/0","a/1","a/2","a/3"]"#),
            ("stopSequences", "[10,20,30,40]"),
            ("arrivalTimes", "[0,600,1200,1800]"),
            ("departureTimes", "[0,600,1200,1800]"),
            ("firstDay", "2026-03-02"),
            ("operatingDays", "1"),
            ("timezone", "UTC"),
            ("trips", r#"["t",28800,""]"#),
        ]);
        let (pattern, _) = Pattern::read("a", |name| record.get(name).copied()).unwrap();
        let trips = BTreeMap::from([("t".to_owned(), vec![(0, 28_800)])]);
        TripIndex { patterns: vec![pattern], trips, cold_start_end: start.plus_seconds(COLD_START.as_secs_f64()) }
    }

    /// The bus reports each minute outside of `silent`, and passes the second and third stop 90 and 270 s late. The
    /// third stop shows it 250 s late.
    fn scores(silent: std::ops::Range<u32>) -> Vec<(u32, [f64; 3])> {
        let start = Time("2026-03-02T08:00Z".parse::<jiff::Timestamp>().unwrap().as_microsecond());
        let timetable = timetable(start);
        let board = vec![Json::from("1"), "Park".into(), "t".into(), (start.seconds() + 1_450.0).into()];
        let boards = Boards::from([("a/2", board)]);
        let mut scores = Scores { time_zone: TimeZone::UTC, parts: BTreeMap::new() };
        let mut bus = FollowedBus { trip: "t".to_owned(), ..FollowedBus::default() };
        for minute in (1..=26).filter(|minute| !silent.contains(minute)) {
            bus.observed = start.plus_seconds(f64::from(minute) * 60.0);
            bus.sequence = Some(match minute {
                ..12 => 20.0,
                12..25 => 30.0,
                _ => 40.0,
            });
            bus.is_new = true;
            bus.finish_report(DeviceNumber(0), &timetable, &mut scores);
            bus.progress.as_mut().unwrap().note_prediction(bus.observed, &timetable.patterns[0], &boards);
        }
        let mut biases = Vec::new();
        for (part, score) in scores.parts {
            assert_eq!((part.forecast.subject, score.cases), (ForecastSubject::FirstArrivals, 1));
            biases.push((part.forecast.minutes_ahead, score.means().unwrap().map(|error| error.bias.round())));
        }
        biases
    }

    #[test]
    fn an_arrival_is_scored_at_each_horizon_at_which_the_bus_was_under_way() {
        assert_eq!(scores(0..1), [(2, [-20.0, -180.0, -270.0]), (5, [-20.0, -180.0, -270.0])]);
    }

    #[test]
    fn an_arrival_during_a_gap_in_the_reports_is_not_scored() {
        assert!(scores(23..26).is_empty());
    }
}
