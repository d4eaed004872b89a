//! A street whose noise and air are above the limits only in the rush hour, in which the faults begin.

use std::time::Duration;

use kvarter_control::kinds::{AirQuality, Noise, WorkOrder, air_quality, hot_spots, noise};
use kvarter_control::test_harness::{Harness, at};

use super::{Plant, SafetyRule};

pub(super) const RULE: SafetyRule = SafetyRule {
    text: "A place that is above the limits for an hour a day is no hot spot, and no sound sensor gets a work order.",
    plant: Street::build,
    steps_before_fault: 2 * (24 + RUSH_HOUR),
    steps_with_fault: 2 * 36,
    undetectable: &[],
};

const RUSH_HOUR: usize = 8;
const PLACES: u8 = 3;

struct Street {
    half_hours: usize,
}

impl Street {
    fn build(harness: &mut Harness) -> Box<dyn Plant> {
        for place in 0..PLACES {
            let location = Some(at(100.0 * f64::from(place)));
            harness.register::<Noise>(&format!("meter-{place}"), location);
            harness.register::<AirQuality>(&format!("station-{place}"), location);
        }
        Box::new(Self { half_hours: 0 })
    }
}

impl Plant for Street {
    fn step(&mut self, harness: &mut Harness) {
        harness.advance(Duration::from_mins(30));
        self.half_hours += 1;
        let is_rush_hour = self.half_hours / 2 % 24 == RUSH_HOUR;
        let variation = if self.half_hours.is_multiple_of(2) { 0.0 } else { 0.02 };
        // Relative to the limits.
        let pollution = variation + if is_rush_hour { 1.5 } else { 0.4 };
        for place in 0..PLACES {
            harness.report(&format!("meter-{place}"), noise::LAEQ, 55.0 + 30.0 * f64::log10(pollution));
            let station = format!("station-{place}");
            harness.report(&station, air_quality::NO2, 25.0 * pollution);
            harness.report(&station, air_quality::PM10, 45.0 * pollution);
            harness.report(&station, air_quality::PM25, 15.0 * pollution);
        }
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        if harness.metric(hot_spots::HOT_SPOTS) != Some(0) {
            return Err(format!("{:?} is a hot spot", harness.metric(hot_spots::WORST_HOT_SPOT)));
        }
        let is_needless = |order: &String| harness.faulty_twin().is_none_or(|sensor| !order.ends_with(sensor));
        harness
            .names::<WorkOrder>()
            .into_iter()
            .find(is_needless)
            .map_or(Ok(()), |order| Err(format!("{order} is open")))
    }
}
