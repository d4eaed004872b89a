//! One node of the cluster: its settings, the server of the public API, telemetry, and restoring a new cluster from a
//! backup.
//!
//! Start at [`Node::run`]. Deliberately not here: the rules of the city (`kvarter-actors`), consensus and disks
//! (`kvarter-cluster`), and the library for clients (`kvarter-api`).

mod access;
mod admin;
mod api;
mod audit;
pub mod backup;
mod complaints;
pub mod config;
mod formulas;
mod history;
mod liveness;
mod map;
mod memory;
mod metrics;
mod migration;
mod node;
mod page;
mod peer_router;
mod telemetry;
pub mod test_harness;
mod tls;
mod town_records;
#[cfg(test)]
mod whole_path;
mod wording;

pub use api::conversion::step::{inputs_to_public, step_from_public};
pub use api::conversion::twin::registration_from_public;
#[cfg(fuzzing)]
pub use api::fuzz_gateway;
pub use config::Config;
pub use liveness::Liveness;
pub use node::{Node, NodeError, StopSignals};
