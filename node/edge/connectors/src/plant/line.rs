//! A line carries the requests of the devices that must take turns, such as the units behind one Modbus gateway.

use serde_json::Value as Json;

use super::image::Image;
use super::protocol::Protocol;
use super::roster::Assignment;

/// All calls must be cancel safe, because a release or a watchdog may interrupt them, and must end within their timeout.
pub(crate) trait Line<P: Protocol> {
    async fn read(
        &mut self,
        device: &Assignment<P>,
        block: <P::Image as Image>::Block,
    ) -> Result<<P::Image as Image>::Reply, RequestError>;

    /// After any error but [`Failure::Refused`], the write may or may not have been applied.
    async fn write(&mut self, device: &Assignment<P>, write: &<P::Image as Image>::Write) -> Result<(), RequestError>;

    /// Sends the `write` of an [`super::record::Undo`], unless the equipment has another `identity` than the given one.
    async fn undo(&mut self, device: &Assignment<P>, identity: &str, write: &Json) -> Result<(), RequestError>;

    /// Closes the connection while no device is polled, since a plant may allow only one.
    fn disconnect(&mut self) {}
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub(crate) struct RequestError {
    pub(crate) failure: Failure,
    /// The cause and the next step, for the device's twin.
    pub(crate) message: String,
    /// The code of a Modbus exception, for traces.
    pub(crate) exception: Option<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The settings forbid the connection, for example because the server's certificate is not trusted.
    NotAllowed,
    /// The address of this one device cannot be used.
    Misaddressed,
    /// No device on the line can be reached.
    NoConnection,
    Disconnected,
    Timeout,
    /// The connector has stopped waiting, because a release or a watchdog needed the line.
    Interrupted,
    /// A gateway or a router has answered that it cannot reach the device.
    NoUnit,
    /// The device has answered, and has certainly not carried out the request.
    Refused,
    WrongReply,
}

impl RequestError {
    pub(crate) fn new(failure: Failure, message: impl Into<String>) -> Self {
        Self { failure, message: message.into(), exception: None }
    }

    pub(crate) fn interrupted() -> Self {
        Self::new(Failure::Interrupted, "no reply before a release or a watchdog needed the line")
    }

    /// The error for a stored write that this release cannot read.
    pub(crate) fn unreadable(error: impl std::fmt::Display) -> Self {
        Self::new(Failure::Refused, format!("the stored write cannot be read: {error}"))
    }

    pub(crate) fn is_refusal(&self) -> bool {
        self.failure == Failure::Refused
    }
}

impl Failure {
    /// Returns the error code that is recorded in trace spans.
    pub(super) fn code(self) -> &'static str {
        match self {
            Self::NotAllowed | Self::Misaddressed => "not_allowed",
            Self::NoConnection => "no_connection",
            Self::Disconnected => "disconnected",
            Self::Timeout => "timeout",
            Self::Interrupted => "interrupted",
            Self::NoUnit => "no_unit",
            Self::Refused => "refused",
            Self::WrongReply => "wrong_reply",
        }
    }
}
