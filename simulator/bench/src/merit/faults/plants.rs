//! The plant of each service that steers something, and its faults.
//!
//! A stated time is the limit that the kinds or the service have for the fault, plus about two steps.
use std::ops::Range;

use jiff::SignedDuration;
use jiff::civil::date;
use kvarter_simulator::Fault::{self, Drift, Frozen, IgnoresOrders, Jump, SideRoadsUnseen, Silent, Tripped, Zero};
use kvarter_simulator::{Signal, SimulatedKind as Kind, World};

use super::{Case, Plant, scores};

const FIRST: Range<usize> = 0..1;
const ALL: Range<usize> = 0..usize::MAX;
const UNDETECTABLE: Option<SignedDuration> = None;

const fn hours(hours: i64) -> SignedDuration {
    SignedDuration::from_hours(hours)
}

const fn minutes(minutes: i64) -> SignedDuration {
    SignedDuration::from_mins(minutes)
}

const fn within(minutes: i64) -> Option<SignedDuration> {
    Some(SignedDuration::from_mins(minutes))
}

const fn case(
    name: &'static str,
    fault: Fault,
    signals: &'static [Signal],
    devices: Range<usize>,
    detected_within: Option<SignedDuration>,
) -> Case {
    Case { name, fault, signals, devices, delay: SignedDuration::ZERO, detected_within }
}

const LEVEL: &[Signal] = &[Signal::WaterTankLevel];
const PUMP: &[Signal] = &[Signal::WaterPumpRunning, Signal::WaterPumpFlow, Signal::WaterPumpActivePower];

pub(crate) const WATER: Plant = Plant {
    services: &[("water_supply", Kind::WaterTank)],
    settings: &[],
    kinds: &[Kind::WaterTank, Kind::WaterPump, Kind::WaterGauge, Kind::ElectricityPrice],
    devices: 1_000,
    actuators: &[Signal::WaterPumpRunning],
    commission: |_| {},
    learning: hours(72),
    learning_step: minutes(15),
    onset: date(2025, 2, 4).at(8, 0, 0, 0),
    duration: hours(36),
    step: minutes(15),
    scores: &[scores::TANK_LOW, scores::SPILLED],
    cases: &[
        case("level is silent", Silent, LEVEL, FIRST, within(45)),
        case("level is frozen", Frozen, LEVEL, FIRST, within(150)),
        case("level reads zero", Zero, LEVEL, FIRST, within(30)),
        case("level jumps by 30 points", Jump(30.0), LEVEL, FIRST, within(30)),
        case("level drifts by 1 point an hour", Drift(1.0), LEVEL, FIRST, within(14 * 60)),
        case("first pump trips", Tripped, PUMP, FIRST, within(60)),
        case("first pump is silent", Silent, PUMP, FIRST, within(45)),
    ],
};

const SUPPLY: &[Signal] = &[Signal::HeatPlantSupplyTemperature];
const CUSTOMERS: &[Signal] = &[Signal::HeatMeterForwardTemperature];

pub(crate) const HEATING: Plant = Plant {
    services: &[("district_heating", Kind::HeatPlant)],
    settings: &[],
    kinds: &[Kind::HeatPlant, Kind::HeatSource, Kind::HeatMeter, Kind::Weather],
    devices: 1_000,
    actuators: &[Signal::HeatPlantSupplySetpoint, Signal::HeatSourcePowerSetpoint],
    commission: |_| {},
    learning: hours(24),
    learning_step: hours(1),
    onset: date(2025, 2, 4).at(18, 0, 0, 0),
    duration: hours(24),
    step: minutes(15),
    scores: &[scores::UNDERSERVED],
    cases: &[
        case("customers are silent", Silent, CUSTOMERS, ALL, within(120)),
        case("supply temperature is frozen", Frozen, SUPPLY, FIRST, within(150)),
        case("supply temperature jumps by 20 K", Jump(20.0), SUPPLY, FIRST, within(30)),
        case("plant's power reads zero", Zero, &[Signal::HeatPlantPower], FIRST, within(150)),
        case("customers drift by 0.3 K an hour", Drift(0.3), CUSTOMERS, ALL, within(14 * 60)),
        case("boiler omits its available power", Silent, &[Signal::HeatSourceAvailablePower], 1..2, within(120)),
        case("surplus heat trips", Tripped, &[Signal::HeatSourcePower], FIRST, within(60)),
    ],
};

const ROOM: &[Signal] = &[Signal::BuildingTemperature];
const CO2: &[Signal] = &[Signal::BuildingCo2];

pub(crate) const BUILDINGS: Plant = Plant {
    services: &[("buildings", Kind::Building)],
    settings: &[],
    kinds: &[Kind::Building, Kind::Weather, Kind::ElectricityPrice],
    devices: 1_000,
    actuators: &[Signal::BuildingTemperatureSetpoint, Signal::BuildingAirFlow],
    commission: |_| {},
    learning: hours(7 * 24),
    learning_step: hours(7),
    onset: date(2025, 2, 3).at(19, 0, 0, 0),
    duration: hours(41),
    step: minutes(20),
    scores: &[scores::DISCOMFORT],
    cases: &[
        case("temperature is silent", Silent, ROOM, FIRST, within(90)),
        case("temperature is frozen", Frozen, ROOM, FIRST, within(24 * 60 + 40)),
        case("temperature jumps by 8 K", Jump(8.0), ROOM, FIRST, within(40)),
        case("temperature drifts by 0.2 K an hour", Drift(0.2), ROOM, FIRST, within(24 * 60)),
        case("CO2 is frozen", Frozen, CO2, FIRST, within(12 * 60 + 40)),
        case("head count is silent", Silent, &[Signal::BuildingPeopleOccupancy], FIRST, within(90)),
    ],
};

const LOAD: &[Signal] = &[Signal::TransformerActivePower];

pub(crate) const TRANSFORMER: Plant = Plant {
    services: &[("grid", Kind::Transformer), ("charging", Kind::EvCharger)],
    settings: &[],
    kinds: &[
        Kind::Transformer,
        Kind::Battery,
        Kind::Solar,
        Kind::WindTurbine,
        Kind::EvCharger,
        Kind::Building,
        Kind::ElectricityPrice,
    ],
    devices: 1_400,
    actuators: &[Signal::BatteryPowerSetpoint, Signal::BuildingHeatPumpLimit],
    commission: |_| {},
    learning: hours(24),
    learning_step: hours(1),
    onset: date(2025, 2, 4).at(3, 0, 0, 0),
    duration: hours(6),
    step: minutes(3),
    scores: &[scores::OVERLOAD],
    cases: &[
        case("load is silent", Silent, LOAD, FIRST, within(12)),
        case("load is frozen", Frozen, LOAD, FIRST, within(36)),
        case("load reads zero", Zero, LOAD, FIRST, within(36)),
        // The tests of `grid` show that a healthy meter gives the same readings beside a generator without a twin.
        case("load drifts by -5 kW an hour", Drift(-5.0), LOAD, FIRST, UNDETECTABLE),
        case("battery trips", Tripped, &[Signal::BatteryActivePower], FIRST, within(20)),
    ],
};

const SUN: &[Signal] = &[Signal::SolarActivePower];
const CHARGER: &[Signal] = &[
    Signal::EvChargerChargingState,
    Signal::EvChargerPowerActiveImport,
    Signal::EvChargerChargingLimit,
    Signal::EvChargerEnergyNeeded,
    Signal::EvChargerDepartureTime,
];

pub(crate) const CHARGING: Plant = Plant {
    services: &[("charging", Kind::EvCharger)],
    settings: &[("connectionLimit", scores::CONNECTION_KW)],
    kinds: &[Kind::EvCharger, Kind::Solar, Kind::ElectricityPrice],
    devices: 1_400,
    actuators: &[Signal::EvChargerChargingLimit],
    commission: share_connection,
    learning: hours(4),
    learning_step: minutes(10),
    onset: date(2025, 3, 4).at(14, 0, 0, 0),
    duration: hours(19),
    step: minutes(10),
    scores: &[scores::ABOVE_CONNECTION, scores::NOT_CHARGED],
    cases: &[
        case("inverters are silent", Silent, SUN, ALL, within(40)),
        case("inverters are frozen", Frozen, SUN, ALL, within(140)),
        case("inverters drift by 0.2 kW an hour", Drift(0.2), SUN, ALL, within(6 * 60)),
        case("three chargers are silent", Silent, CHARGER, 0..3, within(40)),
        case("chargers ignore their limit", IgnoresOrders, &[Signal::EvChargerChargingLimit], 2..5, within(50)),
    ],
};

/// Without load management, each charger is set to an equal share of the connection.
fn share_connection(world: &mut World) {
    let chargers = world.devices_of(Kind::EvCharger);
    let share_w = (1_000.0 * scores::CONNECTION_KW / chargers.len() as f64).floor();
    for charger in chargers {
        world.set(charger, Signal::EvChargerChargingLimit, share_w);
    }
}

const TRAFFIC: &[Signal] = &[Signal::TrafficFlowSensorIntensity];

pub(crate) const LIGHTING: Plant = Plant {
    services: &[("lighting", Kind::Luminaire)],
    settings: &[],
    kinds: &[Kind::Luminaire, Kind::TrafficFlowSensor],
    devices: 200,
    actuators: &[Signal::LuminaireDimmingLevel],
    commission: |_| {},
    learning: hours(24),
    learning_step: hours(1),
    onset: date(2025, 1, 7).at(21, 0, 0, 0),
    duration: hours(12),
    step: minutes(10),
    scores: &[scores::TOO_DARK, scores::DIM_IN_TRAFFIC],
    cases: &[
        case("traffic counters are silent", Silent, TRAFFIC, ALL, within(40)),
        case("traffic counters are frozen", Frozen, TRAFFIC, ALL, within(200)),
        case("traffic counters read zero", Zero, TRAFFIC, ALL, within(200)),
        // From midnight, when it is dimmed. Such a lamp gives full light, as it is ordered to in the evening.
        Case {
            delay: hours(3),
            ..case("a lamp ignores its level", IgnoresOrders, &[Signal::LuminaireDimmingLevel], FIRST, within(80))
        },
    ],
};

const DETECTORS: &[Signal] = &[Signal::TrafficSignalLaneArrivals, Signal::TrafficSignalLaneCounts];

pub(crate) const SIGNALS: Plant = Plant {
    services: &[("signals", Kind::TrafficSignal)],
    settings: &[],
    kinds: &[Kind::TrafficSignal],
    devices: 1_000,
    actuators: &[Signal::TrafficSignalCyclePhase],
    commission: |_| {},
    learning: minutes(12),
    learning_step: SignedDuration::from_secs(30),
    onset: date(2025, 3, 4).at(7, 30, 0, 0),
    duration: minutes(22),
    step: SignedDuration::from_secs(2),
    scores: &[scores::LONG_RED, scores::STANDING],
    cases: &[
        case("detectors are silent", Silent, DETECTORS, FIRST, within(1)),
        case("detectors are frozen", Frozen, DETECTORS, FIRST, within(5)),
        // With the time to clear the queues that have grown until then.
        case("side roads' detectors see nothing", SideRoadsUnseen, DETECTORS, FIRST, within(15)),
    ],
};

const CARS: &[Signal] = &[
    Signal::GarageOccupiedSpotNumber,
    Signal::GarageAvailableSpotNumber,
    Signal::GarageOccupancy,
    Signal::GarageStatus,
];

pub(crate) const PARKING: Plant = Plant {
    services: &[("parking_guidance", Kind::Garage)],
    settings: &[],
    kinds: &[Kind::Garage, Kind::ParkingSign],
    devices: 3_000,
    actuators: &[Signal::ParkingSignDestination],
    commission: |_| {},
    learning: hours(7 * 24),
    learning_step: hours(7),
    onset: date(2025, 3, 4).at(8, 0, 0, 0),
    duration: hours(32),
    step: minutes(30),
    scores: &[scores::MISLED],
    cases: &[
        case("garages are silent", Silent, CARS, 0..2, within(150)),
        case("garages are frozen", Frozen, CARS, 0..2, within(210)),
        case("garages read zero", Zero, CARS, 0..2, within(210)),
        case("garages drift by -5 cars an hour", Drift(-5.0), &[Signal::GarageOccupiedSpotNumber], 0..2, within(150)),
    ],
};
