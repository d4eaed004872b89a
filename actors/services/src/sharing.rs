//! Shared bicycles and scooters: orders moves from full stations to empty ones, as jobs for the service `fleet`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_control::kinds::sharing::{reason, text};
use kvarter_control::kinds::sharing_station::{FormFactor, NUM_VEHICLES_AVAILABLE};
use kvarter_control::kinds::{self, Job, SharingStation, job, sharing};
use kvarter_control::{
    AttributeKey, Correction, Gain, Gains, Kind as _, Mode, Reach, Reading, Reason, Scope, Service, Time, Twin,
    record_name, stored_times,
};
use kvarter_conventions::Point;
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

/// A station needs a move when so small a share of its places is taken, or free. Assumed, as are the next ones.
const RESERVE: f64 = 0.15;
/// Vehicles of one move.
const MOVED_MIN: i64 = 3;
const MOVED_MAX: i64 = 10;
const DUE_S: f64 = 2.0 * HOUR_S;
/// A van's capacity, litres.
const BICYCLE_VOLUME: f64 = 400.0;
const SCOOTER_VOLUME: f64 = 150.0;

/// A count that this many moves have not changed is frozen. Riders may undo one move between two reports.
const UNNOTICED_MOVES_MAX: usize = 2;

/// Further stations are not checked for frozen counts: each takes up to 24 bytes of the stored state.
const STATIONS_MAX: usize = 20_000;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Sharing {
    /// By a hash of the station's stable name.
    #[prost(btree_map = "fixed32, message", tag = "1")]
    counts: BTreeMap<u32, Count>,
    // Tag 2 was a clock.
    /// When the last move in [`Count::moved`] was delivered, seconds since 1970.
    #[prost(double, tag = "3")]
    delivered_s: f64,
    #[prost(message, required, tag = "4")]
    gains: Gains,
    /// By how much the counts have fallen since the last decision.
    #[prost(int64, tag = "5")]
    rented: i64,
}

stored_times!(Sharing { counts: nested, delivered_s: restart });

#[derive(Clone, Copy, PartialEq, Message)]
struct Count {
    #[prost(int64, tag = "1")]
    vehicles: i64,
    /// When it was first reported, seconds since 1970.
    #[prost(double, tag = "2")]
    since_s: f64,
    /// How many fewer vehicles it would have without the moves.
    #[prost(sint64, tag = "3")]
    moved: i64,
}

stored_times!(Count { since_s: restart });

struct Station<'a> {
    twin: Twin<'a, SharingStation>,
    place: Point,
    has_scooters: bool,
    /// Vehicles beyond half of its places; negative if it has fewer.
    surplus: i64,
    is_urgent: bool,
}

struct Move<'a> {
    from: Station<'a>,
    to: Station<'a>,
    quantity: i64,
}

impl Service for Sharing {
    type Kind = kinds::Sharing;
    type Item = ();
    const REACH: Reach = Reach::City;
    const PERIOD: Duration = Duration::from_secs(15);
    const RUNS_WITH: &[&str] = &[SharingStation::NAME];
    const KEEPS: &[&str] = &[Job::NAME];
    const READS: &[AttributeKey] = &[NUM_VEHICLES_AVAILABLE.key];

    fn on_reading(&mut self, reading: &Reading<'_>, (): &mut ()) {
        let Some(vehicles) = reading.get(NUM_VEHICLES_AVAILABLE) else { return };
        let key = reading.device().checksum();
        if let Some(count) = self.counts.get_mut(&key) {
            if count.vehicles != vehicles {
                self.rented += (count.vehicles - vehicles).max(0);
                *count = Count { vehicles, since_s: reading.observed.seconds(), ..*count };
            }
        } else if self.counts.len() < STATIONS_MAX {
            self.counts.insert(key, Count { vehicles, since_s: reading.observed.seconds(), moved: 0 });
        }
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let twins = scope.twins::<SharingStation>();
        self.check_capacity(scope, &twins);
        let latest = twins.iter().filter_map(|twin| twin.observed(NUM_VEHICLES_AVAILABLE)).max().unwrap_or_default();
        let mut jobs = scope.all::<Job>();
        jobs.retain(|job| !is_misdated(scope, *job));
        self.note_deliveries(scope, &jobs);
        let mut moving = 0;
        let mut moves: BTreeMap<&str, Vec<Twin<'_, Job>>> = BTreeMap::new();
        for job in jobs {
            let (Some(from), Some(to)) = (job.from_station(), job.to_station()) else { continue };
            moves.entry(scope.present_name(from)).or_default().push(job);
            moves.entry(scope.present_name(to)).or_default().push(job);
            if over_s(job).is_none() {
                moving += job.quantity().unwrap_or_default();
            }
        }
        let mut empty = 0;
        let mut stocked = 0;
        let mut rentals = 0;
        let mut stations = Vec::new();
        for twin in twins {
            let Some(observed) = twin.observed(NUM_VEHICLES_AVAILABLE) else { continue };
            if is_closed(twin) {
                scope.explain(twin, reason::closed());
                continue;
            }
            let moves = moves.remove(twin.full_name()).unwrap_or_default();
            if self.is_frozen(twin, observed, &moves) {
                scope.leave_out(twin, text::FROZEN);
                continue;
            }
            empty += usize::from(twin.num_vehicles_available() == Some(0));
            stocked += usize::from(twin.num_vehicles_available() > Some(0));
            // A station gets no other move until it has reported the result.
            let is_settled = moves.iter().all(|job| over_s(*job).is_some_and(|over_s| observed.seconds() > over_s));
            match Station::read(twin) {
                Some(station) if is_settled => {
                    rentals += self.additional_rentals(twin);
                    let reason = if station.is_urgent {
                        let [available, capacity] = filling(twin);
                        reason::no_partner(available, capacity, MOVED_MIN as f64)
                    } else {
                        reason::balanced(RESERVE * 100.0)
                    };
                    scope.explain(twin, reason);
                    stations.push(station);
                }
                Some(_) => {
                    let open = moves
                        .iter()
                        .find(|job| job.status() != Some(job::Status::Cancelled) && over_s(**job).is_none());
                    scope.explain(twin, open.and_then(|job| explain_move(twin, *job)).unwrap_or_else(reason::settling));
                }
                None => {
                    scope.fall_back(twin, text::INCOMPLETE);
                    scope.explain(twin, reason::incomplete());
                }
            }
        }
        let new_moves = pair(stations);
        for new in &new_moves {
            order(scope, new, latest);
            moving += new.quantity;
        }
        let rented = std::mem::take(&mut self.rented);
        let gain = match scope.mode() {
            Mode::Automatic => rentals as f64,
            Mode::Advise => missed_rentals(&new_moves, rented as f64 / stocked.max(1) as f64),
            Mode::Off => 0.0,
        };
        scope.count_gain(&mut self.gains, Gain::of(gain));
        scope.report_baseline(reason::baseline_no_moves());
        scope.report(sharing::VEHICLES_TO_MOVE, moving);
        scope.report_count(sharing::EMPTY_STATIONS, empty);
    }

    fn correct_times(&mut self, correction: &mut Correction) {
        correction.nested(self);
    }
}

/// Whether the station reports that it is closed for rentals or returns, or offline. Otherwise it counts as open.
fn is_closed(station: Twin<'_, SharingStation>) -> bool {
    station.is_renting() == Some(false) || station.is_returning() == Some(false) || station.offline() == Some(true)
}

/// The station's capacity, without the docks that are out of order or hold a broken vehicle.
fn usable_places(station: Twin<'_, SharingStation>) -> Option<i64> {
    let capacity = station.capacity().filter(|capacity| *capacity > 0)?;
    let Some(docks) = station.num_docks_available() else { return Some(capacity) };
    Some(capacity.min(docks.saturating_add(station.num_vehicles_available()?)))
}

/// Whether the job has ended while the clocks were ahead. Its stations must not wait for that time.
fn is_misdated(scope: &Scope<'_, Sharing>, job: Twin<'_, Job>) -> bool {
    let ordered_s = over_s(job).map(|due_s| due_s - DUE_S);
    job.delivered_at().or(ordered_s).is_some_and(|at_s| scope.is_ahead(at_s))
}

impl Sharing {
    /// Adds the moves that were delivered since the last decision to their stations.
    fn note_deliveries(&mut self, scope: &Scope<'_, Self>, jobs: &[Twin<'_, Job>]) {
        let known_s = self.delivered_s;
        // After an upgrade, the moves of the older program are no gain.
        let has_counted = self.gains != Gains::default();
        for job in jobs {
            let Some(delivered_s) = job.delivered_at().filter(|at_s| *at_s > known_s) else { continue };
            let (Some(from), Some(to)) = (job.from_station(), job.to_station()) else { continue };
            let quantity = job.quantity().unwrap_or_default();
            if has_counted {
                self.counts.entry(scope.key_of(from).checksum()).and_modify(|count| count.moved -= quantity);
                self.counts.entry(scope.key_of(to).checksum()).and_modify(|count| count.moved += quantity);
            }
            self.delivered_s = self.delivered_s.max(delivered_s);
        }
    }

    /// The rentals since the last call for which the station would have had no vehicle without the moves. Its count must
    /// include all its moves.
    fn additional_rentals(&mut self, station: Twin<'_, SharingStation>) -> i64 {
        let Some(count) = self.counts.get_mut(&station.key().checksum()) else { return 0 };
        let (Some(available), Some(capacity)) = (station.num_vehicles_available(), station.capacity()) else {
            return 0;
        };
        let without_moves = available - count.moved;
        count.moved = available - without_moves.clamp(0, capacity.max(available));
        (-without_moves).max(0)
    }

    fn is_frozen(&self, station: Twin<'_, SharingStation>, observed: Time, moves: &[Twin<'_, Job>]) -> bool {
        let Some(count) = self.counts.get(&station.key().checksum()) else { return false };
        let unchanged = count.since_s..observed.seconds();
        let deliveries = moves.iter().filter_map(|job| job.delivered_at());
        deliveries.filter(|delivered_s| unchanged.contains(delivered_s)).count() >= UNNOTICED_MOVES_MAX
    }

    /// A full state forgets retired stations.
    fn check_capacity(&mut self, scope: &mut Scope<'_, Self>, stations: &[Twin<'_, SharingStation>]) {
        if self.counts.len() < STATIONS_MAX {
            return;
        }
        let keys: BTreeSet<u32> = stations.iter().map(|station| station.key().checksum()).collect();
        self.counts.retain(|key, _| keys.contains(key));
        if keys.len() > STATIONS_MAX {
            scope.report_problem_in_any_mode(text::too_many_stations(STATIONS_MAX, keys.len()));
        }
    }
}

impl<'a> Station<'a> {
    fn read(twin: Twin<'a, SharingStation>) -> Option<Self> {
        let available = twin.num_vehicles_available()?;
        let capacity = usable_places(twin)?;
        Some(Self {
            twin,
            place: twin.place()?,
            has_scooters: twin.form_factor() == Some(FormFactor::ScooterStanding),
            surplus: available - capacity / 2,
            is_urgent: available.min(capacity - available) as f64 <= RESERVE * capacity as f64,
        })
    }

    /// The vehicles that a move between the two stations takes; at most 0 if both have too many or too few.
    fn exchange(&self, other: &Self) -> i64 {
        let opposite = -other.surplus * self.surplus.signum();
        opposite.min(self.surplus.abs()).min(MOVED_MAX)
    }

    /// The index of the station with the shortest way for each vehicle moved.
    fn best_partner(&self, stations: &[Self]) -> Option<usize> {
        let fits = |other: &Self| other.has_scooters == self.has_scooters && self.exchange(other) >= MOVED_MIN;
        let effort = |other: &Self| other.place.distance_m(self.place) / self.exchange(other) as f64;
        let fitting = (0..stations.len()).filter(|index| fits(&stations[*index]));
        fitting.min_by(|one, other| effort(&stations[*one]).total_cmp(&effort(&stations[*other])))
    }
}

/// The rentals that empty stations would have had after these moves. Their demand cannot be seen, so each counts with
/// the mean of the other stations.
fn missed_rentals(moves: &[Move<'_>], mean_rentals: f64) -> f64 {
    moves.iter().filter(|advised| advised.to.twin.num_vehicles_available() == Some(0)).count() as f64 * mean_rentals
}

/// The vehicles and the places of a station.
fn filling(station: Twin<'_, SharingStation>) -> [f64; 2] {
    [station.num_vehicles_available(), usable_places(station)].map(|count| count.unwrap_or_default() as f64)
}

fn explain_move(station: Twin<'_, SharingStation>, job: Twin<'_, Job>) -> Option<Reason<kinds::Sharing>> {
    let [available, capacity] = filling(station);
    let quantity = job.number(job::QUANTITY)?;
    Some(if job.refers_to(job::TO_STATION, station) {
        reason::gets(available, capacity, quantity, &job.target(job::FROM_STATION)?)
    } else {
        reason::gives(available, capacity, quantity, &job.target(job::TO_STATION)?)
    })
}

/// When a move was over, seconds since 1970. One that people cancel counts until it was due, so that it is not ordered
/// again at once.
fn over_s(job: Twin<'_, Job>) -> Option<f64> {
    let is_cancelled = job.status() == Some(job::Status::Cancelled);
    job.delivered_at().or(if is_cancelled { job.number(job::DUE_AT) } else { None })
}

/// A move for each urgent station that has a partner, the most urgent first.
fn pair(mut stations: Vec<Station<'_>>) -> Vec<Move<'_>> {
    let mut moves = Vec::new();
    stations.sort_by_key(|station| (station.is_urgent, station.surplus.abs()));
    while let Some(urgent) = stations.pop_if(|station| station.is_urgent) {
        let Some(index) = urgent.best_partner(&stations) else { continue };
        let partner = stations.remove(index);
        let quantity = urgent.exchange(&partner);
        moves.push(if urgent.surplus > 0 {
            Move { from: urgent, to: partner, quantity }
        } else {
            Move { from: partner, to: urgent, quantity }
        });
    }
    moves
}

fn order(scope: &mut Scope<'_, Sharing>, &Move { ref from, ref to, quantity }: &Move<'_>, now: Time) {
    let volume = if from.has_scooters { SCOOTER_VOLUME } else { BICYCLE_VOLUME };
    let task = if from.has_scooters { text::move_scooters(quantity) } else { text::move_bicycles(quantity) };
    #[expect(clippy::cast_possible_truncation, reason = "seconds since 1970")]
    let due_s = (now.seconds() + DUE_S) as i64;
    let content = [
        job::DESCRIPTION.with(&task),
        job::DESTINATION.with(to.place),
        job::DUE_AT.with(due_s),
        job::QUANTITY.with(quantity),
        job::VOLUME.with(volume * quantity as f64),
        job::FROM_STATION.with(from.twin.full_name()),
        job::TO_STATION.with(to.twin.full_name()),
    ];
    let name = record_name(&format!("move {due_s} {}", to.twin.key()));
    scope.keep_record::<Job>(&name, Some(from.place), &content);
    let [available, capacity] = filling(from.twin);
    scope.explain(from.twin, reason::gives(available, capacity, quantity as f64, to.twin.full_name()));
    let [available, capacity] = filling(to.twin);
    scope.explain(to.twin, reason::gets(available, capacity, quantity as f64, from.twin.full_name()));
}

#[cfg(test)]
mod tests {
    use kvarter_control::kinds::sharing_station::{
        CAPACITY, FORM_FACTOR, IS_RENTING, IS_RETURNING, NUM_DOCKS_AVAILABLE, OFFLINE,
    };
    use kvarter_control::test_harness::{Harness, at};

    use super::*;

    fn add_station(city: &mut Harness, name: &str, metres: f64, available: i64) {
        city.register::<SharingStation>(name, Some(at(metres)));
        city.report(name, NUM_VEHICLES_AVAILABLE, available);
        city.report(name, CAPACITY, 20);
    }

    #[test]
    fn an_empty_station_gets_one_move_from_a_near_one_with_its_sort_of_vehicles() {
        let mut city = Harness::new::<Sharing>();
        add_station(&mut city, "a/empty", 0.0, 1);
        add_station(&mut city, "a/scooters", 50.0, 16);
        add_station(&mut city, "a/half", 99.0, 11);
        add_station(&mut city, "b/near", 900.0, 16);
        add_station(&mut city, "b/far", 5e3, 16);
        city.report("a/scooters", FORM_FACTOR, FormFactor::ScooterStanding);
        for _ in 0..2 {
            city.run();
            city.advance(Duration::from_mins(1));
            city.report("a/empty", NUM_VEHICLES_AVAILABLE, 1);
        }
        let [job] = &city.names::<Job>()[..] else { panic!("{:?}", city.names::<Job>()) };
        let content = [job::FROM_STATION, job::TO_STATION, job::DESCRIPTION].map(|it| city.in_force(job, it).unwrap());
        assert_eq!(content, ["b/near", "a/empty", "Move 6 bicycles."]);
        assert_eq!(city.metric(sharing::VEHICLES_TO_MOVE), Some(6));
        assert_eq!(city.reason("a/empty"), "Has 1 vehicle(s) for 20 places, and gets 6 from b/near.");
        assert_eq!(city.reason("b/near"), "Has 16 vehicle(s) for 20 places, and gives 6 to a/empty.");
        assert!(city.reason("a/half").starts_with("Needs no move"), "{}", city.reason("a/half"));
    }

    #[test]
    fn only_rentals_that_would_have_found_the_station_empty_are_a_gain() {
        let mut city = Harness::new::<Sharing>();
        add_station(&mut city, "a/hill", 0.0, 2);
        add_station(&mut city, "a/harbour", 900.0, 18);
        city.run();
        let job = city.names::<Job>().remove(0);
        city.set(&job, job::DELIVERED_AT, city.now.seconds() + 1.0);
        city.run();
        let gains = [10, 8, 5, 5].map(|available| {
            city.advance(Duration::from_mins(5));
            city.report("a/hill", NUM_VEHICLES_AVAILABLE, available);
            city.report("a/harbour", NUM_VEHICLES_AVAILABLE, 20 - available);
            city.restart();
            city.run();
            city.gain().amount
        });
        assert_eq!(gains, [0.0, 0.0, 3.0, 3.0]);
    }

    #[test]
    fn in_advise_mode_the_possible_gain_of_an_empty_station_is_the_mean_rentals_of_the_others() {
        let mut city = Harness::new::<Sharing>();
        city.set_mode("city/sharing", Mode::Advise);
        add_station(&mut city, "a/empty", 0.0, 0);
        add_station(&mut city, "a/full", 500.0, 19);
        add_station(&mut city, "a/half", 900.0, 12);
        city.run();
        city.advance(Duration::from_mins(5));
        city.report("a/full", NUM_VEHICLES_AVAILABLE, 18);
        city.report("a/half", NUM_VEHICLES_AVAILABLE, 9);
        city.run();
        assert_eq!(city.possible_gain(), Gain::of(2.0));
    }

    #[test]
    fn a_closed_station_gets_no_move_and_is_not_counted_as_empty_until_it_opens() {
        let cases = [
            ("a/empty", IS_RENTING, false),
            ("a/empty", IS_RETURNING, false),
            ("a/empty", OFFLINE, true),
            ("a/full", IS_RENTING, false),
        ];
        for (closed, flag, when_closed) in cases {
            let mut city = Harness::new::<Sharing>();
            add_station(&mut city, "a/empty", 0.0, 0);
            add_station(&mut city, "a/full", 500.0, 19);
            city.report(closed, flag, when_closed);
            city.run();
            assert_eq!(city.names::<Job>(), [""; 0]);
            assert_eq!(city.metric(sharing::EMPTY_STATIONS), Some(i64::from(closed != "a/empty")));
            assert_eq!(
                city.reason(closed),
                "Gets no moves, since it reports that it is closed for rentals or returns."
            );
            assert_eq!(city.problem(), "");
            assert!(!city.fallback().contains("`isRe"), "{}", city.fallback());

            city.advance(Duration::from_mins(5));
            city.report(closed, flag, !when_closed);
            city.run();
            assert_eq!(city.names::<Job>().len(), 1);
            assert_eq!(city.metric(sharing::EMPTY_STATIONS), Some(1));
        }
    }

    #[test]
    fn a_station_is_filled_to_half_of_its_working_docks() {
        for (docks, moved) in [(0, None), (8, Some(4)), (20, Some(9))] {
            let mut city = Harness::new::<Sharing>();
            add_station(&mut city, "a/empty", 0.0, 0);
            add_station(&mut city, "a/full", 500.0, 19);
            city.report("a/empty", NUM_DOCKS_AVAILABLE, docks);
            city.run();
            assert_eq!(city.names::<Job>().first().and_then(|job| city.in_force(job, job::QUANTITY)), moved);
        }
    }

    #[test]
    fn a_silent_station_gets_no_move_is_not_counted_as_empty_and_is_named() {
        let mut city = Harness::new::<Sharing>();
        add_station(&mut city, "a/silent", 0.0, 0);
        city.advance(Duration::from_mins(61));
        add_station(&mut city, "a/full", 500.0, 16);
        city.run();
        assert_eq!(city.names::<Job>(), [""; 0]);
        assert_eq!(city.metric(sharing::EMPTY_STATIONS), Some(0));
        assert_eq!(
            city.problem(),
            "a/silent: `numVehiclesAvailable` is older than 60 min \
             (The service orders no vehicles to be moved to or from the station)"
        );
    }
}
