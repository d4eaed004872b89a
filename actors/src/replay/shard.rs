//! An in-memory shard for replaying recorded readings. It applies each request at once, without Raft, and has one
//! gateway. Pure.

use std::sync::Arc;
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_cluster::{LogIndex, StateMachine as _, Timestamp};
use kvarter_control::{Forecast, Time};

use crate::message::{self, Failure, ShardRequest, shard_reply::Reply, shard_request::Request};
use crate::service::{FIRST_SHARD, ServiceContext};
use crate::{Catalog, Class, Decider, FeedEntry, Limits, ShardState, StreamId};

const STREAM: StreamId = StreamId(1);

/// Age at which the gateway's stream would expire. It is longer than any gap in a recording, so that this never
/// happens.
const STREAM_AGE_MAX: Duration = Duration::from_hours(100 * 365 * 24);

/// Maximum number of devices that one request may register.
const REQUEST_DEVICES_MAX: usize = 1_000;

static NO_FORECAST: Forecast = Forecast::NONE;

pub(super) struct Shard {
    pub(super) state: ShardState,
    pub(super) catalog: Catalog,
    pub(super) now: Time,
    pub(super) applied: LogIndex,
    /// The entries that services have yet to read.
    pub(super) unread: Vec<FeedEntry>,
    time_zone: TimeZone,
    limits: Limits,
    /// The sequence number of the gateway's last batch of readings.
    sequence: u64,
}

impl Shard {
    pub(super) fn new(catalog: Catalog, time_zone: TimeZone, now: Time) -> Self {
        Self {
            state: ShardState::default(),
            catalog: catalog.in_zone(time_zone.clone()),
            now,
            applied: LogIndex(0),
            unread: Vec::new(),
            time_zone,
            limits: Limits { stream_age_max: STREAM_AGE_MAX, ..Limits::default() },
            sequence: 0,
        }
    }

    pub(super) fn context(&self) -> ServiceContext<'_> {
        ServiceContext::new(&self.state, &self.catalog, &self.time_zone, &NO_FORECAST, self.now)
    }

    /// Opens the gateway's stream, and adds the devices.
    pub(super) fn connect(&mut self, devices: &[message::DeviceRegistration]) -> Result<(), Failure> {
        self.ask(Request::OpenStream(message::OpenStream {
            stream: STREAM.to_message(),
            client: "recording".to_owned(),
            node: 1,
            issued_us: self.now.0,
            ..Default::default()
        }))?;
        self.add(devices)
    }

    /// Registers twins, and attaches those that are devices to the gateway.
    pub(super) fn add(&mut self, twins: &[message::DeviceRegistration]) -> Result<(), Failure> {
        let is_record = |twin: &message::DeviceRegistration| {
            self.catalog.kind(&twin.kind).is_some_and(|kind| kind.class == Class::Record)
        };
        let (records, devices): (Vec<_>, Vec<_>) = twins.iter().cloned().partition(is_record);
        for part in devices.chunks(REQUEST_DEVICES_MAX) {
            self.register(part.to_vec())?;
            let names = part.iter().map(|device| device.name.clone()).collect();
            self.ask(Request::AttachDevices(message::AttachDevices { stream: STREAM.to_message(), names }))?;
        }
        // Records may be large, so each has a log entry of its own.
        records.into_iter().try_for_each(|record| self.register(vec![record]))
    }

    fn register(&mut self, devices: Vec<message::DeviceRegistration>) -> Result<(), Failure> {
        let request = message::RegisterDevices { devices, ..Default::default() };
        if let Reply::DevicesRegistered(registered) = self.ask(Request::RegisterDevices(request))?
            && let Some(refused) = registered.outcomes.iter().find(|outcome| !outcome.error.is_empty())
        {
            return Err(Failure::invalid("devices", &refused.error));
        }
        Ok(())
    }

    /// Submits readings through the gateway, and returns how many of them were rejected.
    pub(super) fn submit(&mut self, readings: message::Readings) -> Result<usize, Failure> {
        self.sequence += 1;
        let reply = self.ask(Request::SubmitReadings(message::SubmitReadings {
            stream: STREAM.to_message(),
            previous: self.sequence - 1,
            sequence: self.sequence,
            readings: Some(readings),
            ..Default::default()
        }))?;
        Ok(if let Reply::ReadingsSubmitted(submitted) = reply { submitted.rejections.len() } else { 0 })
    }

    /// Ends the desired values and the records (twins without a device, such as work orders) that have expired.
    pub(super) fn sweep(&mut self) {
        if self.state.twins_due_us().is_some_and(|due_us| due_us <= self.now.0) {
            self.commit(|decider| decider.sweep(usize::MAX));
        }
    }

    pub(super) fn ask(&mut self, request: Request) -> Result<Reply, Failure> {
        let decision = self.commit(|decider| decider.decide(&ShardRequest::new(FIRST_SHARD, request)));
        match decision.expect("a replay asks only for changes").reply_at(self.applied) {
            Reply::Failure(failure) => Err(failure),
            reply => Ok(reply),
        }
    }

    fn commit<T>(&mut self, decide: impl FnOnce(&mut Decider<'_>) -> T) -> T {
        let mut decider = Decider::new(&self.state, &self.catalog, &self.limits, Timestamp(self.now.0));
        let outcome = decide(&mut decider);
        let facts = decider.finish();
        self.applied.0 += 1;
        self.state.apply(self.applied, &facts);
        self.unread.push(FeedEntry { index: self.applied, facts: Arc::new(facts) });
        outcome
    }
}
