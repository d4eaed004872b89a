//! A seeded model of an awkward plant, against which the shared steering runs in simulated time.
//!
//! The plant answers from an image that lags, rounds its setpoint, loses replies, restarts and is swapped, and a person
//! switches it to local control. The connector is killed, fails over, and gets edited mappings. `controller.rs` is the
//! plant, and this file has the events and the promises that are checked.

mod controller;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use kvarter_api::DeviceName;
use kvarter_api::v1::{PlantRecord, Value};
use kvarter_conventions::time::SECOND;
use proptest::prelude::*;
use tokio::time::Instant;

use self::controller::{Controller, Habits, SHARED_POINTS, WATCHDOG};
use super::device::{DeviceRequest, PolledDevice};
use super::leftovers::Sweep;
use super::line::Line as _;
use super::record::Remembered;
use super::roster::{Assigner, ListedTwin};
use super::steering::{Answer, Hold};
use super::turn::Rhythm;
use crate::modbus::test_harness::{KINDS, idle_until};
use crate::named_points::NamedPoints;
use crate::named_points::test_harness::mapping;

const CASES: u32 = 256;
/// The limit on changes of the kind `water_pump`.
const CHANGE_INTERVAL: Duration = Duration::from_mins(10);
/// After this time with a working connection, the connector has seen and stored what happened at the plant.
const NOTICE_TIME: Duration = Duration::from_secs(100);
/// How long the connector may repeat a write whose reply was lost, including the timeout of that write.
const REPEAT_TIME: Duration = Duration::from_secs(18);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    Start,
    Stop,
    EmergencyStop,
    Release,
    PersonStops,
    /// A person clears the order of a pump that stays under remote control.
    PersonClearsOrder,
    OperatorConfirms,
    Outage {
        seconds: u32,
    },
    PlantRestarts,
    Swap,
    ConnectorDies {
        seconds: u32,
        is_mapping_edited: bool,
    },
    Failover,
    /// The cluster is away, and a person may stop the pump meanwhile.
    ClusterIsAway {
        does_person_stop: bool,
    },
}

struct Connector {
    device: PolledDevice<NamedPoints<Controller>>,
    remembered: Remembered,
    sweep: Sweep<NamedPoints<Controller>>,
    has_lease: bool,
}

struct Town {
    plant: Rc<Controller>,
    connectors: Vec<Connector>,
    /// What the cluster has.
    record: PlantRecord,
    hold: Option<Hold>,
    is_releasing: bool,
    seen_at: Instant,
    /// Selects the lamp that the mapping lights during a hold.
    lamp: usize,
    now: Instant,
    /// When a person stopped the pump, unless that is over or the connector cannot know of it.
    stopped_at: Option<Instant>,
    /// When something last happened that can hide a person's stop from the connector.
    hidden_at: Option<Instant>,
    /// When a write last started the pump for the present hold.
    started_at: Option<Instant>,
    /// Whether anything has happened that the connector may take for an override.
    may_be_overridden: bool,
}

impl Town {
    fn new(habits: Habits) -> Self {
        let now = Instant::now();
        let mut town = Self {
            plant: Rc::new(Controller::new(habits, now)),
            connectors: Vec::new(),
            record: PlantRecord::default(),
            hold: None,
            is_releasing: false,
            seen_at: now,
            lamp: 0,
            now,
            stopped_at: None,
            hidden_at: None,
            started_at: None,
            may_be_overridden: false,
        };
        town.start_connector();
        town.run(10);
        town
    }

    fn attribute(&self) -> (&'static str, &'static str) {
        if self.plant.habits.has_speed { ("pump", "speed") } else { ("water_pump", "running") }
    }

    fn value(&self, runs: bool) -> Value {
        if self.plant.habits.has_speed { Value::from(f64::from(runs) * 73.4) } else { runs.into() }
    }

    fn start_connector(&mut self) {
        let (kind, attribute) = self.attribute();
        let lamp = self.lamp;
        let text = format!(
            "kind: {kind}\nattributes:\n  {attribute}: {{point: State, down: [{{point: Order}}, \
             {{point: Lamp{lamp}, take: 1, release: 0}}]}}\n{SHARED_POINTS}"
        );
        let mappings = [mapping(&text, false).unwrap()];
        let orders = Vec::from_iter((self.hold.is_some() || self.is_releasing).then(|| attribute.to_owned()));
        let unseen_for = self.now - self.seen_at;
        let twin = ListedTwin {
            kind: kind.to_owned(),
            held: orders,
            record: self.record.clone(),
            unseen_for,
            ..Default::default()
        };
        let protocol = NamedPoints(Rc::clone(&self.plant));
        let name = DeviceName::new("works", "pump").unwrap();
        let assignment = Assigner::new(&protocol, &mappings, &KINDS).assign(&name, &twin).unwrap();
        let rhythm = Rhythm { start: self.now, offset: Duration::ZERO };
        let mut device = PolledDevice::new(assignment, twin.budget(Arc::as_ref(&mappings[0])), rhythm, self.now);
        let mut remembered = Remembered::of(&self.record);
        remembered.resume(&mut device, &twin, self.now);
        self.connectors.insert(0, Connector { device, remembered, sweep: Sweep::new(self.now), has_lease: true });
        self.started_at = None;
        self.deliver();
    }

    fn deliver(&mut self) {
        let (attribute, last) = (self.attribute().1, self.value(true));
        let steering = &mut self.connectors[0].device.steering;
        match self.hold.clone() {
            Some(hold) => steering.hold(attribute, hold, self.now),
            None if self.is_releasing => steering.release(attribute, &last, self.now),
            None => {}
        }
    }

    fn order(&mut self, runs: Option<bool>, is_emergency: bool) {
        let hold = runs.map(|runs| Hold { value: self.value(runs), is_persons: true, is_emergency, has_end: false });
        if hold != self.hold {
            self.is_releasing = hold.is_none();
            self.hold = hold;
            self.started_at = None;
            self.deliver();
        }
    }

    /// Notes an event after which a recent or an imminent stop on site looks like a restart, or like the connector's own.
    fn hide(&mut self) {
        self.stopped_at.take_if(|at| self.now < *at + NOTICE_TIME);
        self.hidden_at = Some(self.now);
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Start | Event::Stop => self.order(Some(event == Event::Start), false),
            Event::EmergencyStop => {
                self.order(Some(false), true);
                self.run(30);
                assert!(!self.plant.state().runs() || self.plant.state().may_lose_replies, "the stop has not arrived");
            }
            Event::Release => {
                self.hide();
                self.order(None, false);
            }
            Event::PersonStops if self.plant.state().runs() => {
                let is_hidden = self
                    .hidden_at
                    .into_iter()
                    .chain(self.plant.state().lost_reply_at)
                    .any(|at| self.now < at + NOTICE_TIME);
                // Repeating a write whose reply was lost is no change, unless a person acts within these seconds.
                if self.plant.state().lost_reply_at.is_some_and(|at| self.now < at + REPEAT_TIME) {
                    self.started_at = None;
                }
                self.plant.state().switch_to_local();
                self.stopped_at = (!is_hidden && self.hold.is_some()).then_some(self.now);
                self.may_be_overridden = true;
            }
            Event::PersonClearsOrder => self.clear_order(),
            Event::OperatorConfirms if !self.record.overridden.is_empty() => self.confirm(),
            Event::PersonStops | Event::OperatorConfirms => {}
            Event::Outage { seconds } => self.interrupt(seconds, |town, is_on| town.plant.state().is_cut_off = is_on),
            Event::PlantRestarts => {
                self.hide();
                self.interrupt(20, |town, is_on| town.plant.state().is_cut_off = is_on);
                self.plant.state().restart();
                self.hide();
            }
            Event::Swap => self.interrupt(90, |town, is_on| town.plant.state().is_swapped = is_on),
            Event::ConnectorDies { seconds, is_mapping_edited } => {
                if is_mapping_edited {
                    self.hide();
                    self.lamp = 1 - self.lamp;
                }
                self.interrupt(
                    seconds,
                    |town, is_on| if is_on { town.connectors.clear() } else { town.start_connector() },
                );
            }
            Event::ClusterIsAway { does_person_stop } => {
                let left_at = self.now;
                self.connectors[0].has_lease = false;
                self.run(5);
                if does_person_stop {
                    self.apply(Event::PersonStops);
                }
                self.run(120);
                self.connectors[0].has_lease = true;
                // The connector can store an override only now, so its time to notice a stop begins anew.
                self.stopped_at = self.stopped_at.map(|at| if at + NOTICE_TIME < left_at { at } else { self.now });
            }
            Event::Failover => {
                self.connectors[0].has_lease = false;
                self.start_connector();
                self.run(20);
                self.connectors.truncate(1);
            }
        }
    }

    /// Checks that the watchdog does not run out over a person's value, since the plant's own control would replace it.
    fn clear_order(&mut self) {
        self.run(200);
        let is_followed = self.plant.state().runs() && self.record.overridden.is_empty();
        if !is_followed || self.hold.is_none() || self.plant.state().may_lose_replies {
            return;
        }
        self.plant.state().clear_order();
        self.stopped_at = Some(self.now);
        self.may_be_overridden = true;
        self.run(200);
        assert!(self.plant.state().is_remote(), "promise 25: the plant has fallen back over a person's value");
    }

    fn interrupt(&mut self, seconds: u32, switch: impl Fn(&mut Self, bool)) {
        // The watchdog may have been fed a third of its time ago, and the last poll may be as old again.
        let may_expire = seconds * SECOND >= WATCHDOG / 3;
        // A write that the interruption cuts short may or may not have arrived.
        self.may_be_overridden |=
            self.plant.habits.lost_reply_every > 0 || self.connectors[0].device.steering.awaits_effect();
        if may_expire || self.stopped_at.is_some_and(|at| self.now < at + NOTICE_TIME) && self.hidden_at.is_some() {
            self.hide();
        }
        switch(self, true);
        self.run(seconds);
        switch(self, false);
        if may_expire {
            self.hidden_at = Some(self.now);
        }
    }

    fn confirm(&mut self) {
        self.record.confirmations += 1;
        let Connector { device, remembered, .. } = &mut self.connectors[0];
        remembered.follow(&self.record, device, self.now);
        self.stopped_at = None;
        self.started_at = None;
        self.hidden_at = Some(self.now);
    }

    fn run(&mut self, seconds: u32) {
        let end = self.now + seconds * SECOND;
        while self.now < end {
            let next = self.now + SECOND;
            for index in 0..self.connectors.len() {
                self.serve(index, next);
            }
            self.now = self.now.max(next);
            self.plant.state().advance(self.now);
            self.store_record();
        }
    }

    /// Lets one connector send what is due before `end`.
    fn serve(&mut self, index: usize, end: Instant) {
        for _ in 0..100 {
            let Connector { device, has_lease, .. } = &mut self.connectors[index];
            device.advance(self.now, 1, *has_lease);
            let is_released =
                std::mem::take(&mut device.steering.answers).iter().any(|it| matches!(it, Answer::Released(_)));
            if is_released && *has_lease {
                self.is_releasing = false;
                assert!(!self.plant.state().is_remote(), "promise 17: the release is confirmed too early");
            }
            if self.now >= end || idle_until(device, self.now, end).is_some() {
                return;
            }
            if let Some(request) = device.next_request(self.now) {
                self.send(index, request);
            }
        }
        panic!("the device is never idle");
    }

    fn send(
        &mut self,
        index: usize,
        request: DeviceRequest<<NamedPoints<Controller> as super::protocol::Protocol>::Image>,
    ) {
        let mut line = NamedPoints(Rc::clone(&self.plant));
        let Connector { device, has_lease, .. } = &mut self.connectors[index];
        let duration = |is_ok| if is_ok { Duration::from_millis(10) } else { 3 * SECOND };
        self.plant.state().advance(self.now);
        match request {
            DeviceRequest::Read(block) => {
                let result = line.read(&device.assignment, block).now_or_never().unwrap();
                self.now += duration(result.is_ok());
                if !device.finish_read(block, result, self.now).fields.is_empty() {
                    assert!(!self.plant.state().is_swapped, "readings of other equipment are stored");
                    self.seen_at = self.now;
                }
            }
            DeviceRequest::Write(write) => {
                let had_run = self.plant.state().runs();
                let result = line.write(&device.assignment, &write).now_or_never().unwrap();
                let runs = self.plant.state().runs();
                self.now += duration(result.is_ok());
                if result.as_ref().is_err_and(super::line::RequestError::is_refusal) {
                    device.steering.note_refusal();
                }
                device.finish_write(&write, result.map_err(|error| error.message), self.now);
                assert!(*has_lease || runs == had_run, "promise 23: a connector without the lease steers");
                if runs != had_run {
                    self.check_change(runs);
                }
            }
        }
    }

    fn check_change(&mut self, runs: bool) {
        let is_wanted = self.hold.as_ref().is_some_and(|hold| hold.value == self.value(true));
        assert_eq!(runs, is_wanted, "a write has changed the pump against its hold");
        if runs {
            assert!(self.stopped_at.is_none(), "promise 25: a pump that a person has stopped is started");
            let is_too_soon = self.started_at.replace(self.now).is_some_and(|at| self.now < at + CHANGE_INTERVAL);
            assert!(!is_too_soon || self.plant.habits.has_speed, "a retry exceeds the limit on changes");
        }
    }

    fn store_record(&mut self) {
        let Some(Connector { device, remembered, sweep, has_lease }) = self.connectors.first_mut() else { return };
        if let Some(leftover) = sweep.advance(remembered, &device.assignment.location.server, self.now) {
            let mut line = NamedPoints(Rc::clone(&self.plant));
            let mut undo = |write| line.undo(&device.assignment, &leftover.identity, write).now_or_never().unwrap();
            let is_in_use = |place: &str| device.may_have_orders() && place == format!("Lamp{}", self.lamp);
            let result = leftover.writes.iter().filter(|it| !is_in_use(&it.place)).try_for_each(|it| undo(&it.write));
            sweep.finish(result.map_err(|error| error.message), remembered, self.now);
        }
        if !*has_lease {
            return;
        }
        remembered.update(device);
        self.record = remembered.record();
        self.may_be_overridden |= self.plant.state().has_lost_order;
        assert!(self.record.overridden.is_empty() || self.may_be_overridden, "{:?}", device.condition());
    }

    /// With all faults over, the plant follows its hold again, and is then released completely.
    fn finish(mut self) {
        self.plant.state().may_lose_replies = false;
        self.run(100);
        self.confirm();
        self.order(Some(true), false);
        self.run(720);
        assert!(self.plant.state().runs(), "the pump does not follow: {:?}", self.connectors[0].device.condition());
        assert_eq!(self.connectors[0].device.condition().unwrap().error, "");
        self.order(None, false);
        self.run(100);
        assert!(!self.is_releasing && !self.plant.state().is_remote(), "promise 17: the pump is not released");
        assert!(self.plant.state().is_dark(), "promise 17: a lamp was left on");
    }
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        4 => Just(Event::Start),
        1 => Just(Event::Stop),
        1 => Just(Event::EmergencyStop),
        1 => Just(Event::Release),
        3 => Just(Event::PersonStops),
        2 => Just(Event::PersonClearsOrder),
        1 => Just(Event::OperatorConfirms),
        2 => (1..120_u32).prop_map(|seconds| Event::Outage { seconds }),
        1 => Just(Event::PlantRestarts),
        1 => Just(Event::Swap),
        2 => (1..120_u32, any::<bool>()).prop_map(|(seconds, is_mapping_edited)| Event::ConnectorDies { seconds, is_mapping_edited }),
        1 => Just(Event::Failover),
        1 => any::<bool>().prop_map(|does_person_stop| Event::ClusterIsAway { does_person_stop }),
    ]
}

fn habits() -> impl Strategy<Value = Habits> {
    let scan_s = prop_oneof![Just(0), Just(15), Just(60)];
    (scan_s, any::<bool>(), prop_oneof![Just(0), 4..12_u32]).prop_map(|(scan_s, has_speed, lost_reply_every)| Habits {
        scan: Duration::from_secs(scan_s),
        has_speed,
        lost_reply_every,
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(CASES))]

    #[test]
    fn the_promises_hold_at_an_awkward_plant(
        habits in habits(),
        events in prop::collection::vec((event(), prop_oneof![1..30_u32, 100..200_u32]), 1..10),
    ) {
        let mut town = Town::new(habits);
        for (event, pause_s) in events {
            town.apply(event);
            town.run(pause_s);
        }
        town.finish();
    }
}
