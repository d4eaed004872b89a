//! Measures the predictions of the service for public transport: plays a day of a town's buses, and compares what stops
//! showed with when each bus came.
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use jiff::civil::Date;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::{ApiError, Client, DeviceName, TwinSelection};
use kvarter_records::kinds::bus_stop::ARRIVALS;
use kvarter_records::rows::{self, bus_stop::Arrivals};
use kvarter_simulator::{
    BusArrival, CityOptions, Preset, SimulatedKind, Steps, WatchedPart, World, midnight, wall_clock,
};
use tokio::time::{Instant, sleep};

use super::{
    CITY, LANES, Merit, MeritError, Metric, POLL_INTERVAL, PROGRESS_INTERVAL, QUIET, SETTLE_MAX, city, end, in_steps,
    mode, number_of, service_of, set,
};

const SERVICE: &str = "public_transport";
const KINDS: [SimulatedKind; 2] = [SimulatedKind::Bus, SimulatedKind::BusStop];
/// Minutes ahead.
const AHEAD: [i64; 2] = [5, 15];
/// Before the first bus of the day.
const FIRST: SignedDuration = SignedDuration::from_hours(5);
/// The service learns in steps of this time, and is measured in shorter ones.
const LEARNING_STEP: SignedDuration = SignedDuration::from_mins(30);
const STEP: SignedDuration = SignedDuration::from_mins(1);
/// Some bus reports within this time.
const REPORTED: SignedDuration = SignedDuration::from_secs(10);

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct BusesPlan {
    /// City to simulate: village, odense, aarhus or copenhagen
    #[arg(long, default_value = "aarhus")]
    pub preset: Preset,
    /// Devices that the whole city would have; this determines the size of the town
    #[arg(long, value_name = "N", default_value_t = 60_000, value_parser = clap::value_parser!(u32).range(500..))]
    pub devices: u32,
    /// Seed of the city: the same seed builds the same city
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// Past day to simulate (Danish time)
    #[arg(long, value_name = "DATE", default_value = "2026-03-04")]
    pub day: Date,
    /// Hour from which predictions are evaluated; until then, the service learns the day's running times
    #[arg(long, value_name = "HOUR", default_value_t = 15, value_parser = clap::value_parser!(i64).range(6..=22))]
    pub from: i64,
    /// Minutes to evaluate
    #[arg(long, value_name = "N", default_value_t = 90, value_parser = clap::value_parser!(i64).range(1..=600))]
    pub minutes: i64,
}

/// What was known at a moment.
struct Snapshot {
    at: Timestamp,
    /// Predicted arrivals by trip and stop, seconds since 1970.
    shown: BTreeMap<(String, String), i64>,
    /// By trip, how late its bus was at its last stop, seconds.
    late: BTreeMap<String, i64>,
}

/// Sums of errors, in the order of the variants.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Score {
    arrivals: f64,
    errors_s: [f64; 3],
    unpredicted: f64,
}

impl BusesPlan {
    /// Plays the day into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let now = wall_clock();
        let from = midnight(self.day) + SignedDuration::from_hours(self.from);
        let until = from + SignedDuration::from_mins(self.minutes);
        if until > now {
            bail!(MeritError::DayNotOver { day: self.day });
        }
        let name = format!("{}-{}", self.preset, now.as_second());
        let (watched_from, watched_to) = (from, until);
        let part = WatchedPart { name, kinds: &KINDS, districts: u32::MAX, watched_from, watched_to };
        let options = CityOptions { devices: Some(self.devices), ..city(self.preset, self.seed) };
        let world = World::part(&options, &part, midnight(self.day) + FIRST);
        let count = |kind| world.devices_of(kind).len();
        let (buses, stops) = (count(SimulatedKind::Bus), count(SimulatedKind::BusStop));
        let scores = Box::pin(play(client, world, (from, until), log)).await?;
        let seed = self.seed;
        let played = format!(
            "{}, seed {seed}: {buses} buses, {stops} stops, {} minutes from {from}.",
            self.preset, self.minutes
        );
        Ok(Merit::new(SERVICE, played, &["predicted", "as late as now", "timetable"], metrics(&scores)))
    }
}

/// The scores for each time in [`AHEAD`].
async fn play(
    client: &Client,
    world: World,
    (from, until): (Timestamp, Timestamp),
    log: &mut impl FnMut(&str),
) -> anyhow::Result<[Score; 2]> {
    let (mut at, mut logged_at) = (world.start(), Instant::now());
    let mut play = in_steps(client, world, LANES).await?;
    set(client, SERVICE, &[CITY.to_owned()], &[mode("automatic")]).await?;
    let (mut snapshots, mut late, mut scores) = (VecDeque::<Snapshot>::new(), BTreeMap::new(), [Score::default(); 2]);
    // Predictions exist for all of the time ahead when the first arrival is evaluated.
    let snapshots_from = from - SignedDuration::from_mins(AHEAD[1] + 2);
    while at < until {
        let before = at;
        at = if at < snapshots_from { snapshots_from.min(at + LEARNING_STEP) } else { at + STEP };
        play.go_on(at).await?;
        let arrivals = play.world().bus_arrivals(before, at);
        for arrival in arrivals.iter().filter(|arrival| arrival.at > from) {
            for (score, minutes) in scores.iter_mut().zip(AHEAD) {
                let then = arrival.at - SignedDuration::from_mins(minutes);
                if let Some(snapshot) = snapshots.iter().rfind(|snapshot| snapshot.at <= then) {
                    score.add(arrival, snapshot);
                }
            }
        }
        late.extend(
            arrivals.into_iter().map(|arrival| (arrival.trip, arrival.at.as_second() - arrival.scheduled.as_second())),
        );
        if at >= snapshots_from {
            snapshots.push_back(take_snapshot(client, &mut play, at, late.clone()).await?);
            snapshots.retain(|snapshot| at.duration_since(snapshot.at) <= SignedDuration::from_mins(AHEAD[1] + 2));
        }
        if logged_at.elapsed() >= PROGRESS_INTERVAL {
            logged_at = Instant::now();
            log(&format!("{at}: {} arrivals judged", scores[0].arrivals));
        }
    }
    end(play).await?;
    Ok(scores)
}

/// Waits until the service has used everything up to `at`, and reads what stops show.
async fn take_snapshot(
    client: &Client,
    play: &mut Steps,
    at: Timestamp,
    late: BTreeMap<String, i64>,
) -> anyhow::Result<Snapshot> {
    let give_up = Instant::now() + SETTLE_MAX;
    let used_s = (at - REPORTED).as_second() as f64;
    let has_used = async || {
        let reported = service_of(client, CITY, SERVICE).await?.reported;
        anyhow::Ok(number_of(&reported, SERVICE, "observedAt")? >= used_s)
    };
    // A busy cluster may change a leader, and does not answer for a moment.
    while !has_used().await.unwrap_or_default() {
        if Instant::now() >= give_up {
            bail!(MeritError::Behind { service: SERVICE, at });
        }
        sleep(POLL_INTERVAL).await;
    }
    // Stops and buses receive what the service has decided.
    play.quiet(QUIET).await?;
    loop {
        match shown(client).await {
            Err(_) if Instant::now() < give_up => sleep(POLL_INTERVAL).await,
            shown => return Ok(Snapshot { at, shown: shown?, late }),
        }
    }
}

/// Predicted arrivals by trip and stop.
async fn shown(client: &Client) -> Result<BTreeMap<(String, String), i64>, ApiError> {
    let kind = Some("bus_stop".to_owned());
    let stops = client.twins(TwinSelection { kind, staleness_max: Duration::ZERO, ..TwinSelection::default() });
    let mut shown = BTreeMap::new();
    for twin in stops.collect().await? {
        let Ok(stop) = twin.device.unwrap_or_default().name.parse::<DeviceName>() else { continue };
        let desired = twin.desired.into_iter().find(|desired| desired.attribute == ARRIVALS.key.name);
        let Some(list) = desired.and_then(|desired| desired.value) else { continue };
        let arrival = |row: Arrivals| Some(((row.trip, stop.short()), row.arrival?.as_second()));
        shown.extend(rows::of_list::<Arrivals>(&list, None).into_iter().filter_map(arrival));
    }
    Ok(shown)
}

impl Score {
    /// Without a prediction, people rely on the timetable.
    fn add(&mut self, arrival: &BusArrival, snapshot: &Snapshot) {
        let (came_s, scheduled_s) = (arrival.at.as_second(), arrival.scheduled.as_second());
        let predicted_s = snapshot.shown.get(&(arrival.trip.clone(), arrival.stop.clone())).copied();
        let as_now_s = scheduled_s + snapshot.late.get(&arrival.trip).copied().unwrap_or_default();
        for (error_s, expected_s) in
            self.errors_s.iter_mut().zip([predicted_s.unwrap_or(scheduled_s), as_now_s, scheduled_s])
        {
            *error_s += (expected_s - came_s).abs() as f64;
        }
        self.arrivals += 1.0;
        self.unpredicted += f64::from(u8::from(predicted_s.is_none()));
    }
}

fn metrics(scores: &[Score; 2]) -> Vec<Metric> {
    let mut metrics = vec![Metric::of("arrivals", "", &[scores[0]; 3], |score| score.arrivals)];
    for (score, minutes) in scores.iter().zip(AHEAD) {
        let mean = |sum: f64| sum / score.arrivals.max(1.0);
        metrics.push(Metric::of(&format!("mean error {minutes} minutes ahead"), "s", &score.errors_s, mean));
        let name = format!("arrivals without a prediction {minutes} minutes ahead");
        metrics.push(Metric { name, unit: "%", values: vec![mean(score.unpredicted) * 100.0, 0.0, 0.0] });
    }
    metrics
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arrival_without_a_prediction_counts_as_in_the_timetable() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let arrival =
            |stop: &str| BusArrival { trip: "t".to_owned(), stop: stop.to_owned(), at: at(1_000), scheduled: at(900) };
        let shown = BTreeMap::from([(("t".to_owned(), "a".to_owned()), 990)]);
        let snapshot = Snapshot { at: at(700), shown, late: BTreeMap::from([("t".to_owned(), 60)]) };
        let mut score = Score::default();
        score.add(&arrival("a"), &snapshot);
        score.add(&arrival("b"), &snapshot);
        assert_eq!(score, Score { arrivals: 2.0, errors_s: [110.0, 80.0, 200.0], unpredicted: 1.0 });
        assert_eq!(metrics(&[score; 2])[1].values, [55.0, 40.0, 100.0]);
    }
}
