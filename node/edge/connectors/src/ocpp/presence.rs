//! Detects disconnected stations and marks their twins as offline. `steering` clears the mark when a station is back.
//!
//! The twins' built-in connectivity cannot show this, because it reflects the connector's stream to the cluster.

use std::time::Duration;

use futures::future::try_join_all;
use jiff::Timestamp;
use kvarter_api::v1::Value;
use kvarter_api::{DeviceName, ReportError};
use kvarter_kit::time::system_time;
use kvarter_records::kinds::ev_charger;
use tokio::time::{Instant, sleep};

use super::{Central, sharing};
use crate::directory::Directory;

pub(super) const OFFLINE: &str = ev_charger::STATION_OFFLINE.key.name;
/// Pause between two checks of all stations.
const SWEEP_PAUSE: Duration = Duration::from_secs(2);
/// How long stations get to reconnect after the connector has started, before they are reported as offline.
const RETURN_TIMEOUT: Duration = Duration::from_mins(1);
/// Number of unanswered pings after which a silent station is dropped if it never answers pings. This spans more than
/// two heartbeats.
const PINGS_UNANSWERED: u32 = 10;

/// Tracks the pings of a connection. They are needed because a station that loses power or network does not close the
/// connection.
#[derive(Default)]
pub(super) struct Pings {
    since_last_frame: u32,
    are_answered: bool,
}

impl Pings {
    pub(super) fn on_frame(&mut self, is_pong: bool) {
        self.since_last_frame = 0;
        self.are_answered |= is_pong;
    }

    /// Counts a ping that is due. Fails if the station is gone.
    pub(super) fn count(&mut self) -> anyhow::Result<()> {
        let allowed = if self.are_answered { 1 } else { PINGS_UNANSWERED };
        anyhow::ensure!(self.since_last_frame < allowed, "it is silent");
        self.since_last_frame += 1;
        Ok(())
    }
}

pub(super) async fn report_offline(central: &Central, directory: &Directory<'_>) -> anyhow::Result<!> {
    let started = Instant::now();
    let started_at = central.intake.now();
    let mut swept_at = started;
    central.stations.add_outlets(directory.members());
    loop {
        sleep(SWEEP_PAUSE).await;
        // A person may have given this connector a station that still connects to another one.
        let since = std::mem::replace(&mut swept_at, Instant::now());
        central.stations.add_outlets(directory.members_since(since));
        let now = system_time(central.intake.now());
        let gone = central.stations.take_gone(started.elapsed() >= RETURN_TIMEOUT);
        let mut twins: Vec<DeviceName> = gone.iter().flat_map(|station| station.twins().into_values()).collect();
        if central.is_shared {
            twins = not_served_elsewhere(twins, central, directory, started_at).await?;
        }
        let mut commits = Vec::new();
        for twin in twins {
            match directory.gateway.report(&twin, now, vec![(OFFLINE.to_owned(), Value::from(true))]).await {
                Ok(commit) => commits.push(commit),
                Err(ReportError::Ended(error)) => return Err(error.into()),
                Err(refused) => central.health.keep_refusal("an offline station", &refused.to_string()),
            }
        }
        for commit in commits {
            commit.await?;
        }
        // Make each station check its twins again. One that has reconnected in the meantime read them before they were
        // marked offline, and would not clear the mark.
        for station in gone {
            station.changed.notify_one();
        }
    }
}

/// Filters out the twins whose station has connected to another server since it was last seen here.
async fn not_served_elsewhere(
    names: Vec<DeviceName>,
    central: &Central,
    directory: &Directory<'_>,
    started_at: Timestamp,
) -> anyhow::Result<Vec<DeviceName>> {
    let twins = try_join_all(names.iter().map(|name| central.records.twin(name))).await?;
    let mut unserved = Vec::new();
    for (name, twin) in names.into_iter().zip(twins) {
        let last_seen_at = directory.contact(&name).and_then(|contact| contact.last_seen_at).unwrap_or(started_at);
        if !twin.is_some_and(|twin| sharing::has_returned_since(&twin, last_seen_at)) {
            unserved.push(name);
        }
    }
    Ok(unserved)
}
