//! The small towns in which trials run: each has only the devices that one service needs, so that weeks pass in minutes.
use clap::ValueEnum;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_conventions::time::HOUR_S;
use kvarter_simulator::SimulatedKind::{
    Building, Cabinet, ElectricityPrice, Luminaire, TrafficFlowSensor, WaterPump, WaterTank, Weather,
};
use kvarter_simulator::{Preset, Signal, SimulatedKind, WatchedPart, World};

use crate::merit::lock_step::LockStep;
use crate::merit::{buildings, city};

/// The lamps' other attributes would be two thirds of all readings.
const LIGHTING_SIGNALS: [Signal; 10] = [
    Signal::LuminaireDimmingLevel,
    Signal::LuminaireActivePower,
    Signal::LuminaireStatus,
    Signal::LuminairePowerRating,
    Signal::LuminaireMinimumLevel,
    Signal::CabinetEnergyConsumed,
    Signal::TrafficFlowSensorIntensity,
    Signal::WeatherIlluminance,
    Signal::ElectricityPricePrice,
    Signal::ElectricityPriceCo2Intensity,
];

/// Each district has about 20 lamps, and one device of each other kind.
const LIGHTING_DEVICES: [(SimulatedKind, u32); 5] = [
    (Luminaire, 20 * DISTRICTS),
    (Cabinet, DISTRICTS),
    (TrafficFlowSensor, DISTRICTS),
    (Weather, DISTRICTS),
    (ElectricityPrice, DISTRICTS),
];
const DISTRICTS: u32 = 4;

/// Named after its service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum TrialTown {
    /// Street lamps with cabinets, traffic sensors and weather stations
    Lighting,
    /// Buildings with heat pumps and fans
    Buildings,
    /// A water tank with two pumps in each district
    #[value(alias = "water_supply")]
    WaterSupply,
}

impl TrialTown {
    /// The service's kind.
    pub fn service(self) -> &'static str {
        match self {
            Self::Lighting => "lighting",
            Self::Buildings => "buildings",
            Self::WaterSupply => "water_supply",
        }
    }

    /// The counter that a trial measures, kWh.
    pub fn meter(self) -> Signal {
        match self {
            Self::Lighting => Signal::CabinetEnergyConsumed,
            Self::Buildings => Signal::BuildingEnergyConsumed,
            Self::WaterSupply => Signal::WaterPumpEnergyConsumed,
        }
    }

    /// Simulated time between two decisions.
    pub(super) fn step(self) -> SignedDuration {
        match self {
            Self::Lighting => SignedDuration::from_mins(30),
            Self::Buildings => SignedDuration::from_mins(20),
            Self::WaterSupply => SignedDuration::from_mins(15),
        }
    }

    /// Days that the service needs before its gain is steady.
    pub(super) fn learning_days(self) -> i32 {
        match self {
            Self::Lighting | Self::WaterSupply => 2,
            Self::Buildings => 7,
        }
    }

    /// Whether the verdict of its trials is about money. Otherwise it is about energy.
    pub(super) fn gains_money(self) -> bool {
        self == Self::WaterSupply
    }

    /// The first is the kind that the service steers.
    fn kinds(self) -> &'static [SimulatedKind] {
        match self {
            Self::Lighting => &[Luminaire, Cabinet, TrafficFlowSensor, Weather, ElectricityPrice],
            Self::Buildings => &[Building, Weather, ElectricityPrice],
            Self::WaterSupply => &[WaterTank, WaterPump, ElectricityPrice],
        }
    }

    /// Its districts are `{name}-0` to `{name}-3`.
    pub(super) fn world(self, name: &str, seed: u64, start: Timestamp) -> World {
        let name = name.to_owned();
        let part =
            WatchedPart { name, kinds: self.kinds(), districts: DISTRICTS, watched_from: start, watched_to: start };
        let village = city(Preset::Village, seed);
        if self != Self::Lighting {
            return World::part(&village, &part, start);
        }
        World::part_with(&village, &LIGHTING_DEVICES, &part, start).reporting(&LIGHTING_SIGNALS)
    }

    /// Registers the devices with what a town knows about them, and makes the service automatic.
    pub(super) async fn begin(self, client: &Client, world: World) -> anyhow::Result<LockStep<'_>> {
        let mut steps = LockStep::begin(client, world, &[(self.service(), self.kinds()[0])], "automatic").await?;
        if self == Self::Buildings {
            buildings::commission(client, &mut steps, buildings::Hours::Entered).await?;
        }
        // In a block of the previous control, the service leaves the pumps to their switches.
        if self == Self::WaterSupply {
            steps.watch_releases(&[Signal::WaterPumpRunning]).await?;
        }
        Ok(steps)
    }

    /// Steers a world without a cluster as the town did before. Lamps have photocells and pumps have level switches.
    pub(super) fn run_previous_control(self, world: &mut World, at: Timestamp) {
        if self == Self::Buildings && at.as_second() % HOUR_S == 0 {
            buildings::BASELINE_OF_GAIN.set(world, at);
        }
    }
}
