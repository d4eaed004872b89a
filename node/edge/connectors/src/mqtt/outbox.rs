//! Everything that waits to be published: commands, and each device's latest desired values and releases (notices that
//! return it to local control). The outbox outlives connections, and enforces the mapping's rate limit.
//!
//! Commands go first, then releases and values that a person has set, then the rest. `holds.rs` has the state of one
//! device.

mod commands;
mod farewell;
mod on_site;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, SystemTime};

use jiff::Timestamp;
use kvarter_api::v1::Priority;
use kvarter_api::{Delivery, DesiredSetting, DeviceCommand, DeviceName};
use kvarter_conventions::Backoff;
use kvarter_kit::{random, time};
use kvarter_trace::{Span, SpanKind};
use tokio::time::Instant;

use self::farewell::Farewell;
use super::holds::{Draft, Hold, Holds, Subject};
use super::packet::{self, FAILURE, NO_SUBSCRIBERS, Outgoing, SUBSCRIPTION_ID};
use crate::directory::{Contact, Directory};
use crate::mapping::{Downlink, Mapping, Timing};
use crate::observation::{Address, Refusal};
use crate::plant::steering::nature::is_stop;
use crate::trace::OrderTrace;

/// Backoff after the broker refused a message, or reported that it had no subscriber.
const BACKOFF: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(30) };
/// Pause between two checks of whether a device is online again, or no longer overridden on site.
const OFFLINE_PAUSE: Duration = Duration::from_secs(2);

/// What the publisher should do next.
pub(super) enum Turn {
    Publish(Outgoing),
    /// Wait until the given time, if any, or until the outbox changes.
    Wait(Option<Instant>),
}

pub(super) struct Outbox<'a> {
    mapping: &'a Mapping,
    /// See [`Mapping::levels`].
    levels: Vec<String>,
    directory: &'a Directory<'a>,
    devices: BTreeMap<DeviceName, Recipient>,
    commands: VecDeque<(DeviceCommand, OrderTrace)>,
    farewells: VecDeque<Farewell>,
    /// The three queues of messages that wait to be sent, each given as a device and a message type. Entries are not
    /// removed when a message moves to another queue, so an entry is skipped unless the message's `Stage` still matches
    /// its queue.
    urgent: VecDeque<(DeviceName, Subject)>,
    ordinary: VecDeque<(DeviceName, Subject)>,
    paused: BTreeSet<(Instant, DeviceName, Subject)>,
    /// The unacknowledged messages, by packet id.
    in_flight: BTreeMap<u16, (InFlight, Span)>,
    /// The command results that have not been sent to the cluster yet.
    results: VecDeque<(DeviceCommand, Result<(), Refusal>)>,
    /// When the rate limit allows the next message.
    free_at: Instant,
    pub(super) is_source_offline: bool,
    /// Whether commands are held back because this process may have lost the connector's lease. It could not store a
    /// command's result in the cluster, so the instance that takes over would send the command again.
    pub(super) withholds_commands: bool,
}

#[derive(Default)]
struct Recipient {
    /// See [`Contact::attached_at`].
    attached_at: Option<Instant>,
    /// Where the messages went when desired values last arrived from the cluster.
    address: Address,
    holds: Holds,
    /// The attributes for which the device's record has been told where their values go.
    noted: Vec<String>,
    /// The messages for an old address or topic that must not be sent yet.
    postponed: Vec<Farewell>,
    /// The releases (returns to local control) that this connector has not yet confirmed to the cluster.
    releases: Vec<DesiredSetting>,
    /// The sending state of each of the device's two message types, indexed by `Subject`.
    lanes: [Lane; 2],
    /// The trace of the desired values. It ends when the broker has acknowledged everything that is due, or at the
    /// first failure.
    trace: OrderTrace,
}

#[derive(Clone, Copy, Default)]
struct Lane {
    stage: Stage,
    failures: u32,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Stage {
    #[default]
    Idle,
    Ordinary,
    Urgent,
    InFlight,
    Paused(Instant),
}

enum InFlight {
    Command(DeviceCommand),
    Holds(DeviceName, Subject),
    Farewell(Farewell),
}

/// A message, with the time at which it expires.
type Expiring = (Downlink, Option<Timestamp>);

impl<'a> Outbox<'a> {
    pub(super) fn new(mapping: &'a Mapping, directory: &'a Directory<'a>) -> Self {
        Self {
            mapping,
            levels: mapping.levels(),
            directory,
            devices: BTreeMap::new(),
            commands: VecDeque::new(),
            farewells: VecDeque::new(),
            urgent: VecDeque::new(),
            ordinary: VecDeque::new(),
            paused: BTreeSet::new(),
            in_flight: BTreeMap::new(),
            results: VecDeque::new(),
            free_at: Instant::now(),
            is_source_offline: false,
            withholds_commands: false,
        }
    }

    /// Returns whether any device has been given a desired value.
    pub(super) fn has_recipients(&self) -> bool {
        !self.devices.is_empty()
    }

    pub(super) fn accept(&mut self, delivery: Delivery, trace: OrderTrace) {
        match delivery {
            Delivery::Command(command) => self.accept_command(command, trace),
            Delivery::Desired { device, settings, .. } => self.accept_settings(&device, settings, trace),
            _ => {}
        }
    }

    fn accept_settings(&mut self, device: &DeviceName, settings: Vec<DesiredSetting>, trace: OrderTrace) {
        let is_unsupported = |hold: &Hold| hold.is_released && !self.mapping.can_release(&hold.attribute);
        let (unsupported, holds): (Vec<_>, Vec<_>) =
            settings.iter().map(|it| self.hold(device, it)).partition(is_unsupported);
        for Hold { attribute, .. } in &unsupported {
            self.refuse(device, &format!("it keeps its {attribute}: the mapping has no `down.release` for that"));
        }
        if let Some(contact) = self.directory.contact(device) {
            self.follow_contact(device, contact);
        }
        let recipient = self.devices.entry(device.clone()).or_default();
        recipient.trace.supersede(trace);
        recipient.holds.retain(|hold| unsupported.iter().all(|it| it.attribute != hold.attribute));
        recipient.releases.retain(|release| settings.iter().all(|it| it.attribute != release.attribute));
        let is_supported_release =
            |setting: &DesiredSetting| setting.is_released && self.mapping.can_release(&setting.attribute);
        recipient.releases.extend(settings.into_iter().filter(is_supported_release));
        let has_changes =
            recipient.holds.update(holds, self.mapping.down_rules(), time::of(self.directory.client.clock()));
        for lane in &mut recipient.lanes {
            if has_changes && matches!(lane.stage, Stage::Paused(_)) {
                *lane = Lane::default();
            }
        }
        self.advance(device);
    }

    fn hold(&self, device: &DeviceName, setting: &DesiredSetting) -> Hold {
        Hold {
            attribute: setting.attribute.clone(),
            value: setting.value.clone(),
            until: setting.until.map(timestamp),
            is_released: setting.is_released,
            is_persons: matches!(setting.priority, Priority::Emergency | Priority::Operator),
            is_emergency_stop: setting.priority == Priority::Emergency
                && !setting.is_released
                && is_stop(&setting.value),
            is_reported: self.directory.has_reported(device, &setting.attribute, &setting.value),
        }
    }

    /// Confirms to the cluster each return to local control that the broker has acknowledged, and queues the device's
    /// messages that are due.
    fn advance(&mut self, device: &DeviceName) {
        self.review_postponed(device);
        let Some(Recipient { holds, releases, lanes, trace, .. }) = self.devices.get_mut(device) else { return };
        for release in releases.extract_if(.., |release| holds.is_taken(&release.attribute)) {
            self.directory.gateway.confirm_release(&release);
        }
        for subject in [Subject::Release, Subject::Values] {
            // Do not queue desired values while a release (a return to local control) is pending, because they are sent
            // again after each release anyway.
            let is_releasing = matches!(lanes[Subject::Release as usize].stage, Stage::Urgent | Stage::InFlight);
            if is_releasing || !holds.is_due(subject) {
                continue;
            }
            let stage = &mut lanes[subject as usize].stage;
            match *stage {
                Stage::Idle | Stage::Ordinary if holds.is_urgent(subject) => {
                    *stage = Stage::Urgent;
                    self.urgent.push_back((device.clone(), subject));
                }
                Stage::Idle => {
                    *stage = Stage::Ordinary;
                    self.ordinary.push_back((device.clone(), subject));
                }
                _ => {}
            }
        }
        if lanes.iter().all(|lane| lane.stage == Stage::Idle) {
            trace.end();
        }
    }

    /// Returns the next message to publish, or how long to wait. At most `window` messages may be unacknowledged.
    pub(super) fn next_turn(&mut self, window: u16) -> Turn {
        let now = Instant::now();
        while self.paused.first().is_some_and(|(end, ..)| *end <= now) {
            let (end, device, subject) = self.paused.pop_first().expect("it has a first one");
            if let Some(lane) = self.lane(&device, subject).filter(|lane| lane.stage == Stage::Paused(end)) {
                lane.stage = Stage::Idle;
                self.advance(&device);
            }
        }
        if now < self.free_at {
            return Turn::Wait(Some(self.free_at));
        }
        let mut ids = (SUBSCRIPTION_ID + 1..).take(window.into());
        let Some(id) = ids.find(|id| !self.in_flight.contains_key(id)) else { return Turn::Wait(None) };
        while !self.withholds_commands
            && let Some((command, mut trace)) = self.commands.pop_front()
        {
            match self.command_message(&command) {
                Ok(message) => {
                    self.note_command(&command);
                    return self.publish(id, message, InFlight::Command(command), publish_span(&mut trace));
                }
                Err(refusal) => {
                    trace.fail("not_sent");
                    self.finish_command(command, Err(refusal));
                }
            }
        }
        while let Some(farewell) = self.next_farewell() {
            match self.farewell_message(&farewell) {
                Some(Ok(message)) => {
                    self.note_farewell(&farewell);
                    return self.publish(id, message, InFlight::Farewell(farewell), Span::default());
                }
                Some(Err(refusal)) => self.finish_farewell(&farewell, Err(refusal)),
                None => {}
            }
        }
        while let Some((device, subject)) = self.next_lane() {
            match self.holds_message(&device, subject) {
                Some(Ok(message)) => {
                    let span = self.devices.get_mut(&device).map(|it| publish_span(&mut it.trace)).unwrap_or_default();
                    return self.publish(id, message, InFlight::Holds(device, subject), span);
                }
                Some(Err(refusal)) => self.finish_holds(&device, subject, &Err(refusal)),
                None => self.advance(&device),
            }
        }
        Turn::Wait(self.paused.first().map(|(end, ..)| *end))
    }

    /// Pops the next device and message type from the queues, urgent ones first, and marks it as no longer queued.
    fn next_lane(&mut self) -> Option<(DeviceName, Subject)> {
        loop {
            let (queued, (device, subject)) = match self.urgent.pop_front() {
                Some(next) => (Stage::Urgent, next),
                None => (Stage::Ordinary, self.ordinary.pop_front()?),
            };
            if let Some(lane) = self.lane(&device, subject).filter(|lane| lane.stage == queued) {
                lane.stage = Stage::Idle;
                return Some((device, subject));
            }
        }
    }

    /// Builds the message that sets or ends a device's desired values, depending on `subject`. Returns `None` if
    /// nothing can be published now.
    fn holds_message(&mut self, device: &DeviceName, subject: Subject) -> Option<Result<Expiring, Refusal>> {
        let now = time::of(self.directory.client.clock());
        let ended = self.devices.get_mut(device)?.holds.remove_ended(now);
        if !ended.is_empty() {
            self.refuse(device, &format!("the hold of {} ended before it could be sent", ended.join(", ")));
        }
        if !self.devices[device].holds.is_due(subject) {
            return None;
        }
        let Contact { address, last_seen_at, .. } = match self.contact(device) {
            Ok(contact) if self.devices[device].attached_at != Some(contact.attached_at) => {
                self.follow_contact(device, contact);
                return None;
            }
            Ok(contact) if contact.is_offline => {
                self.devices.get_mut(device)?.trace.fail("offline");
                self.pause(device, subject, OFFLINE_PAUSE);
                return None;
            }
            Ok(contact) => contact,
            Err(refusal) => {
                self.devices.remove(device)?.trace.fail("not_served");
                return Some(Err(refusal));
            }
        };
        let directory = self.directory;
        let may_go = |hold: &Hold| on_site::may_send(directory, device, hold);
        if !self.devices[device].holds.has_due(subject, may_go) {
            let trace = &mut self.devices.get_mut(device)?.trace;
            if directory.is_overridden(device) {
                trace.fail("overridden");
            } else {
                trace.end();
            }
            self.pause(device, subject, OFFLINE_PAUSE);
            return None;
        }
        self.set_stage(device, subject, Stage::InFlight);
        let holds = &mut self.devices.get_mut(device)?.holds;
        let appends = subject == Subject::Values && holds.may_wait(Subject::Release, last_seen_at);
        let mut draft = holds.take(subject, last_seen_at, self.mapping.down_rules(), now)?;
        draft.holds.retain(may_go);
        self.note_draft(device, subject, &draft);
        let Draft { holds, deadline, until } = draft;
        let timing = Timing { now, deadline, until, appends };
        let values = holds.iter().map(|hold| (hold.attribute.as_str(), &hold.value));
        let downlink = match subject {
            Subject::Release => {
                let is_spared = |attribute: &str| on_site::is_changed(directory, device, attribute);
                let attributes = values.map(|(attribute, _)| attribute);
                let release = self.mapping.release_sparing(&address, attributes, is_spared, timing).transpose();
                if release.is_none() {
                    self.finish_holds(device, subject, &Ok(()));
                }
                release?
            }
            Subject::Values => self.mapping.desired(&address, values, timing),
        };
        Some(downlink.map(|downlink| (downlink, deadline)))
    }

    fn contact(&self, device: &DeviceName) -> Result<Contact, Refusal> {
        let contact = self.directory.contact(device).ok_or("it is no longer a device of this connector")?;
        Ok(Contact { is_offline: contact.is_offline || self.is_source_offline, ..contact })
    }

    fn publish(&mut self, id: u16, (downlink, deadline): Expiring, message: InFlight, span: Span) -> Turn {
        self.in_flight.insert(id, (message, span));
        self.free_at = Instant::now() + self.mapping.down_pause();
        let left_s =
            deadline.map(|deadline| deadline.duration_since(time::of(self.directory.client.clock())).as_secs().max(1));
        let expiry_s = left_s.map(|left_s| u32::try_from(left_s).unwrap_or(u32::MAX));
        let Downlink { topic, message } = downlink;
        Turn::Publish(Outgoing::Publish { id, topic, payload: message.to_string().into(), expiry_s })
    }

    /// Handles the broker's acknowledgement of the message with packet id `id`.
    pub(super) fn settle(&mut self, id: u16, code: u8) {
        let Some((message, span)) = self.in_flight.remove(&id) else { return };
        let _current = span.enter();
        span.set_number("kvarter.mqtt.reason_code", code);
        let result = match code {
            NO_SUBSCRIBERS => {
                span.fail("no_subscribers");
                Err("nobody at the broker subscribes to its topic".to_owned())
            }
            FAILURE.. => {
                span.fail("refused");
                Err(format!("the broker refuses the message: {}", packet::reason(code)))
            }
            _ => Ok(()),
        };
        match message {
            InFlight::Command(command) => self.finish_command(command, result),
            InFlight::Holds(device, subject) => self.finish_holds(&device, subject, &result),
            InFlight::Farewell(farewell) => self.finish_farewell(&farewell, result),
        }
    }

    fn finish_holds(&mut self, device: &DeviceName, subject: Subject, result: &Result<(), Refusal>) {
        let named = |refusal: &Refusal| match subject {
            Subject::Release => format!("its release waits: {refusal}"),
            Subject::Values => refusal.clone(),
        };
        self.count(device, &result.as_ref().copied().map_err(named));
        if subject == Subject::Values && result.is_ok() {
            self.note_places(device);
        }
        let Some(recipient) = self.devices.get_mut(device) else { return };
        recipient.holds.settle(subject, result.is_ok(), time::of(self.directory.client.clock()));
        let lane = &mut recipient.lanes[subject as usize];
        if result.is_ok() {
            *lane = Lane::default();
        } else {
            recipient.trace.fail("failed");
            lane.failures = lane.failures.saturating_add(1);
            let pause = BACKOFF.delay(lane.failures, random());
            self.pause(device, subject, pause);
        }
        self.advance(device);
    }

    /// Fails the messages in flight after a connection has ended. A command is not published again: it expires rather
    /// than risk running twice.
    pub(super) fn disconnect(&mut self) {
        self.is_source_offline = false;
        for (message, span) in std::mem::take(&mut self.in_flight).into_values() {
            let _current = span.enter();
            span.fail("disconnected");
            let refusal = "the connection ended before the broker acknowledged it".to_owned();
            match message {
                InFlight::Command(command) => self.refuse(&command.device, &refusal),
                InFlight::Holds(device, subject) => self.finish_holds(&device, subject, &Err(refusal)),
                InFlight::Farewell(farewell) => self.farewells.push_back(farewell),
            }
        }
    }

    /// Sends again the messages that may not have reached their devices. Call it when the broker has lost the session,
    /// or the source has been offline.
    pub(super) fn repeat_waiting(&mut self) {
        for device in self.devices.keys().cloned().collect::<Vec<_>>() {
            let last_seen_at = self.directory.contact(&device).and_then(|contact| contact.last_seen_at);
            self.devices.entry(device.clone()).and_modify(|recipient| recipient.holds.renew_waiting(last_seen_at));
            self.advance(&device);
        }
    }

    fn pause(&mut self, device: &DeviceName, subject: Subject, pause: Duration) {
        let end = Instant::now() + pause;
        self.set_stage(device, subject, Stage::Paused(end));
        self.paused.insert((end, device.clone(), subject));
    }

    fn lane(&mut self, device: &DeviceName, subject: Subject) -> Option<&mut Lane> {
        Some(&mut self.devices.get_mut(device)?.lanes[subject as usize])
    }

    fn set_stage(&mut self, device: &DeviceName, subject: Subject, stage: Stage) {
        if let Some(lane) = self.lane(device, subject) {
            lane.stage = stage;
        }
    }

    fn count(&self, device: &DeviceName, result: &Result<(), Refusal>) {
        match result {
            Ok(()) => self.directory.health.count_sent(),
            Err(refusal) => self.refuse(device, refusal),
        }
    }

    fn refuse(&self, device: &DeviceName, refusal: &str) {
        self.directory.health.count_unsent(&format!("a message to {}", device.short()), refusal);
    }
}

fn publish_span(trace: &mut OrderTrace) -> Span {
    let span = trace.request("mqtt publish", SpanKind::Producer);
    span.set("messaging.system", "mqtt");
    span.set("messaging.operation.name", "publish");
    span
}

fn timestamp(time: SystemTime) -> Timestamp {
    Timestamp::try_from(time).unwrap_or(Timestamp::MAX)
}
