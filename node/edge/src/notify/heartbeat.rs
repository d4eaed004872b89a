//! Regular requests to a monitor outside of the cluster, which alerts when they stop.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use super::channel::Outcome;
use super::log::Log;
use super::watcher::{Outcomes, View};
use super::webhook::Webhook;

const INTERVAL: Duration = Duration::from_secs(60);

/// Sends heartbeats while the cluster answers and this notifier delivers to at least one receiver. A standby
/// sends none, since it does not know whether the receivers work.
pub(super) async fn run(
    monitor: Option<&Webhook>,
    mut view: watch::Receiver<View>,
    outcomes: &Outcomes<'_>,
    log: Log,
) -> anyhow::Result<!> {
    let Some(monitor) = monitor else { return std::future::pending().await };
    loop {
        view.changed().await?;
        let is_delivering = outcomes.iter().any(|(_, outcome)| matches!(*outcome.borrow(), Outcome::Delivered(_)));
        if view.borrow().outage.is_none() && is_delivering {
            send(monitor, log).await?;
            sleep(INTERVAL).await;
        }
    }
}

/// Returns whether the monitor has accepted the request, and logs the cause if not.
pub(super) async fn send(monitor: &Webhook, log: Log) -> std::io::Result<bool> {
    let Err(error) = monitor.get().await else { return Ok(true) };
    log.error(&format!("heartbeat: not delivered: {error:#}"))?;
    Ok(false)
}
