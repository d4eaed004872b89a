//! Measures what the lighting service saves: plays a day of the same city without the service and with it, and
//! compares both with the best `timer`: one with an exact photocell, and one with an astronomical clock.
//!
//! Both plays have the same seed, so they differ only in the service's commands. Each uses its own districts in the
//! cluster, because the cluster keeps earlier settings.
mod timer;

use anyhow::bail;
use clap::{Args, ValueEnum};
use jiff::civil::{Date, date};
use jiff::{SignedDuration, Timestamp};
use kvarter_api::Client;
use kvarter_simulator::{CityOptions, LightMetrics, Preset, SimulatedKind, WatchedPart, World, midnight, wall_clock};

use super::{Merit, MeritError, Metric, Scene, Turn, city, number_of, service_of, settled, step};
use timer::{Switch, Timer};

const SERVICE: &str = "lighting";
const KINDS: &[SimulatedKind] =
    &[SimulatedKind::Luminaire, SimulatedKind::Cabinet, SimulatedKind::TrafficFlowSensor, SimulatedKind::Weather];
const KINDS_WITHOUT_WEATHER: &[SimulatedKind] =
    &[SimulatedKind::Luminaire, SimulatedKind::Cabinet, SimulatedKind::TrafficFlowSensor];
/// The service needs the previous day's rush hour to know each road's usual peak.
const BEFORE_DAY: SignedDuration = SignedDuration::from_hours(12);

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct LightingPlan {
    /// City to simulate: village, odense, aarhus or copenhagen
    #[arg(long, default_value = "aarhus")]
    pub preset: Preset,
    /// Seed of the city: the same seed builds the same city
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Past day to simulate (Danish time), e.g. 2025-12-21; repeat it for more. By default the last 21 December and 21
    /// June
    #[arg(long = "day", value_name = "DATE", default_values_t = solstices(wall_clock()), hide_default_value = true)]
    pub days: Vec<Date>,
    /// Number of districts to simulate, from the centre outwards
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub districts: u32,
    /// Longest simulated time between an event and the execution of the commands that follow from it
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = step)]
    pub step: SignedDuration,
    /// What reports the daylight to the service in each district, every 10 minutes
    #[arg(long, value_enum, default_value = "photocell")]
    pub light_sensor: LightSensor,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LightSensor {
    /// The photocell that switches the timer
    Photocell,
    /// A weather station, whose readings scatter by 10 %
    Station,
    /// Nothing, as for the timer with an astronomical clock
    None,
}

impl LightingPlan {
    /// Plays each day twice into the cluster of `client`, which takes some minutes per day.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let now = wall_clock();
        if let Some(day) = self.days.iter().find(|day| end(**day) > now) {
            bail!(MeritError::DayNotOver { day: *day });
        }
        let mut merit = Merit::new(SERVICE, String::new(), &["without", "with", "timer", "clock timer"], Vec::new());
        let mut timers = Vec::new();
        for (number, day) in self.days.iter().enumerate() {
            let name = format!("{}-{}-{number}", self.preset, now.as_second());
            let mut plays = Vec::new();
            for (turn, way) in [(Turn::Without, "without"), (Turn::With, "with")] {
                let report = Box::pin(self.scene(*day, &format!("{name}-{way}")).play(client, turn, log)).await?;
                plays.push((report.light, report.commands_executed));
            }
            let districts = self.scene(*day, &format!("{name}-with")).districts;
            let gain_kwh = settled(async || counted_gain_kwh(client, &districts).await).await?;
            log(&format!("{day}: tuning a dimming timer"));
            let Scene { world, from, until, .. } = self.scene(*day, &name);
            let light_percent = sum(&plays[1].0).drivers.mean_percent();
            let timer = Timer::tuned(&world, from..until, Switch::Photocell, light_percent);
            timers.push(format!("{timer} on {day}"));
            plays.push((timer.light, 0));
            plays.push((Timer::tuned(&world, from..until, Switch::Clock, light_percent).light, 0));
            let metrics = self.metrics(*day, &plays, gain_kwh);
            log(&format!("{day}: {:.1} % saved", metrics[1].values[1]));
            merit.metrics.extend(metrics);
            let timers = timers.join(", and ");
            merit.played =
                format!("{} The best timer with as much light for drivers {timers}.", self.played(&plays[0].0));
        }
        Ok(merit)
    }

    fn city(&self) -> CityOptions {
        city(self.preset, self.seed)
    }

    fn scene(&self, day: Date, name: &str) -> Scene {
        let (watched_from, watched_to) = (midnight(day), end(day));
        let (name, districts) = (name.to_owned(), self.districts);
        let kinds = if self.light_sensor == LightSensor::None { KINDS_WITHOUT_WEATHER } else { KINDS };
        let part = WatchedPart { name, kinds, districts, watched_from, watched_to };
        let world = World::part_with_stations(&self.city(), &part, watched_from - BEFORE_DAY);
        let world = if self.light_sensor == LightSensor::Photocell { world.reporting_photocell() } else { world };
        Scene {
            service: SERVICE,
            settings: Vec::new(),
            districts: world.district_names(),
            world,
            from: watched_from,
            until: watched_to,
            step: self.step,
        }
    }

    fn played(&self, districts: &[LightMetrics]) -> String {
        let (city, lamps) = (self.city(), sum(districts).lamps);
        format!(
            "{}, seed {}: {} of {} districts whole, with {lamps} of {} lamps; the same devices in both runs of a day.",
            self.preset,
            self.seed,
            districts.len(),
            city.district_count(),
            city.device_count(SimulatedKind::Luminaire)
        )
    }

    /// Results of a day, from the light by district and the number of commands in each play.
    fn metrics(&self, day: Date, plays: &[(Vec<LightMetrics>, u64)], gain_kwh: f64) -> Vec<Metric> {
        let without = &plays[0].0;
        let metric = |name: &str, unit, of: &dyn Fn(&[LightMetrics]) -> f64| {
            let values = plays.iter().map(|(districts, _)| of(districts)).collect();
            Metric { name: format!("{day} {name}"), unit, values }
        };
        let by_district = |districts: &[LightMetrics]| -> Vec<f64> {
            let pairs = without.iter().zip(districts).filter(|(without, _)| without.lamps > 0);
            pairs.map(|(without, with)| saved_percent(without, with)).collect()
        };
        let lamps =
            f64::from(self.city().device_count(SimulatedKind::Luminaire)) / f64::from(sum(without).lamps.max(1));
        let orders = plays.iter().map(|(_, orders)| *orders as f64).collect();
        vec![
            metric("energy", "kWh", &|districts| sum(districts).energy_kwh),
            metric("saved", "%", &|districts| saved_percent(&sum(without), &sum(districts))),
            metric("saved, least district", "%", &|it| by_district(it).into_iter().fold(f64::INFINITY, f64::min)),
            metric("saved, most district", "%", &|it| by_district(it).into_iter().fold(f64::NEG_INFINITY, f64::max)),
            metric("dark streets", "min", &|districts| sum(districts).dark_street_minutes as f64),
            metric("dark streets with too little light", "min", &|it| sum(it).unsafe_street_minutes as f64),
            metric("light that drivers meet", "%", &|it| sum(it).drivers.mean_percent()),
            metric("light that pedestrians meet", "%", &|it| sum(it).pedestrians.mean_percent()),
            metric("energy, if the whole city is like this", "kWh", &|it| sum(it).energy_kwh * lamps),
            Metric { name: format!("{day} orders"), unit: "", values: orders },
            metric("energy for light in daylight", "kWh", &|districts| sum(districts).daylight_kwh),
            metric("energy saved", "kWh", &|districts| sum(without).energy_kwh - sum(districts).energy_kwh),
            Metric {
                name: format!("{day} gain that the service counts"),
                unit: "kWh",
                values: vec![0.0, gain_kwh, 0.0, 0.0],
            },
        ]
    }
}

/// A service that has never been automatic reports no gain.
async fn counted_gain_kwh(client: &Client, districts: &[String]) -> anyhow::Result<f64> {
    let mut total_kwh = 0.0;
    for district in districts {
        let service = service_of(client, district, SERVICE).await?;
        total_kwh += number_of(&service.reported, SERVICE, "gain").unwrap_or(0.0);
    }
    Ok(total_kwh)
}

fn sum(districts: &[LightMetrics]) -> LightMetrics {
    districts.iter().fold(LightMetrics::default(), |sum, district| sum.with(district))
}

fn saved_percent(without: &LightMetrics, with: &LightMetrics) -> f64 {
    if without.energy_kwh > 0.0 { (1.0 - with.energy_kwh / without.energy_kwh) * 100.0 } else { 0.0 }
}

/// The most recent longest night and shortest night that have ended.
fn solstices(now: Timestamp) -> Vec<Date> {
    // One day less, so that the night is also over in Denmark.
    let today = (now - SignedDuration::from_hours(24)).to_zoned_datetime(jiff::tz::TimeZone::UTC).date();
    let last = |month, day| {
        let this_year = date(today.year(), month, day);
        if this_year < today { this_year } else { date(today.year() - 1, month, day) }
    };
    vec![last(12, 21), last(6, 21)]
}

/// The end of a day in Danish time.
fn end(day: Date) -> Timestamp {
    day.tomorrow().map_or(Timestamp::MAX, midnight)
}

#[cfg(test)]
mod tests {
    use kvarter_simulator::LightMet;

    use super::*;

    #[test]
    fn the_chosen_solstices_are_the_latest_completed_ones() {
        let at = |text: &str| solstices(text.parse().unwrap());
        assert_eq!(at("2026-11-28T00:00:00Z"), [date(2025, 12, 21), date(2026, 6, 21)]);
        assert_eq!(at("2026-12-23T01:00:00Z"), [date(2026, 12, 21), date(2026, 6, 21)]);
        assert_eq!(at("2026-06-21T23:00:00Z"), [date(2025, 12, 21), date(2025, 6, 21)]);
    }

    #[test]
    fn the_merit_is_the_difference_of_two_plays() {
        let day = date(2025, 12, 21);
        let step = SignedDuration::from_mins(1);
        let light_sensor = LightSensor::Photocell;
        let plan = LightingPlan { preset: Preset::Aarhus, seed: 1, days: vec![day], districts: 2, step, light_sensor };
        let light = |kwh: [f64; 2], unsafe_street_minutes| {
            let dark_street_minutes = 4_000;
            let district = |energy_kwh| LightMetrics {
                lamps: 100,
                streets: 5,
                energy_kwh,
                daylight_kwh: 1.0,
                dark_street_minutes,
                unsafe_street_minutes,
                drivers: LightMet { users: 1.0, levels: 2.0 * energy_kwh },
                pedestrians: LightMet { users: 2.0, levels: 100.0 },
            };
            kwh.map(district).to_vec()
        };
        let metrics = plan.metrics(day, &[(light([60.0, 40.0], 0), 0), (light([30.0, 30.0], 12), 7)], 39.0);
        let with: Vec<f64> = metrics.iter().map(|metric| metric.values[1].round()).collect();
        let city_kwh = 60.0 * 49_000.0 / 200.0;
        assert_eq!(with, [60.0, 40.0, 25.0, 50.0, 8_000.0, 24.0, 60.0, 50.0, city_kwh, 7.0, 2.0, 40.0, 39.0]);
    }
}
