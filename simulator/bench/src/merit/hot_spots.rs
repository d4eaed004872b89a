//! Measures the alarms and suspect sensors of the service for hot spots, against fixed thresholds on the same readings.
//!
//! The tuned thresholds are a margin above each sensor's own mean by day and by night. They are tuned on another town.
mod sensors;

use clap::Args;
use jiff::SignedDuration;
use jiff::civil::date;
use kvarter_api::{Client, v1};
use kvarter_simulator::midnight;

use super::detection::{Alarm, Score, Truth, alarm, best, tuning_seed};
use super::playback::{Playback, device, index_of};
use super::{Merit, Metric};
use sensors::{HOURS, LEARNING_HOURS, Measure, Sensor, is_night, town};

const SERVICE: &str = "hot_spots";
/// An alarm stays for so many hours, as that of the service does.
const HOLD_HOURS: usize = 2;
/// Between two places: about 330 m.
const SPACING_DEGREES: f64 = 0.003;

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Eq, Args)]
pub struct HotSpotsPlan {
    /// Seed of the places and of the planted events
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
}

/// What one variant achieves.
#[derive(Clone, Copy)]
struct VariantScores {
    episodes: Score,
    defects: Score,
}

/// The service's findings at the beginning of each hour.
struct Findings {
    episodes: Vec<Alarm>,
    suspects: Vec<Alarm>,
    widespread: Alarm,
}

/// A level must exceed something by a margin for some hours in a row.
#[derive(Clone, Copy)]
struct Threshold {
    /// This and the next in decibels: 3 dB is twice the concentration.
    noise_db: f64,
    no2_db: f64,
    hours: usize,
}

/// Only the limits.
const PLAIN_EPISODES: Threshold = Threshold { noise_db: f64::NEG_INFINITY, no2_db: f64::NEG_INFINITY, hours: 2 };
const PLAIN_DEFECTS: Threshold = Threshold { noise_db: 20.0, no2_db: 6.0, hours: 6 };

impl HotSpotsPlan {
    /// Plays twelve days of hourly means into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let sensors = town(self.seed);
        let Findings { episodes, suspects, widespread } = Box::pin(play(client, &sensors, log)).await?;
        let local = sensors.iter().zip(&episodes).map(|(sensor, it)| sensor.episodes.score(it, LEARNING_HOURS));
        let own = VariantScores {
            episodes: local.chain([Truth::default().score(&widespread, LEARNING_HOURS)]).sum(),
            defects: sensors.iter().zip(&suspects).map(|(sensor, it)| sensor.defect.score(it, 0)).sum(),
        };
        let tuning = town(tuning_seed(self.seed));
        let margins = candidates(&[12.0, 10.0, 8.0, 6.0, 4.0], &[6.0, 5.0, 4.0, 3.0, 2.0], &[3, 2, 1]);
        let for_episodes = best(margins, |threshold| threshold.find_episodes(&tuning).net());
        let distances = candidates(&[30.0, 25.0, 20.0, 15.0], &[12.0, 10.0, 8.0, 6.0], &[24, 12, 6]);
        let for_defects = best(distances, |threshold| threshold.find_defects(&tuning).net());
        let ways = [
            own,
            VariantScores {
                episodes: for_episodes.find_episodes(&sensors),
                defects: for_defects.find_defects(&sensors),
            },
            VariantScores {
                episodes: PLAIN_EPISODES.find_episodes(&sensors),
                defects: PLAIN_DEFECTS.find_defects(&sensors),
            },
        ];
        let played = format!(
            "Seed {}: {} sensors of noise or NO2, {} days, {} planted episodes, {} defective sensors.",
            self.seed,
            sensors.len(),
            (HOURS - LEARNING_HOURS) / 24,
            own.episodes.events,
            own.defects.events
        );
        let metrics = vec![
            Metric::of("episodes found", "", &ways, |way| way.episodes.found),
            Metric::of("mean delay", "h", &ways, |way| way.episodes.mean_delay_steps()),
            Metric::of("false alarms", "", &ways, |way| way.episodes.false_alarms),
            Metric::of("defective sensors found", "", &ways, |way| way.defects.found),
            Metric::of("mean delay for defects", "h", &ways, |way| way.defects.mean_delay_steps()),
            Metric::of("false suspicions", "", &ways, |way| way.defects.false_alarms),
        ];
        Ok(Merit::new(SERVICE, played, &["service", "tuned thresholds", "plain thresholds"], metrics))
    }
}

async fn play(client: &Client, sensors: &[Sensor], log: &mut impl FnMut(&str)) -> anyhow::Result<Findings> {
    let registration = |sensor: &Sensor| {
        let location = v1::Point { latitude: 56.1 + SPACING_DEGREES * f64::from(sensor.place), longitude: 10.2 };
        v1::Device { location: Some(location), ..device(sensor.measure.kind()) }
    };
    let mut playback = Playback::open(client, SERVICE, None, sensors.iter().map(registration).collect()).await?;
    let silent = vec![vec![false; HOURS]; sensors.len()];
    let mut findings = Findings { episodes: silent.clone(), suspects: silent, widespread: Vec::new() };
    let is_true = |twin: &v1::Twin, attribute: &str| twin.value(attribute) == Some(&v1::Value::from(true));
    // A Monday.
    let mut at = midnight(date(2025, 9, 1));
    for hour in 0..HOURS {
        for (index, sensor) in sensors.iter().enumerate() {
            playback.add(index, sensor.measure.attribute(), at, sensor.measure.reading(sensor.levels_db[hour]));
        }
        playback.send(log).await?;
        findings.widespread.push(is_true(&playback.await_step().await?, "widespreadEpisode"));
        for measure in Measure::ALL {
            for twin in playback.twins(measure.kind().name()).await? {
                let Some(index) = twin.device.as_ref().and_then(|device| index_of(&device.name)) else { continue };
                findings.episodes[index][hour] = is_true(&twin, "unusuallyHigh");
                findings.suspects[index][hour] = is_true(&twin, "suspect");
            }
        }
        at += SignedDuration::from_hours(1);
    }
    playback.close().await;
    Ok(findings)
}

fn candidates(noise_db: &[f64], no2_db: &[f64], hours: &[usize]) -> Vec<Threshold> {
    let mut candidates = Vec::new();
    for &hours in hours {
        for &noise_db in noise_db {
            candidates.extend(no2_db.iter().map(|&no2_db| Threshold { noise_db, no2_db, hours }));
        }
    }
    candidates
}

impl Threshold {
    /// Above the limit, and by the margin above the sensor's mean in the first days.
    fn find_episodes(self, sensors: &[Sensor]) -> Score {
        let score = |sensor: &Sensor| {
            let by_day_db = sensor.first_mean_db(false) + self.margin_db(sensor);
            let by_night_db = sensor.first_mean_db(true) + self.margin_db(sensor);
            let is_high = |hour: usize| {
                let own_db = if is_night(hour) { by_night_db } else { by_day_db };
                sensor.levels_db[hour] > own_db.max(sensor.measure.limit_db(hour))
            };
            sensor.episodes.score(&self.alarm(is_high), LEARNING_HOURS)
        };
        sensors.iter().map(score).sum()
    }

    /// By the margin above both neighbours, or below both.
    fn find_defects(self, sensors: &[Sensor]) -> Score {
        let score = |sensor: &Sensor| {
            let mut nearest: Vec<&Sensor> = sensors.iter().filter(|other| other.measure == sensor.measure).collect();
            nearest.sort_by_key(|other| other.place.abs_diff(sensor.place));
            let margin_db = self.margin_db(sensor);
            let is_apart = |hour: usize| {
                let one_db = sensor.levels_db[hour] - nearest[1].levels_db[hour];
                let other_db = sensor.levels_db[hour] - nearest[2].levels_db[hour];
                one_db.min(other_db) > margin_db || one_db.max(other_db) < -margin_db
            };
            sensor.defect.score(&self.alarm(is_apart), 0)
        };
        sensors.iter().map(score).sum()
    }

    fn margin_db(self, sensor: &Sensor) -> f64 {
        match sensor.measure {
            Measure::Noise => self.noise_db,
            Measure::No2 => self.no2_db,
        }
    }

    /// The mean of an hour is known when the next one begins.
    fn alarm(self, is_met: impl Fn(usize) -> bool) -> Alarm {
        alarm((0..HOURS).map(|hour| hour.checked_sub(1).map(&is_met)), self.hours, HOLD_HOURS)
    }
}
