//! The ways in which a controller or a router declines a request, or fails to give one property.

use std::fmt;

use crate::tag::DecodeError;

/// Why a request was refused. The numeric codes are those of the BACnet standard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The controller has understood the request, and cannot do it.
    Error { class: u32, code: u32 },
    /// The controller has not understood the request.
    Reject(u8),
    /// The controller has given up, usually since the answer does not fit into one message.
    Abort(u8),
    /// The router has not passed the request on.
    Router { reason: u8, network: u16 },
    /// The controller answers other requests in time, but not the one for this property.
    Unanswered,
    /// The controller's answers can be decoded, except the one for this property.
    Damaged(DecodeError),
}

const CLASS_OBJECT: u32 = 1;
const CLASS_PROPERTY: u32 = 2;
const DEVICE_BUSY: u32 = 3;
const READ_DENIED: u32 = 27;
const UNKNOWN_OBJECT: u32 = 31;
const UNKNOWN_PROPERTY: u32 = 32;
const UNSUPPORTED_TYPE: u32 = 36;
const UNRECOGNIZED_SERVICE: u8 = 9;
/// Some devices answer with this error code instead of rejecting.
const REJECT_UNRECOGNIZED_SERVICE: u32 = 67;
const MESSAGE_TOO_LONG: u8 = 4;

impl Refusal {
    /// The abort `segmentation-not-supported`, which also stands for an answer that came in segments or was too long.
    pub(crate) const TOO_LONG: Self = Self::Abort(4);
    pub const NO_SUCH_OBJECT: Self = Self::Error { class: CLASS_OBJECT, code: UNKNOWN_OBJECT };

    pub fn is_unknown_property(self) -> bool {
        matches!(self, Self::Error { code: UNKNOWN_PROPERTY, .. })
    }

    /// Whether the refusal says that an object or a property does not exist, or may not be read.
    pub fn is_lasting(self) -> bool {
        matches!(self, Self::Error { code: READ_DENIED | UNKNOWN_OBJECT | UNKNOWN_PROPERTY | UNSUPPORTED_TYPE, .. })
    }

    /// Whether the refusal concerns an object or a property, so that others can still be read.
    pub(crate) fn is_about_a_point(self) -> bool {
        matches!(self, Self::Error { class: CLASS_OBJECT | CLASS_PROPERTY, .. })
    }

    pub(crate) fn is_unknown_service(self) -> bool {
        matches!(self, Self::Reject(UNRECOGNIZED_SERVICE) | Self::Error { code: REJECT_UNRECOGNIZED_SERVICE, .. })
    }

    /// Whether a request for fewer properties might be answered.
    pub(crate) fn may_be_about_size(self) -> bool {
        !self.is_about_a_point()
            && !self.is_about_all_requests()
            && !matches!(self, Self::Unanswered | Self::Damaged(_))
    }

    /// Whether any other request would fail in the same way now.
    pub(crate) fn is_about_all_requests(self) -> bool {
        match self {
            Self::Router { reason, .. } => reason != MESSAGE_TOO_LONG,
            Self::Error { code, .. } => code == DEVICE_BUSY,
            Self::Reject(_) | Self::Abort(_) | Self::Unanswered | Self::Damaged(_) => false,
        }
    }
}

fn error_text(code: u32) -> Option<&'static str> {
    Some(match code {
        2 => "it is being configured (configuration-in-progress)",
        DEVICE_BUSY => "it is busy (device-busy)",
        9 => "the value has the wrong type (invalid-data-type)",
        25 => "it has an internal fault (operational-problem)",
        READ_DENIED => "it does not allow reading this (read-access-denied)",
        29 => "it denies the service (service-request-denied)",
        UNKNOWN_OBJECT => "it has no such object (unknown-object)",
        UNKNOWN_PROPERTY => "the object has no such property (unknown-property)",
        UNSUPPORTED_TYPE => "it has no objects of this type (unsupported-object-type)",
        37 => "the value is out of range (value-out-of-range)",
        40 => "it does not allow writing this (write-access-denied)",
        42 => "the array has no such element (invalid-array-index)",
        50 => "the property is not an array (property-is-not-an-array)",
        _ => return None,
    })
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Error { class, code } => match error_text(code) {
                Some(text) => write!(f, "the controller refuses: {text}"),
                None => write!(f, "the controller refuses with error class {class}, code {code}"),
            },
            Self::Reject(UNRECOGNIZED_SERVICE) => f.write_str("the controller does not support the service"),
            Self::Reject(reason) => write!(f, "the controller rejects the request with reason {reason}"),
            Self::TOO_LONG => f.write_str("the controller's answer is too long for one message"),
            Self::Abort(reason) => write!(f, "the controller aborts the request with reason {reason}"),
            Self::Router { reason: 1, network } => {
                write!(f, "the router does not know the network {network}: check the network number")
            }
            Self::Router { reason: 2, network } => write!(f, "the router to the network {network} is busy"),
            Self::Router { reason: MESSAGE_TOO_LONG, network } => {
                write!(f, "the request is too long for the network {network}")
            }
            Self::Router { reason, network } => {
                write!(f, "the router rejects messages to the network {network} with reason {reason}")
            }
            Self::Unanswered => f.write_str("the controller does not answer in time for this object"),
            Self::Damaged(error) => write!(f, "the controller's answer for this object is damaged: {error}"),
        }
    }
}
