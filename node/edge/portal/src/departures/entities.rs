//! Buses, cancellations and released warnings as entities of GTFS-Realtime, with the ids of the operator's GTFS feed. Pure.
//!
//! Times are seconds since 1970.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use kvarter_api::Warning;
use kvarter_api::v1::{Quality, Twin, value};
use kvarter_conventions::{ID_LABEL, last_part};
use kvarter_kit::gtfs_realtime::{
    Alert, CANCELED, DELETED, EntitySelector, FeedEntity, KMH_PER_MPS, Position, SCHEDULED, SKIPPED, STOP_STATUSES,
    STOPPED_AT, StopTimeEvent, StopTimeUpdate, TimeRange, TranslatedString, Translation, TripDescriptor, TripUpdate,
    VEHICLE_LABEL, VehicleDescriptor, VehiclePosition,
};
use kvarter_records::Record;
use kvarter_records::kinds::{self, bus};
use kvarter_routing::{Cancellations, Omission, Pattern, repeated_trip};

use super::Stop;
use super::board::{Bus, DEVIATION_S, SILENT_MAX_S, Timetable, leaves_s};

/// An import cuts ids to the last whole character within 64 bytes, so a longer one than this may be incomplete.
const WHOLE_ID_BYTES: usize = 60;

/// What only the feeds need of a bus.
#[derive(Default)]
pub(super) struct Vehicle {
    id: String,
    position: Option<Position>,
    status: Option<i32>,
}

/// The timetable of one district.
pub(super) struct Network<'a> {
    district: &'a str,
    /// Of all districts.
    timetables: &'a [Timetable],
    cancellations: &'a Cancellations,
    /// Those that the district's trips serve, by name.
    stops: BTreeMap<&'a str, &'a Stop>,
    now_s: i64,
}

/// A trip on a certain day.
#[derive(Clone, Copy)]
struct Run<'a> {
    pattern: &'a Pattern,
    trip_id: &'a str,
    /// Only of a repeated trip.
    start_time: Option<&'a str>,
    day: Date,
    start_s: i64,
    omission: Option<&'a Omission>,
}

/// A bus on its run.
struct Journey<'a> {
    bus: &'a Bus,
    run: Run<'a>,
    /// Of the stop at which it is, or to which it drives.
    index: usize,
}

pub(super) fn stop_id(twin: &Twin) -> Option<String> {
    let device = twin.device.as_ref()?;
    let id = device.labels.get(ID_LABEL).map_or_else(|| last_part(&device.name), String::as_str);
    (id.len() <= WHOLE_ID_BYTES).then(|| id.to_owned())
}

impl Vehicle {
    /// With the values that are as recent as the bus's stop at `seen_s`, since an entity has one timestamp.
    #[expect(clippy::cast_possible_truncation, reason = "the format has 32 bits")]
    pub(super) fn of(twin: &Record<'_, kinds::Bus>, seen_s: i64) -> Self {
        const SAME_REPORT_S: i64 = 30;
        let recent = |name: &str| {
            let reported = twin.reported.iter().find(|it| it.attribute == name)?;
            let is_usable = matches!(reported.quality(), Quality::Good | Quality::Stale);
            (is_usable && seen_s - reported.observe_time?.seconds <= SAME_REPORT_S).then_some(reported.value.as_ref()?)
        };
        let number = |name, most: f64| recent(name)?.number().filter(|number| (0.0..=most).contains(number));
        let position = match recent(bus::LOCATION.key.name).and_then(|location| location.kind.as_ref()) {
            Some(value::Kind::Point(point)) => Some(Position {
                latitude: point.latitude as f32,
                longitude: point.longitude as f32,
                bearing: number(bus::HEADING.key.name, 360.0).map(|degrees| degrees as f32),
                speed: number(bus::SPEED.key.name, 150.0).map(|speed| (speed / KMH_PER_MPS) as f32),
                odometer: None,
            }),
            _ => None,
        };
        let label = twin.device.as_ref().and_then(|device| device.labels.get(VEHICLE_LABEL));
        let status = STOP_STATUSES.into_iter().find(|(_, name)| *name == twin.variant(bus::CURRENT_STATUS));
        Self { id: label.cloned().unwrap_or_else(|| twin.name()), position, status: status.map(|(number, _)| number) }
    }
}

impl<'a> Network<'a> {
    pub(super) fn new(
        district: &'a str,
        timetables: &'a [Timetable],
        cancellations: &'a Cancellations,
        stops: &'a [Stop],
        now_s: i64,
    ) -> Self {
        let own = timetables.iter().filter(|it| it.pattern.district == district);
        let served: BTreeSet<_> = own.flat_map(|it| &it.pattern.stops).collect();
        let stops = stops.iter().filter(|stop| served.contains(&stop.name)).map(|stop| (&*stop.name, stop)).collect();
        Self { district, timetables, cancellations, stops, now_s }
    }

    /// The trip updates, and the vehicle positions.
    pub(super) fn buses(&self, buses: &'a [Bus], is_predicting: bool) -> (Vec<FeedEntity>, Vec<FeedEntity>) {
        let mut updates = Vec::new();
        let mut positions = Vec::new();
        let mut updated = BTreeSet::new();
        for journey in self.journeys(buses) {
            let Journey { bus, run, index } = journey;
            let entity = FeedEntity { id: bus.vehicle.id.clone(), ..FeedEntity::default() };
            let position = VehiclePosition {
                trip: Some(run.descriptor()),
                vehicle: Some(VehicleDescriptor { id: Some(bus.vehicle.id.clone()) }),
                position: bus.vehicle.position.clone(),
                current_stop_sequence: Some(bus.sequence),
                current_status: bus.vehicle.status,
                stop_id: self.stop_id(run.pattern, index),
                timestamp: Some(bus.seen_s.min(self.now_s)),
                occupancy_percentage: None,
            };
            let stop_time_update = self.stop_times(&journey, is_predicting);
            if !stop_time_update.is_empty() {
                updated.insert((run.trip_id, run.start_s));
                let VehiclePosition { trip, vehicle, timestamp, .. } = position.clone();
                let update = TripUpdate { trip, stop_time_update, vehicle, timestamp };
                updates.push(FeedEntity { trip_update: Some(update.into()), ..entity.clone() });
            }
            positions.push(FeedEntity { vehicle: Some(position.into()), ..entity });
        }
        let others = self.affected_runs().into_iter().filter(|run| !updated.contains(&(run.trip_id, run.start_s)));
        updates.extend(others.map(|run| self.cancellation(&run)));
        (updates, positions)
    }

    /// The district's runs that are cancelled or skip a stop, until their planned end.
    fn affected_runs(&self) -> Vec<Run<'a>> {
        let mut runs = Vec::new();
        for Timetable { pattern, trips } in self.timetables.iter().filter(|it| it.pattern.district == self.district) {
            for (name, start_s, _block) in trips {
                if self.cancellations.has_trip(self.district, name) {
                    runs.extend(self.runs_of(pattern, name, *start_s));
                }
            }
        }
        runs.retain(|run| run.omission.is_some() && run.arrival_s(run.pattern.stops.len() - 1) >= self.now_s);
        runs
    }

    /// The trip update of a run for which no bus has times.
    fn cancellation(&self, run: &Run<'_>) -> FeedEntity {
        let skipped = (0..run.pattern.stops.len()).filter(|index| run.skips(*index));
        let update = TripUpdate {
            trip: Some(run.descriptor()),
            stop_time_update: skipped.map(|index| self.skipped_stop(run, index)).collect(),
            vehicle: None,
            timestamp: Some(self.now_s),
        };
        let id = format!("{} {}", run.trip_id, run.start_s);
        FeedEntity { id, trip_update: Some(update.into()), ..FeedEntity::default() }
    }

    fn skipped_stop(&self, run: &Run<'_>, index: usize) -> StopTimeUpdate {
        StopTimeUpdate {
            stop_sequence: Some(run.pattern.sequences[index]),
            stop_id: self.stop_id(run.pattern, index),
            schedule_relationship: Some(SKIPPED),
            ..StopTimeUpdate::default()
        }
    }

    /// Of several buses on one run or with one id, only the one that has reported last.
    fn journeys(&self, buses: &'a [Bus]) -> Vec<Journey<'a>> {
        let mut recent: Vec<_> = buses.iter().filter(|bus| self.now_s - bus.seen_s <= SILENT_MAX_S).collect();
        recent.sort_by_key(|bus| -bus.seen_s);
        let runs = self.runs(&recent);
        let mut journeys: Vec<_> = recent.into_iter().filter_map(|bus| Journey::of(bus, &runs[&*bus.trip])).collect();
        let mut taken = BTreeSet::new();
        let mut ids = BTreeSet::new();
        journeys.retain(|Journey { bus, run, .. }| {
            run.pattern.district == self.district
                && matches!(run.omission, None | Some(Omission::Stops(_)))
                && ids.insert(&bus.vehicle.id)
                && taken.insert((run.trip_id, run.start_s))
        });
        journeys.sort_by_key(|journey| &journey.bus.vehicle.id);
        journeys
    }

    /// For each trip that one of the buses reports, the runs that it may mean.
    fn runs(&self, buses: &[&'a Bus]) -> BTreeMap<&'a str, Vec<Run<'a>>> {
        let mut runs: BTreeMap<_, _> = buses.iter().map(|bus| (&*bus.trip, Vec::new())).collect();
        for Timetable { pattern, trips } in self.timetables {
            for (name, start_s, _block) in trips {
                let repeated_id = repeated_trip(name, *start_s).map(|(id, _)| id);
                for reported in repeated_id.into_iter().chain([name.as_str()]) {
                    let Some(runs) = runs.get_mut(reported) else { continue };
                    runs.extend(self.runs_of(pattern, name, *start_s));
                }
            }
        }
        runs
    }

    /// The runs within about a day of the trip `name`, which starts `start_s` after midnight.
    fn runs_of(&self, pattern: &'a Pattern, name: &'a str, start_s: i64) -> Vec<Run<'a>> {
        let cancellations = self.cancellations;
        let (repeated_id, start_time) = repeated_trip(name, start_s).unzip();
        let trip_id = repeated_id.unwrap_or(name);
        let runs = pattern.runs_around(start_s, self.now_s).map(|(day, start_s)| {
            let omission = cancellations.find(&pattern.district, name, start_s);
            Run { pattern, trip_id, start_time, day, start_s, omission }
        });
        runs.collect()
    }

    /// A stop without a prediction gets the delay of the one before it, or that of the bus.
    fn stop_times(&self, journey: &Journey<'_>, is_predicting: bool) -> Vec<StopTimeUpdate> {
        let Journey { bus, run, .. } = journey;
        let mut delay_s = bus.delay_s;
        // Times have to increase, and a stop that the bus has not reached cannot be in the past.
        let mut earliest_s = if bus.vehicle.status == Some(STOPPED_AT) { 0 } else { bus.seen_s };
        let mut updates = Vec::new();
        for index in journey.index..run.pattern.stops.len() {
            if run.skips(index) {
                updates.push(self.skipped_stop(run, index));
                continue;
            }
            let predicted_s = if is_predicting { self.predicted_s(journey, index, delay_s.unwrap_or(0)) } else { None };
            let Some(arrival_s) = predicted_s.or(delay_s.map(|delay_s| run.arrival_s(index) + delay_s)) else {
                continue;
            };
            let arrival_s = arrival_s.max(earliest_s);
            let planned_s = run.start_s + run.pattern.departures_s[index];
            let departure_s = leaves_s(run.pattern, index, planned_s, arrival_s).max(bus.seen_s);
            delay_s = Some(departure_s - planned_s);
            earliest_s = departure_s + 1;
            // Consumers take the same id twice in a row for an error.
            let is_repeated = index > 0 && run.pattern.stops[index - 1] == run.pattern.stops[index];
            updates.push(StopTimeUpdate {
                stop_sequence: Some(run.pattern.sequences[index]),
                stop_id: if is_repeated { None } else { self.stop_id(run.pattern, index) },
                arrival: Some(StopTimeEvent { time: Some(arrival_s) }),
                departure: Some(StopTimeEvent { time: Some(departure_s) }),
                schedule_relationship: run.relationship(),
            });
        }
        updates
    }

    /// A trip may visit a stop twice. A prediction is for the visit to which it is nearest, given the delay so far.
    fn predicted_s(&self, Journey { bus, run, .. }: &Journey<'_>, index: usize, delay_s: i64) -> Option<i64> {
        let names = &run.pattern.stops;
        let misfit_s = |visit: usize, at_s: i64| (run.arrival_s(visit) + delay_s - at_s).abs();
        let visits = (0..names.len()).filter(|visit| names[*visit] == names[index]);
        let predictions = self.stops.get(&*names[index])?.predictions.iter();
        let of_trip = predictions.filter(|it| it.trip == bus.trip).map(|it| it.arrival_s);
        let of_visit = of_trip.filter(|at_s| visits.clone().min_by_key(|visit| misfit_s(*visit, *at_s)) == Some(index));
        of_visit.min_by_key(|at_s| misfit_s(index, *at_s))
    }

    fn stop_id(&self, pattern: &Pattern, index: usize) -> Option<String> {
        self.stops.get(&*pattern.stops[index])?.id.clone()
    }

    /// Each warning in force, for the stops whose boards show it. The format cannot mark an exercise, so it has none.
    pub(super) fn alerts(&self, warnings: &[Warning], page: &str, local_tag: &str) -> Vec<FeedEntity> {
        let real = Warning::in_force(warnings, self.now_s).into_iter().filter(|warning| !warning.is_exercise);
        real.filter_map(|warning| self.alert(warning, page, local_tag)).collect()
    }

    fn alert(&self, warning: &Warning, page: &str, local_tag: &str) -> Option<FeedEntity> {
        let covered = self.stops.values().filter(|stop| stop.id.is_some() && warning.covers(self.district, stop.place));
        let alert = Alert {
            active_period: vec![TimeRange { start: Some(warning.sent_s), end: Some(warning.expires_s) }],
            informed_entity: covered.map(|stop| EntitySelector { stop_id: stop.id.clone() }).collect(),
            url: translated(local_tag, &format!("{page}?lang={local_tag}"), &format!("{page}?lang=en")),
            header_text: translated(local_tag, &warning.danish.headline, &warning.english.headline),
            description_text: translated(local_tag, &warning.danish.instruction, &warning.english.instruction),
        };
        let has_stops = !alert.informed_entity.is_empty();
        has_stops.then(|| FeedEntity { id: warning.identifier(), alert: Some(alert.into()), ..FeedEntity::default() })
    }
}

impl<'a> Journey<'a> {
    /// As in `public_transport`, the trip is that of the bus's own district, or else of the only one that has it.
    fn of(bus: &'a Bus, runs: &[Run<'a>]) -> Option<Self> {
        let has_one_operator = runs.windows(2).all(|pair| pair[0].pattern.district == pair[1].pattern.district);
        let own = runs.iter().filter(|run| has_one_operator || run.pattern.district == bus.home);
        let journeys = own.filter_map(|run| Some(Self { bus, run: *run, index: run.pattern.place(bus.sequence)? }));
        let misfit_s = |it: &Self| (it.run.arrival_s(it.index) + bus.delay_s.unwrap_or(0) - bus.seen_s).abs();
        journeys.filter(|journey| misfit_s(journey) < DEVIATION_S).min_by_key(misfit_s)
    }
}

impl Run<'_> {
    fn arrival_s(&self, index: usize) -> i64 {
        self.start_s + self.pattern.arrivals_s[index]
    }

    /// Whether it runs, but not to the stop at `index`.
    fn skips(&self, index: usize) -> bool {
        matches!(self.omission, Some(Omission::Stops(skipped)) if skipped.contains(&self.pattern.sequences[index]))
    }

    /// None for a repeated trip: its value depends on `exact_times`, which is not imported.
    fn relationship(&self) -> Option<i32> {
        self.start_time.is_none().then_some(SCHEDULED)
    }

    fn descriptor(&self) -> TripDescriptor {
        let schedule_relationship = match self.omission {
            Some(Omission::Cancelled) => Some(CANCELED),
            Some(Omission::Deleted) => Some(DELETED),
            Some(Omission::Stops(_)) | None => self.relationship(),
        };
        TripDescriptor {
            trip_id: Some(self.trip_id.to_owned()),
            start_time: self.start_time.map(str::to_owned),
            start_date: Some(self.day.strftime("%Y%m%d").to_string()),
            schedule_relationship,
            ..TripDescriptor::default()
        }
    }
}

fn translated(local_tag: &str, local: &str, english: &str) -> Option<TranslatedString> {
    let texts = [(local_tag, local), ("en", english)].into_iter().filter(|(_, text)| !text.is_empty());
    let translation: Vec<_> =
        texts.map(|(code, text)| Translation { text: text.to_owned(), language: Some(code.to_owned()) }).collect();
    (!translation.is_empty()).then_some(TranslatedString { translation })
}
