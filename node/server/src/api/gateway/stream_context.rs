//! The state that all shard sessions of a stream share: its identity, its aliases, pending answers and effects.

use std::collections::VecDeque;
use std::time::Duration;

use kvarter_actors::message::{self, shard_request::Request};
use kvarter_api::v1::{DeviceMoved, ReadingsAcknowledged, connect_response::Message};
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceName;

use super::aliases::Aliases;
use super::attach::AttachAnswers;
use super::shard_session::{AttachShare, ShardSessionId};
use super::stream::StreamIdentity;
use crate::api::conversion::command;

/// An action that the stream's state machine asks `connection.rs` to perform.
#[derive(Debug)]
pub(crate) enum Effect {
    Send(Message),
    Call { call: CallId, shard: ShardId, request: Request, pause: Duration },
}

/// Identifies a request in flight. Pass it with the answer to [`super::stream::Stream::answered`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallId {
    ShardSession(ShardSessionId),
    Outbox(ShardSessionId),
}

pub(crate) struct StreamContext {
    pub(crate) identity: StreamIdentity,
    pub(crate) aliases: Aliases,
    pub(crate) attaches: AttachAnswers,
    pub(crate) readings_in_flight: usize,
    /// The effects that have not been run yet, oldest first.
    pub(crate) effects: VecDeque<Effect>,
}

impl StreamContext {
    pub(crate) fn new(identity: StreamIdentity) -> Self {
        Self {
            identity,
            aliases: Aliases::default(),
            attaches: AttachAnswers::default(),
            readings_in_flight: 0,
            effects: VecDeque::new(),
        }
    }

    pub(crate) fn call(&mut self, call: CallId, shard: ShardId, request: Request, pause: Duration) {
        self.effects.push_back(Effect::Call { call, shard, request, pause });
    }

    pub(crate) fn acknowledge(&mut self, acknowledged: Vec<ReadingsAcknowledged>) {
        for acknowledged in acknowledged {
            self.readings_in_flight -= acknowledged.indexes.len();
            self.effects.push_back(Effect::Send(Message::Acknowledged(acknowledged)));
        }
    }

    /// Records a shard's answer to an attach request. `errors` has one entry per device, which is empty if it was
    /// attached.
    pub(crate) fn attached(&mut self, share: &AttachShare, errors: Vec<String>, shard: ShardId) {
        self.attaches.answered(share, errors, shard);
        self.send_attached();
    }

    /// Sends the complete answers to `AttachDevices`, in the order of the requests.
    pub(crate) fn send_attached(&mut self) {
        while let Some(attached) = self.attaches.next_complete() {
            self.effects.push_back(Effect::Send(Message::Attached(attached)));
        }
    }

    /// Tells the client the new name of the device under `alias`.
    pub(crate) fn announce_move(&mut self, alias: u32, name: &str) {
        let device = DeviceName::in_full(name);
        self.effects.push_back(Effect::Send(Message::Moved(DeviceMoved { alias, device })));
    }

    /// Sends a delivery for the device under `alias` to the client.
    pub(crate) fn deliver(&mut self, shard: ShardId, epoch: u64, alias: u32, delivery: message::Delivery) {
        let message = match delivery.delivery {
            Some(message::delivery::Delivery::Command(payload)) => {
                Message::Command(command::delivery(payload, alias, shard, epoch))
            }
            Some(message::delivery::Delivery::Desired(payload)) => {
                Message::Desired(command::desired(payload, alias, shard, epoch))
            }
            Some(message::delivery::Delivery::MovedTo(_)) | None => return,
        };
        self.effects.push_back(Effect::Send(message));
    }
}
