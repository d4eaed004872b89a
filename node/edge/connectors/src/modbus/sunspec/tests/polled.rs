//! Tests an inverter that is polled and controlled in simulated time, while it changes or fails to answer.

use tokio::time::Instant;
use tokio_modbus::ExceptionCode;

use super::*;
use crate::modbus::line::LineError;
use crate::modbus::protocol::Modbus;
use crate::modbus::test_harness::{idle_until, polled_device};
use crate::plant::condition::LineStatus;
use crate::plant::device::{DeviceRequest, PolledDevice};
use crate::plant::steering::Hold;

const TIMEOUT: Duration = Duration::from_secs(3);
const REFUSED: LineError = LineError::Exception(ExceptionCode::IllegalDataAddress);

struct Roof {
    plant: Device,
    twin: PolledDevice<Modbus>,
    /// A model id, and the error for every read that begins at that model's header.
    fault: Option<(u16, LineError)>,
    /// The writes that the plant has received, with their offsets in model 123.
    writes: Vec<(usize, Vec<u16>)>,
    powers: Vec<Json>,
    /// If set, the plant stores this value instead of the limit that was written.
    rounded_limit: Option<i32>,
    now: Instant,
}

impl Roof {
    fn new() -> Self {
        let now = Instant::now();
        let twin = polled_device("solar", "format: sunspec\ndown: {}", now);
        Self { plant: inverter(), twin, fault: None, writes: Vec::new(), powers: Vec::new(), rounded_limit: None, now }
    }

    fn limited() -> Self {
        let mut roof = Self::new();
        roof.hold(40.0);
        roof.run(1);
        assert_eq!(roof.limit(), 40);
        roof.writes.clear();
        roof
    }

    fn hold(&mut self, percent: f64) {
        self.twin.steering.hold(
            "powerLimit",
            Hold { value: percent.into(), is_persons: true, is_emergency: false, has_end: false },
            self.now,
        );
    }

    fn release(&mut self) {
        self.twin.steering.release("powerLimit", &40.0.into(), self.now);
    }

    fn limit(&self) -> Json {
        self.plant.report("solar")["powerLimit"].take()
    }

    fn run(&mut self, seconds: u64) {
        let end = self.now + Duration::from_secs(seconds);
        for _ in 0..100 + 10 * seconds {
            self.twin.advance(self.now, 1, true);
            match idle_until(&self.twin, self.now, end) {
                _ if self.now >= end => return,
                Some(until) => self.now = until,
                None => self.serve(),
            }
        }
        panic!("the device is never idle");
    }

    fn serve(&mut self) {
        let Some(request) = self.twin.next_request(self.now) else { return };
        self.now += Duration::from_millis(10);
        match request {
            DeviceRequest::Write(write) => {
                self.twin.finish_write(&write, Ok(()), self.now);
                self.writes.extend(self.plant.write(123, &[write]));
                if let Some(limit) = self.rounded_limit {
                    self.plant.set(123, &[(3, limit)]);
                }
            }
            DeviceRequest::Read(block) => {
                let result = match (self.plant.read(block), &self.fault) {
                    (Some(words), Some((model, error))) if words[0] == *model => Err(error.clone()),
                    (words, _) => words.map(<[u16]>::to_vec).ok_or(REFUSED),
                };
                if let Err(LineError::Timeout(timeout)) = result {
                    self.now += timeout;
                }
                let fields = self.twin.finish_read(block, result.map_err(Into::into), self.now).fields.into_iter();
                self.powers.extend(fields.filter(|it| it.name == "activePower").map(|it| it.value.unwrap()));
            }
        }
    }
}

#[test]
fn models_that_have_moved_are_neither_believed_nor_written_to_before_they_are_found_again() {
    let mut roof = Roof::limited();
    let zeros: Vec<_> = (0..120).map(|offset| (offset, 0)).collect();
    roof.plant =
        Device::new("Acme", &[(64_001, 120, &zeros), (103, 50, INVERTER), (120, 26, NAMEPLATE), (123, 24, LIMIT)]);
    roof.hold(30.0);
    roof.run(20);
    assert_eq!(roof.limit(), 30);
    assert!(roof.writes.iter().all(|(offset, _)| [3, 5, 7].contains(offset)), "{:?}", roof.writes);
    roof.powers.dedup();
    assert_eq!(roof.powers, [4.321]);
}

#[test]
fn an_incomplete_discovery_is_used_and_repeated() {
    for error in [REFUSED, LineError::Timeout(TIMEOUT)] {
        let mut roof = Roof::new();
        roof.fault = Some((123, error));
        roof.hold(40.0);
        roof.run(20);
        assert!(!roof.powers.is_empty() && roof.writes.is_empty());
        roof.fault = None;
        roof.run(30);
        assert_eq!(roof.limit(), 40);
    }
}

#[test]
fn a_model_that_is_added_after_a_complete_discovery_is_found() {
    let mut roof = Roof::new();
    roof.plant = Device::new("Acme", &[(103, 50, INVERTER)]);
    roof.hold(40.0);
    roof.run(1);
    roof.plant = inverter();
    roof.run(320);
    assert_eq!(roof.limit(), 40);
}

#[test]
fn a_model_that_gets_no_answer_delays_neither_feeds_nor_the_release() {
    for model in [103, 120] {
        let mut roof = Roof::limited();
        roof.fault = Some((model, LineError::Timeout(TIMEOUT)));
        for _ in 0..10 {
            roof.run(60);
            assert_eq!(roof.writes.drain(..).next_back(), Some((7, vec![1])), "{model}");
        }
        roof.release();
        roof.run(6);
        assert_eq!(roof.limit(), 100, "{model}");
    }
}

#[test]
fn a_release_is_written_even_if_the_poll_already_shows_it() {
    let mut roof = Roof::limited();
    roof.plant.set(123, &[(7, 0)]);
    roof.release();
    roof.run(60);
    assert_eq!(roof.writes, [(7, vec![0])]);
}

#[test]
fn the_limit_of_another_controller_is_neither_replaced_nor_released() {
    for fault in [None, Some((103, LineError::Timeout(TIMEOUT)))] {
        for held_s in [0, 300] {
            let mut roof = Roof::limited();
            roof.fault.clone_from(&fault);
            roof.plant.set(123, &[(3, 6_000)]);
            roof.run(held_s);
            roof.release();
            roof.run(300);
            assert_eq!(roof.writes, [], "{fault:?}, {held_s}");
        }
    }
}

#[test]
fn an_equal_limit_is_taken_over_only_with_the_connectors_revert_time() {
    for (revert_s, limit) in [(0, 40), (120, 100)] {
        let mut roof = Roof::new();
        roof.plant.set(123, &[(3, 4_000), (5, revert_s), (7, 1)]);
        roof.hold(40.0);
        roof.run(300);
        roof.release();
        roof.run(10);
        assert_eq!(roof.limit(), limit);
    }
}

#[test]
fn a_rounded_limit_is_released_before_it_has_settled() {
    let mut roof = Roof::new();
    roof.rounded_limit = Some(3_900);
    roof.hold(40.0);
    roof.run(2);
    assert_eq!(roof.limit(), 39);
    roof.rounded_limit = None;
    roof.release();
    roof.run(10);
    assert_eq!(roof.limit(), 100);
}

#[test]
fn an_inverter_that_refuses_a_point_of_reactive_power_is_read_and_steered() {
    let mut roof = Roof::new();
    roof.plant.hole = Some(roof.plant.index(123, 14));
    roof.hold(40.0);
    roof.run(60);
    assert_eq!(roof.limit(), 40);
    assert_eq!(roof.twin.condition(), Some(LineStatus::Ok.because("")));
}

#[test]
fn a_refused_control_is_named_and_is_a_fault_only_for_a_connector_that_steers() {
    for (down, status, cause) in
        [("", LineStatus::Ok, "`powerLimit` is unknown"), ("down: {}", LineStatus::Failing, "exception 2")]
    {
        let mut roof = Roof::new();
        roof.twin = polled_device("solar", &format!("format: sunspec\n{down}"), roof.now);
        roof.plant.hole = Some(roof.plant.index(123, 3));
        roof.run(60);
        let condition = roof.twin.condition().unwrap();
        assert!(condition.status == status && condition.error.contains(cause), "{condition:?}");
        assert_eq!(roof.powers[0], 4.321);
    }
}

#[test]
fn a_battery_whose_registers_fail_does_not_become_solar_power() {
    let mut roof = Roof::new();
    roof.plant = solaredge(&[[9_200.0, -3_000.0, 50.0]]);
    roof.run(20);
    roof.plant.words.truncate(200);
    roof.run(700);
    roof.powers.dedup();
    assert_eq!(roof.powers, [0]);
    assert_eq!(roof.twin.condition().unwrap().status, LineStatus::Failing);
}

#[test]
fn an_inverter_that_ignores_or_refuses_the_request_for_batteries_is_read_with_a_warning() {
    for error in [LineError::Timeout(TIMEOUT), REFUSED] {
        let mut roof = Roof::new();
        roof.plant = solaredge(&[]);
        roof.fault = Some((0, error));
        roof.run(700);
        assert!(roof.powers.len() > 60, "{}", roof.powers.len());
        assert_eq!(roof.twin.condition(), Some(LineStatus::Ok.because(HIDDEN_BATTERY)));
    }
}
