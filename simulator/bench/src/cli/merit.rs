//! `kvarter-sim merit`: measures the benefit of a service.
use std::fmt::Display;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Subcommand};

use super::ConnectionArgs;
use super::measurement::{uninterrupted, write_file};
use crate::merit::{
    Plant, buildings, buses, charging, congestion, cost, fleet, heating, hot_spots, lighting, maintenance, parking,
    plants, signals, transformer, trial, waste, water,
};

/// The seed of `--faults` without one.
const SEED: &str = "11";

/// Measure the benefit of a service: simulate the same city with and without it
///
/// Needs a running cluster without other devices, e.g. from `kvarter dev --idle`. The simulated devices stay registered
/// there.
#[derive(Debug, Args)]
pub(super) struct MeritArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
    #[command(subcommand)]
    service: Measured,
    /// Write an HTML report with all figures and plots
    #[arg(long, global = true, value_name = "FILE")]
    report: Option<PathBuf>,
    /// End with one line of JSON
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Measured {
    /// Buildings: energy for heat and air, against the best fixed hours with the same comfort
    ///
    /// Simulates the days twice: with hours that are learnt from counts of people, and with opening hours and no counters.
    Buildings(Steering<buildings::BuildingsPlan>),
    /// Public transport: errors of the predicted arrivals, 5 and 15 minutes ahead
    ///
    /// Compares them with the timetable, and with buses that stay as late as they are. Evaluating a minute takes some
    /// seconds.
    Buses(buses::BusesPlan),
    /// Charging: energy costs, peak power, and cars that leave with less than they wanted
    ///
    /// Simulates some days twice: with chargers at full power, and with chargers that the service controls.
    Charging(Steering<charging::ChargingPlan>),
    /// Congestion: planted jams that are found, their delay and false alarms, against tuned fixed thresholds
    ///
    /// It takes one or two minutes, since the service publishes its results every 30 seconds.
    Congestion(congestion::CongestionPlan),
    /// Overhead of all services: stored readings per second when they are off, and when they are automatic
    ///
    /// Simulates the town of `kvarter dev` as fast as it can. It takes some minutes, and needs a new cluster.
    Cost(cost::CostPlan),
    /// Fleets: distance and late deliveries of vans
    ///
    /// Compares the service with vans that drive to the nearest stop, with the best limit of jobs aboard. It takes some
    /// minutes, and needs a new cluster.
    Fleet(fleet::FleetPlan),
    /// Grid: the safety of a transformer with one fault at a time, against local control
    ///
    /// Exits with 1 if a fault that can be detected makes it worse. `merit transformer` measures the service's benefit.
    Grid {
        /// Seed of the simulations with faults
        #[arg(long, value_name = "SEED", num_args = 0..=1, default_value = SEED, default_missing_value = SEED)]
        faults: u64,
    },
    /// District heating: loss and temperatures, against the best heat curve that serves customers as well
    Heating(Steering<heating::HeatingPlan>),
    /// Hot spots: planted episodes of noise and NO2, and defective sensors, against tuned fixed thresholds
    HotSpots(hot_spots::HotSpotsPlan),
    /// Lighting: energy saved, against full light and against the best dimming timer with as much light for drivers
    ///
    /// Simulates each day twice, as fast as the cluster executes commands: a day takes some minutes. Each simulated
    /// district has all its lamps, cabinets and traffic sensors. Lighting works within a district, so the results of
    /// one do not depend on the number of others. Only the sum for the whole city is an estimate.
    Lighting(Steering<lighting::LightingPlan>),
    /// Maintenance: planted failures of lamps that are found, and false alarms, against tuned fixed thresholds
    Maintenance(maintenance::MaintenancePlan),
    /// Parking guidance: errors of its forecasts of free places, in garages with counted cars
    ///
    /// Compares them with two simple forecasts: the same as now, and the same as a week ago.
    Parking(Steering<parking::ParkingPlan>),
    /// Traffic signals: how long cars wait
    ///
    /// Simulates the same rush hour twice: with the signals' own fixed plans, and with the service. It takes longer than
    /// the time that it simulates only on a slow machine.
    Signals(Steering<signals::SignalsPlan>),
    /// Chargers, heat pumps and batteries behind one transformer: overload, charged energy and comfort
    Transformer(transformer::TransformerPlan),
    /// Trials: how many of their intervals contain the true gain, beside the service's own estimate
    ///
    /// Simulates copies of one small town. Twenty trials of eight weeks take some minutes.
    Trial(trial::TrialsPlan),
    /// Waste: distance that trucks drive, at equal overflows
    ///
    /// Compares the service with fixed rounds in which each bin has an interval that fits it. It takes some minutes, and
    /// needs a new cluster.
    Waste(waste::WastePlan),
    /// Drinking water: the price of pumping, against the pumps' level switches
    Water(Steering<water::WaterPlan>),
}

/// The options of a service that steers a plant.
#[derive(Debug, Args)]
#[group(skip)]
struct Steering<Plan: Args> {
    #[command(flatten)]
    plan: Plan,
    /// Instead, simulate a small district with one fault at a time, and compare its safety with that under local
    /// control.
    /// Exit with 1 if a fault that can be detected makes it worse
    #[arg(long, value_name = "SEED", num_args = 0..=1, default_missing_value = SEED)]
    #[arg(conflicts_with_all = Plan::group_id())]
    faults: Option<u64>,
}

impl Measured {
    /// The plant and the seed, if faults are to be played.
    fn faults(&self) -> Option<(&'static Plant, u64)> {
        let (plant, seed) = match self {
            Self::Buildings(options) => (&plants::BUILDINGS, options.faults),
            Self::Charging(options) => (&plants::CHARGING, options.faults),
            Self::Grid { faults } => (&plants::TRANSFORMER, Some(*faults)),
            Self::Heating(options) => (&plants::HEATING, options.faults),
            Self::Lighting(options) => (&plants::LIGHTING, options.faults),
            Self::Parking(options) => (&plants::PARKING, options.faults),
            Self::Signals(options) => (&plants::SIGNALS, options.faults),
            Self::Water(options) => (&plants::WATER, options.faults),
            Self::Buses(_)
            | Self::Congestion(_)
            | Self::Cost(_)
            | Self::HotSpots(_)
            | Self::Fleet(_)
            | Self::Maintenance(_)
            | Self::Transformer(_)
            | Self::Trial(_)
            | Self::Waste(_) => return None,
        };
        Some((plant, seed?))
    }
}

impl MeritArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let client = self.connection.connect().await?;
        if let Some((plant, seed)) = self.service.faults() {
            let table = uninterrupted(async |mut log| plant.run(seed, &client, &mut log).await).await?;
            self.show(&table, &table.page(), &table.summary())?;
            return Ok(if table.has_failed() { ExitCode::FAILURE } else { ExitCode::SUCCESS });
        }
        let merit = uninterrupted(async |mut log| match &self.service {
            Measured::Buildings(Steering { plan, .. }) => plan.run(&client, &mut log).await,
            Measured::Buses(plan) => plan.run(&client, &mut log).await,
            Measured::Charging(Steering { plan, .. }) => plan.run(&client, &mut log).await,
            Measured::Congestion(plan) => plan.run(&client, &mut log).await,
            Measured::Cost(plan) => plan.run(&client, &mut log).await,
            Measured::Fleet(plan) => plan.run(&client, &mut log).await,
            Measured::Grid { .. } => unreachable!("it always plays faults"),
            Measured::Heating(Steering { plan, .. }) => plan.run(&client, &mut log).await,
            Measured::HotSpots(plan) => plan.run(&client, &mut log).await,
            Measured::Lighting(Steering { plan, .. }) => plan.run(&client, &mut log).await,
            Measured::Maintenance(plan) => plan.run(&client, &mut log).await,
            Measured::Parking(Steering { plan, .. }) => plan.run(&client, &mut log).await,
            Measured::Signals(Steering { plan, .. }) => plan.run(&client, &mut log).await,
            Measured::Transformer(plan) => plan.run(&client, &mut log).await,
            Measured::Trial(plan) => Box::pin(plan.run(&client, &mut log)).await,
            Measured::Waste(plan) => plan.run(&client, &mut log).await,
            Measured::Water(Steering { plan, .. }) => plan.run(&client, &mut log).await,
        })
        .await?;
        self.show(&merit, &merit.page(), &merit.summary())?;
        Ok(ExitCode::SUCCESS)
    }

    fn show(&self, table: &impl Display, page: &str, summary: &serde_json::Value) -> anyhow::Result<()> {
        write_file(self.report.as_deref(), || Ok(page.to_owned()))?;
        let mut out = std::io::stdout().lock();
        write!(out, "{table}")?;
        if self.json {
            writeln!(out, "{summary}")?;
        }
        Ok(())
    }
}
