//! Reads the server's status at intervals, which keeps the session open and shows whether the server is alive.
//!
//! Some servers handle the requests of a session one after the other, so that a slow request delays all later ones. A
//! request has therefore only timed out once the server has answered a keep-alive that was sent after it.
use std::sync::Arc;
use std::time::Duration;

use opcua::types::{ReadValueId, ServerState, StatusCode, VariableId, Variant};
use tokio::time::{Instant, sleep};

use super::Session;
use crate::UaError;
use crate::error::RequestError;
use crate::node_id::Namespaces;
use crate::value::status_name;

const INTERVAL_MIN: Duration = Duration::from_millis(100);
const INTERVAL_MAX: Duration = Duration::from_secs(5);
/// Answers to a keep-alive after which the session still works.
const BUSY: [StatusCode; 4] = [
    StatusCode::BadTooManyOperations,
    StatusCode::BadServerTooBusy,
    StatusCode::BadResourceUnavailable,
    StatusCode::BadTimeout,
];
/// The namespaces are read each time, since a server that is starting may add some after it accepts sessions.
const STATUS: [VariableId; 3] = [
    VariableId::Server_NamespaceArray,
    VariableId::Server_ServerStatus_State,
    VariableId::Server_ServerStatus_StartTime,
];

/// What a server states about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UaServer {
    pub application_uri: String,
    /// When the server last started, by its own clock.
    pub started: Option<String>,
}

impl Session {
    /// Keeps the session and its channel open. It returns when the session is dead.
    pub(crate) async fn watch(&self) -> UaError {
        tokio::select! {
            () = self.gone_silent.notified() => UaError::Timeout(self.silence_max()),
            cause = self.keep_alive() => cause,
        }
    }

    async fn keep_alive(&self) -> UaError {
        // The keys are renewed by a request in the last quarter of their lifetime.
        let interval = (self.channel.lifetime / 10).min(self.idle_max / 3).min(self.channel.timeout / 3);
        loop {
            sleep(interval.clamp(INTERVAL_MIN, INTERVAL_MAX)).await;
            let sent_at = Instant::now();
            match self.learn_status().await {
                Ok(()) => {}
                Err(RequestError::Status(status)) if BUSY.contains(&status) => {}
                Err(RequestError::Status(status)) => return UaError::Disconnected(status_name(status)),
                Err(RequestError::Failed(cause)) => return cause,
            }
            self.keep_alive_sent_at.send_replace(sent_at);
        }
    }

    /// Returns once the server has answered a keep-alive that was sent after `sent_at`.
    pub(super) async fn overtaken(&self, sent_at: Instant) {
        let mut answered = self.keep_alive_sent_at.subscribe();
        answered.wait_for(|later| *later > sent_at).await.expect("the session has the sender");
    }

    /// Fails unless the server is running. In other states its inputs may be simulated or stale (OPC 10000-5, 12.6).
    pub(super) fn check_state(&self) -> Result<(), UaError> {
        match ServerState::try_from(*self.state.lock()).unwrap_or(ServerState::Unknown) {
            ServerState::Running => Ok(()),
            state => Err(UaError::NotRunning(format!("{state:?}"))),
        }
    }

    pub(super) async fn learn_status(&self) -> Result<(), RequestError> {
        let limit = *self.read_limit.lock();
        let mut values = Vec::new();
        for items in STATUS.map(|node| ReadValueId::new_value(node.into())).chunks(limit) {
            values.extend(self.read_request(items).await?);
        }
        let [namespaces, state, started] = values.try_into().expect("each item has an answer");
        let uris = match (namespaces.status, namespaces.value) {
            (Some(status), _) if status.is_bad() => return Err(RequestError::Status(status)),
            (_, Some(Variant::Array(uris))) => uris.values,
            _ => return Err(UaError::malformed("it lists no namespaces").into()),
        };
        let uri = |value: &Variant| if let Variant::String(uri) = value { uri.to_string() } else { String::new() };
        let listed = Namespaces(uris.iter().map(uri).collect());
        let mut known = self.namespaces.lock();
        if **known != listed {
            *known = Arc::new(listed);
            self.data_types.lock().clear();
        }
        if let Some(Variant::Int32(state)) = state.value {
            *self.state.lock() = state;
        }
        let started = match started.value {
            Some(Variant::DateTime(time)) if !time.is_null() => Some(time.to_rfc3339()),
            _ => None,
        };
        *self.memory.server.lock() = Some(UaServer { application_uri: self.application_uri.clone(), started });
        Ok(())
    }
}
