//! The results of requests. The properties of whole batches are in [`batches`].

use kvarter_cluster::{ShardId, StateMachine};

use super::*;
use crate::device::PendingDeliveries;
use crate::reading::ReadingMark;
use crate::request::samples::{
    NOW_US, Row, acknowledge, attach, device, dimming, opening, patch, register, retire, submit,
};
use crate::{AttributeNumber, StreamId};
use kvarter_control::{Value, ValueRef};

mod authorization;
mod batches;
mod commands;
mod conditions;
mod devices;
mod external_inputs;
mod hand_back;
mod holds;
mod imports;
mod limits;
mod links;
mod map;
mod operations;
mod orders;
mod personal;
mod plausibility;
mod properties;
mod readings;
mod reads;
mod records;
mod room;
mod rounds;
mod services;
mod streams;
mod vendors;

/// One shard without a cluster: decisions are applied at once.
struct Shard {
    state: ShardState,
    catalog: Catalog,
    limits: Limits,
    now: Timestamp,
    index: LogIndex,
    /// The last entry.
    facts: message::Facts,
}

impl Shard {
    fn new() -> Self {
        Self {
            state: ShardState::default(),
            catalog: Catalog::built_in(),
            limits: Limits::default(),
            now: Timestamp(NOW_US),
            index: LogIndex(0),
            facts: message::Facts::default(),
        }
    }

    /// A shard with lamps `a/lamp-0` to `a/lamp-{n-1}`, then a sensor `a/flow`, and the open stream 1.
    fn with_lamps(lamps: u32) -> Self {
        let mut shard = Self::new();
        let lamps = (0..lamps).map(|number| device(&format!("a/lamp-{number}"), "luminaire"));
        shard.ask(register(lamps.chain([device("a/flow", "traffic_flow_sensor")])));
        shard.ask(open(1, "gateway", 1));
        shard
    }

    fn commit<T>(&mut self, decide: impl FnOnce(&mut Decider<'_>) -> T) -> T {
        let mut decider = Decider::new(&self.state, &self.catalog, &self.limits, self.now);
        let result = decide(&mut decider);
        let is_empty = decider.is_empty();
        self.facts = decider.finish();
        if !is_empty {
            self.index.0 += 1;
            let payload = self.facts.encode_to_vec().into();
            let entry = ShardState::decode(&payload).unwrap();
            self.state.apply(self.index, &entry);
        }
        result
    }

    fn ask(&mut self, request: Request) -> Reply {
        let [decision] = self.ask_together([request]);
        decision.reply_at(self.index)
    }

    /// In one batch.
    fn ask_together<const N: usize>(&mut self, requests: [Request; N]) -> [Decision; N] {
        let requests = requests.map(|request| message::ShardRequest::new(ShardId(1), request));
        self.commit(|decider| requests.map(|request| decider.decide(&request).unwrap()))
    }

    fn refusal(&mut self, request: Request) -> Failure {
        let Reply::Failure(failure) = self.ask(request) else { panic!("the request was not refused") };
        assert!(self.facts.facts.is_empty(), "a refused request changed something");
        failure
    }

    /// Submits readings of stream 1 with the next sequence.
    fn submit(&mut self, readings: &[Row<'_>]) -> message::ReadingsSubmitted {
        let last = self.state.stream(StreamId(1)).unwrap().totals.sequence;
        let reply = self.ask(submit(1, last, last + 1, readings));
        let Reply::ReadingsSubmitted(submitted) = reply else { panic!("{reply:?}") };
        submitted
    }

    fn pending(&self, name: &str) -> PendingDeliveries {
        let twin = self.state.device_named(name).unwrap();
        PendingDeliveries::of(twin, self.catalog.kind(twin.kind()).map(AsRef::as_ref))
    }

    fn pages(&self) -> Vec<(kvarter_cluster::PageId, bytes::Bytes)> {
        pages(&self.state)
    }
}

fn pages(state: &ShardState) -> Vec<(kvarter_cluster::PageId, bytes::Bytes)> {
    state
        .pages()
        .into_iter()
        .map(|page| {
            let mut bytes = Vec::new();
            page.encode(&mut bytes);
            (page.id, bytes.into())
        })
        .collect()
}

fn open(stream: u128, client: &str, node: u64) -> Request {
    Request::OpenStream(message::OpenStream { client: client.into(), node, ..opening(stream) })
}

fn set_level(name: &str, id: &str, level: f64, timeout_ms: u32) -> Request {
    Request::IssueCommand(dimming(name, id, level, timeout_ms))
}

fn cancel(name: &str, id: &str) -> Request {
    Request::CancelCommand(message::CancelCommand { name: name.into(), id: id.into() })
}
