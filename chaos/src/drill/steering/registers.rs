//! Uses one desired value as a register: one caller writes, while another reads through each node in turn.
use std::time::Duration;

use kvarter_api::v1::{GetTwinResponse, PatchDesiredResponse, Value};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_simulator::setting;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{ATTRIBUTE, SETPOINT_MIN};
use crate::check::{RegisterHistory, RegisterRead, RegisterWrite, WriteOutcome};

const WRITE_PAUSE: Duration = Duration::from_millis(200);
const READ_PAUSE: Duration = Duration::from_millis(100);
/// Degrees between two values.
const STEP: f64 = 0.000_1;
/// Limited by the attribute's maximum, and more than the longest drill writes.
const VALUES_MAX: u64 = 240_000;

pub(super) struct Register {
    pub(super) client: Client,
    pub(super) nodes: Vec<Client>,
    pub(super) device: DeviceName,
    pub(super) begin: Instant,
}

impl Register {
    /// Writes and reads until `stop`.
    pub(super) async fn exercise(self, stop: CancellationToken) -> RegisterHistory {
        let (begun, has_begun) = watch::channel(false);
        let (writes, reads) = tokio::join!(self.write(&stop, begun), self.read(&stop, has_begun));
        RegisterHistory { device: self.device.to_string(), writes, reads }
    }

    async fn write(&self, stop: &CancellationToken, begun: watch::Sender<bool>) -> Vec<RegisterWrite> {
        let mut writes = Vec::new();
        for number in 1..=VALUES_MAX {
            if stop.is_cancelled() {
                break;
            }
            let request = setting(self.device.as_str(), [(ATTRIBUTE, encode(number))]);
            let called_us = self.now_us();
            let outcome = outcome(&self.client.patch_desired(request).await);
            writes.push(RegisterWrite { value: number, called_us, answered_us: self.now_us(), outcome });
            if matches!(outcome, WriteOutcome::Applied(_)) {
                begun.send_replace(true);
            }
            stop.run_until_cancelled(sleep(WRITE_PAUSE)).await;
        }
        writes
    }

    /// Reads after the first write, because a value from an earlier drill could not be checked.
    async fn read(&self, stop: &CancellationToken, mut has_begun: watch::Receiver<bool>) -> Vec<RegisterRead> {
        let mut reads = Vec::new();
        // If the writer ends first, it has stopped too.
        drop(has_begun.wait_for(|has_begun| *has_begun).await);
        for node in self.nodes.iter().cycle() {
            if stop.is_cancelled() {
                break;
            }
            let called_us = self.now_us();
            if let Ok(answer) = node.twin(&self.device, Duration::ZERO).await
                && let Some(position) = answer.position
            {
                let (answered_us, position, value) = (self.now_us(), position.into(), shown(&answer));
                reads.push(RegisterRead { called_us, answered_us, position, value });
            }
            stop.run_until_cancelled(sleep(READ_PAUSE)).await;
        }
        reads
    }

    fn now_us(&self) -> u64 {
        u64::try_from(self.begin.elapsed().as_micros()).unwrap_or(u64::MAX)
    }
}

fn outcome(answer: &Result<PatchDesiredResponse, ApiError>) -> WriteOutcome {
    match answer {
        Ok(PatchDesiredResponse { position: Some(position), .. }) => WriteOutcome::Applied((*position).into()),
        // Each value is new. So a write that changes nothing means that an earlier attempt was applied.
        Ok(PatchDesiredResponse { position: None, .. }) | Err(ApiError::Unknown { .. }) => WriteOutcome::Unknown,
        Err(ApiError::NotApplied { .. } | ApiError::Rejected { .. }) => WriteOutcome::Refused,
    }
}

fn encode(number: u64) -> Value {
    Value::from(SETPOINT_MIN + number as f64 * STEP)
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "set points are 5 to 30")]
fn decode(value: &Value) -> Option<u64> {
    Some(((value.number()? - SETPOINT_MIN) / STEP).round() as u64)
}

fn shown(answer: &GetTwinResponse) -> Option<u64> {
    let desired = &answer.twin.as_ref()?.desired;
    decode(desired.iter().find(|desired| desired.attribute == ATTRIBUTE)?.value.as_ref()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn register_values_survive_encoding_and_decoding() {
        for number in [0, 1, 2, 777, VALUES_MAX - 1, VALUES_MAX] {
            assert_eq!(decode(&encode(number)), Some(number));
        }
    }
}
