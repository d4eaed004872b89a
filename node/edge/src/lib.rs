//! Clients that run for long beside the nodes: the notifier ([`notify::sort`]) and the archive ([`archive::sort`]).
//!
//! They know the cluster by its public API alone. Their commands are in `node/cli`.

pub mod archive;
pub mod credential;
pub mod history;
mod keeper;
mod lease;
pub mod notify;
pub mod plan;
pub mod record;
pub mod supervisor;
mod town;
pub mod twin;
