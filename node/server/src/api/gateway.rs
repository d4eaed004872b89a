//! DeviceGateway: the streams on which gateways send their devices' readings, and receive commands and desired values.
//!
//! # The problem
//!
//! A gateway has one connection to one node, but its devices can be in many shards, whose leaders are on any node. The
//! connection, that node or a leader can fail at any time, often leaving it unknown whether a request was applied. A
//! request that the node has given up on can still reach its shard minutes later. Despite this, each reading must be
//! counted exactly once, and commands must keep reaching the devices.
//!
//! # The approach
//!
//! A *stream* outlives its connections. Its durable state is replicated in the shards, so losing a node loses no
//! acknowledged reading. The client resumes the stream on any node with its *ticket*, attaches its devices again, and
//! resends the batches that were not fully acknowledged. Attaching gives a device an *alias*, the number that both
//! sides then use instead of its name.
//!
//! The node keeps one *shard session* for each shard of the stream's devices. A session opens the stream in its shard,
//! attaches devices, and submits that shard's part of each batch. It has one such request in flight, and retries it
//! after transient failures. Readings that arrive meanwhile are merged into the next request. Sessions are independent,
//! so a shard without a leader delays no other until the stream's limits are reached.
//!
//! A shard sends commands through the open stream that attached their device most recently. If a device is retired
//! and registered again, it gets a new number in its shard. The shard then refuses the whole request with the old
//! number, and the session attaches the device again by name and repeats the request.
//!
//! # Invariants
//!
//! - The client numbers its batches, and all readings of a batch for one shard travel in one request. The shard stores
//!   the last sequence number that it accepted, and accepts only the request that continues from there. So a retry or a
//!   resend never counts a reading twice. A reading is acknowledged as stored only after its shard has committed it.
//! - The client also numbers its connections, because the clocks of different nodes could not order them. A shard
//!   refuses opens and readings with a lower number than it has stored, and ignores such a close. So a late request
//!   cannot end a resumed stream, move it back to the old node, or use up a sequence number. Older clients send the
//!   number 0, and lack this protection.
//! - On one node, at most one connection serves a stream. A new connection waits until the old one has ended.
//! - Deliveries carry their leader's epoch, and a session drops those older than the latest epoch it has seen. Commands
//!   and desired values that expire while queued are dropped just before they would be written.
//! - The requests that a stream buffers are bounded. The node stops reading when too many are unanswered, or when the
//!   client does not take its responses. HTTP/2 flow control then slows the client down.
//!
//! # Where to start
//!
//! [`stream`] holds the rules of a stream, as a state machine without I/O, and [`connection`] runs it against the
//! socket and the shards. The decision records `connections.md` and `attachments.md` in `actors/docs/decisions`
//! describe the shard's side.

mod aliases;
mod attach;
mod backlog;
mod batch_spans;
mod connection;
#[cfg(fuzzing)]
pub(crate) mod fuzz;
mod in_time;
mod names;
mod outbox;
mod registry;
mod shard_batch;
mod shard_session;
mod stream;
mod stream_context;
mod tick;
mod ticket;

#[cfg(test)]
mod shard;
#[cfg(test)]
mod shard_batch_tests;
#[cfg(test)]
mod stream_tests;
#[cfg(test)]
mod test_harness;

use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::{CallContext, City, ConnectionNumber, Criticality};
use kvarter_api::v1::device_gateway_server::DeviceGateway;
use kvarter_api::v1::{ConnectRequest, ConnectResponse, OpenStream, connect_request};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tonic::{Request, Response, Status, Streaming};

use self::connection::Connection;
pub(crate) use self::in_time::in_time;
use self::registry::ClaimError;
pub(crate) use self::registry::StreamRegistry;
use self::stream::{GatewayName, Stream, StreamIdentity};
use self::ticket::StreamTicket;
use crate::api::caller::Caller;
use crate::api::response_stream::ResponseStream;
use crate::api::{Lifetime, name, status};

/// A connected client must open its stream within this time.
const OPEN_WAIT: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct Gateways {
    registry: StreamRegistry,
}

#[tonic::async_trait]
impl DeviceGateway for Gateways {
    type ConnectStream = ResponseStream<ConnectResponse>;

    async fn connect(
        &self,
        request: Request<Streaming<ConnectRequest>>,
    ) -> Result<Response<Self::ConnectStream>, Status> {
        let (caller, requests) = Caller::of(request)?;
        caller.connect(self.registry.clone(), requests).map(Response::new)
    }
}

/// Serves one connection of a gateway until it ends. Returns the error status for the client, if any.
pub(crate) async fn serve(
    city: City,
    registry: &StreamRegistry,
    lifetime: &Lifetime,
    caller: &Caller,
    mut requests: Streaming<ConnectRequest>,
    responses: mpsc::Sender<ConnectResponse>,
) -> Option<Status> {
    let open = tokio::select! {
        () = lifetime.stop.cancelled() => return Some(status::stopping()),
        status = caller.rights_ended() => return Some(status),
        open = timeout(OPEN_WAIT, first_request(&mut requests)) => match open {
            Ok(Ok(open)) => open?,
            Ok(Err(refused)) => return Some(refused),
            Err(_) => return Some(status::invalid("open", "no request arrived within 10 s")),
        },
    };
    // The criticality decides which requests an overloaded shard refuses first. The shard caps what a client claims for
    // its readings at `High`, since the level above is reserved for operators' commands and the devices' answers.
    let criticality = Criticality::from_message(open.criticality() as u32);
    let hand_back = open.hand_back();
    let gateway = match open.connector.as_str() {
        "" => GatewayName::Unknown,
        connector => match name::parse_device(connector, "open.connector") {
            Ok(connector) => GatewayName::Connector(connector.short()),
            Err(status) => return Some(status),
        },
    };
    let is_resumed = !open.stream.is_empty();
    let ticket = if is_resumed {
        match StreamTicket::parse(&open.stream) {
            Some(ticket) => ticket,
            None => return Some(status::invalid("open.stream", "not a stream id that a node issued")),
        }
    } else {
        StreamTicket::draw(city.cluster().ports())
    };
    let connection = ConnectionNumber(open.connection);
    let client = caller.identity().subject.clone();
    let claim = match registry.claim(ticket.id, &client, connection).await {
        Ok(claim) => claim,
        Err(ClaimError::Superseded { .. }) => return Some(status::superseded()),
        Err(error @ ClaimError::Forbidden { .. }) => return Some(status::forbidden(error.to_string())),
    };
    tracing::debug!(stream = %ticket.id, client, is_resumed, "stream opened");
    let identity = StreamIdentity { ticket, client, node: city.cluster().node(), connection, hand_back, gateway };
    let context = CallContext { criticality, rights: caller.rights().if_restricted(), ..CallContext::default() };
    let mut stream = Stream::new(identity, is_resumed);
    if !city.tick_period().is_zero() && criticality.is_none_or(|criticality| criticality <= Criticality::Normal) {
        stream.use_ticks();
    }
    let connection = Connection::new(city, ticket, stream, context, Arc::clone(caller.audit()), requests, responses);
    let status = connection.run(&claim, lifetime, caller).await;
    tracing::debug!(stream = %ticket.id, status = status.as_ref().map(Status::message), "stream ended");
    status
}

/// The `OpenStream` that begins a stream; `None` if the client disconnected without one.
async fn first_request(requests: &mut Streaming<ConnectRequest>) -> Result<Option<OpenStream>, Status> {
    match requests.message().await? {
        None => Ok(None),
        Some(ConnectRequest { message: Some(connect_request::Message::Open(open)) }) => Ok(Some(open)),
        Some(_) => Err(status::invalid("open", "the first request must open the stream")),
    }
}
