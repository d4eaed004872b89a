//! Uses every public item of the Rust client of release 0.3.0 with its released types. The compiler is the test: these
//! modules no longer compile when an item is removed or changed. Nothing here runs.
//!
//! A line is deleted only if the changelog announces that. `released.rs` checks the messages of `v1`.
#![expect(dead_code, clippy::too_many_lines, reason = "it is a list that only has to compile")]
mod client;
mod functions;
mod types;

fn any<T>() -> T {
    unreachable!("nothing here runs")
}

fn is<T>(_: T) {}
