//! Some whole districts of a city, with only the devices that a service uses, and records of their light and charging.
//!
//! The devices are identical to those of the whole city, with the same random draws. So a service that uses only data
//! of its own district has the same effect here as in the whole city.
use jiff::Timestamp;

use super::{CityOptions, World};
use crate::city::SimulatedCity;
use crate::city::plan::{District, Plan};
use crate::city::preset::Counts;
use crate::device::DeviceIndex;
use crate::signal::{Signal, SimulatedKind};

/// The part of a city, and when to record it.
#[derive(Clone, Debug, PartialEq)]
pub struct WatchedPart {
    /// Prefix of the districts' names.
    pub name: String,
    /// Kinds of the devices that are played.
    pub kinds: &'static [SimulatedKind],
    /// Number of districts, selected evenly from the centre outwards; all if the city has fewer.
    pub districts: u32,
    pub watched_from: Timestamp,
    pub watched_to: Timestamp,
}

impl World {
    /// Some districts of the city of `options`, from `start` on, without end.
    pub fn part(options: &CityOptions, part: &WatchedPart, start: Timestamp) -> Self {
        Self::part_of(options.plan(&part.name), options, part, start)
    }

    /// The same for a town that has only the devices of `counts`, in at least four districts.
    pub fn part_with(
        options: &CityOptions,
        counts: &[(SimulatedKind, u32)],
        part: &WatchedPart,
        start: Timestamp,
    ) -> Self {
        let plan = Plan::new(&part.name, options.seed, options.preset.centre(), Counts::only(counts));
        Self::part_of(plan, options, part, start)
    }

    /// The same for the preset's city with a weather station in each district.
    pub fn part_with_stations(options: &CityOptions, part: &WatchedPart, start: Timestamp) -> Self {
        let counts = options.preset.counts().with(SimulatedKind::Weather, options.district_count());
        Self::part_of(Plan::new(&part.name, options.seed, options.preset.centre(), counts), options, part, start)
    }

    fn part_of(plan: Plan, options: &CityOptions, part: &WatchedPart, start: Timestamp) -> Self {
        let signals: Vec<Signal> =
            Signal::ALL.into_iter().filter(|signal| part.kinds.contains(&signal.kind())).collect();
        let city = SimulatedCity::new(plan, start, &signals, options.fault_profile.clone(), options.scenario.as_ref());
        let all = city.plan.districts();
        let count = part.districts.clamp(1, all);
        let nth = |number: u32| u64::from(number) * u64::from(all) / u64::from(count);
        let districts = (0..count).map(|number| District(u32::try_from(nth(number)).expect("below the districts")));
        let city = city.watched(districts.collect(), (part.watched_from, part.watched_to));
        let is_played = |device: &DeviceIndex| {
            let (kind, ordinal) = city.plan.role(*device);
            part.kinds.contains(&kind) && city.is_played(kind, ordinal)
        };
        let devices = (0..city.plan.device_count()).map(DeviceIndex).filter(is_played).collect();
        Self { start, city: Box::new(city), part: Some(devices), replay: None, has_titles: false }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use jiff::SignedDuration;

    use super::*;
    use crate::city::light::LightMetrics;
    use crate::city::preset::Preset;
    use crate::order::tests::order;
    use crate::order::{Argument, LEVEL_ARGUMENT, SET_LEVEL};
    use crate::signal::TimedReading;

    const KINDS: [SimulatedKind; 4] =
        [SimulatedKind::Luminaire, SimulatedKind::Cabinet, SimulatedKind::TrafficFlowSensor, SimulatedKind::EvCharger];

    fn at(hour: i64) -> Timestamp {
        let midnight: Timestamp = "2025-12-20T23:00:00Z".parse().unwrap();
        midnight + SignedDuration::from_hours(hour)
    }

    fn options() -> CityOptions {
        CityOptions { seed: 3, preset: Preset::Odense, devices: Some(60_000), ..CityOptions::default() }
    }

    fn part() -> World {
        let part = WatchedPart {
            name: "odense".to_owned(),
            kinds: &KINDS,
            districts: 2,
            watched_from: at(0),
            watched_to: at(24),
        };
        World::part(&options(), &part, at(0))
    }

    /// The readings until `until` by device name, and the light. With `level`, all lamps are set to it at one o'clock.
    fn played(
        mut world: World,
        until: Timestamp,
        level: Option<f64>,
    ) -> (Vec<(String, TimedReading)>, Vec<LightMetrics>) {
        let mut readings = Vec::new();
        if let Some(level) = level {
            world.step(at(1), &mut readings);
            let order = order(SET_LEVEL, &[(LEVEL_ARGUMENT, Argument::Number(level))]);
            for lamp in world.devices_of(SimulatedKind::Luminaire) {
                world.execute(lamp, &order, at(1), &mut readings).unwrap();
            }
        }
        world.step(until, &mut readings);
        let light = world.metrics(until).0;
        (readings.into_iter().map(|reading| (world.device(reading.device).name, reading)).collect(), light)
    }

    fn trace(readings: &[(String, TimedReading)]) -> Vec<(String, Timestamp, Signal, String)> {
        let row = |(name, reading): &(String, TimedReading)| {
            (name.clone(), reading.observed, reading.signal, format!("{:?}", reading.value))
        };
        let mut rows: Vec<_> = readings.iter().map(row).collect();
        rows.sort();
        rows
    }

    #[test]
    fn the_devices_of_a_part_report_what_they_report_in_the_whole_city() {
        let names: BTreeSet<String> = part().devices().map(|device| device.name).collect();
        let (whole, _) = played(World::city(&options(), at(0)), at(2), None);
        let own: Vec<_> = whole.into_iter().filter(|(name, _)| names.contains(name)).collect();
        let (alone, _) = played(part(), at(2), None);
        assert!(alone.len() > 1_000 && part().district_names().len() == 2);
        assert_eq!(trace(&alone), trace(&own));
    }

    #[test]
    fn a_town_with_four_cabinets_and_traffic_sensors_has_one_of_each_in_every_district() {
        let counts = [(KINDS[0], 80), (KINDS[1], 4), (KINDS[2], 4)];
        let part = WatchedPart {
            name: "town".to_owned(),
            kinds: &KINDS,
            districts: 4,
            watched_from: at(0),
            watched_to: at(0),
        };
        for seed in 1..=10 {
            let town = World::part_with(&CityOptions { seed, ..CityOptions::default() }, &counts, &part, at(0));
            for (kind, _) in counts {
                let devices = town.devices().filter(|device| device.kind == kind);
                let districts: BTreeSet<_> = devices.map(|it| it.name.split('/').nth(1).map(str::to_owned)).collect();
                assert_eq!(districts.len(), 4, "seed {seed}, {kind:?}");
            }
        }
    }

    #[test]
    fn each_district_reports_a_photocell_that_is_below_40_lux_exactly_in_the_dark() {
        let kinds = &[SimulatedKind::Weather];
        let part = WatchedPart { name: "a".to_owned(), kinds, districts: 3, watched_from: at(0), watched_to: at(0) };
        let options = CityOptions { preset: Preset::Odense, ..CityOptions::default() };
        let mut town = World::part_with_stations(&options, &part, at(0)).reporting_photocell();
        let stations = town.devices_of(SimulatedKind::Weather);
        assert_eq!(stations.len(), 3);
        for minute in 0..24 * 60 {
            let now = at(0) + SignedDuration::from_mins(minute);
            let lux = town.true_value(stations[0], Signal::WeatherIlluminance, now).unwrap().number().unwrap();
            assert_eq!(lux < 40.0, town.is_dark(now), "{lux} lux at {now}");
            assert!(town.may_be_dark(now) || !town.is_dark(now), "{now}");
        }
    }

    #[test]
    fn orders_to_lamps_change_nothing_but_lamps_and_their_cabinets() {
        let others = |readings: Vec<(String, TimedReading)>| {
            let is_other =
                |(_, reading): &(String, TimedReading)| reading.signal.kind() == SimulatedKind::TrafficFlowSensor;
            trace(&readings.into_iter().filter(is_other).collect::<Vec<_>>())
        };
        let ((left_alone, _), (ordered, _)) = (played(part(), at(4), None), played(part(), at(4), Some(30.0)));
        assert_ne!(trace(&left_alone), trace(&ordered));
        assert_eq!(others(left_alone), others(ordered));
    }

    #[test]
    fn uncontrolled_lamps_are_lit_while_it_is_dark_and_no_street_is_unsafe() {
        let (_, districts) = played(part(), at(24), None);
        let light = districts.iter().fold(LightMetrics::default(), |sum, district| sum.with(district));
        assert_eq!((districts.len(), light.unsafe_street_minutes), (2, 0));
        let dark_h = light.dark_street_minutes as f64 / f64::from(light.streets) / 60.0;
        assert!((15.5..17.0).contains(&dark_h), "{dark_h} hours on the longest night");
        // A quarter of the streets has lamps of 80 W, the others of 40 W. Two watts are consumed by day too.
        let expected_kwh = f64::from(light.lamps) * (50.0 * dark_h + 2.0 * (24.0 - dark_h)) / 1_000.0;
        assert!((light.energy_kwh / expected_kwh - 1.0).abs() < 0.05, "{} kWh, not {expected_kwh}", light.energy_kwh);
    }

    #[test]
    fn a_level_below_the_class_of_the_road_is_unsafe_from_the_minute_of_its_order_on() {
        let light = |level| {
            let (_, districts) = played(part(), at(3), Some(level));
            districts.iter().fold(LightMetrics::default(), |sum, district| sum.with(district))
        };
        let (streets_dimmed, all_dark) = (light(30.0), light(0.0));
        // 30 % is enough for streets, but not for main roads, which are one in four.
        let share = streets_dimmed.unsafe_street_minutes as f64 / all_dark.unsafe_street_minutes as f64;
        assert!((0.15..0.35).contains(&share), "{share}");
        // Dark from one o'clock to three; some lamps ignore the command.
        let dark = f64::from(all_dark.streets) * 120.0;
        assert!((all_dark.unsafe_street_minutes as f64 / dark - 1.0).abs() < 0.01, "{all_dark:?}");
    }
}
