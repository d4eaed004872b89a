//! The node's side of a gateway stream, as a state machine without a clock or I/O.
//!
//! Input from the client enters through [`Stream::attach`], [`Stream::readings`] and [`Stream::acknowledgements`],
//! input from shards through [`Stream::answered`] and [`Stream::deliver`]. Output is a queue of [`Effect`]s, which
//! `connection.rs` runs.

use kvarter_actors::message::{self, Failure, shard_reply::Reply};
use kvarter_actors::{ConnectionNumber, StreamDelivery};
use kvarter_api::v1::{
    CommandAcknowledgement, CommandOutcome, HandBack, ReadingBatch, ReleaseConfirmation, connect_response::Message,
};
use kvarter_cluster::{NodeId, ShardId};

use super::aliases::ALIAS_MAX;
use super::attach::Attaching;
use super::outbox::confirmation;
use super::shard_batch::{self, BatchSize};
use super::shard_session::{AttachShare, AttachingDevice, ShardSession, ShardSessionId};
use super::stream_context::{CallId, Effect, StreamContext};
use super::tick::{Departure, Pipelining};
use super::ticket::StreamTicket;
use crate::api::microseconds;

/// Maximum number of unacknowledged readings. At this limit no further batch is read, but the last one read may exceed
/// it.
pub(crate) const READINGS_IN_FLIGHT_MAX: usize = 65_536;
/// With this many unacknowledged readings, they are sent at once instead of at the next tick (the nodes' common sending
/// time). Waiting would soon force the client to stop sending.
const TICK_READINGS_MAX: usize = READINGS_IN_FLIGHT_MAX / 2;
/// Maximum number of readings in one batch.
pub(crate) const BATCH_READINGS_MAX: usize = 4_096;
/// Maximum number of devices in one `AttachDevices`.
pub(crate) const ATTACH_DEVICES_MAX: usize = 10_000;
/// When this many devices are in unanswered `AttachDevices`, no further request is read. An answer waits for all of its
/// shards, so a stream that resumes with more devices is not served at all while one of its shards is unreachable.
const ATTACHING_DEVICES_MAX: usize = 100_000;
/// Maximum number of command acknowledgements in one message.
const MESSAGE_ACKNOWLEDGEMENTS_MAX: usize = 1_000;
/// When this many command acknowledgements are waiting for their shards, no further request is read.
const ACKNOWLEDGEMENTS_MAX: usize = 20_000;
/// Maximum length of `CommandAcknowledgement.detail`, in bytes.
const DETAIL_BYTES_MAX: usize = 256;

/// The identity of a stream, as sent to its shards.
pub(crate) struct StreamIdentity {
    pub(crate) ticket: StreamTicket,
    pub(crate) client: String,
    pub(crate) node: NodeId,
    pub(crate) connection: ConnectionNumber,
    pub(crate) hand_back: HandBack,
    pub(crate) gateway: GatewayName,
}

/// The name by which shards tell whether a stream belongs to the connector of a binding.
#[derive(Default)]
pub(crate) enum GatewayName {
    /// The gateway has stated no name, and has attached no device yet.
    #[default]
    Unknown,
    Connector(String),
    FirstDevice(String),
}

impl StreamIdentity {
    /// Builds the request that opens the stream in a shard. `unused` says that the stream never had a device in that
    /// shard.
    pub(crate) fn open(&self, unused: bool) -> message::OpenStream {
        let (gateway, is_connector) = match &self.gateway {
            GatewayName::Unknown => (String::new(), false),
            GatewayName::Connector(name) => (name.clone(), true),
            GatewayName::FirstDevice(name) => (name.clone(), false),
        };
        message::OpenStream {
            gateway,
            is_connector,
            stream: self.ticket.id.to_message(),
            client: self.client.clone(),
            node: self.node.0,
            issued_us: self.ticket.issued.0,
            connection: self.connection.0,
            unused,
            hand_back: self.hand_back.into(),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum Ended {
    /// The client violated the protocol.
    #[error("{field}: {problem}")]
    Misuse { field: &'static str, problem: String },
    /// A shard refuses the stream.
    #[error("refused: {}", .0.message)]
    Refused(Failure),
    /// The number of outcomes in a shard's answer differs from the number of readings sent.
    #[error("{shard} answered {outcomes} outcomes for {readings} readings")]
    OutcomesMismatch { shard: ShardId, outcomes: usize, readings: usize },
    #[error("{shard} sent the answer to a different request")]
    UnexpectedReply { shard: ShardId },
}

pub(crate) struct Stream {
    ctx: StreamContext,
    sessions: Vec<ShardSession>,
    /// Whether this connection resumes an existing stream. Its batches may then skip sequence numbers, since only those
    /// with unacknowledged readings are sent again.
    is_resumed: bool,
    sequence: u64,
    /// Whether every device that this connection has tried to attach could be resolved to a shard. If one could not, an
    /// earlier connection may have attached it in any shard, so no shard can be assumed to be new to the stream.
    is_placed: bool,
    /// Detects whether the client sends batches without awaiting acknowledgements. Only then do its readings wait for a
    /// tick, the nodes' common sending time. `None` if ticks are disabled.
    pipelining: Option<Pipelining>,
}

impl Stream {
    pub(crate) fn new(identity: StreamIdentity, is_resumed: bool) -> Self {
        let ctx = StreamContext::new(identity);
        Self { ctx, sessions: Vec::new(), is_resumed, sequence: 0, is_placed: true, pipelining: None }
    }

    /// Enables ticks: from now on, the readings of a client that pipelines its batches wait for [`Self::tick`].
    pub(crate) fn use_ticks(&mut self) {
        self.pipelining.get_or_insert_with(Pipelining::new);
    }

    /// Whether any readings are being held back until the next call of [`Self::tick`].
    pub(crate) fn awaits_tick(&self) -> bool {
        self.sessions.iter().any(ShardSession::awaits_tick)
    }

    /// Sends the readings that were held back for the tick, the common moment at which all nodes send to the shards.
    pub(crate) fn tick(&mut self) {
        self.sessions.iter_mut().for_each(|session| session.stop_waiting(Departure::ThisTick));
        self.advance();
    }

    /// Removes and returns the oldest action that the connection has yet to perform: a message to the client, or a call
    /// to a shard.
    pub(crate) fn next_effect(&mut self) -> Option<Effect> {
        self.ctx.effects.pop_front()
    }

    /// Whether a further request of the client may be read.
    pub(crate) fn may_read(&self) -> bool {
        self.ctx.readings_in_flight < READINGS_IN_FLIGHT_MAX
            && self.ctx.attaches.size() < ATTACHING_DEVICES_MAX
            && self.acknowledgements_count() < ACKNOWLEDGEMENTS_MAX
    }

    /// Whether every request of the client is answered.
    pub(crate) fn is_idle(&self) -> bool {
        self.ctx.readings_in_flight == 0 && self.ctx.attaches.size() == 0 && self.acknowledgements_count() == 0
    }

    /// Returns the number of command acknowledgements that their shards have not answered yet.
    fn acknowledgements_count(&self) -> usize {
        self.sessions.iter().map(|session| session.outbox.acknowledgements_count()).sum()
    }

    /// Whether the stream has reached at least one shard, and no attach request is pending.
    pub(crate) fn has_attached(&self) -> bool {
        self.ctx.attaches.size() == 0 && self.shards().next().is_some()
    }

    /// The message to the stream's shards when its connection has ended.
    pub(crate) fn close(&self) -> message::CloseStream {
        let StreamIdentity { ticket, node, connection, .. } = &self.ctx.identity;
        message::CloseStream { stream: ticket.id.to_message(), node: node.0, connection: connection.0 }
    }

    /// The shards that must learn of the stream's end.
    pub(crate) fn shards(&self) -> impl Iterator<Item = ShardId> {
        self.sessions.iter().filter(|session| session.is_touched()).map(|session| session.shard)
    }

    /// The shard to which the readings under `alias` go.
    pub(super) fn shard_of(&self, alias: u32) -> Option<ShardId> {
        self.ctx.aliases.session(alias).map(|session| self.sessions[session.0 as usize].shard)
    }

    /// Handles one `AttachDevices` request, whose devices have already been resolved to shards.
    pub(crate) fn attach(&mut self, devices: Vec<Attaching>) -> Result<(), Ended> {
        if devices.len() > ATTACH_DEVICES_MAX {
            let problem = format!("{} devices, at most {ATTACH_DEVICES_MAX} are allowed", devices.len());
            return Err(Ended::Misuse { field: "attach.devices", problem });
        }
        if let Some(device) = devices.iter().find(|device| device.alias > ALIAS_MAX) {
            let problem = format!("{} is above {ALIAS_MAX}", device.alias);
            return Err(Ended::Misuse { field: "attach.devices.alias", problem });
        }
        let mut shares: Vec<Vec<AttachingDevice>> = Vec::new();
        let attach = self.ctx.attaches.begin(&devices);
        for (position, device) in devices.into_iter().enumerate() {
            let (shard, name) = match device.place {
                Ok(place) => place,
                Err(error) => {
                    self.ctx.attaches.refuse(attach, position, error);
                    self.is_placed = false;
                    continue;
                }
            };
            if matches!(self.ctx.identity.gateway, GatewayName::Unknown) {
                self.ctx.identity.gateway = GatewayName::FirstDevice(name.clone());
            }
            let session = self.session(shard);
            if self.ctx.aliases.is_refused(device.alias)
                && let Some(before) = self.ctx.aliases.session(device.alias)
            {
                self.sessions[before.0 as usize].forget(device.alias);
            }
            if !self.ctx.aliases.claim(device.alias, session) {
                let problem = format!("{} is attached already", device.alias);
                return Err(Ended::Misuse { field: "attach.devices.alias", problem });
            }
            shares.resize_with(self.sessions.len(), Vec::new);
            shares[session.0 as usize].push(AttachingDevice {
                position,
                alias: device.alias,
                name,
                is_first: device.is_first && self.is_placed,
            });
        }
        for (session, devices) in self.sessions.iter_mut().zip(shares) {
            if !devices.is_empty() {
                session.push_attach(AttachShare { attach, devices });
                session.advance(&mut self.ctx);
            }
        }
        self.ctx.send_attached();
        Ok(())
    }

    /// Handles a batch of readings: distributes it to the shard sessions, and rejects readings with unknown aliases at
    /// once.
    pub(crate) fn readings(&mut self, batch: &ReadingBatch) -> Result<(), Ended> {
        self.check_batch(batch)?;
        self.sequence = batch.sequence;
        if let Some(pipelining) = &mut self.pipelining {
            let departure = pipelining.on_batch(self.ctx.readings_in_flight);
            self.sessions.iter_mut().for_each(|session| session.plan(departure));
        }
        let (readings_count, size) = (batch.readings.len(), BatchSize::of(batch));
        let mut unattached = Vec::new();
        for (index, reading) in (0..).zip(&batch.readings) {
            match self.ctx.aliases.session(reading.alias) {
                Some(session) => self.sessions[session.0 as usize].push_reading(batch.sequence, size, index, reading),
                None => unattached.push(index),
            }
        }
        self.ctx.readings_in_flight += readings_count - unattached.len();
        if self.ctx.readings_in_flight >= TICK_READINGS_MAX {
            self.sessions.iter_mut().for_each(|session| session.stop_waiting(Departure::AtOnce));
        }
        if !unattached.is_empty() {
            let acknowledged = shard_batch::unattached(batch.sequence, unattached);
            self.ctx.effects.push_back(Effect::Send(Message::Acknowledged(acknowledged)));
        }
        self.advance();
        Ok(())
    }

    fn check_batch(&self, batch: &ReadingBatch) -> Result<(), Ended> {
        let expected = self.sequence + 1;
        // `u64::MAX` is not allowed as a sequence number, because no number could follow it.
        let after_resume = expected..u64::MAX;
        let is_next = if self.is_resumed { after_resume.contains(&batch.sequence) } else { batch.sequence == expected };
        if !is_next {
            let problem = format!("{} where {expected} is next", batch.sequence);
            return Err(Ended::Misuse { field: "readings.sequence", problem });
        }
        if !(1..=BATCH_READINGS_MAX).contains(&batch.readings.len()) {
            let problem = format!("{} readings, 1 to {BATCH_READINGS_MAX} are allowed", batch.readings.len());
            return Err(Ended::Misuse { field: "readings.readings", problem });
        }
        Ok(())
    }

    /// Handles the client's acknowledgements of commands. Acknowledgements for aliases that are not attached are
    /// dropped.
    pub(crate) fn acknowledgements(&mut self, acknowledgements: Vec<CommandAcknowledgement>) -> Result<(), Ended> {
        let field = "acknowledgements.acknowledgements";
        if acknowledgements.len() > MESSAGE_ACKNOWLEDGEMENTS_MAX {
            let problem = format!("{} at once, at most {MESSAGE_ACKNOWLEDGEMENTS_MAX}", acknowledgements.len());
            return Err(Ended::Misuse { field, problem });
        }
        for received in acknowledgements {
            if received.detail.len() > DETAIL_BYTES_MAX {
                let problem = format!("detail of {} is longer than {DETAIL_BYTES_MAX} bytes", received.id);
                return Err(Ended::Misuse { field, problem });
            }
            let outcome = match received.outcome() {
                CommandOutcome::Succeeded => 1,
                CommandOutcome::Failed => 2,
                CommandOutcome::Unspecified => {
                    return Err(Ended::Misuse { field, problem: format!("{} has no known outcome", received.id) });
                }
            };
            let acknowledgement =
                message::Acknowledgement { id: received.id, outcome, detail: received.detail, ..Default::default() };
            self.acknowledge(received.alias, acknowledgement);
        }
        self.advance();
        Ok(())
    }

    /// Handles the client's confirmations that devices have returned to local control. They are forwarded to the shards
    /// like acknowledgements of commands.
    pub(crate) fn confirmations(&mut self, confirmations: &[ReleaseConfirmation]) -> Result<(), Ended> {
        if confirmations.len() > MESSAGE_ACKNOWLEDGEMENTS_MAX {
            let problem = format!("{} at once, at most {MESSAGE_ACKNOWLEDGEMENTS_MAX}", confirmations.len());
            return Err(Ended::Misuse { field: "acknowledgements.releases", problem });
        }
        for received in confirmations {
            let Some(until) = received.until_time else {
                let problem = format!("the release of attribute {} has no `until_time`", received.attribute);
                return Err(Ended::Misuse { field: "acknowledgements.releases", problem });
            };
            let end_us = microseconds(until);
            self.acknowledge(received.alias, confirmation(received.attribute, end_us));
        }
        self.advance();
        Ok(())
    }

    fn acknowledge(&mut self, alias: u32, acknowledgement: message::Acknowledgement) {
        if let Some(session) = self.ctx.aliases.session(alias).filter(|_| !self.ctx.aliases.is_refused(alias)) {
            let session = &mut self.sessions[session.0 as usize];
            session.outbox.push(alias, acknowledgement);
            // Send waiting readings now. They may report the command's effect, and can share the acknowledgement's log
            // entry.
            session.stop_waiting(Departure::AtOnce);
        }
    }

    /// Reports to every shard that the stream is still connected.
    pub(crate) fn refresh(&mut self) {
        self.sessions.iter_mut().for_each(ShardSession::refresh);
        self.advance();
    }

    /// Handles a shard's answer to the request `call`.
    pub(crate) fn answered(&mut self, call: CallId, answer: Result<Reply, Failure>) -> Result<(), Ended> {
        match call {
            CallId::ShardSession(session) => self.sessions[session.0 as usize].answered(answer, &mut self.ctx),
            CallId::Outbox(session) => {
                self.sessions[session.0 as usize].outbox_answered(answer, &mut self.ctx);
                Ok(())
            }
        }
    }

    /// Passes a command or desired values on to the client once the device is attached. A delivery from a former leader
    /// is dropped, since the current leader will repeat it or let it end. Expiry is checked later, when the delivery is
    /// written.
    pub(crate) fn deliver(&mut self, delivery: StreamDelivery) {
        let StreamDelivery { shard, epoch, delivery } = delivery;
        if let Some(session) = self.sessions.iter_mut().find(|session| session.shard == shard) {
            session.deliver(epoch, delivery, &mut self.ctx);
            session.advance(&mut self.ctx);
        }
    }

    fn advance(&mut self) {
        self.sessions.iter_mut().for_each(|session| session.advance(&mut self.ctx));
    }

    /// The session with `shard`, created on first use. A stream has one for each shard of its devices.
    fn session(&mut self, shard: ShardId) -> ShardSessionId {
        let place = self.sessions.iter().position(|session| session.shard == shard).unwrap_or(self.sessions.len());
        let id = ShardSessionId(u32::try_from(place).expect("there are fewer shards than u32::MAX"));
        if place == self.sessions.len() {
            self.sessions.push(ShardSession::new(id, shard));
        }
        id
    }
}
