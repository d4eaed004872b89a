//! Measures the service for district heating against a heat curve, which is tuned on the evaluated days until it serves
//! the customers as well. A crew repairs the installations that the service's work orders name.
use anyhow::bail;
use clap::Args;
use jiff::civil::Date;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_simulator::{Preset, Signal, SimulatedKind, UtilityMetrics, World, midnight, wall_clock};

use super::lock_step::{LockStep, town};
use super::{DAY, Merit, MeritError, Metric, city};

const KINDS: [SimulatedKind; 4] =
    [SimulatedKind::HeatPlant, SimulatedKind::HeatMeter, SimulatedKind::HeatSource, SimulatedKind::Weather];
const STEP: SignedDuration = SignedDuration::from_mins(15);

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct HeatingPlan {
    /// Seed of the town: the same seed builds the same town
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// First day to evaluate
    #[arg(long, value_name = "DATE", default_value = "2025-02-24")]
    pub from: Date,
    /// Days to evaluate, after five in which the service learns
    #[arg(long, value_name = "N", default_value_t = 14, value_parser = clap::value_parser!(i32).range(1..=180))]
    pub days: i32,
}

impl HeatingPlan {
    /// Plays the days into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let from = midnight(self.from);
        let until = from.checked_add(DAY * self.days).unwrap_or(Timestamp::MAX);
        if until > wall_clock() {
            bail!(MeritError::DayNotOver { day: self.from.saturating_add(DAY * (self.days - 1)) });
        }
        let start = from - DAY * 5;
        let world = town(&city(Preset::Village, self.seed), &KINDS, start, [start; 2]);
        let mut steps =
            LockStep::begin(client, world.clone(), &[("district_heating", SimulatedKind::HeatPlant)], "automatic")
                .await?;
        steps.watch_releases(&[Signal::HeatPlantSupplySetpoint, Signal::HeatSourcePowerSetpoint]).await?;
        steps.play(from - DAY, STEP, log).await?;
        let orders: Vec<_> = steps.twins("work_order").await?.into_iter().filter_map(|order| order.device).collect();
        let mut faulty = world.devices_of(SimulatedKind::HeatMeter);
        faulty
            .retain(|meter| orders.iter().any(|order| order.name.replace("cooling-", "") == world.device(*meter).name));
        let mut repaired = world.clone();
        for town in [&mut repaired, steps.play(from - DAY, STEP, log).await?] {
            faulty.iter().for_each(|meter| town.repair(*meter));
        }
        steps.play(from, STEP, log).await?.take_utility_metrics();
        let controlled = steps.play(until, STEP, log).await?.take_utility_metrics();
        steps.end().await?;
        log("heat curves are tuned");
        let tuned = |world| tuned_curve(world, (from, until), controlled.undersupplied_h);
        let ways = [controlled, tuned(&world), tuned(&repaired)];
        let played = format!(
            "Seed {}: {} days from {}; {} installations were repaired.",
            self.seed,
            self.days,
            self.from,
            faulty.len()
        );
        let metrics = vec![
            Metric::of("heat lost", "kWh", &ways, |sum| sum.heat_lost_kwh),
            Metric::of("supply", "°C", &ways, |sum| sum.supply_c_m3 / sum.heat_water_m3),
            Metric::of("return", "°C", &ways, |sum| sum.return_c_m3 / sum.heat_water_m3),
            Metric::of("time with an underserved customer", "%", &ways, |sum| {
                100.0 * sum.undersupplied_h / sum.supplied_h
            }),
        ];
        let names = ["controlled", "heat curve", "heat curve, with the repairs"];
        Ok(Merit::new("district_heating", played, &names, metrics))
    }
}

/// For each of several slopes, the lowest curve that is good enough; of these the one with the least loss.
fn tuned_curve(world: &World, span: (Timestamp, Timestamp), undersupplied_max_h: f64) -> UtilityMetrics {
    let lowest = |slope: f64| {
        let (mut low_c, mut high_c) = (60.0, 92.0);
        for _ in 0..8 {
            let middle_c = f64::midpoint(low_c, high_c);
            let is_enough = curve(world.clone(), span, middle_c, slope).undersupplied_h <= undersupplied_max_h;
            *if is_enough { &mut high_c } else { &mut low_c } = middle_c;
        }
        curve(world.clone(), span, high_c, slope)
    };
    let curves = [0.0, 0.25, 0.5, 1.0, 1.5].map(lowest).into_iter();
    curves.min_by(|one, other| one.heat_lost_kwh.total_cmp(&other.heat_lost_kwh)).expect("curves were tried")
}

/// The supply has `floor_c`, and `slope` more for each degree of frost.
fn curve(mut world: World, (from, until): (Timestamp, Timestamp), floor_c: f64, slope: f64) -> UtilityMetrics {
    let (plants, start) = (world.devices_of(SimulatedKind::HeatPlant), world.start());
    for at in (0..).map(|steps| start + STEP * steps).take_while(|at| *at < until) {
        if at == from {
            world.take_utility_metrics();
        }
        let supply_c = floor_c - slope * world.outdoor_c(at).min(0.0);
        plants.iter().for_each(|plant| world.set(*plant, Signal::HeatPlantSupplySetpoint, supply_c));
        world.drive(at + STEP);
    }
    world.take_utility_metrics()
}
