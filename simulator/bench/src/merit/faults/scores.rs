//! The safety scores of plants, from the true state of the simulated world. Less is better.
use jiff::{SignedDuration, Timestamp};
use kvarter_simulator::{DeviceIndex, Signal, SimulatedKind, UtilityMetrics, Value, World};

/// Of the chargers of a district, in addition to what its solar plants give.
pub(super) const CONNECTION_KW: f64 = 11.0;
/// The longest cycle of a fixed plan.
const RED_MAX_S: i64 = 120;
/// A road is busy from this many counted vehicles in five minutes on. Assumed.
const BUSY_VEHICLES: f64 = 10.0;

#[derive(Debug)]
pub(super) struct Score {
    pub(super) name: &'static str,
    /// Smaller differences do not count: they come from the length of a step.
    pub(super) resolution: f64,
    /// What a step adds.
    of_step: fn(&mut StepEnd<'_>) -> f64,
}

pub(super) const TANK_LOW: Score = Score {
    name: "minutes below the lowest level",
    resolution: 15.0,
    of_step: |step| step.utilities.tanks_low_min.into(),
};
pub(super) const SPILLED: Score =
    Score { name: "m³ that ran over", resolution: 1.0, of_step: |step| step.utilities.spilled_m3 };
pub(super) const UNDERSERVED: Score = Score {
    name: "minutes with an underserved customer",
    resolution: 30.0,
    of_step: |step| 60.0 * step.utilities.undersupplied_h,
};
pub(super) const DISCOMFORT: Score = Score {
    name: "minutes of use below 20 °C or above 1,000 ppm",
    resolution: 20.0,
    of_step: |step| 60.0 * step.utilities.uncomfortable_h,
};
pub(super) const OVERLOAD: Score =
    Score { name: "minutes of overload", resolution: 4.0, of_step: |step| step.utilities.overloaded_min.into() };
pub(super) const ABOVE_CONNECTION: Score =
    Score { name: "kWh above the connection's limit", resolution: 1.0, of_step: above_connection_kwh };
pub(super) const NOT_CHARGED: Score =
    Score { name: "kWh that leaving cars lack", resolution: 2.0, of_step: not_charged_kwh };
pub(super) const TOO_DARK: Score =
    Score { name: "minutes of a mean lamp below its minimum in the dark", resolution: 1.0, of_step: too_dark_min };
pub(super) const DIM_IN_TRAFFIC: Score = Score {
    name: "minutes in which all lamps are at their minimum while a road is busy",
    resolution: 15.0,
    of_step: dim_in_traffic_min,
};
pub(super) const LONG_RED: Score =
    Score { name: "seconds that lanes wait beyond 120 s of red", resolution: 20.0, of_step: long_red_s };
pub(super) const STANDING: Score =
    Score { name: "minutes that vehicles stand", resolution: 5.0, of_step: standing_min };
pub(super) const MISLED: Score =
    Score { name: "minutes in which a mean sign leads to a full garage", resolution: 30.0, of_step: misled_min };

/// The end of a step.
struct StepEnd<'a> {
    world: &'a mut World,
    at: Timestamp,
    minutes: f64,
    /// Sums over the step.
    utilities: UtilityMetrics,
}

/// What each step has added to each score.
#[derive(Clone, Debug, Default)]
pub(super) struct Samples {
    steps: Vec<(Timestamp, Vec<f64>)>,
}

impl Samples {
    pub(super) fn take(&mut self, scores: &[Score], world: &mut World, at: Timestamp, step: SignedDuration) {
        world.drive(at);
        let utilities = world.take_utility_metrics();
        let mut step = StepEnd { world, at, minutes: step.as_secs_f64() / 60.0, utilities };
        self.steps.push((at, scores.iter().map(|score| (score.of_step)(&mut step)).collect()));
    }

    pub(super) fn sums_after(&self, from: Timestamp) -> Vec<f64> {
        let mut sums = vec![0.0; self.steps.first().map_or(0, |(_, scores)| scores.len())];
        for (_, scores) in self.steps.iter().filter(|(at, _)| *at > from) {
            sums.iter_mut().zip(scores).for_each(|(sum, score)| *sum += score);
        }
        sums
    }
}

impl StepEnd<'_> {
    /// Of all devices that have the signal.
    fn numbers(&mut self, signal: Signal) -> Vec<f64> {
        let devices = self.world.devices_of(signal.kind()).into_iter();
        devices.filter_map(|device| self.world.true_value(device, signal, self.at)?.number()).collect()
    }

    fn sum(&mut self, signal: Signal) -> f64 {
        self.numbers(signal).iter().sum()
    }

    fn lanes(&mut self) -> Vec<kvarter_simulator::LaneQueue> {
        let signals = self.world.devices_of(SimulatedKind::TrafficSignal).into_iter();
        signals.flat_map(|signal| self.world.lane_queues(signal, self.at)).collect()
    }

    /// By how many points each lamp is above its minimum; empty by day.
    fn light_above_minimum(&mut self) -> Vec<f64> {
        if !self.world.is_dark(self.at) {
            return Vec::new();
        }
        let minimums = self.numbers(Signal::LuminaireMinimumLevel);
        let levels = self.numbers(Signal::LuminaireDimmingLevel);
        levels.iter().zip(minimums).map(|(level, minimum)| level - minimum).collect()
    }
}

fn above_connection_kwh(step: &mut StepEnd<'_>) -> f64 {
    let drawn_kw = step.sum(Signal::EvChargerPowerActiveImport) / 1_000.0 - step.sum(Signal::SolarActivePower);
    (drawn_kw - CONNECTION_KW).max(0.0) * step.minutes / 60.0
}

fn not_charged_kwh(step: &mut StepEnd<'_>) -> f64 {
    let next_step_s = step.at.as_second() as f64 + 60.0 * step.minutes;
    let departures_s = step.numbers(Signal::EvChargerDepartureTime);
    let cars = step.numbers(Signal::EvChargerEnergyNeeded).into_iter().zip(departures_s);
    cars.filter(|(_, departure_s)| *departure_s < next_step_s).map(|(needed_kwh, _)| needed_kwh).sum()
}

fn too_dark_min(step: &mut StepEnd<'_>) -> f64 {
    let lamps = step.light_above_minimum();
    step.minutes * lamps.iter().filter(|above| **above < 0.0).count() as f64 / lamps.len().max(1) as f64
}

fn dim_in_traffic_min(step: &mut StepEnd<'_>) -> f64 {
    let lamps = step.light_above_minimum();
    let is_dim = !lamps.is_empty() && lamps.iter().all(|above| *above <= 0.0);
    let is_busy = step.numbers(Signal::TrafficFlowSensorIntensity).iter().any(|count| *count >= BUSY_VEHICLES);
    if is_dim && is_busy { step.minutes } else { 0.0 }
}

fn long_red_s(step: &mut StepEnd<'_>) -> f64 {
    60.0 * step.minutes * step.lanes().iter().filter(|lane| lane.red_s > RED_MAX_S).count() as f64
}

fn standing_min(step: &mut StepEnd<'_>) -> f64 {
    step.minutes * step.lanes().iter().map(|lane| lane.standing).sum::<usize>() as f64
}

fn misled_min(step: &mut StepEnd<'_>) -> f64 {
    let before = step.at - SignedDuration::from_secs_f64(60.0 * step.minutes);
    let mut full = Vec::new();
    for garage in step.world.devices_of(SimulatedKind::Garage) {
        // No sign can know of a garage that has filled within the step.
        let free = [before, step.at].map(|at| step.world.true_value(garage, Signal::GarageAvailableSpotNumber, at));
        if free.iter().all(|free| *free == Some(Value::Number(0.0))) {
            full.push(step.world.device(garage).name);
        }
    }
    let signs = step.world.devices_of(SimulatedKind::ParkingSign);
    let is_misleading = |sign: &&DeviceIndex| {
        let Some(Value::Text(shown)) = step.world.true_value(**sign, Signal::ParkingSignDestination, step.at) else {
            return false;
        };
        full.iter().any(|garage| garage.rsplit('/').next() == shown.rsplit('/').next())
    };
    let misleading = signs.iter().filter(is_misleading).count();
    step.minutes * misleading as f64 / signs.len().max(1) as f64
}
