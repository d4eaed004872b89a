//! A simple simulated pump controller, and a polled device that serves it in simulated time.

use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use kvarter_api::DeviceName;
use tokio::time::Instant;
use tokio_modbus::ExceptionCode;

use super::endpoint::Networks;
use super::line::LineError;
use super::mapping::Mapping;
use super::protocol::Modbus;
use super::register::{Block, Table, Write};
use crate::connector::Kinds;
use crate::plant::commissioning_kinds::built_in_kinds;
use crate::plant::condition::LineStatus;
use crate::plant::device::{DeviceRequest, PolledDevice};
use crate::plant::mapping::PlantMapping as _;
use crate::plant::protocol::Protocol;
use crate::plant::roster::{Assigner, ListedTwin};
use crate::plant::steering::{Answer, Hold};
use crate::plant::turn::{Rhythm, Turn, next_turn};

pub(crate) static KINDS: LazyLock<Kinds> = LazyLock::new(built_in_kinds);

/// The addresses of the pump's holding registers.
pub(crate) const REMOTE: u16 = 0;
pub(crate) const SETPOINT: u16 = 1;
pub(crate) const HEARTBEAT: u16 = 2;

pub(crate) const CONTROL: &str = "control: {holding: 0}";
pub(crate) const WATCHDOG: &str = "control: {holding: 0}, watchdog: {holding: 2, every_s: 10, timeout_s: 30}";
const WATCHDOG_TIMEOUT: Duration = Duration::from_secs(30);
const REPLY_TIME: Duration = Duration::from_millis(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Habit {
    Normal,
    Dead,
    /// The pump applies writes, but does not acknowledge them.
    Mute,
    /// Each reply takes this many seconds.
    Slow(u64),
    Clamps(u16),
    IgnoresSetpoint,
    RefusesSetpoint,
    RefusesHeartbeat,
    RefusesInputs,
    /// All registers read as 0.
    Blank,
    IgnoresReads,
}

pub(crate) struct Bench {
    pub(crate) device: PolledDevice<Modbus>,
    pub(crate) habit: Habit,
    pub(crate) holding: [u16; 3],
    /// The registers and contents of all write requests.
    pub(crate) writes: Vec<(u16, u16)>,
    pub(crate) reads: usize,
    /// The attribute names in the last readings.
    pub(crate) reported: Vec<String>,
    pub(crate) answers: Vec<Answer>,
    pub(crate) now: Instant,
    pub(crate) day: i64,
    pub(crate) has_lease: bool,
    has_watchdog: bool,
    fed_at: Instant,
}

pub(crate) fn mapping(model: &str, text: &str) -> Arc<Mapping> {
    let mut mapping = Mapping::parse(Path::new(model), text).unwrap();
    mapping.check(&KINDS).unwrap();
    Arc::new(mapping)
}

/// Returns a pump mapping with these keys in its `down` section. If `down` is empty, the mapping is read-only.
pub(crate) fn pump_mapping(down: &str) -> String {
    let head = "kind: pump\naddress_base: 0\nattributes:\n  flow: {input: 0}\n";
    if down.is_empty() {
        return head.to_owned();
    }
    format!("{head}  speed: {{holding: {SETPOINT}, down: {{holding: {SETPOINT}}}}}\ndown: {{{down}}}\n")
}

pub(crate) fn modbus(addresses_max: u64) -> Modbus {
    Modbus { networks: Networks(Vec::new()), addresses_max }
}

pub(crate) fn pump_at(address: &str) -> ListedTwin {
    ListedTwin { kind: "pump".to_owned(), address: address.to_owned(), ..ListedTwin::default() }
}

/// Builds a device of `kind` from `text`, which is a complete mapping file. It needs no watchdog.
pub(crate) fn polled_device(kind: &str, text: &str, now: Instant) -> PolledDevice<Modbus> {
    let mut mappings = [mapping(kind, text)];
    Arc::get_mut(&mut mappings[0]).unwrap().settings.lacks_watchdog = false;
    let twin = ListedTwin { kind: kind.to_owned(), ..pump_at("plant.example") };
    let name = DeviceName::new("storm", "plant-1").unwrap();
    let assignment = Assigner::new(&modbus(1), &mappings, &KINDS).assign(&name, &twin).unwrap();
    let rhythm = Rhythm { start: now, offset: Duration::ZERO };
    PolledDevice::new(assignment, twin.budget(mappings[0].as_ref()), rhythm, now)
}

/// Returns the time until which the device has nothing to do, at most `end`. Returns `None` if it has a request
/// to send now.
pub(crate) fn idle_until<P: Protocol>(device: &PolledDevice<P>, now: Instant, end: Instant) -> Option<Instant> {
    let Turn::Wait(until) = next_turn(&[device.need()], now, now) else { return None };
    Some(until.into_iter().chain(device.steering.wake_at(now)).fold(end, Instant::min))
}

impl Bench {
    pub(crate) fn new(down: &str) -> Self {
        Self::of(&pump_mapping(down))
    }

    /// Builds a bench from `text`, which is a complete mapping file.
    pub(crate) fn of(text: &str) -> Self {
        let now = Instant::now();
        Self {
            device: polled_device("pump", text, now),
            habit: Habit::Normal,
            holding: [0; 3],
            writes: Vec::new(),
            reads: 0,
            reported: Vec::new(),
            answers: Vec::new(),
            now,
            day: 1,
            has_lease: true,
            has_watchdog: text.contains("watchdog"),
            fed_at: now,
        }
    }

    /// Sets the desired speed as a service would.
    pub(crate) fn hold(&mut self, speed: u16) {
        self.hold_as(speed, false);
    }

    /// Sets the desired speed as a person or as a service. A person's value has no end time.
    pub(crate) fn hold_as(&mut self, speed: u16, is_persons: bool) {
        let hold = Hold { value: f64::from(speed).into(), is_persons, is_emergency: false, has_end: !is_persons };
        self.device.steering.hold("speed", hold, self.now);
    }

    pub(crate) fn release(&mut self) {
        self.device.steering.release("speed", &0.0.into(), self.now);
    }

    /// Returns the pump's setpoint if it is under remote control.
    pub(crate) fn obeyed(&self) -> Option<u16> {
        (self.holding[usize::from(REMOTE)] == 1).then_some(self.holding[usize::from(SETPOINT)])
    }

    pub(crate) fn writes_to(&self, register: u16) -> usize {
        self.writes.iter().filter(|(address, _)| *address == register).count()
    }

    pub(crate) fn status(&self) -> LineStatus {
        self.device.condition().unwrap().status
    }

    pub(crate) fn error(&self) -> String {
        self.device.condition().unwrap().error
    }

    pub(crate) fn is_confirmed(&self) -> bool {
        self.answers.contains(&Answer::Released("speed".to_owned()))
    }

    /// Runs the simulation for `seconds`. Panics if the connector reports a return to local control while the pump is
    /// still under remote control, or if the device is never idle.
    pub(crate) fn run(&mut self, seconds: u64) {
        let end = self.now + Duration::from_secs(seconds);
        for _ in 0..100 * (seconds + 1) {
            if self.has_watchdog && self.now >= self.fed_at + WATCHDOG_TIMEOUT {
                self.holding[usize::from(REMOTE)] = 0;
            }
            self.device.advance(self.now, self.day, self.has_lease);
            for answer in std::mem::take(&mut self.device.steering.answers) {
                assert!(!matches!(answer, Answer::Released(_)) || self.obeyed().is_none(), "{:?}", self.writes);
                self.answers.push(answer);
            }
            if self.now >= end {
                return;
            }
            match idle_until(&self.device, self.now, end) {
                Some(until) => self.now = until,
                None => self.serve(),
            }
        }
        panic!("the device is never idle");
    }

    fn serve(&mut self) {
        let Some(request) = self.device.next_request(self.now) else { return };
        let result = match &request {
            DeviceRequest::Read(block) => self.read(*block),
            DeviceRequest::Write(write) => self.write(write).map(|()| Vec::new()),
        };
        self.now += match (&result, self.habit) {
            (Err(LineError::Timeout(timeout)), _) => *timeout,
            (_, Habit::Slow(seconds)) => Duration::from_secs(seconds),
            _ => REPLY_TIME,
        };
        let fields = match request {
            DeviceRequest::Read(block) => self.device.finish_read(block, result.map_err(Into::into), self.now).fields,
            DeviceRequest::Write(write) => {
                if matches!(result, Err(LineError::Exception(_))) {
                    self.device.steering.note_refusal();
                }
                return self.device.finish_write(&write, result.map(drop).map_err(|error| error.to_string()), self.now);
            }
        };
        if !fields.is_empty() {
            self.reported = fields.into_iter().map(|field| field.name).collect();
        }
    }

    fn read(&mut self, Block { first, count }: Block) -> Result<Vec<u16>, LineError> {
        self.reads += 1;
        match (self.habit, first.table) {
            (Habit::Dead | Habit::IgnoresReads, _) => Err(timeout()),
            (Habit::Blank, _) => Ok(vec![0; count.into()]),
            (Habit::RefusesInputs, Table::Input) => Err(LineError::Exception(ExceptionCode::IllegalDataAddress)),
            (_, Table::Input) => Ok(vec![7]),
            _ => Ok(self.holding[usize::from(first.address)..][..usize::from(count)].to_vec()),
        }
    }

    fn write(&mut self, Write { first, words }: &Write) -> Result<(), LineError> {
        self.writes.push((first.address, words[0]));
        let content = match (self.habit, first.address) {
            (Habit::Dead, _) => return Err(timeout()),
            (Habit::IgnoresSetpoint, SETPOINT) => return Ok(()),
            (Habit::RefusesSetpoint, SETPOINT) | (Habit::RefusesHeartbeat, HEARTBEAT) => {
                return Err(LineError::Exception(ExceptionCode::IllegalDataValue));
            }
            (Habit::Clamps(limit), SETPOINT) => words[0].min(limit),
            _ => words[0],
        };
        let before = std::mem::replace(&mut self.holding[usize::from(first.address)], content);
        if first.address == HEARTBEAT && content != before {
            self.fed_at = self.now;
        }
        if self.habit == Habit::Mute { Err(timeout()) } else { Ok(()) }
    }
}

fn timeout() -> LineError {
    LineError::Timeout(Duration::from_secs(3))
}
