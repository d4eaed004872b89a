//! The program `kvarter`: one node of the cluster, the development cluster, backups, certificates, and the command line.
//!
//! [`run`] reads the arguments. The node is in `node/server`, commands that call a cluster in `node/cli`.

mod arguments;
mod backup;
mod certificates;
mod certs;
pub mod dev;
mod doctor;
mod edge;
mod kubernetes;
mod languages;
#[cfg(test)]
mod locales;
mod packaging;
mod privacy;
mod replay;
mod restore;
mod server;
mod servers;
mod setup;
mod telemetry;

pub use arguments::{COMMAND_GROUPS, command, run};
