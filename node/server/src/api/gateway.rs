//! DeviceGateway: the streams on which gateways speak for their devices.
//!
//! [`stream`] holds the rules of a stream, as a state machine without IO; [`connection`] runs it on sockets and shards.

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
use self::stream::{Stream, StreamIdentity};
use self::ticket::StreamTicket;
use crate::api::caller::Caller;
use crate::api::response_stream::ResponseStream;
use crate::api::{Lifetime, status};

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

/// Serves one connection to its end. The returned status is for the client.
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
    // Higher criticalities are reserved for operators and devices, whatever clients claim.
    let criticality = Criticality::from_message(open.criticality() as u32);
    let hand_back = open.hand_back();
    let is_resumed = !open.stream.is_empty();
    let ticket = if is_resumed {
        match StreamTicket::parse(&open.stream) {
            Some(ticket) => ticket,
            None => return Some(status::invalid("open.stream", "not a stream id that a node issued")),
        }
    } else {
        StreamTicket::draw(city.cluster().ports())
    };
    let connection = city.counted(ConnectionNumber(open.connection));
    let client = caller.identity().subject.clone();
    let claim = match registry.claim(ticket.id, &client, connection).await {
        Ok(claim) => claim,
        Err(ClaimError::Superseded { .. }) => return Some(status::superseded()),
        Err(error @ ClaimError::Forbidden { .. }) => return Some(status::forbidden(error.to_string())),
    };
    tracing::debug!(stream = %ticket.id, client, is_resumed, "stream opened");
    let identity = StreamIdentity { ticket, client, node: city.cluster().node(), connection, hand_back };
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
