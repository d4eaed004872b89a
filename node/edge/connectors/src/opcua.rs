//! The OPC UA connector: polls and controls the devices that are bound to it, all on one server.
//!
//! `crate::named_points` does the work, and `points.rs` gives it the client. `commissioning.rs` has the commands that
//! prepare a connection. The options are in `arguments.rs`, and exist also in a build without the feature `opcua`, where
//! `absent.rs` stands in for the rest.

#[cfg(not(feature = "opcua"))]
mod absent;
mod arguments;
#[cfg(feature = "opcua")]
mod commissioning;
#[cfg(feature = "opcua")]
mod connector;
#[cfg(feature = "opcua")]
mod points;

pub(crate) use self::arguments::{OpcUaArguments, OpcUaCommand};
