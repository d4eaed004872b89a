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
/// After a start or an outage, other notifiers get this long to renew their leases. Otherwise the first notifier to
/// return would send the open alarms of the others to all of its own receivers.
const RENEWAL_DELAY: Duration = Duration::from_secs(30);
/// Only the current shift is needed.
const DAYS: u32 = 1;

#[derive(Default)]
pub(super) struct KnownRotas {
    pub(super) listed: ListRotasResponse,
    answered: Option<Instant>,
    /// Since when the cluster has answered without a long gap.
    in_contact_since: Option<Instant>,
    is_failure_logged: bool,
}

impl KnownRotas {
    /// Fails only if the output cannot be written.
    pub(super) async fn refresh(&mut self, client: &Client, log: Log) -> std::io::Result<()> {
        let error = match timeout(READ_TIMEOUT, client.rotas(DAYS)).await {
            Ok(Ok(listed)) => {
                self.accept(listed, Instant::now());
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

    fn accept(&mut self, mut listed: ListRotasResponse, now: Instant) {
        let is_continued = self.answered.is_some_and(|at| now.duration_since(at) < AGE_MAX);
        let since = if is_continued { self.in_contact_since.unwrap_or(now) } else { now };
        if now.duration_since(since) < RENEWAL_DELAY {
            listed.receivers.iter_mut().for_each(|receiver| receiver.served = true);
        }
        *self = Self { listed, answered: Some(now), in_contact_since: Some(since), is_failure_logged: false };
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::AlarmReceiver;

    use super::*;

    #[test]
    fn other_notifiers_get_time_to_renew_their_leases_after_an_outage() {
        let unserved = ListRotasResponse { receivers: vec![AlarmReceiver::default()], ..ListRotasResponse::default() };
        let start = Instant::now();
        let mut known = KnownRotas::default();
        for (after_s, is_served) in
            [(0, true), (20, true), (30, false), (50, false), (300, true), (320, true), (340, false)]
        {
            known.accept(unserved.clone(), start + Duration::from_secs(after_s));
            assert_eq!(known.listed.receivers[0].served, is_served, "after {after_s} s");
        }
    }
}
