//! A town that runs on the real clock, and is worth looking at in any hour. `player::past` leads it to the present.
use jiff::{SignedDuration, Timestamp};

use super::{CityOptions, World};
use crate::city::SimulatedCity;
use crate::city::plan::{District, Ordinal};
use crate::city::utilities::water::MAINS;
use crate::signal::{Signal, SimulatedKind, TimedReading};

/// A cloudburst: millimetres an hour, which fill the basins of the two innermost of four districts, and in the others.
/// Assumed.
const RAIN: [(f64, [f64; 2]); 2] = [(30.0, [0.0, 0.3]), (6.0, [0.3, 1.0])];
const RAIN_TIME: SignedDuration = SignedDuration::from_mins(80);
/// The same for an exercise: enough to flood the inner districts. Assumed.
const FLOODING_RAIN: [(f64, [f64; 2]); 2] = [(70.0, [0.0, 0.3]), (15.0, [0.3, 1.0])];
/// The road of this traffic sensor, in the innermost district, is flooded in the second half of that time.
const FLOODED_SENSOR: Ordinal = 0;

/// The last main of the second district. It ends at a pressure gauge.
const LEAKING_PIPE: Ordinal = 2 * MAINS - 1;
/// `leaks` evaluates the last day of its gauges.
const LEAK_AGE: SignedDuration = SignedDuration::from_hours(24);
const LEAK_REPAIR_TIME: SignedDuration = SignedDuration::from_hours(72);

impl World {
    /// The city of `options` from `start` on. Its buses and vans also work at night, taxis charge around
    /// the clock, and some buildings are used on weekends.
    pub fn live(options: &CityOptions, start: Timestamp) -> Self {
        let mut plan = options.plan(options.preset.name());
        plan.is_live = true;
        let city =
            SimulatedCity::new(plan, start, &Signal::ALL, options.fault_profile.clone(), options.scenario.as_ref());
        Self { start, city: Box::new(city), part: None, replay: None, has_titles: true }
    }

    /// The same world, in which a cloudburst over the centre is half over at `moment`, and floods a road.
    #[must_use]
    pub fn with_cloudburst_at(self, moment: Timestamp) -> Self {
        self.with_rain_at(moment, RAIN)
    }

    /// The same with so much rain that the water passes its danger level.
    #[must_use]
    pub fn with_flood_at(self, moment: Timestamp) -> Self {
        self.with_rain_at(moment, FLOODING_RAIN)
    }

    fn with_rain_at(mut self, moment: Timestamp, rain: [(f64, [f64; 2]); 2]) -> Self {
        for (rain_mm_h, part) in rain {
            self.city.course.add_rain(moment - RAIN_TIME / 2, RAIN_TIME, rain_mm_h, part);
        }
        self.city.damage(SimulatedKind::TrafficFlowSensor, FLOODED_SENSOR, moment..moment + RAIN_TIME / 2);
        self
    }

    /// The same world, in which a water main has leaked for a day at `moment`.
    #[must_use]
    pub fn with_leak_at(mut self, moment: Timestamp) -> Self {
        self.city.damage(SimulatedKind::WaterPipe, LEAKING_PIPE, moment - LEAK_AGE..moment + LEAK_REPAIR_TIME);
        self
    }

    /// What all devices of their kinds report about `signals` at `at`. Time must not go back.
    pub(crate) fn report_together(&mut self, signals: &[Signal], at: Timestamp) -> Vec<TimedReading> {
        let mut readings = Vec::new();
        self.city.report_together(signals, at, &mut readings);
        readings
    }

    /// From `now` on, devices report regularly. A lamp fails and a bin catches fire in the next minutes.
    pub(crate) fn begin_present(&mut self, now: Timestamp) {
        self.city.begin_present(now);
    }

    pub(crate) fn all_district_names(&self) -> impl Iterator<Item = String> {
        (0..self.city.plan.districts()).map(|district| self.city.plan.district_name(District(district)))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::{FaultProfile, Value};

    /// Half past two in the night before a Sunday.
    fn night() -> Timestamp {
        "2026-01-18T01:30:00Z".parse().unwrap()
    }

    fn town() -> World {
        World::live(&CityOptions { seed: 7, fault_profile: FaultProfile::default(), ..CityOptions::default() }, night())
    }

    #[test]
    fn at_night_buses_drive_and_within_five_minutes_a_lamp_fails_and_a_bin_burns() {
        let mut town = town();
        town.begin_present(night());
        let mut readings = Vec::new();
        town.step(night() + SignedDuration::from_mins(5), &mut readings);
        let has = |signal: Signal, text| {
            readings.iter().any(|it| it.signal == signal && signal.choice(text).as_ref() == Some(&it.value))
        };
        assert!(has(Signal::BusServiceStatus, "onRoute"));
        assert!(has(Signal::FleetVehicleServiceStatus, "parked"));
        assert!(has(Signal::LuminaireStatus, "defectiveLamp"));
        assert!(has(Signal::WasteContainerStatus, "burning"));
    }

    #[test]
    fn a_cloudburst_raises_the_water() {
        let highest_m = |mut town: World| {
            let levels = town.report_together(&[Signal::FloodLevelCurrentLevel], night());
            levels.iter().map(|reading| &reading.value).filter_map(Value::number).fold(0.0, f64::max)
        };
        assert!(highest_m(town().with_cloudburst_at(night())) > highest_m(town()) + 0.4);
    }

    fn numbers(town: &mut World, signal: Signal, at: Timestamp) -> Vec<f64> {
        town.report_together(&[signal], at).iter().filter_map(|reading| reading.value.number()).collect()
    }

    #[test]
    fn a_cloudburst_causes_a_queue_even_at_night() {
        let mut town = town().with_cloudburst_at(night());
        assert!(numbers(&mut town, Signal::TrafficFlowSensorAverageVehicleSpeed, night())[0] < 10.0);
        assert!(numbers(&mut town, Signal::TrafficFlowSensorOccupancy, night())[0] > 0.5);
    }

    #[test]
    fn a_car_charges_in_each_hour_of_a_sunday() {
        let mut town = town();
        for at in (0..24).map(|hour| night() + SignedDuration::from_hours(hour)) {
            let power_w: f64 = numbers(&mut town, Signal::EvChargerPowerActiveImport, at).iter().sum();
            assert!(power_w > 7_000.0, "{power_w} W at {at}");
        }
    }

    #[test]
    fn one_district_leaks_starting_about_a_day_before_the_given_time() {
        let mut town = town().with_leak_at(night() + SignedDuration::from_hours(25));
        let mut leaking =
            |at| numbers(&mut town, Signal::WaterGaugeInflow, at).iter().filter(|m3_h| **m3_h > 6.0).count();
        assert_eq!(leaking(night()), 0);
        assert_eq!(leaking(night() + SignedDuration::from_hours(24)), 1);
    }

    #[test]
    fn devices_and_districts_have_titles_and_keep_their_names() {
        let town = town();
        let plain = World::city(&CityOptions { seed: 7, ..CityOptions::default() }, night());
        let mut lamps = BTreeSet::new();
        for (device, before) in town.registrations().zip(plain.registrations()) {
            assert_eq!((&device.name, before.title), (&before.name, None));
            let title = device.title.expect("a title");
            assert!(device.labels.get("street").is_none_or(|street| title.starts_with(street)), "{title}");
            assert!(device.kind != "luminaire" || lamps.insert(title));
        }
        let districts: BTreeSet<_> = town.records().into_iter().filter_map(|record| record.title).collect();
        assert!(districts.len() == 5 && districts.contains("Midtbyen"), "{districts:?}");
    }
}
