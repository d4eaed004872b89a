//! Measures the work orders of the service for maintenance, against fixed thresholds on the same signals.
//!
//! All planted failures count, also those that give no warning. The thresholds know the outdoor temperature and the data
//! sheet of each type of lamp. They are tuned on another town.
mod lamps;

use clap::Args;
use jiff::SignedDuration;
use jiff::civil::date;
use kvarter_api::{Client, v1};
use kvarter_simulator::{SimulatedKind, midnight};

use super::detection::{Alarm, Score, Truth, alarm, best, tuning_seed};
use super::playback::{Playback, device, index_of};
use super::{DAY, Merit, Metric};
use lamps::{Cause, DARK_NIGHTS, LEARNING_NIGHTS, Lamp, NIGHTS, Night, town};

const SERVICE: &str = "maintenance";
/// A failure is found ahead if a crew has so many days for it.
const AHEAD_NIGHTS: usize = 7;
/// An alarm of a threshold stays for so many days, as a work order would.
const HOLD_NIGHTS: usize = 7;
/// Lamps report at 21:00 and at 03:00.
const REPORT_TIMES: [SignedDuration; 2] = [SignedDuration::from_hours(21), SignedDuration::from_hours(27)];
/// A lamp that draws so much less than its data sheet says is dark, percent.
const DARK_PERCENT: f64 = 60.0;

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct MaintenancePlan {
    /// Seed of the town: the same seed builds the same town
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// Devices of the town; half of them are lamps
    #[arg(long, value_name = "N", default_value_t = 800, value_parser = clap::value_parser!(u32).range(500..=20_000))]
    pub devices: u32,
}

/// One for each of [`Night::deviations`].
type Thresholds = [Threshold; 4];

#[derive(Clone, Copy)]
struct Threshold {
    limit: f64,
    in_a_row: usize,
}

const UNUSED: Threshold = Threshold { limit: f64::INFINITY, in_a_row: 1 };
/// In kelvin, percent, or numbers a day.
const LIMITS: [f64; 12] = [20.0, 15.0, 12.0, 10.0, 8.0, 7.0, 6.0, 5.0, 4.0, 3.0, 2.0, 1.0];

impl MaintenancePlan {
    /// Plays eleven weeks into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let lamps = town(self.seed, self.devices / 2);
        let orders = Box::pin(play(client, &lamps, log)).await?;
        let tuned = tune(&town(tuning_seed(self.seed), self.devices / 2));
        let alarms = alarms(&lamps, tuned);
        let ways = [orders.as_slice(), alarms.as_slice()];
        let ahead = |alarms: &[Alarm], causes: &[Cause]| score(&lamps, alarms, |lamp| truth_ahead(lamp, causes));
        let at_all = |alarms: &[Alarm]| score(&lamps, alarms, truth);
        let mut metrics = vec![Metric::of("failures found a week ahead", "", &ways, |it| ahead(it, &Cause::ALL).found)];
        for cause in Cause::ALL {
            let name = format!("  of {} {}", ahead(&orders, &[cause]).events, cause.words());
            metrics.push(Metric::of(&name, "", &ways, |alarms| ahead(alarms, &[cause]).found));
        }
        metrics.push(Metric::of("failures found by the third dark night", "", &ways, |alarms| at_all(alarms).found));
        metrics.push(Metric::of("false alarms", "", &ways, |alarms| at_all(alarms).false_alarms));
        let played = format!(
            "Seed {}: {} lamps, half of them without a thermometer, {NIGHTS} days, {} failures.",
            self.seed,
            lamps.len(),
            at_all(&orders).events
        );
        Ok(Merit::new(SERVICE, played, &["compared with its group", "fixed thresholds"], metrics))
    }
}

/// Returns after which nights each lamp had an open work order.
async fn play(client: &Client, lamps: &[Lamp], log: &mut impl FnMut(&str)) -> anyhow::Result<Vec<Alarm>> {
    let registration = |lamp: &Lamp| {
        let mut device = device(SimulatedKind::Luminaire);
        device.labels.insert("model".to_owned(), format!("L{}", lamp.rating_w));
        device
    };
    let mut playback = Playback::open(client, SERVICE, None, lamps.iter().map(registration).collect()).await?;
    let mut orders = vec![Alarm::new(); lamps.len()];
    let mut day = midnight(date(2025, 11, 3));
    for night in 0..NIGHTS {
        for (number, time) in REPORT_TIMES.into_iter().enumerate() {
            for (index, lamp) in lamps.iter().enumerate() {
                for (attribute, value) in lamp.nights[night].readings(number) {
                    playback.add(index, attribute, day + time, value);
                }
            }
            playback.send(log).await?;
            playback.await_step().await?;
        }
        let open: Vec<usize> = playback.twins("work_order").await?.iter().filter_map(lamp_of_open).collect();
        for (index, order) in orders.iter_mut().enumerate() {
            order.push(open.contains(&index));
        }
        day += DAY;
    }
    playback.close().await;
    Ok(orders)
}

/// Each lamp has an order of its own, since none has a street or a supply.
fn lamp_of_open(order: &v1::Twin) -> Option<usize> {
    if order.value("status")?.text()? == "open" { index_of(order.value("device")?.text()?) } else { None }
}

fn truth(lamp: &Lamp) -> Truth {
    let events = lamp.failure.iter().map(|failure| failure.wears_from..failure.night + DARK_NIGHTS).collect();
    // The last readings before a repair are evaluated a day later.
    let excused = lamp.failure.iter().map(|failure| failure.night..failure.night + DARK_NIGHTS + 1).collect();
    Truth { events, excused }
}

/// Only for counting what is found.
fn truth_ahead(lamp: &Lamp, causes: &[Cause]) -> Truth {
    let failures = lamp.failure.iter().filter(|failure| causes.contains(&failure.cause));
    let events = failures.map(|failure| failure.wears_from..failure.night + 1 - AHEAD_NIGHTS).collect();
    Truth { events, excused: Vec::new() }
}

fn score(lamps: &[Lamp], alarms: &[Alarm], truth: impl Fn(&Lamp) -> Truth) -> Score {
    lamps.iter().zip(alarms).map(|(lamp, alarm)| truth(lamp).score(alarm, LEARNING_NIGHTS)).sum()
}

/// One signal after the other, for the most failures found ahead less the false alarms.
fn tune(lamps: &[Lamp]) -> Thresholds {
    let mut tuned = [UNUSED; 4];
    for signal in 0..tuned.len() {
        let others = alarms(lamps, tuned);
        let merit = |threshold: Threshold| {
            let with = |(lamp, other): (&Lamp, &Alarm)| either(other, &threshold.alarm(lamp, signal));
            let alarms: Vec<Alarm> = lamps.iter().zip(&others).map(with).collect();
            score(lamps, &alarms, |lamp| truth_ahead(lamp, &Cause::ALL)).found
                - score(lamps, &alarms, truth).false_alarms
        };
        let candidates = (1..=4).flat_map(|in_a_row| LIMITS.map(|limit| Threshold { limit, in_a_row }));
        tuned[signal] = best(candidates.chain([UNUSED]), merit);
    }
    tuned
}

fn alarms(lamps: &[Lamp], thresholds: Thresholds) -> Vec<Alarm> {
    let of_lamp = |lamp: &Lamp| {
        let is_dark = |night: &Night| night.power_deviation().map(|percent| percent < -DARK_PERCENT);
        let dark = alarm(lamp.nights.iter().map(is_dark), 1, HOLD_NIGHTS);
        let signals = thresholds.iter().enumerate();
        signals.fold(dark, |all, (signal, threshold)| either(&all, &threshold.alarm(lamp, signal)))
    };
    lamps.iter().map(of_lamp).collect()
}

fn either(one: &[bool], other: &[bool]) -> Alarm {
    one.iter().zip(other).map(|(one, other)| *one || *other).collect()
}

impl Threshold {
    fn alarm(self, lamp: &Lamp, signal: usize) -> Alarm {
        let is_beyond = |night: &Night| night.deviations[signal].map(|deviation| deviation > self.limit);
        alarm(lamp.nights.iter().map(is_beyond), self.in_a_row, HOLD_NIGHTS)
    }
}
