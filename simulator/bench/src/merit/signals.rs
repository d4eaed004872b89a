//! Measures how long cars and bicycles wait at traffic signals: plays a rush hour of the same town with the signals' own fixed plans,
//! and with the service.
use clap::Args;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_simulator::{Preset, SimulatedKind, WatchedPart, World, town_start, wall_clock};

use super::{Merit, Metric, Scene, Turn, city, number_of, service_of, settled};

const SERVICE: &str = "signals";
const KINDS: [SimulatedKind; 1] = [SimulatedKind::TrafficSignal];
/// Metrics of the service, in words.
const WAITING: [(&str, &str); 2] =
    [("waitingTime", "wait of a car at a signal"), ("bicycleWaitingTime", "wait of a bicycle")];
/// From the start of a town, before sunrise, to the rush hour.
const TO_RUSH_HOUR: SignedDuration = SignedDuration::from_mins(45);
/// The service learns the usual traffic, and the town fills with cars.
const BEFORE: SignedDuration = SignedDuration::from_mins(15);
/// Signals report and are told what to show this often.
const STEP: SignedDuration = SignedDuration::from_secs(2);

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct SignalsPlan {
    /// City to simulate: village, odense, aarhus or copenhagen
    #[arg(long, default_value = "village")]
    pub preset: Preset,
    /// Seed of the city: the same seed builds the same city
    #[arg(long, default_value_t = 7)]
    pub seed: u64,
    /// Minutes of the rush hour to simulate
    #[arg(long, value_name = "N", default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=120))]
    pub minutes: u32,
}

impl SignalsPlan {
    /// Plays the town twice into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let now = wall_clock();
        let from = town_start(now) + TO_RUSH_HOUR;
        let mut metrics = WAITING.map(|(_, name)| Metric { name: name.to_owned(), unit: "s", values: Vec::new() });
        for (turn, way) in [(Turn::Without, "fixed"), (Turn::With, "adaptive")] {
            let scene = self.scene(from, format!("{}-{}-{way}", self.preset, now.as_second()));
            let districts = scene.districts.clone();
            Box::pin(scene.play(client, turn, log)).await?;
            for (metric, (attribute, _)) in metrics.iter_mut().zip(WAITING) {
                metric.values.push(settled(async || waiting(client, &districts, attribute).await).await?);
            }
        }
        let minutes = self.minutes;
        let played = format!("{}, seed {}: {minutes} minutes from {from}.", self.preset, self.seed);
        Ok(Merit::new(SERVICE, played, &["fixed plans", "adaptive"], metrics.into()))
    }

    fn scene(&self, from: Timestamp, name: String) -> Scene {
        let (options, until) = (city(self.preset, self.seed), from + SignedDuration::from_mins(self.minutes.into()));
        let part = WatchedPart { name, kinds: &KINDS, districts: u32::MAX, watched_from: from, watched_to: until };
        let world = World::part(&options, &part, from - BEFORE);
        let mut districts: Vec<String> =
            world.devices().filter_map(|signal| Some(signal.name.split('/').nth(1)?.to_owned())).collect();
        districts.sort_unstable();
        districts.dedup();
        Scene { service: SERVICE, world, settings: Vec::new(), districts, from, until, step: STEP }
    }
}

/// The mean of all signals.
async fn waiting(client: &Client, districts: &[String], metric: &'static str) -> anyhow::Result<f64> {
    let (mut sum_s, mut junctions) = (0.0, 0.0);
    for district in districts {
        let reported = service_of(client, district, SERVICE).await?.reported;
        let number = |metric| number_of(&reported, SERVICE, metric);
        let own = number("junctions")?;
        (sum_s, junctions) = (sum_s + own * number(metric)?, junctions + own);
    }
    Ok(sum_s / f64::max(junctions, 1.0))
}
