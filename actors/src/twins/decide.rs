//! Decides which facts follow from requests. Pure: no clock, no IO.
//!
//! A [`Decider`] takes the requests of one batch in order and collects their facts. Each is decided on the applied
//! state plus the facts already decided, so that one batch of n requests equals n batches of one. For this, facts are
//! applied at once to a clone of the state (cheap with copy-on-write pages), which is discarded with the decider.
//! Readings are the exception, because there are too many of them: [`touched`] tracks their changes instead.

use std::iter::{RepeatN, repeat_n};
use std::sync::Arc;
use std::time::Duration;

use kvarter_access::Rights;
use kvarter_cluster::{LogIndex, NodeId, Timestamp};
use kvarter_model::DISTRICT_DEVICES_DEFAULT;
use prost::Message;

use crate::kind::{Class, Kind};
use crate::message::{self, Failure, FailureReason, fact, shard_reply::Reply, shard_request::Request};
use crate::records::rules::RecordContext;
use crate::twins::apply::{FACTS_FORMAT, ordinals};
use crate::twins::authorization::Authorization;
use crate::twins::state::commands::Moment;
use crate::twins::state::header::KindIndex;
use crate::{Catalog, DeviceNumber, ShardState, TwinRef};

mod alarms;
mod arrivals;
mod availability;
mod bindings;
mod capacity;
mod commands;
mod declarations;
mod departures;
mod desired;
mod devices;
mod doubts;
mod erased_readings;
mod erasure;
mod file_deliveries;
mod formulas;
mod gains;
mod guard;
mod history_changes;
mod imports;
mod joining;
mod limits;
mod lists;
mod orders;
mod personal;
mod plausibility;
#[cfg(test)]
pub(crate) mod poison;
mod prices;
mod programs;
mod properties;
mod readings;
mod receivers;
mod releases;
mod renames;
mod retirement;
mod revisions;
mod rivals;
mod schedules;
mod sensors;
mod services;
mod streams;
mod sweep;
mod time;
mod touched;
mod town_settings;
mod trials;
mod vendors;

pub(crate) use commands::sets;
pub use commands::{COMMAND_TIMEOUT_DEFAULT, COMMAND_TIMEOUT_MAX, COMMAND_TIMEOUT_MIN, check_command, check_hold};
pub(crate) use desired::accept_desired;
pub use guard::is_panic_reported;
pub(crate) use guard::{PanicIsolation, guarded, panic_text};
pub use imports::KEPT_NAMED_MAX;
pub(crate) use limits::bounded;
pub(crate) use personal::has_unlimited_personal;
pub(crate) use readings::defective_devices;
pub(crate) use receivers::{RECEIVER_PREFIX, address_attribute, is_of_notifier};
pub(crate) use releases::Holders;
pub(crate) use services::SERVICE_GONE_US;
pub use services::STEP_PARTS_MAX;
pub(crate) use town_settings::outdated_services;
pub use vendors::check_vendor_command;

/// Maximum number of messages to devices that are included in the trace of one request. The limit is needed because one
/// request from a service may control thousands of devices.
const TRACED_DELIVERIES_MAX: usize = 16;

/// Placeholder for the log index of the entry that is being built, which is not known until it is committed.
const THIS_ENTRY: LogIndex = LogIndex(0);

/// Limits for requests.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Maximum number of devices in a district, not counting retired ones. The same limit applies separately to
    /// records. Default: 20,000.
    pub district_devices_max: u32,
    /// Maximum number of gateway streams in a shard. Default: 4,096.
    pub streams_max: usize,
    /// A gateway stream expires after this time without use. Default: 1 day.
    pub stream_age_max: Duration,
    /// The longest time for which the log retains facts (committed changes). A retired device's name is deleted this
    /// long after its retirement. Default: 1 day.
    pub facts_age_max: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        let day = Duration::from_hours(24);
        Self {
            district_devices_max: DISTRICT_DEVICES_DEFAULT,
            streams_max: 4_096,
            stream_age_max: day,
            facts_age_max: day,
        }
    }
}

/// An event that is passed to a device's actor once the log entry that causes it has been applied.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// The device's actor has something to deliver: a command, desired values, or a release to local control.
    Activate(DeviceNumber),
    /// A command ended and is not delivered any more.
    CommandEnded { device: DeviceNumber, id: String },
    /// The device was retired.
    Retired(DeviceNumber),
}

/// The answer to a request, to be sent when the batch is committed.
#[derive(Clone, Debug, PartialEq)]
pub struct Decision {
    reply: Reply,
    pub effects: Vec<Effect>,
}

impl Decision {
    /// Returns the reply to the request. Any log index in it is still a placeholder, since the entry is not committed
    /// yet.
    pub(crate) fn reply(&self) -> &Reply {
        &self.reply
    }

    /// Returns the reply with `index`, the log index of the batch's entry, filled in. If the batch has no facts, any
    /// index will do.
    pub fn reply_at(self, index: LogIndex) -> Reply {
        let mut reply = self.reply;
        let position = match &mut reply {
            Reply::Done(done) => done.position.as_mut(),
            Reply::DesiredPatched(patched) => patched.position.as_mut(),
            Reply::CommandRead(read) => read.command.as_mut().and_then(|command| command.position.as_mut()),
            Reply::ReadingsSubmitted(submitted) => {
                submitted.index = index.0;
                None
            }
            _ => None,
        };
        if let Some(position) = position.filter(|position| position.index == THIS_ENTRY.0) {
            position.index = index.0;
        }
        reply
    }
}

/// Turns one batch of requests into replies and into the changes (facts) for one Raft log entry.
pub struct Decider<'a> {
    pub(crate) catalog: &'a Catalog,
    limits: &'a Limits,
    now: Timestamp,
    /// The latest time that the cluster has confirmed by comparing its clocks. Only what was due by then may be
    /// deleted, erased or counted, so that a wrong clock destroys nothing.
    pub(crate) confirmed: Timestamp,
    /// When this leadership began.
    pub(crate) led_since_us: i64,
    /// A working copy of the shard's state, to which this batch's changes are applied as they are decided. Readings are
    /// not applied to it.
    pub(crate) scratch: ShardState,
    /// A cache of the device kinds that readings have needed, indexed by the number that the shard's state gives each
    /// kind.
    kinds: Vec<Option<Arc<Kind>>>,
    /// For each device, what the readings in this batch have changed.
    touched: touched::TouchedDevices,
    facts: Vec<message::Fact>,
    /// The position that the next fact (change) will have within the log entry.
    ordinal: u32,
    payload_bytes: usize,
    /// The trace contexts of the sampled requests that have added a change to this batch's log entry.
    pub(crate) traceparents: Vec<String>,
    /// The current request's trace context, repeated once for each further message to a device that may be included in
    /// that trace.
    delivery_traceparents: RepeatN<String>,
    /// The authenticated caller of the request that is being decided, or empty.
    caller: String,
    /// The [`message::ShardRequest::city_schedules`] of the request that is being decided.
    city_schedules: Vec<String>,
    effects: Vec<Effect>,
}

impl<'a> Decider<'a> {
    /// Creates a decider that starts from `state`. It uses `now` as the current time, or the state's time if that is
    /// later.
    pub fn new(state: &ShardState, catalog: &'a Catalog, limits: &'a Limits, now: Timestamp) -> Self {
        let mut scratch = state.clone();
        let now = now.max(state.time());
        scratch.header_mut(THIS_ENTRY).time_us = now.0;
        Self {
            catalog,
            limits,
            now,
            confirmed: now,
            led_since_us: now.0,
            scratch,
            kinds: Vec::new(),
            touched: touched::TouchedDevices::default(),
            facts: Vec::new(),
            ordinal: 0,
            payload_bytes: 0,
            traceparents: Vec::new(),
            delivery_traceparents: repeat_n(String::new(), 0),
            caller: String::new(),
            city_schedules: Vec::new(),
            effects: Vec::new(),
        }
    }

    /// Returns a decider that continues from this one's state, for a request whose facts are to be discarded.
    fn fork(&self) -> Self {
        Self {
            confirmed: self.confirmed,
            led_since_us: self.led_since_us,
            caller: self.caller.clone(),
            city_schedules: self.city_schedules.clone(),
            ..Self::new(&self.scratch, self.catalog, self.limits, self.now)
        }
    }

    /// Decides the next request. Returns `None` if the request is empty or is a read, which [`crate::Reader`] answers.
    pub fn decide(&mut self, request: &message::ShardRequest) -> Option<Decision> {
        self.decide_with(PanicIsolation::Fast, request)
    }

    /// Like [`Self::decide`], but with a choice of panic isolation, to retry a request that caused a panic. The retry
    /// needs a decider that has not seen the request.
    pub(crate) fn decide_with(
        &mut self,
        isolation: PanicIsolation,
        request: &message::ShardRequest,
    ) -> Option<Decision> {
        let facts_before = self.facts.len();
        self.caller.clone_from(&request.caller);
        self.city_schedules.clone_from(&request.city_schedules);
        let is_sampled = kvarter_trace::is_sampled(&request.traceparent);
        if is_sampled {
            self.delivery_traceparents = repeat_n(request.traceparent.clone(), TRACED_DELIVERIES_MAX);
        }
        let reply = self.answer(isolation, request);
        // Reset the caller and the trace, even after a read, so that later facts of the batch are not attributed to
        // this request.
        self.caller.clear();
        self.delivery_traceparents = repeat_n(String::new(), 0);
        let reply = reply?.unwrap_or_else(Reply::Failure);
        if is_sampled && self.facts.len() > facts_before {
            self.traceparents.push(request.traceparent.clone());
        }
        Some(Decision { reply, effects: std::mem::take(&mut self.effects) })
    }

    /// Authorizes and decides a request. Returns `None` for reads and for empty requests.
    fn answer(&mut self, isolation: PanicIsolation, request: &message::ShardRequest) -> Option<Result<Reply, Failure>> {
        let rights = request.rights();
        let asked = &*self.authorization(rights).follow_command(request.request.as_ref()?);
        if let Err(failure) = self.authorization(rights).check(asked).and_then(|()| self.check_vendor(asked, rights)) {
            return Some(Err(failure));
        }
        Some(match asked {
            Request::RegisterDevices(request) => self.register_devices(request, rights),
            Request::CheckRegistrations(request) => self.check_registrations(request, rights),
            Request::DepartDevices(request) => Ok(self.depart_devices(request, rights)),
            Request::CheckArrivals(request) => Ok(self.check_arrivals(request, rights)),
            Request::ArriveDevices(request) => self.arrive_devices(request),
            Request::SettleMoves(request) => Ok(self.settle_moves(request)),
            Request::ChangeBindings(request) => self.change_bindings(request, rights),
            Request::FreeName(request) => self.free_name(request),
            Request::RetireDevice(request) => self.retire_device(request),
            Request::TakeOutOfService(request) => self.take_out_of_service(request, rights),
            Request::RepeatRepair(request) => self.repeat_repair(request),
            Request::PutBackInService(request) => self.put_back_in_service(request, rights),
            Request::SetExemption(request) => self.set_exemption(request),
            Request::PatchDesired(request) => self.patch_as(request, rights),
            Request::ExchangeSensor(request) => self.exchange_sensor(request, rights),
            Request::OpenStream(request) => self.open_stream(request, rights),
            Request::AttachDevices(request) => self.attach_devices(request, rights),
            Request::SubmitReadings(request) => self.submit_readings(request, rights, isolation),
            Request::ImportReadings(request) => self.import_unless_erased(request),
            Request::ExtendImport(request) => self.extend_unless_erased(request),
            Request::RestoreValues(request) => Ok(self.restore_values(request)),
            Request::UndoImport(request) => self.undo_import(request, rights),
            Request::CloseStream(request) => self.close_stream(request),
            Request::IssueCommand(command) => self.issue_command(command, rights, &request.traceparent),
            Request::CancelCommand(request) => self.cancel_command(request),
            Request::UndoCommand(request) => self.undo_command(request),
            Request::AcknowledgeCommands(request) => self.acknowledge_commands(request, rights),
            Request::StepService(request) => self.step_service(request),
            Request::StoreResults(request) => self.store_results(request),
            Request::StepSchedules(request) => Ok(self.step_schedules(request)),
            Request::CountDevices(request) => self.count_devices(request),
            Request::EraseValues(request) => Ok(self.erase_values(request)),
            Request::EraseReadings(request) => Ok(self.erase_readings(request)),
            _ => return None,
        })
    }

    fn records(&self) -> RecordContext<'_> {
        let Self { catalog, now, confirmed, .. } = *self;
        RecordContext { catalog, state: &self.scratch, now, confirmed, caller: &self.caller }
    }

    fn authorization<'r>(&'r self, rights: &'r Rights) -> Authorization<'r> {
        Authorization { state: &self.scratch, catalog: self.catalog, rights, city_schedules: &self.city_schedules }
    }

    /// Begins a leadership; must be the first fact of it.
    pub fn begin_leadership(&mut self, node: NodeId) {
        self.push(fact::Fact::LeadershipBegan(message::LeadershipBegan { node: node.0 }));
    }

    /// Whether the batch has no facts.
    pub fn is_empty(&self) -> bool {
        self.facts.is_empty()
    }

    pub(crate) fn fact_count(&self) -> usize {
        self.facts.len()
    }

    /// Returns the approximate size in bytes of the log entry that is being built.
    pub fn payload_bytes(&self) -> usize {
        self.payload_bytes
    }

    /// Finishes the batch, and returns its changes (facts) as the payload of one log entry.
    pub fn finish(self) -> message::Facts {
        let facts = joining::join_readings(self.facts);
        message::Facts {
            format: FACTS_FORMAT,
            time_us: self.now.0,
            facts,
            traceparents: Vec::new(),
            documents_version: self.catalog.documents_version(),
        }
    }

    /// Returns the trace context for a delivery that the current request causes, or an empty string if the delivery is
    /// not traced.
    fn trace_delivery(&mut self, twin: DeviceNumber) -> String {
        let is_device = |twin: TwinRef<'_>| twin.twin.identity.class == Class::Device;
        if self.delivery_traceparents.len() == 0 || !self.scratch.device(twin).is_some_and(is_device) {
            return String::new();
        }
        self.delivery_traceparents.next().unwrap_or_default()
    }

    /// Adds a fact to the entry and applies it to the scratch state; returns its future position.
    pub(crate) fn push(&mut self, mut fact: fact::Fact) -> message::LogPosition {
        if let fact::Fact::DeviceRegistered(described) = &mut fact {
            self.keep_replaced_labels(described);
        }
        let fact = message::Fact { fact: Some(fact), caller: self.caller.clone() };
        self.payload_bytes += fact.encoded_len() + 4;
        self.scratch.apply_fact(self.moment(), &fact);
        #[cfg(test)]
        poison::meet_fact(&fact);
        self.append(fact)
    }

    /// Adds a fact to the entry without applying it to the scratch state.
    fn append(&mut self, fact: message::Fact) -> message::LogPosition {
        let position = message::LogPosition { index: THIS_ENTRY.0, ordinal: self.ordinal };
        self.ordinal += ordinals(&fact);
        self.facts.push(fact);
        position
    }

    fn moment(&self) -> Moment {
        Moment { index: THIS_ENTRY, ordinal: self.ordinal, time_us: self.now.0 }
    }

    /// Returns the twin's kind. Fails with `NOT_FOUND` if the catalog does not have it.
    fn kind_of(&self, twin: TwinRef<'_>) -> Result<&'a Kind, Failure> {
        let unknown = || Failure::new(FailureReason::NotFound, format!("kind `{}` is not in the catalog", twin.kind()));
        self.catalog.kind(twin.kind()).map(AsRef::as_ref).ok_or_else(unknown)
    }

    /// Returns a device's twin and kind, or `None` if the device is retired or the catalog does not have its kind.
    fn device_with_kind(&self, number: DeviceNumber) -> Option<(TwinRef<'_>, &'a Kind)> {
        let twin = self.scratch.device(number)?;
        Some((twin, self.catalog.kind(twin.kind())?.as_ref()))
    }

    /// Ensures that the cache `kinds` has an entry for `index`, so that each kind is looked up in the catalog only
    /// once.
    fn load_kind(&mut self, index: KindIndex) {
        while self.kinds.len() <= usize::from(index.0) {
            let next = KindIndex(u16::try_from(self.kinds.len()).expect("kinds are numbered by 16 bits"));
            self.kinds.push(self.catalog.kind(self.scratch.kind_name(next)).cloned());
        }
    }
}

#[cfg(test)]
mod tests;
