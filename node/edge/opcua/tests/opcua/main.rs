//! The client against other people's servers. `kvarter_peers::UaStation` says how to choose the server.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod controllers;
mod faults;
mod relay;
mod security;
mod test_harness;
mod values;
