//! Reads the on-call rotas and all receivers for each poll. Without them, only the selections in the configuration apply.

use std::time::Duration;

use kvarter_api::Client;
use kvarter_api::v1::ListRotasResponse;
use tokio::time::{Instant, timeout};

use super::log::Log;

/// Alarms and leases wait for the answer.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// The last answer serves for this long, so that an election does not wake those who are off duty.
const AGE_MAX: Duration = Duration::from_secs(30);
/// Only the current shift is needed.
const DAYS: u32 = 1;

#[derive(Default)]
pub(super) struct KnownRotas {
    pub(super) listed: ListRotasResponse,
    answered: Option<Instant>,
    is_failure_logged: bool,
}

impl KnownRotas {
    /// Fails only if the output cannot be written.
    pub(super) async fn refresh(&mut self, client: &Client, log: Log) -> std::io::Result<()> {
        let error = match timeout(READ_TIMEOUT, client.rotas(DAYS)).await {
            Ok(Ok(listed)) => {
                *self = Self { listed, answered: Some(Instant::now()), is_failure_logged: false };
                return Ok(());
            }
            Ok(Err(error)) => error.to_string(),
            Err(elapsed) => elapsed.to_string(),
        };
        if self.is_failure_logged || self.answered.is_some_and(|at| at.elapsed() < AGE_MAX) {
            return Ok(());
        }
        *self = Self { is_failure_logged: true, ..Self::default() };
        log.error(&format!("cannot read the on-call rotas, so their shifts and selections do not apply: {error}"))
    }
}
