//! Measures the service for drinking water against the level switches of its pumps.
use clap::Args;
use jiff::civil::date;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_simulator::SimulatedKind::{ElectricityPrice, WaterGauge, WaterPump, WaterTank};
use kvarter_simulator::{Preset, Signal, UtilityFigures, electricity_price, midnight};

use super::lock_step::{LockStep, town};
use super::{DAY, Figure, Merit, city, number_of, settled};

const SERVICE: &str = "water_supply";
const STEP: SignedDuration = SignedDuration::from_mins(15);
const DAY_STEPS: i32 = 96;

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct WaterPlan {
    /// Seed of the town: the same seed builds the same town
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// Days of winter to evaluate, after two in which the service learns
    #[arg(long, value_name = "N", default_value_t = 7, value_parser = clap::value_parser!(i32).range(1..=180))]
    pub days: i32,
}

impl WaterPlan {
    /// Plays the days into the cluster of `client`.
    pub async fn run(&self, client: &Client, tell: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let from = midnight(date(2025, 2, 3));
        let start = from - DAY * 2;
        let kinds = &[WaterTank, WaterPump, WaterGauge, ElectricityPrice];
        let mut alone = town(&city(Preset::Village, self.seed), kinds, start, [start; 2]);
        let mut steps = LockStep::begin(client, alone.clone(), &[(SERVICE, WaterTank)], "automatic").await?;
        steps.watch_releases(&[Signal::WaterPumpRunning]).await?;
        steps.play(from, STEP, tell).await?.take_utility_figures();
        alone.drive(from);
        alone.take_utility_figures();
        let before_eur = counted(&steps, "gainMoney").await?;
        let before_kwh = counted(&steps, "gain").await?;
        let mut sums = [Sums::default(); 2];
        for step in 0..DAY_STEPS * self.days {
            let begin = from + STEP * step;
            let is_expensive = is_expensive(self.seed, begin);
            sums[0].add(&steps.play(begin + STEP, STEP, tell).await?.take_utility_figures(), is_expensive);
            alone.drive(begin + STEP);
            sums[1].add(&alone.take_utility_figures(), is_expensive);
        }
        let counted_eur = counted(&steps, "gainMoney").await? - before_eur;
        let counted_kwh = counted(&steps, "gain").await? - before_kwh;
        steps.end().await?;
        let saved_eur = sums[1].cost_eur - sums[0].cost_eur;
        let moved_kwh = sums[1].expensive_kwh - sums[0].expensive_kwh;
        let played = format!(
            "Seed {}: four tanks with two pumps each, {} days. The service counts a gain of {counted_eur:.1} EUR and \
             {counted_kwh:.0} kWh, where the true one is {saved_eur:.1} EUR and {moved_kwh:.0} kWh.",
            self.seed, self.days
        );
        let figures = vec![
            Figure::of("cost", "EUR", &sums, |sum| sum.cost_eur),
            Figure::of("energy", "kWh", &sums, |sum| sum.energy_kwh),
            Figure::of("price of it", "EUR/MWh", &sums, |sum| 1_000.0 * sum.cost_eur / sum.energy_kwh),
            Figure::of("energy in expensive hours", "kWh", &sums, |sum| sum.expensive_kwh),
            Figure::of("below the lowest level", "min", &sums, |sum| sum.low_min.into()),
            Figure::of("water that ran over", "m³", &sums, |sum| sum.spilled_m3),
        ];
        Ok(Merit::new(SERVICE, played, &["planned", "level switches"], figures))
    }
}

/// What the pumps and tanks have done under one control.
#[derive(Clone, Copy, Default)]
struct Sums {
    cost_eur: f64,
    energy_kwh: f64,
    expensive_kwh: f64,
    low_min: u32,
    spilled_m3: f64,
}

impl Sums {
    fn add(&mut self, step: &UtilityFigures, is_expensive: bool) {
        self.cost_eur += step.water_pumps_eur;
        self.energy_kwh += step.water_pumps_kwh;
        self.expensive_kwh += step.water_pumps_kwh * f64::from(is_expensive);
        self.low_min += step.tanks_low_min;
        self.spilled_m3 += step.spilled_m3;
    }
}

/// Whether the price of the step that begins `at` is above the mean of the last 24 hours.
fn is_expensive(seed: u64, at: Timestamp) -> bool {
    let sum: f64 = (0..DAY_STEPS).map(|steps| electricity_price(seed, at - STEP * steps)).sum();
    electricity_price(seed, at) > sum / f64::from(DAY_STEPS)
}

/// The sum of a metric over all districts so far.
async fn counted(steps: &LockStep<'_>, metric: &str) -> anyhow::Result<f64> {
    settled(async || {
        let services = steps.twins(SERVICE).await?;
        services.iter().map(|service| number_of(&service.reported, SERVICE, metric)).sum::<Result<f64, _>>()
    })
    .await
}
