//! Joins the reads of many callers into few requests, and splits those by what the server accepts.
//!
//! One small request is under way at a time, which spares small controllers and leaves room for writes. A call's nodes
//! stay in one request if they fit, so that its values belong together. A request that the server refuses, or whose answer
//! cannot be decoded, is halved until the node that causes it is found. Slow calls are handed to `suspects`.
use std::ops::Range;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use opcua::types::{AttributeId, DataValue, ReadValueId, StatusCode, VariableId, Variant};
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;

use super::Session;
use super::suspects::Suspicion;
use crate::channel::is_too_large;
use crate::error::RequestError;
use crate::value::is_disturbed;
use crate::{UaError, UaNodeId, UaReading, UaStatus};

/// The most nodes in one Read, even if the server allows more. A write may have to wait for all of them.
pub(super) const NODES_PER_READ_MAX: usize = 50;
/// One oversized value makes each request too large that has it. That must not reduce all later requests to one node.
const LIMIT_BY_SIZE_MIN: usize = 25;
/// How long the first call waits for others that start at the same instant.
const LINGER: Duration = Duration::from_millis(10);
/// The capacity of the queue of suspect calls. When it is full, the other calls wait too.
const SUSPECT_CALLS_MAX: usize = 4096;
/// These refusals do not depend on the nodes in a request.
const GENERAL_REFUSALS: [StatusCode; 7] = [
    StatusCode::BadSecureChannelIdInvalid,
    StatusCode::BadServerHalted,
    StatusCode::BadServerTooBusy,
    StatusCode::BadSessionClosed,
    StatusCode::BadSessionIdInvalid,
    StatusCode::BadSessionNotActivated,
    StatusCode::BadShutdown,
];

pub(crate) struct ReadCall {
    pub(crate) nodes: Vec<UaNodeId>,
    pub(crate) reply: oneshot::Sender<Result<Vec<UaReading>, UaError>>,
}

struct ResolvedCall {
    call: ReadCall,
    /// Whether the server has the namespace of each of the call's nodes.
    is_known: Vec<bool>,
    /// The nodes whose namespace it has.
    items: Vec<ReadValueId>,
}

#[derive(Default)]
pub(super) struct TimedValues {
    pub(super) values: Vec<DataValue>,
    /// The time of the slowest request, including the attempts that the server has refused.
    pub(super) took: Duration,
}

impl Session {
    /// Returns when `calls` is closed. `next` has a call that is already taken from it.
    pub(crate) async fn serve_reads(&self, next: &mut Option<ReadCall>, calls: &mut mpsc::Receiver<ReadCall>) {
        let (suspect_tx, mut suspect_rx) = mpsc::channel(SUSPECT_CALLS_MAX);
        let suspects = stream::poll_fn(|ctx| suspect_rx.poll_recv(ctx));
        tokio::select! {
            () = self.serve_jointly(next, calls, suspect_tx) => {}
            () = suspects.for_each_concurrent(SUSPECT_CALLS_MAX, |(call, suspicion)| self.answer_apart(call, suspicion)) => {}
        }
    }

    async fn serve_jointly(
        &self,
        next: &mut Option<ReadCall>,
        calls: &mut mpsc::Receiver<ReadCall>,
        suspects: mpsc::Sender<(ResolvedCall, Suspicion)>,
    ) {
        loop {
            if next.is_none() {
                let Some(call) = calls.recv().await else { return };
                *next = Some(call);
                sleep(LINGER).await;
            }
            let limit = *self.read_limit.lock();
            let mut batch = Vec::new();
            let mut node_count = 0;
            while let Some(call) = next.take_if(|call| batch.is_empty() || node_count + call.nodes.len() <= limit) {
                let resolved = self.resolve_call(call);
                if self.is_suspect(&resolved.items) {
                    suspects.send((resolved, Suspicion::Known)).await.expect("the receiver outlasts this function");
                } else if !resolved.call.reply.is_closed() {
                    node_count += resolved.items.len();
                    batch.push(resolved);
                }
                *next = calls.try_recv().ok();
            }
            for unanswered in self.answer_jointly(batch).await {
                suspects.send((unanswered, Suspicion::New)).await.expect("the receiver outlasts this function");
            }
        }
    }

    fn resolve_call(&self, call: ReadCall) -> ResolvedCall {
        let namespaces = self.namespaces();
        let resolved: Vec<_> = call.nodes.iter().map(|node| namespaces.resolve(node)).collect();
        let is_known = resolved.iter().map(Option::is_some).collect();
        ResolvedCall { call, is_known, items: resolved.into_iter().flatten().map(ReadValueId::new_value).collect() }
    }

    /// Returns the calls of a request that has timed out.
    async fn answer_jointly(&self, batch: Vec<ResolvedCall>) -> Vec<ResolvedCall> {
        // The calls stay suspects if the request times out, or if the connection ends meanwhile.
        for call in &batch {
            self.limit_call(&call.items, Some(1));
        }
        let items: Vec<_> = batch.iter().flat_map(|call| call.items.clone()).collect();
        let TimedValues { values, took } = match self.read_all(&items).await {
            Ok(answer) => answer,
            Err(UaError::Timeout(_)) => return batch,
            Err(error) => {
                for call in batch {
                    self.limit_call(&call.items, None);
                    self.reply(call, Err(error.clone()));
                }
                return Vec::new();
            }
        };
        // A failed controller shows in the status of its values, but a slow one does not.
        let is_cause_unknown = took > self.channel.timeout && !values.iter().any(is_disturbed);
        let mut values = values.into_iter();
        for call in batch {
            let own: Vec<_> = values.by_ref().take(call.items.len()).collect();
            let is_cause = took > self.slow_after() && own.iter().any(is_disturbed);
            if !is_cause && !is_cause_unknown {
                self.limit_call(&call.items, None);
            }
            self.reply(call, Ok(own));
        }
        Vec::new()
    }

    async fn answer_apart(&self, resolved: ResolvedCall, suspicion: Suspicion) {
        if !resolved.call.reply.is_closed() {
            let values = self.read_apart(&resolved.items, suspicion).await;
            self.reply(resolved, values);
        }
    }

    fn reply(&self, ResolvedCall { call, is_known, .. }: ResolvedCall, values: Result<Vec<DataValue>, UaError>) {
        let readings = self.check_state().and(values).map(|values| {
            let mut values = values.into_iter();
            let reading = |(node, is_known): (&UaNodeId, bool)| match is_known.then(|| values.next()).flatten() {
                Some(value) => UaReading::of(value),
                None => without_namespace(node),
            };
            call.nodes.iter().zip(is_known).map(reading).collect()
        });
        // The caller may have stopped waiting.
        drop(call.reply.send(readings));
    }

    /// An answer for each item, from as many requests as the server needs.
    pub(super) async fn read_all(&self, items: &[ReadValueId]) -> Result<TimedValues, UaError> {
        let mut all = TimedValues::default();
        while all.values.len() < items.len() {
            let rest = &items[all.values.len()..];
            let count = rest.len().min(*self.read_limit.lock());
            let part = self.read_halving(&rest[..count]).await?;
            all.values.extend(part.values);
            all.took = all.took.max(part.took);
        }
        Ok(all)
    }

    async fn read_halving(&self, items: &[ReadValueId]) -> Result<TimedValues, UaError> {
        let mut answer = TimedValues::default();
        // The last of these begins with the first item that has no answer yet.
        let mut open: Vec<Range<usize>> = std::iter::once(0..items.len()).collect();
        while let Some(range) = open.pop() {
            if answer.took > self.channel.timeout {
                return Err(UaError::Timeout(self.channel.timeout));
            }
            let count = range.len();
            if count <= *self.read_limit.lock() {
                let (values, took) = self.in_turn(self.read_request(&items[range.clone()])).await;
                answer.took += took;
                match values {
                    Ok(values) => answer.values.extend(values),
                    Err(RequestError::Status(status)) if !GENERAL_REFUSALS.contains(&status) => match count {
                        1 => answer.values.push(DataValue { status: Some(status), ..DataValue::null() }),
                        _ => self.lower_read_limit(status, count),
                    },
                    Err(error) => return Err(error.into()),
                }
            }
            if answer.values.len() < range.end {
                let middle = range.start + count / 2;
                open.extend([middle..range.end, range.start..middle]);
            }
        }
        Ok(answer)
    }

    /// Remembers it if `status` asks for requests with fewer than `count` nodes.
    fn lower_read_limit(&self, status: StatusCode, count: usize) {
        let lower = match status {
            StatusCode::BadTooManyOperations => count / 2,
            _ if is_too_large(status) => (count / 2).max(LIMIT_BY_SIZE_MIN),
            _ => return,
        };
        let mut limit = self.read_limit.lock();
        *limit = lower.min(*limit);
    }

    /// A server need not name its limit, and 0 means that it has none.
    pub(super) async fn learn_read_limit(&self) -> Result<(), UaError> {
        let node = VariableId::Server_ServerCapabilities_OperationLimits_MaxNodesPerRead;
        match self.read_one(node.into(), AttributeId::Value).await {
            Ok(Variant::UInt32(limit @ 1..)) => *self.read_limit.lock() = NODES_PER_READ_MAX.min(limit as usize),
            Ok(_) | Err(RequestError::Status(_)) => {}
            Err(RequestError::Failed(error)) => return Err(error),
        }
        Ok(())
    }
}

fn without_namespace(node: &UaNodeId) -> UaReading {
    UaReading::without_value(UaStatus::Missing(UaError::UnknownNamespace(node.namespace().to_owned()).to_string()))
}
