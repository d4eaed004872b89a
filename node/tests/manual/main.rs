//! The manual: its generated pages are up to date, its commands work as shown, and its links lead somewhere.
//!
//! [`reference`] generates pages, [`examples`] runs commands, and [`links`] checks links and paths.
#![expect(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]
mod examples;
mod links;
mod page;
mod reference;
mod repository;
mod services;

/// The program under test.
const PROGRAM: &str = env!("CARGO_BIN_EXE_kvarter");
