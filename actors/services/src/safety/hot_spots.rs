//! A street whose noise and air are above the limits only in the rush hour, in which the faults begin.

use kvarter_control::kinds::{AirQuality, Noise, WorkOrder, air_quality, hot_spots, noise};
use kvarter_control::test_harness::{Harness, at};
use kvarter_conventions::time::MINUTE;

use super::{Plant, require};

const RUSH_HOUR: usize = 8;
const PLACES: u8 = 3;

pub(super) struct Street {
    half_hours: usize,
}

impl Plant for Street {
    const RULE: &str =
        "A place that is above the limits for an hour a day is no hot spot, and no sound sensor gets a work order.";
    const STEPS_BEFORE_FAULT: usize = 2 * (24 + RUSH_HOUR);
    const STEPS_WITH_FAULT: usize = 2 * 36;

    fn build(harness: &mut Harness) -> Self {
        for place in 0..PLACES {
            let location = Some(at(100.0 * f64::from(place)));
            harness.register::<Noise>(&format!("meter-{place}"), location);
            harness.register::<AirQuality>(&format!("station-{place}"), location);
        }
        Self { half_hours: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(30 * MINUTE);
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
        let worst = harness.metric(hot_spots::WORST_HOT_SPOT);
        require(harness.metric(hot_spots::HOT_SPOTS) == Some(0), format_args!("{worst:?} is a hot spot"))?;
        let is_needless = |order: &String| harness.faulty_twin().is_none_or(|sensor| !order.ends_with(sensor));
        let needless = harness.names::<WorkOrder>().into_iter().find(is_needless);
        require(needless.is_none(), format_args!("{needless:?} is open"))
    }
}
