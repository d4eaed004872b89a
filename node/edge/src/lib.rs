//! Clients that run for long beside the nodes: the notifier ([`notify::serve`]) and the archive ([`archive::run`]).
//!
//! They know the cluster by its public API alone. Their arguments are in `node/cli`.

pub mod archive;
pub mod credential;
pub mod history;
pub mod notify;
pub mod plan;
pub mod record;
mod town;
