//! Measures the service for drinking water against the level switches of its pumps.
use clap::Args;
use jiff::SignedDuration;
use jiff::civil::date;
use kvarter_api::Client;
use kvarter_simulator::SimulatedKind::{ElectricityPrice, WaterGauge, WaterPump, WaterTank};
use kvarter_simulator::{Preset, Signal, midnight};

use super::lock_step::{LockStep, town};
use super::{DAY, Figure, Merit, city, number_of, settled};

const SERVICE: &str = "water_supply";
const STEP: SignedDuration = SignedDuration::from_mins(15);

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
        let until = from + DAY * self.days;
        let kinds = &[WaterTank, WaterPump, WaterGauge, ElectricityPrice];
        let mut alone = town(&city(Preset::Village, self.seed), kinds, start, [start; 2]);
        let mut steps = LockStep::begin(client, alone.clone(), &[(SERVICE, WaterTank)], "automatic").await?;
        steps.watch_releases(&[Signal::WaterPumpRunning]).await?;
        steps.play(from, STEP, tell).await?.take_utility_figures();
        let gain_before_eur = gain_eur(&steps).await?;
        let planned = steps.play(until, STEP, tell).await?.take_utility_figures();
        let counted_eur = gain_eur(&steps).await? - gain_before_eur;
        steps.end().await?;
        alone.drive(from);
        alone.take_utility_figures();
        alone.drive(until);
        let ways = [planned, alone.take_utility_figures()];
        let saved_eur = ways[1].water_pumps_eur - ways[0].water_pumps_eur;
        let played = format!(
            "Seed {}: four tanks with two pumps each, {} days. The service counts a gain of {counted_eur:.1} EUR, where \
             the true one is {saved_eur:.1} EUR.",
            self.seed, self.days
        );
        let figures = vec![
            Figure::of("cost", "EUR", &ways, |sum| sum.water_pumps_eur),
            Figure::of("energy", "kWh", &ways, |sum| sum.water_pumps_kwh),
            Figure::of("price of it", "EUR/MWh", &ways, |sum| 1_000.0 * sum.water_pumps_eur / sum.water_pumps_kwh),
            Figure::of("below the lowest level", "min", &ways, |sum| sum.tanks_low_min.into()),
            Figure::of("water that ran over", "m³", &ways, |sum| sum.spilled_m3),
        ];
        Ok(Merit::new(SERVICE, played, &["planned", "level switches"], figures))
    }
}

/// The sum over all districts so far.
async fn gain_eur(steps: &LockStep<'_>) -> anyhow::Result<f64> {
    settled(async || {
        let services = steps.twins(SERVICE).await?;
        services.iter().map(|service| number_of(&service.reported, SERVICE, "gainMoney")).sum::<Result<f64, _>>()
    })
    .await
}
