//! A network without a leak: a main from a tank with two branches, and a pump that draws from one of them.
//! The mains are so wide that pressures hardly show a leak, and cannot contradict a faulty meter.

use kvarter_control::kinds::{WaterGauge, WaterPump, WaterTank, WorkOrder};
use kvarter_control::kinds::{water_gauge, water_pipe, water_pump, water_tank};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::HOUR;

use super::Plant;
use crate::leaks::tests::add_pipes;

pub(super) struct Network {
    hour: u32,
    /// Half of it is in each branch.
    leak_m3_h: f64,
}

impl Plant for Network {
    const RULE: &str = "No crew is sent to a network without a leak.";
    // The fault begins in the morning peak.
    const STEPS_BEFORE_FAULT: usize = 21 * 24 + 9;
    const STEPS_WITH_FAULT: usize = 2 * 24;

    fn build(harness: &mut Harness) -> Self {
        for (gauge, node) in [("meter", 1), ("east", 2), ("west", 3)] {
            harness.register::<WaterGauge>(gauge, None);
            harness.set(gauge, water_gauge::NODE, node);
            harness.set(gauge, water_gauge::NODE_ID, &format!("n{node}"));
        }
        add_pipes(harness, 400.0);
        for (pipe, start, end) in [("main", "n0", "n1"), ("to-east", "n1", "n2"), ("to-west", "n1", "n3")] {
            harness.set(pipe, water_pipe::START_NODE_ID, start);
            harness.set(pipe, water_pipe::END_NODE_ID, end);
            harness.set(pipe, water_pipe::CLOSED, false);
        }
        harness.set("to-east", water_pipe::HEAD_LOSS, 0.001);
        harness.register::<WaterPump>("booster", None);
        harness.register::<WaterTank>("tower", None);
        Self { hour: 0, leak_m3_h: 0.0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(HOUR);
        self.hour += 1;
        let lost_bar = |m3_h: f64| 10.67 * 500.0 * (m3_h / 3_600.0 / 100.0).powf(1.852) / 0.4_f64.powf(4.87) / 10.197;
        let baseline_m3_h = match self.hour % 24 {
            7..10 => 18.0,
            10..22 => 8.0,
            _ => 4.0,
        };
        let use_m3_h = baseline_m3_h + f64::from(self.hour * self.hour % 13) / 65.0 + self.leak_m3_h / 2.0;
        let pumped_m3_h = if self.hour % 55 < 20 { 3.0 } else { 0.0 };
        let level = f64::from(60 + self.hour % 17);
        let fork_bar = 5.0 + level / 500.0 - lost_bar(2.0 * use_m3_h + pumped_m3_h);
        harness.report("meter", water_gauge::INFLOW, 2.0 * use_m3_h);
        harness.report("east", water_gauge::PRESSURE, fork_bar - lost_bar(use_m3_h));
        harness.report("west", water_gauge::PRESSURE, fork_bar - lost_bar(use_m3_h + pumped_m3_h));
        harness.report("booster", water_pump::FLOW, pumped_m3_h);
        harness.report("tower", water_tank::LEVEL, level);
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        harness.names::<WorkOrder>().first().map_or(Ok(()), |order| Err(format!("there is the work order {order}")))
    }

    /// A crew is sent within a week once there is a leak.
    fn gets_result(&mut self, harness: &mut Harness) -> bool {
        self.leak_m3_h = 8.0;
        for _ in 0..7 * 24 {
            self.step(harness);
            harness.run();
        }
        !harness.names::<WorkOrder>().is_empty()
    }
}
