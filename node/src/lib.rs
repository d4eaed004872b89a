//! The program `kvarter`: one node of the cluster, the development cluster, and the command line.
//!
//! [`run`] reads the arguments. The node is in `node/server`, commands that call a cluster in `node/cli`.

mod arguments;
pub mod dev;
mod packaging;
mod restore;
mod server;

pub use arguments::{command, run};
