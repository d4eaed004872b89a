//! Measures the jams that the service for congestion finds, against fixed thresholds on the same readings.
//!
//! The thresholds know each road's free speed in advance. They are tuned on other roads or on another week.
mod roads;

use std::path::PathBuf;

use clap::Args;
use jiff::Timestamp;
use kvarter_api::{Client, v1};
use kvarter_records::Record;
use kvarter_records::kinds::TrafficFlowSensor;
use kvarter_records::rows::traffic_flow_sensor::Jams;
use kvarter_simulator::SimulatedKind;

use super::detection::{Alarm, Score, alarm, best, tuning_seed};
use super::playback::{Playback, device, index_of};
use super::{CITY, Merit, Metric, settled};
use roads::{DAY_STEPS, Report, Road, STEP, Traffic};

const SERVICE: &str = "congestion";
const KIND: SimulatedKind = SimulatedKind::TrafficFlowSensor;
/// An alarm stays for 15 minutes after the last slow report, as that of the service does.
const HOLD_STEPS: usize = 3;
/// A sensor's twin has only its latest jams, so they are read after this many steps.
const READ_STEPS: usize = 4 * DAY_STEPS;

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Eq, Args)]
pub struct CongestionPlan {
    /// Seed of the roads and of the planted jams
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// Plant the jams in recorded readings. Directory with aarhus_traffic_5min.csv: columns ts_utc, report_id,
    /// vehicle_count, avg_speed_kmh, median_travel_s
    #[arg(long, value_name = "DIR")]
    pub replay: Option<PathBuf>,
}

#[derive(Clone, Copy)]
struct Threshold {
    /// Of the free speed.
    share: f64,
    /// Reports with fewer vehicles are ignored.
    vehicles_min: f64,
    in_a_row: usize,
}

/// What the service counts as `congestedRoads`.
const PLAIN: Threshold = Threshold { share: 0.4, vehicles_min: 1.0, in_a_row: 1 };

impl CongestionPlan {
    /// Plays some days of traffic into the cluster of `client`. The first one is not scored.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let [tuning, traffic] = match &self.replay {
            Some(dir) => Traffic::recorded_halves(dir, self.seed)?,
            None => [tuning_seed(self.seed), self.seed].map(Traffic::simulated),
        };
        let alarms = Box::pin(play(client, &traffic, log)).await?;
        let own: Score = traffic.roads.iter().zip(&alarms).map(|(road, it)| road.truth.score(it, DAY_STEPS)).sum();
        let tuned = best(Threshold::candidates(), |threshold| threshold.score(&tuning).net());
        let ways = [own, tuned.score(&traffic), PLAIN.score(&traffic)];
        let played = format!(
            "Seed {}: {} {} roads, {} days, {} planted jams. The tuned threshold is {:.0} % of the free speed in {} \
             report(s) in a row, each with at least {} vehicle(s).",
            self.seed,
            traffic.roads.len(),
            if self.replay.is_some() { "recorded" } else { "simulated" },
            traffic.steps / DAY_STEPS - 1,
            own.events,
            100.0 * tuned.share,
            tuned.in_a_row,
            tuned.vehicles_min,
        );
        let metrics = vec![
            Metric::of("planted jams found", "", &ways, |score| score.found),
            Metric::of("mean delay", "min", &ways, |score| score.mean_delay_steps() * STEP.as_secs_f64() / 60.0),
            Metric::of("false alarms", "", &ways, |score| score.false_alarms),
            Metric::of("all jams reported", "", &ways, |score| score.alarms),
        ];
        Ok(Merit::new(SERVICE, played, &["service", "tuned threshold", "one report below 40 %"], metrics))
    }
}

/// Returns when each road had a jam, by the lists that the service publishes.
async fn play(client: &Client, traffic: &Traffic, log: &mut impl FnMut(&str)) -> anyhow::Result<Vec<Alarm>> {
    let mut playback = Playback::open(client, SERVICE, Some(CITY), vec![device(KIND); traffic.roads.len()]).await?;
    // With this step the service knows the new sensors.
    playback.await_step().await?;
    let mut alarms = vec![vec![false; traffic.steps]; traffic.roads.len()];
    for step in 0..traffic.steps {
        let at = traffic.start + STEP * i32::try_from(step).expect("there are few steps");
        for (index, road) in traffic.roads.iter().enumerate() {
            if let Some(Report { vehicles, kmh }) = road.reports[step] {
                playback.add(index, "intensity", at, vehicles);
                playback.add(index, "averageVehicleSpeed", at, kmh);
            }
        }
        let played = step + 1;
        if played.is_multiple_of(DAY_STEPS / 4) {
            playback.send(log).await?;
        }
        if played.is_multiple_of(READ_STEPS) || played == traffic.steps {
            // The first of these steps may have begun before the last readings.
            playback.await_step().await?;
            playback.await_step().await?;
            let lists = settled(async || Ok(jam_lists(&playback.twins(KIND.name()).await?))).await?;
            for (index, jams) in lists {
                mark_jams(&mut alarms[index], &jams, traffic.start);
            }
        }
    }
    playback.close().await;
    Ok(alarms)
}

/// The jams of each road, with its index.
fn jam_lists(sensors: &[v1::Twin]) -> Vec<(usize, Vec<Jams>)> {
    let list = |sensor: &v1::Twin| {
        let jams = Record::<TrafficFlowSensor>::of(sensor).rows::<Jams>(None);
        Some((index_of(&sensor.device.as_ref()?.name)?, jams))
    };
    sensors.iter().filter_map(list).collect()
}

fn mark_jams(alarm: &mut [bool], jams: &[Jams], start: Timestamp) {
    let step = |time: Timestamp| usize::try_from((time.as_second() - start.as_second()) / STEP.as_secs()).unwrap_or(0);
    for (detected, last_slow) in jams.iter().filter_map(|jam| jam.detected.zip(jam.last_slow)) {
        let steps = alarm.iter_mut().take(step(last_slow) + HOLD_STEPS).skip(step(detected));
        steps.for_each(|is_active| *is_active = true);
    }
}

impl Threshold {
    /// The faster ones come later, and so win a tie.
    fn candidates() -> Vec<Self> {
        let mut candidates = Vec::new();
        for in_a_row in [4, 3, 2, 1] {
            for vehicles_min in [8.0, 5.0, 3.0, 2.0, 1.0] {
                candidates.extend([0.3, 0.35, 0.4, 0.45, 0.5].map(|share| Self { share, vehicles_min, in_a_row }));
            }
        }
        candidates
    }

    fn score(self, traffic: &Traffic) -> Score {
        let score = |road: &Road| {
            let counted = road.reports.iter().map(|report| report.filter(|it| it.vehicles >= self.vehicles_min));
            let is_slow = counted.map(|report| report.map(|it| it.kmh < self.share * road.free_kmh));
            road.truth.score(&alarm(is_slow, self.in_a_row, HOLD_STEPS), DAY_STEPS)
        };
        traffic.roads.iter().map(score).sum()
    }
}
