//! Measures what the charging service saves: plays some days of the same city without the service and with it.
use anyhow::bail;
use clap::Args;
use jiff::civil::Date;
use jiff::{SignedDuration, ToSpan};
use kvarter_api::Client;
use kvarter_simulator::{ChargingMetrics, Preset, SimulatedKind, WatchedPart, World, midnight, wall_clock};

use super::{Merit, MeritError, Metric, Scene, Turn, city, step};

const SERVICE: &str = "charging";
/// Without solar plants, because their power would raise the limit. So the peak power shows whether the limit was kept.
const KINDS: [SimulatedKind; 2] = [SimulatedKind::EvCharger, SimulatedKind::ElectricityPrice];
/// How long the service observes before, to learn which hours are cheap.
const BEFORE: SignedDuration = SignedDuration::from_hours(14 * 24);

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct ChargingPlan {
    /// City to simulate: village, odense, aarhus or copenhagen
    #[arg(long, default_value = "aarhus")]
    pub preset: Preset,
    /// Seed of the city: the same seed builds the same city
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// First day to simulate (Danish time), e.g. 2026-03-02
    #[arg(long, value_name = "DATE", default_value = "2026-03-02")]
    pub from: Date,
    /// Number of days to simulate
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(i64).range(1..=31))]
    pub days: i64,
    /// Number of districts to simulate, from the centre outwards
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub districts: u32,
    /// Limit for the total power of all chargers in a district, kW
    #[arg(long, value_name = "KW", default_value_t = 40.0)]
    pub limit: f64,
    /// Longest simulated time between an event and the execution of the commands that follow from it
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = step)]
    pub step: SignedDuration,
}

impl ChargingPlan {
    /// Plays the days twice into the cluster of `client`, which takes some minutes.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let (now, last) = (wall_clock(), self.from.saturating_add(self.days.days()));
        if midnight(last) > now {
            bail!(MeritError::DayNotOver { day: last });
        }
        let mut plays = Vec::new();
        for (turn, way) in [(Turn::Without, "without"), (Turn::With, "with")] {
            let part = WatchedPart {
                name: format!("{}-{}-{way}", self.preset, now.as_second()),
                kinds: &KINDS,
                districts: self.districts,
                watched_from: midnight(self.from),
                watched_to: midnight(last),
            };
            let world = World::part(&city(self.preset, self.seed), &part, part.watched_from - BEFORE);
            let scene = Scene {
                service: SERVICE,
                settings: vec![("connectionLimit", self.limit.into())],
                districts: world.district_names(),
                world,
                from: part.watched_from,
                until: part.watched_to,
                step: self.step,
            };
            let report = Box::pin(scene.play(client, turn, log)).await?;
            plays.push(report.charging.iter().fold(ChargingMetrics::default(), |sum, district| sum.with(district)));
        }
        let played = format!(
            "{}, seed {}: {} districts with {} chargers, {} days from {}; {} kW for the chargers of each.",
            self.preset, self.seed, self.districts, plays[0].chargers, self.days, self.from, self.limit
        );
        Ok(Merit::new(SERVICE, played, &["without", "with"], metrics(&plays)))
    }
}

fn metrics(plays: &[ChargingMetrics]) -> Vec<Metric> {
    vec![
        Metric::of("energy", "kWh", plays, |play| play.energy_kwh),
        Metric::of("price of it", "EUR/MWh", plays, |play| play.cost_eur / play.energy_kwh.max(1e-9) * 1_000.0),
        Metric::of("highest power of a district", "kW", plays, |play| play.peak_kw),
        Metric::of("cars that have left", "", plays, |play| play.cars as f64),
        Metric::of("with less than they wanted", "", plays, |play| play.cars_let_down as f64),
        Metric::of("delivered of what they wanted", "%", plays, |play| {
            play.got_kwh / play.wanted_kwh.max(1e-9) * 100.0
        }),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mean_price_and_the_delivered_share_follow_from_the_totals() {
        let play =
            ChargingMetrics { energy_kwh: 50.0, cost_eur: 4.0, wanted_kwh: 60.0, got_kwh: 45.0, ..Default::default() };
        let values: Vec<f64> = metrics(&[play]).iter().map(|metric| metric.values[0]).collect();
        assert_eq!((values[1], values[5]), (80.0, 75.0));
    }
}
