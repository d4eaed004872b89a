//! Measures the service for buildings, with counters of people and with opening hours instead, against fixed hours. These
//! know when each building is open, and are tuned on the evaluated days.
use std::ops::Range;

use anyhow::bail;
use clap::Args;
use jiff::civil::{Date, date};
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_simulator::{
    DeviceIndex, Fault, LocalTime, Preset, Signal, SimulatedKind, UtilityMetrics, World, midnight, wall_clock,
};

use super::lock_step::{LockStep, town};
use super::{DAY, HOUR, Merit, MeritError, Metric, city, number_of, set_twin, settled};

const SERVICE: &str = "buildings";
const KINDS: [SimulatedKind; 3] = [SimulatedKind::Building, SimulatedKind::Weather, SimulatedKind::ElectricityPrice];
const STEP: SignedDuration = SignedDuration::from_mins(10);
/// As the service has them.
const COMFORT_C: f64 = 20.5;
pub(super) const BASELINE_OF_GAIN: FixedHours = FixedHours { lead_h: 4, setback_c: 16.0, air_percent: 75.0 };
/// Fixed hours may be uncomfortable for this percentage of the time of use, or as often as the service is.
const DISCOMFORT_PERCENT: f64 = 1.0;
const LEAD_MAX_H: i32 = 9;

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct BuildingsPlan {
    /// Seed of the town: the same seed builds the same town
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// First day to evaluate. The simulated buildings close on Danish public holidays
    #[arg(long, value_name = "DATE", default_value = "2025-02-03")]
    pub from: Date,
    /// Days of winter to evaluate, after 14 in which the service learns
    #[arg(long, value_name = "N", default_value_t = 14, value_parser = clap::value_parser!(i32).range(1..=180))]
    pub days: i32,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct FixedHours {
    /// Heating begins so many hours before the opening. In the last hour, rooms may cool as the service lets them.
    lead_h: i32,
    setback_c: f64,
    air_percent: f64,
}

/// How the service knows when a building is used.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Hours {
    Learnt,
    Entered,
}

struct VariantResult {
    metrics: UtilityMetrics,
    /// What the service itself has counted on the evaluated days.
    gain_kwh: f64,
}

impl BuildingsPlan {
    /// Plays the days into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let evaluated = midnight(self.from)..midnight(self.from).checked_add(DAY * self.days).unwrap_or(Timestamp::MAX);
        if evaluated.end > wall_clock() {
            bail!(MeritError::DayNotOver { day: self.from.saturating_add(DAY * (self.days - 1)) });
        }
        let learnt = Box::pin(self.play(client, Hours::Learnt, &evaluated, log)).await?;
        let entered = Box::pin(self.play(client, Hours::Entered, &evaluated, log)).await?;

        // The first of the two weeks before the evaluated days is the same for all fixed hours.
        let mut world = self.world(&evaluated);
        let settling = world.start()..evaluated.start - DAY * 7;
        BASELINE_OF_GAIN.drive(&mut world, settling.clone());
        let play = |hours: FixedHours| {
            let mut world = world.clone();
            hours.drive(&mut world, settling.end..evaluated.start);
            hours.drive(&mut world, evaluated.clone())
        };
        let allowed = discomfort(learnt.metrics).max(discomfort(entered.metrics)).max(DISCOMFORT_PERCENT);
        let (FixedHours { lead_h, setback_c, air_percent }, fixed) = FixedHours::tuned(play, allowed, log);
        let baseline_kwh = energy_kwh(play(BASELINE_OF_GAIN));
        let ways = [learnt.metrics, entered.metrics, fixed];
        let [learnt, entered] = [learnt, entered].map(|VariantResult { metrics, gain_kwh }| {
            format!("{gain_kwh:.0} kWh of a true {:.0}", baseline_kwh - energy_kwh(metrics))
        });
        let played = format!(
            "Seed {}: {} days from {}. The best fixed hours begin {lead_h} h early, with {setback_c} °C at night and \
             {air_percent} % air. Against its default baseline, the service counts a gain of {learnt} with learnt hours, \
             and {entered} with opening hours.",
            self.seed, self.days, self.from
        );
        let metrics = vec![
            Metric::of("heat pumps", "kWh", &ways, |sum| sum.heat_pumps_kwh),
            Metric::of("fans", "kWh", &ways, |sum| sum.fans_kwh),
            Metric::of("energy", "kWh", &ways, energy_kwh),
            Metric::of("cost", "EUR", &ways, |sum| sum.cost_eur),
            Metric::of(DISCOMFORT, "%", &ways, discomfort),
        ];
        Ok(Merit::new(SERVICE, played, &["learnt", "opening hours", "fixed hours"], metrics))
    }

    /// In new districts.
    fn world(&self, evaluated: &Range<Timestamp>) -> World {
        let start = evaluated.start - DAY * 14;
        town(&city(Preset::Village, self.seed), &KINDS, start, [start; 2])
    }

    async fn play(
        &self,
        client: &Client,
        hours: Hours,
        evaluated: &Range<Timestamp>,
        log: &mut impl FnMut(&str),
    ) -> anyhow::Result<VariantResult> {
        let mut world = self.world(evaluated);
        if hours == Hours::Entered {
            for building in world.devices_of(SimulatedKind::Building) {
                world.inject(building, Signal::BuildingPeopleOccupancy, Fault::Silent, world.start());
            }
        }
        let mut steps = LockStep::begin(client, world, &[(SERVICE, SimulatedKind::Building)], "automatic").await?;
        commission(client, &mut steps, hours).await?;
        steps.play(evaluated.start - DAY * 7, HOUR * 6, log).await?;
        steps.watch_releases(&[Signal::BuildingTemperatureSetpoint, Signal::BuildingAirFlow]).await?;
        steps.play(evaluated.start, STEP * 2, log).await?.take_utility_metrics();
        let before_kwh = gain_kwh(&steps).await?;
        let metrics = steps.play(evaluated.end, STEP, log).await?.take_utility_metrics();
        let gain_kwh = gain_kwh(&steps).await? - before_kwh;
        steps.end().await?;
        Ok(VariantResult { metrics, gain_kwh })
    }
}

/// Enters what a town knows about its buildings.
pub(super) async fn commission(client: &Client, steps: &mut LockStep<'_>, hours: Hours) -> anyhow::Result<()> {
    for service in steps.twins(SERVICE).await? {
        set_twin(client, service, &[("publicHolidays", "denmark".into())]).await?;
    }
    for twin in steps.twins(SimulatedKind::Building.name()).await? {
        let world = steps.world_mut();
        let name = twin.device.as_ref().map_or("", |device| &device.name);
        let mut buildings = world.devices_of(SimulatedKind::Building).into_iter();
        let Some(building) = buildings.find(|building| world.device(*building).name == name) else { continue };
        let mut properties = vec![("fanRating", world.fan_rating_kw(building).into())];
        if hours == Hours::Entered {
            properties.push(("openingHours", opening_hours(world, building).into()));
        }
        set_twin(client, twin, &properties).await?;
    }
    Ok(())
}

/// A simulated building has the same whole hours on each working day.
fn opening_hours(world: &World, building: DeviceIndex) -> String {
    let monday = midnight(date(2025, 2, 3));
    let mut open = (0..24).filter(|hour| world.is_open(building, &LocalTime::of(monday + HOUR * *hour)));
    let opens = open.next().expect("each building is used on a Monday");
    let closes = open.next_back().unwrap_or(opens) + 1;
    let days = ["monday", "tuesday", "wednesday", "thursday", "friday"];
    format!("[{}]", days.map(|day| format!("\"{day}\",{opens},{closes}")).join(","))
}

/// The sum over all districts so far.
async fn gain_kwh(steps: &LockStep<'_>) -> anyhow::Result<f64> {
    settled(async || {
        let services = steps.twins(SERVICE).await?;
        services.iter().map(|service| number_of(&service.reported, SERVICE, "gain")).sum::<Result<f64, _>>()
    })
    .await
}

fn energy_kwh(sum: UtilityMetrics) -> f64 {
    sum.heat_pumps_kwh + sum.fans_kwh
}

pub(super) const DISCOMFORT: &str = "time of use below 20 °C or above 1,000 ppm";

pub(super) fn discomfort(sum: UtilityMetrics) -> f64 {
    100.0 * sum.uncomfortable_h / sum.used_h
}

impl FixedHours {
    /// Those with least energy among the comfortable ones, or else the most comfortable. An earlier start and more air
    /// both cost energy and add comfort, so the search only follows the border of the `allowed` discomfort.
    fn tuned(
        play: impl Fn(Self) -> UtilityMetrics,
        allowed: f64,
        log: &mut impl FnMut(&str),
    ) -> (Self, UtilityMetrics) {
        let mut tried = Vec::new();
        for setback_c in [16.0, 18.0] {
            let mut hours = Self { lead_h: 1, setback_c, air_percent: 80.0 };
            while hours.lead_h <= LEAD_MAX_H && hours.air_percent > 0.0 {
                log(&format!("fixed hours that begin {} h early, with {} % air", hours.lead_h, hours.air_percent));
                let metrics = play(hours);
                tried.push((hours, metrics));
                if discomfort(metrics) <= allowed {
                    hours.air_percent -= 5.0;
                } else {
                    hours.lead_h += 1;
                }
            }
        }
        let rank = |sum: UtilityMetrics| discomfort(sum).max(allowed) * 1e9 + energy_kwh(sum);
        tried.into_iter().min_by(|one, other| rank(one.1).total_cmp(&rank(other.1))).expect("hours were tried")
    }

    /// The metrics of this time.
    fn drive(self, world: &mut World, time: Range<Timestamp>) -> UtilityMetrics {
        for at in (0..).map(|hours| time.start + HOUR * hours).take_while(|at| *at < time.end) {
            self.set(world, at);
            world.drive(at + HOUR);
        }
        world.take_utility_metrics()
    }

    /// Steers all buildings for the hour that begins at `at`.
    pub(super) fn set(self, world: &mut World, at: Timestamp) {
        let coming: Vec<LocalTime> = (0..=self.lead_h).map(|hours| LocalTime::of(at + HOUR * hours)).collect();
        for building in world.devices_of(SimulatedKind::Building) {
            let heats = coming[1..].iter().any(|local| world.is_open(building, local));
            let is_open = world.is_open(building, &coming[0]);
            let unheated_c = if is_open { COMFORT_C - 0.3 } else { self.setback_c };
            world.set(building, Signal::BuildingTemperatureSetpoint, if heats { COMFORT_C } else { unheated_c });
            let air_percent = if is_open { self.air_percent } else { 0.0 };
            world.set(building, Signal::BuildingAirFlow, air_percent);
        }
    }
}
