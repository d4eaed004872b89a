//! `kvarter-sim merit`: measures the benefit of a service.
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Subcommand};

use super::ConnectionArgs;
use super::measurement::{News, uninterrupted, write_file};
use crate::merit::{
    BuildingsPlan, BusesPlan, ChargingPlan, CostPlan, FleetPlan, HeatingPlan, LightingPlan, MaintenancePlan,
    ParkingPlan, SignalsPlan, TransformerPlan, WastePlan,
};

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
    Buildings(BuildingsPlan),
    /// Public transport: errors of the predicted arrivals, 5 and 15 minutes ahead
    ///
    /// Compares them with the timetable, and with buses that stay as late as they are. Judging a minute takes some
    /// seconds.
    Buses(BusesPlan),
    /// Charging: energy costs, peak power, and cars that leave with less than they wanted
    ///
    /// Simulates some days twice: with chargers that give all they can, and with chargers that the service controls.
    Charging(ChargingPlan),
    /// What all services cost: stored readings a second when they are off, and when they are automatic
    ///
    /// Plays the town of `kvarter dev` as fast as it can. It takes some minutes, and needs a new cluster.
    Cost(CostPlan),
    /// Fleets: distance and late deliveries of vans
    ///
    /// Compares the service with vans that drive to the nearest stop, with the best limit of jobs aboard. It takes some
    /// minutes, and needs a new cluster.
    Fleet(FleetPlan),
    /// District heating: loss and temperatures, against the best heat curve that serves customers as well
    Heating(HeatingPlan),
    /// Lighting: energy saved, and minutes in which a street had less light than its class needs
    ///
    /// Simulates each day twice, as fast as the cluster executes commands: a day takes some minutes. Each simulated
    /// district has all its lamps, cabinets and traffic sensors. Lighting works within a district, so the results of
    /// one do not depend on the number of others. Only the sum for the whole city is an estimate.
    Lighting(LightingPlan),
    /// Maintenance: faults that are found ahead, against fixed thresholds with as many false alarms
    Maintenance(MaintenancePlan),
    /// Parking guidance: errors of its forecasts of free places, in garages with counted cars
    ///
    /// Compares them with two simple forecasts: the same as now, and the same as a week ago.
    Parking(ParkingPlan),
    /// Traffic signals: how long cars wait
    ///
    /// Simulates the same rush hour twice: with the signals' own fixed plans, and with the service. It takes longer than
    /// the time that it simulates only on a slow machine.
    Signals(SignalsPlan),
    /// Chargers, heat pumps and batteries behind one transformer: overload, charged energy and comfort
    Transformer(TransformerPlan),
    /// Waste: distance that trucks drive, at equal overflows
    ///
    /// Compares the service with fixed rounds in which each bin has an interval that fits it. It takes some minutes, and
    /// needs a new cluster.
    Waste(WastePlan),
}

impl MeritArgs {
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let client = self.connection.connect().await?;
        let mut news = News::new();
        let merit = match self.service {
            Measured::Buildings(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Buses(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Charging(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Cost(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Fleet(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Heating(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Lighting(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Maintenance(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Parking(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Signals(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Transformer(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
            Measured::Waste(plan) => uninterrupted(plan.run(&client, &mut news)).await?,
        };
        news.end()?;
        write_file(self.report.as_deref(), || Ok(merit.page()))?;
        let mut out = std::io::stdout().lock();
        write!(out, "{merit}")?;
        if self.json {
            writeln!(out, "{}", merit.summary())?;
        }
        Ok(ExitCode::SUCCESS)
    }
}
