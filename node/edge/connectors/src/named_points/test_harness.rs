//! A simulated controller with named points, and a polled device that serves it in simulated time.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use kvarter_api::DeviceName;
use kvarter_api::v1::Value;
use kvarter_records::fieldbus;
use serde_json::Value as Json;
use tokio::time::Instant;

use super::mapping::PointMapping;
use super::protocol::NamedPoints;
use super::{Dialect, Equipment, Part, PointFacts, PointProtocol, Sample, Site};
use crate::modbus::test_harness::{KINDS, idle_until};
use crate::observation::Refusal;
use crate::plant::condition::LineCondition;
use crate::plant::device::{DeviceRequest, PolledDevice};
use crate::plant::line::{Failure, Line as _, RequestError};
use crate::plant::mapping::PlantMapping as _;
use crate::plant::model::Readings;
use crate::plant::protocol::Terms;
use crate::plant::roster::{Assigner, Assignment, ListedTwin, Unserved};
use crate::plant::steering::{Answer, Evidence, Hold};
use crate::plant::turn::Rhythm;

const UNKNOWN: &str = "it is unknown";

pub(crate) const DIALECT: Dialect = Dialect {
    terms: Terms {
        title: "Test",
        name: "test",
        read_span: "read",
        write_span: "write",
        address: "address",
        attributes: fieldbus::PLANT,
    },
    has_slots: false,
    check_point: |text| Controller::parse_point(text).map(drop),
};

pub(super) type Protocol = NamedPoints<Controller>;

/// Keeps whatever it is given, in the type that the point has.
#[derive(Default)]
pub(super) struct Controller {
    pub(super) values: RefCell<BTreeMap<String, Sample>>,
    /// The points that have a priority array.
    pub(super) slots: RefCell<BTreeMap<String, Sample>>,
    pub(super) writes: RefCell<Vec<(String, Json)>>,
    pub(super) facts: RefCell<BTreeMap<String, PointFacts>>,
    pub(super) refuses_writes: RefCell<bool>,
    /// How often the server in front of the controller has restarted.
    pub(super) server_restarts: RefCell<u32>,
    priority: Option<u8>,
}

pub(super) struct Bench {
    pub(super) controller: Rc<Controller>,
    pub(super) device: PolledDevice<Protocol>,
    pub(super) readings: Readings,
    pub(super) answers: Vec<Answer>,
    pub(super) now: Instant,
}

impl PointProtocol for Controller {
    const DIALECT: Dialect = DIALECT;
    const TAKES_TURNS: bool = false;
    const RESTART_EVIDENCE: Evidence = Evidence::Ambiguous;

    type Point = String;
    type Server = ();

    fn parse_point(text: &str) -> Result<String, Refusal> {
        if text.contains(' ') { Err(format!("`{text}` is no point")) } else { Ok(text.to_owned()) }
    }

    fn site(&self, address: &str) -> Result<Site<()>, Refusal> {
        Ok(Site { server: (), url: "test://plant".to_owned(), tag: address.to_owned() })
    }

    async fn read(&self, (): &(), points: &[(&String, Part)], _: Duration) -> Result<Vec<Sample>, RequestError> {
        let sample = |(point, part): &(&String, Part)| match self.part(*part).borrow().get(*point) {
            Some(sample) => sample.clone(),
            None if self.has(point) => Sample::NoSlot("it has no priorities".to_owned()),
            None => Sample::Missing(UNKNOWN.to_owned()),
        };
        Ok(points.iter().map(sample).collect())
    }

    async fn write(
        &self,
        (): &(),
        (point, part): (&String, Part),
        value: &Json,
        _: Duration,
    ) -> Result<(), RequestError> {
        if *self.refuses_writes.borrow() || (part == Part::Slot && !self.has(point)) {
            return Err(RequestError::new(Failure::Refused, UNKNOWN));
        }
        if let Part::FormerSlot(priority) = part {
            self.writes.borrow_mut().push((format!("{point}@{priority}"), value.clone()));
            return Ok(());
        }
        self.writes.borrow_mut().push((point.clone(), value.clone()));
        if let Some(Sample::Good(kept) | Sample::Slot { own: kept, .. }) = self.part(part).borrow_mut().get_mut(point) {
            *kept = match value.as_f64() {
                Some(number) if kept.is_boolean() => (number != 0.0).into(),
                Some(number) if kept.is_i64() => kvarter_kit::whole(number.round()).into(),
                #[expect(clippy::cast_possible_truncation, reason = "plants keep floats in 32 bits")]
                Some(number) => f64::from(number as f32).into(),
                None => value.clone(),
            };
        }
        Ok(())
    }

    fn priority(&self) -> Option<u8> {
        self.priority
    }

    async fn equipment(&self, (): &(), _: Duration) -> Result<Equipment, RequestError> {
        Ok(Equipment { identity: None, started: Some(self.server_restarts.borrow().to_string()) })
    }

    async fn describe(&self, (): &(), points: &[&String], _: Duration) -> Result<Vec<PointFacts>, RequestError> {
        Ok(points.iter().map(|point| self.facts.borrow().get(*point).cloned().unwrap_or_default()).collect())
    }
}

impl Controller {
    fn has(&self, point: &str) -> bool {
        self.values.borrow().contains_key(point)
    }

    fn part(&self, part: Part) -> &RefCell<BTreeMap<String, Sample>> {
        if part == Part::Slot { &self.slots } else { &self.values }
    }
}

/// Parses a mapping, and accepts it without a watchdog.
pub(crate) fn mapping(text: &str, has_slots: bool) -> anyhow::Result<Arc<PointMapping>> {
    let mut mapping = PointMapping::parse(Path::new("plant.yaml"), text, Dialect { has_slots, ..DIALECT })?;
    mapping.check(&KINDS)?;
    mapping.settings.lacks_watchdog = false;
    Ok(Arc::new(mapping))
}

/// Assigns the mapping to a twin for each of the `tags`, or returns why it cannot be served.
pub(super) fn assign(mapping: &Arc<PointMapping>, tags: &[&str]) -> Vec<Result<Assignment<Protocol>, Unserved>> {
    let protocol = NamedPoints(Rc::new(Controller::default()));
    let mut assigner = Assigner::new(&protocol, std::slice::from_ref(mapping), &KINDS);
    let assign = |(index, tag): (usize, &&str)| {
        let twin = ListedTwin { kind: mapping.kind.clone(), address: (*tag).to_owned(), ..ListedTwin::default() };
        assigner.assign(&DeviceName::new("storm", &format!("plant-{index}")).unwrap(), &twin)
    };
    tags.iter().enumerate().map(assign).collect()
}

impl Bench {
    /// Serves the device with the tag `A`, whose controller has these `values`.
    pub(super) fn new(mapping: &Arc<PointMapping>, values: &Json) -> Self {
        let now = Instant::now();
        let assignment = assign(mapping, &["A"]).remove(0).unwrap();
        let budget = ListedTwin::default().budget(mapping.as_ref());
        let device = PolledDevice::new(assignment, budget, Rhythm { start: now, offset: Duration::ZERO }, now);
        let bench = Self { controller: Rc::default(), device, readings: Readings::default(), answers: Vec::new(), now };
        values.as_object().unwrap().iter().for_each(|(point, value)| bench.set(point, Sample::Good(value.clone())));
        bench
    }

    /// Replaces the device with that of a new process, which writes at `priority`.
    pub(super) fn restart(&mut self, priority: u8) {
        let protocol = NamedPoints(Rc::new(Controller { priority: Some(priority), ..Controller::default() }));
        let Assignment { name, mapping, .. } = self.device.assignment.clone();
        let twin = ListedTwin { kind: mapping.kind.clone(), address: "A".to_owned(), ..ListedTwin::default() };
        let assignment = Assigner::new(&protocol, std::slice::from_ref(&mapping), &KINDS).assign(&name, &twin).unwrap();
        let rhythm = Rhythm { start: self.now, offset: Duration::ZERO };
        self.device = PolledDevice::new(assignment, twin.budget(mapping.as_ref()), rhythm, self.now);
    }

    pub(super) fn set(&self, point: &str, sample: Sample) {
        let part = if matches!(sample, Sample::Slot { .. }) { Part::Slot } else { Part::Value };
        self.controller.part(part).borrow_mut().insert(point.to_owned(), sample);
    }

    pub(super) fn hold(&mut self, attribute: &str, value: impl Into<Value>) {
        self.device.steering.hold(
            attribute,
            Hold { value: value.into(), is_persons: false, is_emergency: false, has_end: true },
            self.now,
        );
    }

    pub(super) fn stop_in_emergency(&mut self, attribute: &str, value: impl Into<Value>) {
        let hold = Hold { value: value.into(), is_persons: true, is_emergency: true, has_end: false };
        self.device.steering.hold(attribute, hold, self.now);
    }

    pub(super) fn confirm(&mut self) {
        self.device.confirm("", self.now);
    }

    pub(super) fn release(&mut self, attribute: &str, last: impl Into<Value>) {
        self.device.steering.release(attribute, &last.into(), self.now);
    }

    pub(super) fn condition(&self) -> LineCondition {
        self.device.condition().unwrap()
    }

    /// Runs the simulation for `seconds`, and returns the writes of that time as `POINT=VALUE`.
    pub(super) fn run(&mut self, seconds: u64) -> Vec<String> {
        let end = self.now + Duration::from_secs(seconds);
        for _ in 0..100 * (seconds + 1) {
            self.device.advance(self.now, 1, true);
            self.answers.append(&mut self.device.steering.answers);
            match idle_until(&self.device, self.now, end) {
                _ if self.now >= end => {
                    return self
                        .controller
                        .writes
                        .take()
                        .iter()
                        .map(|(point, value)| format!("{point}={value}"))
                        .collect();
                }
                Some(until) => self.now = until,
                None => self.serve(),
            }
        }
        panic!("the device is never idle");
    }

    fn serve(&mut self) {
        let Some(request) = self.device.next_request(self.now) else { return };
        self.now += Duration::from_millis(10);
        let mut line = NamedPoints(Rc::clone(&self.controller));
        match request {
            DeviceRequest::Read(block) => {
                let result = line.read(&self.device.assignment, block).now_or_never().unwrap();
                let readings = self.device.finish_read(block, result, self.now);
                if readings != Readings::default() {
                    self.readings = readings;
                }
            }
            DeviceRequest::Write(write) => {
                let result = line.write(&self.device.assignment, &write).now_or_never().unwrap();
                self.device.finish_write(&write, result.map_err(|error| error.message), self.now);
            }
        }
    }
}
