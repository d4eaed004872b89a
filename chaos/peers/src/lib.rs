//! Simulated plants built on third-party implementations of a protocol, for tests and drills of the connectors.
//!
//! Each plant is a script beside this crate's `src`, which [`PeerProcess`] starts and controls. `.ci/peers` installs the
//! libraries that the scripts need. This crate depends on no product crate, so any crate's tests can use it.

pub mod bacnet;
mod opcua;
mod process;

pub use opcua::{LinkFault, StationCounts, StationFault, StationOptions, StationPump, UaStation};
pub use process::{PeerError, PeerProcess, is_installed};
