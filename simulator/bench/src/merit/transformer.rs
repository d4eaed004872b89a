//! Measures how chargers, heat pumps and batteries share the transformers of a town, without services and with them.
use clap::Args;
use jiff::civil::date;
use kvarter_api::Client;
use kvarter_simulator::SimulatedKind::{
    Battery, Building, ElectricityPrice, EvCharger, Solar, Transformer, Weather, WindTurbine,
};
use kvarter_simulator::{ChargingMetrics, FaultProfile, Preset, Signal, midnight};

use super::buildings::{DISCOMFORT, discomfort};
use super::lock_step::{LockStep, town};
use super::{DAY, MINUTE, Merit, Metric, city};

/// With 48 chargers, 24 buildings and 6 batteries.
const DEVICES: u32 = 2_900;

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct TransformerPlan {
    /// Seed of the town: the same seed builds the same town
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// Days of winter to evaluate, starting on a Monday, after eight in which the services learn
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(i32).range(1..=31))]
    pub days: i32,
    /// Let devices lose readings and stop reporting for hours, as real ones do
    #[arg(long)]
    pub faults: bool,
}

impl TransformerPlan {
    /// Plays the days into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let (mut options, from) = (city(Preset::Village, self.seed), midnight(date(2025, 2, 3)));
        options.devices = Some(DEVICES);
        if !self.faults {
            options.fault_profile = FaultProfile::default();
        }
        let (kinds, until) = (
            &[Transformer, Battery, Solar, WindTurbine, EvCharger, Building, Weather, ElectricityPrice],
            from + DAY * self.days,
        );
        let mut alone = town(&options, kinds, from - DAY * 8, [from, until]);
        let services = [("grid", Transformer), ("buildings", Building), ("charging", EvCharger)];
        let mut steps = LockStep::begin(client, alone.clone(), &services, "automatic").await?;
        steps.play(from - DAY, MINUTE * 60, log).await?;
        steps.play(from - DAY / 2, MINUTE * 15, log).await?;
        steps.play(from - MINUTE * 30, MINUTE * 5, log).await?;
        steps.play(from, MINUTE, log).await?.take_utility_metrics();
        if self.faults {
            steps.watch_releases(&[Signal::BatteryPowerSetpoint, Signal::BuildingHeatPumpLimit]).await?;
        }
        let with = steps.play(until, MINUTE, log).await?.take_utility_metrics();
        let charged = steps.end().await?.charging;
        let [_, without] = [from, until].map(|at| {
            alone.step(at, &mut Vec::new());
            alone.take_utility_metrics()
        });
        let cars = [alone.metrics(until).1, charged]
            .map(|all| all.iter().fold(ChargingMetrics::default(), ChargingMetrics::with));
        let played = format!("Seed {}: four transformers, {} days, {} cars.", self.seed, self.days, cars[1].cars);
        let metrics = vec![
            Metric::of("overload", "min", &[without, with], |sum| sum.overloaded_min.into()),
            Metric::of("highest load", "%", &[without, with], |sum| 100.0 * sum.loading_max),
            Metric::of("delivered to cars that stay long enough", "%", &cars, |cars| {
                100.0 * cars.got_of_possible_kwh / cars.possible_kwh
            }),
            Metric::of("delivered to all cars", "kWh", &cars, |cars| cars.got_kwh),
            Metric::of(DISCOMFORT, "%", &[without, with], discomfort),
        ];
        Ok(Merit::new("grid", played, &["without", "with"], metrics))
    }
}
