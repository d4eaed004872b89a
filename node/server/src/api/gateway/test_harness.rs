//! A test harness with a client, the node's side of its stream, and shards. Each test decides what happens to each
//! request.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;

use kvarter_actors::message::{self, Failure, FailureReason, shard_request::Request};
use kvarter_actors::{ConnectionNumber, DeviceNumber, StreamDelivery, StreamId};
use kvarter_api::v1::{
    DevicesAttached, HandBack, Reading, ReadingBatch, ReadingOutcome, ReadingsAcknowledged, connect_response::Message,
    reading,
};
use kvarter_cluster::{NodeId, ShardId};
use proptest::sample::Index;

use super::attach::Attaching;
use super::shard::{NOW, Shard};
use super::stream::{Stream, StreamIdentity};
use super::stream_context::{CallId, Effect};
use super::ticket::StreamTicket;

pub(super) const SHARDS: u32 = 3;
pub(super) const TICKET: StreamTicket = StreamTicket { id: StreamId(42), issued: NOW };

pub(super) fn identity() -> StreamIdentity {
    let (client, connection) = ("client:test".to_owned(), ConnectionNumber(1));
    StreamIdentity {
        ticket: TICKET,
        client,
        node: NodeId(1),
        connection,
        hand_back: HandBack::Unspecified,
        gateway: super::stream::GatewayName::Unknown,
    }
}

/// Returns a device to attach, which lives in the shard with id `1 + alias % SHARDS`.
pub(super) fn attaching(alias: u32, device: impl fmt::Display) -> Attaching {
    Attaching { alias, place: Ok((ShardId(1 + alias % SHARDS), format!("d/{device}"))), is_first: false }
}

/// Returns the devices with aliases 0 to 8, of which 6 to 8 are not registered. Higher aliases are never attached.
pub(super) fn attachments() -> Vec<Attaching> {
    (0..9).map(|alias| attaching(alias, alias)).collect()
}

pub(super) fn shard_with_devices(id: u32) -> Shard {
    let names = (0..6).filter(|alias| 1 + alias % SHARDS == id).map(|alias| format!("d/{alias}"));
    let mut shard = Shard::default();
    shard.register(names.chain(["d/other".to_owned()]));
    shard
}

pub(super) fn batch(sequence: u64, aliases: &[u32]) -> ReadingBatch {
    let reading = |(index, alias): (usize, &u32)| Reading {
        alias: *alias,
        attribute: 1,
        observed_us: 1_700_000_000_000_000 + i64::from(*alias),
        value: Some(reading::Value::Integer(id(sequence, index))),
    };
    ReadingBatch { sequence, readings: aliases.iter().enumerate().map(reading).collect(), ..Default::default() }
}

pub(super) fn id(sequence: u64, index: usize) -> i64 {
    i64::try_from(sequence).expect("a small number") * 1_000 + i64::try_from(index).expect("a small number")
}

/// What happens to a request in flight.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Fate {
    Answered,
    NotLeader,
    Overloaded,
    DiskFull,
    /// The shard applies the request, and its answer is lost.
    AppliedUnknown,
    /// The request is lost before the shard, or arrives there much later.
    DelayedUnknown,
}

#[derive(Clone, Debug)]
pub(super) enum StreamEvent {
    Send(Vec<u32>),
    Answer(Index, Fate),
    /// A request that the node gave up on reaches its shard late.
    Arrive(Index),
    /// The device of this alias is retired.
    Retire(u32),
    /// The device is registered, perhaps again.
    Register(u32),
    Refresh,
    /// The regular moment arrives at which busy streams send the readings that they have held back. The first such
    /// event also makes the current connection start to hold readings back.
    Tick,
    Reconnect,
}

pub(super) struct Chain {
    pub(super) stream: Stream,
    /// Number of the current connection.
    pub(super) connection: u64,
    pub(super) shards: BTreeMap<ShardId, Shard>,
    pub(super) calls: Vec<(CallId, ShardId, Request)>,
    /// Requests that the node gave up on, but that may still reach their shard.
    pub(super) past: VecDeque<(ShardId, Request)>,
    pub(super) batches: BTreeMap<u64, Vec<u32>>,
    /// Readings that are not acknowledged, as (sequence, index).
    pub(super) open: BTreeSet<(u64, u32)>,
    pub(super) acknowledged_here: BTreeSet<(u64, u32)>,
    pub(super) rejected_without_shard: BTreeSet<(u64, u32)>,
    /// Aliases whose devices are unregistered for some part of the test.
    pub(super) unsteady: BTreeSet<u32>,
    pub(super) attached: Vec<DevicesAttached>,
    pub(super) sent: Vec<Message>,
}

impl Chain {
    pub(super) fn new() -> Self {
        let mut test_harness = Self {
            stream: Stream::new(identity(), false),
            connection: 1,
            shards: (1..=SHARDS).map(|shard| (ShardId(shard), shard_with_devices(shard))).collect(),
            calls: Vec::new(),
            past: VecDeque::new(),
            batches: BTreeMap::new(),
            open: BTreeSet::new(),
            acknowledged_here: BTreeSet::new(),
            rejected_without_shard: BTreeSet::new(),
            unsteady: (6..9).collect(),
            attached: Vec::new(),
            sent: Vec::new(),
        };
        test_harness.attach(attachments());
        test_harness
    }

    /// Returns a harness in which the shards have answered all requests to attach the gateway's devices to its stream.
    pub(super) fn settled() -> Self {
        let mut test_harness = Self::new();
        test_harness.settle();
        test_harness
    }

    pub(super) fn step(&mut self, step: StreamEvent) {
        match step {
            StreamEvent::Send(aliases) => self.send(aliases),
            StreamEvent::Answer(call, fate) if !self.calls.is_empty() => {
                self.answer(call.index(self.calls.len()), fate)
            }
            StreamEvent::Arrive(call) if !self.past.is_empty() => {
                if let Some((shard, request)) = self.past.remove(call.index(self.past.len())) {
                    drop(self.shard(shard).answer(request));
                }
            }
            StreamEvent::Retire(alias) => {
                let retire = message::RetireDevice { name: format!("d/{alias}"), with_holds: false };
                // The device may be retired already.
                drop(self.shard(ShardId(1 + alias % SHARDS)).answer(Request::RetireDevice(retire)));
                self.unsteady.insert(alias);
            }
            StreamEvent::Register(alias) => self.shard(ShardId(1 + alias % SHARDS)).register([format!("d/{alias}")]),
            StreamEvent::Refresh => self.stream.refresh(),
            StreamEvent::Tick => {
                self.stream.use_ticks();
                self.stream.tick();
            }
            StreamEvent::Reconnect => self.reconnect(),
            StreamEvent::Answer(..) | StreamEvent::Arrive(_) => {}
        }
        self.run_effects();
    }

    pub(super) fn send(&mut self, aliases: Vec<u32>) {
        let sequence = self.batches.len() as u64 + 1;
        self.open.extend((0..).zip(&aliases).map(|(index, _)| (sequence, index)));
        self.stream.readings(&batch(sequence, &aliases)).expect("a good batch");
        self.batches.insert(sequence, aliases);
        self.run_effects();
    }

    pub(super) fn attach(&mut self, devices: Vec<Attaching>) {
        self.stream.attach(devices).expect("a good request");
        self.run_effects();
    }

    pub(super) fn answer(&mut self, call: usize, fate: Fate) {
        let (call, shard, request) = self.calls.remove(call);
        let failure = |reason| Err(Failure::new(reason, "injected"));
        let answer = match fate {
            Fate::Answered => self.shard(shard).answer(request),
            Fate::NotLeader => failure(FailureReason::NotLeader),
            Fate::Overloaded => failure(FailureReason::Overloaded),
            Fate::DiskFull => failure(FailureReason::DiskFull),
            Fate::AppliedUnknown => {
                drop(self.shard(shard).answer(request));
                failure(FailureReason::Unknown)
            }
            Fate::DelayedUnknown => {
                self.past.push_back((shard, request));
                failure(FailureReason::Unknown)
            }
        };
        self.stream.answered(call, answer).expect("the stream goes on");
        self.run_effects();
    }

    /// Replaces the connection and resends all unacknowledged batches. The old connection's close requests may reach
    /// the shards at any later time.
    pub(super) fn reconnect(&mut self) {
        let close = self.stream.close();
        let closes = self.stream.shards().map(|shard| (shard, Request::CloseStream(close.clone())));
        self.past.extend(closes);
        self.connection += 1;
        let lost = self.calls.drain(..).map(|(_, shard, request)| (shard, request));
        self.past.extend(lost);
        self.acknowledged_here.clear();
        self.stream = Stream::new(StreamIdentity { connection: ConnectionNumber(self.connection), ..identity() }, true);
        self.attach(attachments());
        let again: BTreeSet<u64> = self.open.iter().map(|(sequence, _)| *sequence).collect();
        for sequence in again {
            self.stream.readings(&batch(sequence, &self.batches[&sequence])).expect("a good batch");
        }
    }

    pub(super) fn run_effects(&mut self) {
        while let Some(effect) = self.stream.next_effect() {
            match effect {
                Effect::Call { call, shard, request, .. } => {
                    assert!(self.calls.iter().all(|(known, ..)| *known != call), "two requests of one lane");
                    self.calls.push((call, shard, request));
                }
                Effect::Send(Message::Acknowledged(acknowledged)) => self.acknowledge(&acknowledged),
                Effect::Send(Message::Attached(attached)) => self.attached.push(attached),
                Effect::Send(other) => self.sent.push(other),
            }
        }
    }

    pub(super) fn acknowledge(&mut self, acknowledged: &ReadingsAcknowledged) {
        assert_eq!(acknowledged.indexes.len(), acknowledged.outcomes.len());
        assert_eq!(acknowledged.shard.is_some(), acknowledged.totals.is_some());
        let rejected = acknowledged.outcomes().filter(|outcome| *outcome == ReadingOutcome::Rejected).count();
        assert_eq!(acknowledged.rejections.len(), rejected);
        for index in &acknowledged.indexes {
            let place = (acknowledged.sequence, *index);
            assert!(self.acknowledged_here.insert(place), "{place:?} was acknowledged twice");
            self.open.remove(&place);
            if acknowledged.shard.is_none() {
                self.rejected_without_shard.insert(place);
            }
        }
    }

    /// The first shard delivers a command that is named after `epoch`.
    pub(super) fn deliver(&mut self, device: u32, epoch: u64) {
        let command = message::CommandDelivery { id: format!("e{epoch}"), ..Default::default() };
        let delivery = Some(message::delivery::Delivery::Command(command));
        let name =
            self.shards[&ShardId(1)].state.identity(DeviceNumber(device)).map_or("", |(name, _)| name).to_owned();
        let delivery = message::Delivery { stream: TICKET.id.to_message(), device, delivery, name };
        self.stream.deliver(StreamDelivery { shard: ShardId(1), epoch, delivery });
        self.run_effects();
    }

    /// The commands that the client received, as (alias, id).
    pub(super) fn commands(&self) -> Vec<(u32, String)> {
        let command = |message: &Message| match message {
            Message::Command(command) => (command.alias, command.id.clone()),
            other => unreachable!("only commands were delivered, not {other:?}"),
        };
        self.sent.iter().map(command).collect()
    }

    /// Answers all pending requests.
    pub(super) fn settle(&mut self) {
        while !self.calls.is_empty() || self.stream.awaits_tick() {
            if self.calls.is_empty() {
                self.step(StreamEvent::Tick);
            } else {
                self.answer(0, Fate::Answered);
            }
        }
    }

    /// Returns the device number of `name` in the first shard.
    pub(super) fn device(&self, name: &str) -> u32 {
        self.shards[&ShardId(1)].state.find(name).expect("registered").0
    }

    pub(super) fn shard(&mut self, shard: ShardId) -> &mut Shard {
        self.shards.get_mut(&shard).expect("a known shard")
    }
}
