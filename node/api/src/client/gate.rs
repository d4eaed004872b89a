//! Keeps a client from writing while another program may have taken its place.

use tokio::sync::watch;

use super::Client;
use crate::error::ApiError;

impl Client {
    /// From now on, this client and its clones write only while `may_write` is true. Only the first call counts.
    ///
    /// While it is false, writing calls fail as *not applied*, and reads go on. Gateway streams end their connections,
    /// and keep what is not acknowledged: for them it is an outage. What was sent before may still be applied.
    pub fn gate_writes(&self, may_write: watch::Receiver<bool>) {
        self.shared.gate.get_or_init(|| may_write);
    }

    pub(crate) fn check_gate(&self) -> Result<(), ApiError> {
        if self.shared.gate.get().is_none_or(|gate| *gate.borrow()) {
            return Ok(());
        }
        let message = "this client may not write at present".to_owned();
        Err(ApiError::NotApplied { reason: None, message, retry_after: None })
    }

    /// Waits until [`Client::check_gate`] fails, and returns its error.
    pub(crate) async fn gate_closed(&self) -> ApiError {
        if let Some(mut gate) = self.shared.gate.get().cloned() {
            loop {
                if let Err(error) = self.check_gate() {
                    return error;
                }
                if gate.changed().await.is_err() {
                    break;
                }
            }
        }
        std::future::pending().await
    }
}
