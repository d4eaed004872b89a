//! One session on one channel, from its activation to the end of the connection. Only its [`SessionMemory`] outlasts it.
//!
//! `login` opens it, and `keep_alive` watches it. `reads`, `writes`, `browsing` and `description` are its services.
mod browsing;
mod description;
mod keep_alive;
mod login;
mod reads;
mod suspects;
mod writes;

use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use opcua::core::{RequestMessage, ResponseMessage};
use opcua::types::{
    AttributeId, CloseSessionRequest, DataValue, NodeId, ReadRequest, ReadValueId, RequestHeader, TimestampsToReturn,
    Variant, VariantScalarTypeId,
};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{Instant, sleep_until};

pub use self::browsing::{BrowsedNode, BrowsedTree, BrowsedVariable};
pub use self::description::{UaDescription, UaUnit, Unwritable};
pub use self::keep_alive::UaServer;
use self::login::ServerSession;
pub(crate) use self::reads::ReadCall;
use self::suspects::CallKey;
use crate::channel::{Channel, Wire, other_answer};
use crate::error::RequestError;
use crate::node_id::Namespaces;
use crate::{UaError, UaNodeId};

/// How much longer than the timeout a server may stay silent. One that is busy with a slow request looks like a broken
/// connection, so this time also delays the repair of a connection.
const BUSY_MAX: Duration = Duration::from_secs(7);

/// What a client keeps from one connection to the next.
#[derive(Default)]
pub(crate) struct SessionMemory {
    /// The last session, which the server may still have.
    session: Mutex<Option<ServerSession>>,
    /// The most nodes in one request, for each call that is a suspect.
    suspects: Mutex<HashMap<CallKey, usize>>,
    /// Until when a suspect is not read, because one of its nodes has blocked the server.
    suspended: Mutex<HashMap<CallKey, Instant>>,
    /// The server of the open session. `None` while there is no session.
    pub(crate) server: Mutex<Option<UaServer>>,
}

pub(crate) struct Session {
    channel: Channel,
    token: NodeId,
    /// After this time without a request, the server ends the session.
    idle_max: Duration,
    /// The session's security, such as `sign-and-encrypt with Basic256Sha256`.
    pub(crate) security: String,
    pub(crate) application_uri: String,
    memory: Arc<SessionMemory>,
    /// The number of the server's `ServerState`.
    state: Mutex<i32>,
    namespaces: Mutex<Arc<Namespaces>>,
    /// The most nodes in one Read.
    read_limit: Mutex<usize>,
    /// Lets one read at a time go to the server.
    read_turn: Semaphore,
    new_suspects: Semaphore,
    known_suspects: Semaphore,
    data_types: Mutex<HashMap<NodeId, VariantScalarTypeId>>,
    /// When the last keep-alive was sent that the server has answered.
    keep_alive_sent_at: watch::Sender<Instant>,
    /// The server has answered neither a request nor a later keep-alive.
    gone_silent: Notify,
}

impl Session {
    /// Frees the session at once. Controllers have only a few.
    pub(crate) async fn close(&self, wire: &mut Wire) {
        *self.memory.session.lock() = None;
        let request = CloseSessionRequest { request_header: self.header(), delete_subscriptions: true };
        // If this fails, the server ends the session after `idle_max`.
        if wire.during(async { Ok(self.channel.send(request.into()).await?) }).await.is_ok() {
            self.channel.close(wire).await;
        }
    }

    fn silence_max(&self) -> Duration {
        self.channel.timeout + BUSY_MAX
    }

    fn namespaces(&self) -> Arc<Namespaces> {
        Arc::clone(&self.namespaces.lock())
    }

    fn resolve(&self, node: &UaNodeId) -> Result<NodeId, UaError> {
        self.namespaces().resolve(node).ok_or_else(|| UaError::UnknownNamespace(node.namespace().to_owned()))
    }

    fn header(&self) -> RequestHeader {
        self.channel.header(&self.token)
    }

    async fn send(&self, request: RequestMessage) -> Result<ResponseMessage, RequestError> {
        let sent_at = Instant::now();
        let overdue = async {
            self.overtaken(sent_at).await;
            sleep_until(sent_at + self.channel.timeout).await;
        };
        let response = tokio::select! {
            biased;
            response = self.channel.send_within(request, self.silence_max()) => response,
            () = overdue => return Err(UaError::Timeout(self.channel.timeout).into()),
        };
        if matches!(response, Err(RequestError::Failed(UaError::Timeout(_)))) {
            self.gone_silent.notify_one();
        }
        response
    }

    /// Runs a request that reads once the server has answered or overtaken the previous one, so that a write waits behind
    /// at most one. Also returns how long the request took.
    async fn in_turn<T>(&self, request: impl Future<Output = T>) -> (T, Duration) {
        let turn = self.read_turn.acquire().await.expect("the semaphore is never closed");
        let sent_at = Instant::now();
        let mut request = pin!(request);
        let answer = tokio::select! {
            biased;
            answer = &mut request => answer,
            () = self.overtaken(sent_at) => {
                drop(turn);
                request.await
            }
        };
        (answer, sent_at.elapsed())
    }

    /// One Read request, which gives an answer for each item.
    async fn read_request(&self, items: &[ReadValueId]) -> Result<Vec<DataValue>, RequestError> {
        let request = ReadRequest {
            request_header: self.header(),
            max_age: 0.0,
            timestamps_to_return: TimestampsToReturn::Neither,
            nodes_to_read: Some(items.to_vec()),
        };
        let ResponseMessage::Read(response) = self.send(request.into()).await? else {
            return Err(other_answer().into());
        };
        let answers = response.results.filter(|answers| answers.len() == items.len());
        Ok(answers.ok_or_else(|| UaError::malformed("it has more or fewer values than were asked for"))?)
    }

    async fn read_one(&self, node: NodeId, attribute: AttributeId) -> Result<Variant, RequestError> {
        let answer = self.read_request(&[ReadValueId::new(node, attribute)]).await?.swap_remove(0);
        match answer.status {
            Some(status) if status.is_bad() => Err(RequestError::Status(status)),
            _ => Ok(answer.value.unwrap_or_default()),
        }
    }
}
