//! Events of a gateway stream.

use std::time::Duration;

use super::BatchSequence;
use crate::error::ApiError;
use crate::v1::{CommandDelivery, DesiredState, ReadingOutcome, ReadingRejectionReason};

/// Something that happened on a gateway stream.
#[derive(Clone, Debug)]
pub enum GatewayEvent {
    /// Outcomes of readings.
    Acknowledged(BatchAcknowledgement),
    /// A command to a device; call [`crate::CommandLedger::admit`] before executing it.
    Command(CommandDelivery),
    /// The desired values in force of a device, and its releases.
    Desired(DesiredState),
    /// The stream is moving to another node automatically: the current one is draining, or the other one leads the
    /// shards of most devices.
    Moving,
    /// The connection was lost; the stream resumes automatically.
    Disconnected(ApiError),
    /// The stream has resumed on this node; unacknowledged batches are sent again.
    Resumed { endpoint: String },
    /// An attached device could not be attached again after a lost connection. Its readings are rejected until it is
    /// registered.
    Detached { alias: u32, error: String },
    /// The stream has failed. This is the last event; unacknowledged readings are perhaps stored.
    Failed(ApiError),
}

/// Outcomes of those readings of a batch that belong to one shard, or to none. Each reading of a batch is in exactly
/// one of these.
#[derive(Clone, Debug)]
pub struct BatchAcknowledgement {
    /// As [`super::GatewayStream::send`] returned it.
    pub sequence: BatchSequence,
    /// The shard that decided, or `None` for readings of devices that are not attached.
    pub shard: Option<u32>,
    pub readings: Vec<AcknowledgedReading>,
    /// All readings of the batch have an outcome now.
    pub is_complete: bool,
    /// Time from the call of `send`, including its wait for the window, until this arrived.
    pub elapsed: Duration,
}

/// The outcome of one reading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcknowledgedReading {
    /// Index of the reading within its batch.
    pub index: u32,
    pub outcome: ReadingOutcome,
    /// Why it was rejected; otherwise `Unspecified`. `UnknownDevice`: the device is not registered, or no longer.
    pub rejection: ReadingRejectionReason,
}
