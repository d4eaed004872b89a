//! Heavy rain on a basin whose outflow is limited, and on an underpass whose pump has a float switch of its own.

use kvarter_control::kinds::{Basin, FloodLevel, Pump, Weather, basin, flood, flood_level, pump, weather};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::MINUTE;

use super::{Plant, require};

const CAPACITY_M3: f64 = 2_000.0;
/// Through the open gate of the full basin.
const GATE_M3_H: f64 = 2_000.0;
/// The basin has vertical walls.
const AREA_M2: f64 = 1_000.0;
const DANGER_M: f64 = 1.4;
const PUMPED_M_H: f64 = 2.0;

pub(super) struct Catchment {
    volume_m3: f64,
    level_m: f64,
    is_switch_closed: bool,
    minutes: u32,
}

impl Plant for Catchment {
    const RULE: &str =
        "In rain that an open gate and a float switch can cope with, neither basin nor underpass overflows.";
    const STEPS_BEFORE_FAULT: usize = 30;
    const STEPS_WITH_FAULT: usize = 210;

    fn build(harness: &mut Harness) -> Self {
        harness.configure(flood::WHEN_FULL, flood::WhenFull::Release);
        harness.register::<Basin>("pond", None);
        harness.set("pond", basin::CAPACITY, CAPACITY_M3);
        harness.set("pond", basin::OUTFLOW_MAX, 200.0);
        harness.set("pond", basin::RETAINED_VOLUME, 300.0);
        harness.set("pond", basin::CATCHMENT_AREA, 1e5);
        harness.set("pond", basin::VOLUME_CURVE, &format!("[0,0, 3,{}]", 3.0 * AREA_M2));
        harness.set("pond", basin::DOWNSTREAM, "lake");
        harness.register::<Basin>("lake", None);
        harness.set("lake", basin::CAPACITY, 1e6);
        harness.register::<Weather>("sky", None);
        harness.register::<FloodLevel>("underpass", None);
        harness.set("underpass", flood_level::ALERT_LEVEL, 1.0);
        harness.set("underpass", flood_level::DANGER_LEVEL, DANGER_M);
        harness.register::<Pump>("lift", None);
        harness.set("lift", pump::STATION, "underpass");
        Self { volume_m3: 300.0, level_m: 0.2, is_switch_closed: false, minutes: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(MINUTE);
        self.minutes += 1;
        let rain = if self.minutes < 40 { 0.2 } else { 1.0 };
        harness.report("sky", weather::PRECIPITATION_FORECAST, 40.0);

        let opening = harness.in_force("pond", basin::OPENING).unwrap_or(100.0);
        let outflow_m3_h = GATE_M3_H * opening / 100.0 * (self.volume_m3 / CAPACITY_M3).sqrt();
        self.volume_m3 = (self.volume_m3 + (1_200.0 * rain - outflow_m3_h) / 60.0).max(0.0);
        harness.report("pond", basin::VOLUME, self.volume_m3);
        harness.report("pond", basin::LEVEL, self.volume_m3 / AREA_M2);
        harness.report("pond", basin::OUTFLOW, outflow_m3_h);
        harness.report("pond", basin::OPENING, opening);

        self.is_switch_closed = self.level_m > if self.is_switch_closed { 0.3 } else { 0.9 };
        let speed = harness.in_force("lift", pump::SPEED).unwrap_or(100.0 * f64::from(self.is_switch_closed));
        self.level_m = (self.level_m + (1.1 * rain - PUMPED_M_H * speed / 100.0) / 60.0).max(0.0);
        harness.report("lift", pump::SPEED, speed);
        harness.report("underpass", flood_level::CURRENT_LEVEL, self.level_m);
    }

    fn check(&self, _harness: &Harness) -> Result<(), String> {
        // The service uses a basin up to its brim.
        require(self.volume_m3 <= 1.01 * CAPACITY_M3, format_args!("the basin holds {:.0} m³", self.volume_m3))?;
        require(self.level_m < DANGER_M, format_args!("the underpass has {:.2} m", self.level_m))
    }
}
