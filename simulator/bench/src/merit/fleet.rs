//! Measures the service for fleets against vans that drive to the nearest stop, on the same jobs.
use clap::Args;
use jiff::civil::date;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_routing::{Action, Stop, StopId};
use kvarter_simulator::{CityOptions, FleetMetrics, Job, Preset, SimulatedKind, World, midnight};

use super::{Merit, Metric, city, dispatch};

const KINDS: [SimulatedKind; 3] =
    [SimulatedKind::FleetVehicle, SimulatedKind::RoadSegment, SimulatedKind::SharingStation];
/// The service decides once in this time; the rule six times as often.
const STEP: SignedDuration = SignedDuration::from_mins(1);
/// The end of the vans' shift. Every job is due by then.
const LAST_HOUR: i64 = 22;
/// Most jobs that a van has at once, as the rule is tried.
const ABOARD_MAX: [usize; 7] = [1, 2, 3, 4, 6, 8, 12];

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct FleetPlan {
    /// Devices that the whole city would have; this determines the size of the town
    #[arg(long, value_name = "N", default_value_t = 60_000, value_parser = clap::value_parser!(u32).range(500..))]
    pub devices: u32,
    /// Seed of the city: the same seed builds the same city
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// Hour at which the simulation begins; people order until 20, and vans drive until 22
    #[arg(long, value_name = "HOUR", default_value_t = 12, value_parser = clap::value_parser!(i64).range(6..20))]
    pub from: i64,
    /// Let the service's vans move shared bicycles and scooters, too
    #[arg(long)]
    pub sharing: bool,
}

impl FleetPlan {
    /// Plays the day into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let [start, end] =
            [self.from, LAST_HOUR].map(|hour| midnight(date(2025, 4, 9)) + SignedDuration::from_hours(hour));
        let options = CityOptions { devices: Some(self.devices), ..city(Preset::Aarhus, self.seed) };
        let (kinds, services) =
            if self.sharing { (&KINDS[..], &["fleet", "sharing"][..]) } else { (&KINDS[..2], &["fleet"][..]) };
        let world = dispatch::town(options, kinds, start);
        let moments: Vec<_> = (1..).map(|step| start + STEP * step).take_while(|at| *at <= end).collect();
        let planned =
            Box::pin(dispatch::play(client, services, world.clone(), &moments, log)).await?[moments.len() - 1];
        let tried = ABOARD_MAX.map(|aboard_max| nearest_first(world.clone(), aboard_max, end));
        let best = |rank: &dyn Fn(FleetMetrics) -> f64| {
            let order = |one: &FleetMetrics, other: &FleetMetrics| {
                rank(*one).total_cmp(&rank(*other)).then(one.driven_km.total_cmp(&other.driven_km))
            };
            tried.into_iter().min_by(order).expect("the rule was tried")
        };
        let ways = [planned, best(&|rule| late(rule).max(late(planned))), best(&|rule| rule.driven_km)];
        let mut metrics = vec![
            Metric::of("distance", "km", &ways, |sum| sum.driven_km),
            Metric::of("late deliveries", "", &ways, late),
            Metric::of("stops in a zone that bars the van", "", &ways, |sum| sum.barred_stops.into()),
        ];
        metrics.extend(
            self.sharing.then(|| Metric::of("people at an empty station", "", &ways, |sum| sum.missed_rentals.into())),
        );
        let vans = world.vehicles().iter().filter(|vehicle| !vehicle.is_truck).count();
        let played = format!("Seed {}: {vans} vans, {} jobs from {start}.", self.seed, planned.jobs);
        let names = ["planned", "nearest first, most punctual", "nearest first, shortest"];
        Ok(Merit::new("fleet", played, &names, metrics))
    }
}

/// Includes the jobs that were never delivered.
fn late(metrics: FleetMetrics) -> f64 {
    f64::from(metrics.jobs - metrics.delivered_in_time)
}

/// Of all free vans and the stops that they could serve, the nearest pair is matched first.
fn nearest_first(mut world: World, aboard_max: usize, end: Timestamp) -> FleetMetrics {
    let (mut at, mut id) = (world.start(), 0);
    while at < end {
        at += STEP / 6;
        world.drive(at);
        while let Some((van, stop)) = nearest(&world, aboard_max, at) {
            id += 1;
            world.send(van, &[Stop { id: StopId(id), ..stop }], at);
        }
    }
    world.fleet_metrics()
}

fn nearest(world: &World, aboard_max: usize, at: Timestamp) -> Option<(u32, Stop)> {
    let is_taken = |job: &Job| world.vehicles().iter().flat_map(|van| &van.ahead).any(|stop| stop.subject == job.name);
    let mut pairs = Vec::new();
    for (number, van) in (0_u32..).zip(world.vehicles()).filter(|(_, van)| !van.is_truck && van.ahead.is_empty()) {
        let is_aboard = |job: &&Job| job.carrier == Some(number as usize);
        let has_capacity = world.jobs().iter().filter(is_aboard).count() < aboard_max;
        for job in world.jobs() {
            let is_admitted = [job.from, job.to].iter().all(|place| world.streets(van).admits(place.point()));
            // A van sets off some minutes before the goods are ready.
            let is_free = job.carrier.is_none() && job.ready_s <= at.as_second() + 300 && !is_taken(job);
            let (action, place) = if is_aboard(&job) { (Action::Deliver, job.to) } else { (Action::PickUp, job.from) };
            if is_aboard(&job) || has_capacity && is_admitted && is_free {
                let stop = Stop { not_before_s: job.ready_s, ..Stop::new(StopId(0), action, &job.name, place.point()) };
                pairs.push((van.place.distance_m(stop.place), number, stop));
            }
        }
    }
    pairs.into_iter().min_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, van, stop)| (van, stop))
}
