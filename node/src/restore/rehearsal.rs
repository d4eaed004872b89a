//! Runs the copy of a town that `kvarter restore --rehearse` has filled, and tells the real town that it has started.

use std::io::Write as _;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::NoteBackupRequest;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::failure::explained;
use kvarter_languages::Source;

use super::RestoredBackup;
use crate::dev::{self, DevArguments};

/// Between two attempts to reach the copy while it starts.
const PAUSE: Duration = Duration::from_secs(1);

/// Runs the development cluster in `data` until it is interrupted. `profile` is that of the real town.
pub(super) async fn run(data: &Path, backup: &RestoredBackup, profile: Option<&Path>) -> anyhow::Result<ExitCode> {
    let languages = Source::default();
    let mut copy = Box::pin(dev::run(DevArguments::idle(data.to_owned()), &languages));
    let recorded = tokio::select! {
        ended = &mut copy => return ended,
        recorded = Box::pin(record(data, backup, profile)) => recorded,
    };
    let note = match recorded {
        Ok(()) => "The rehearsal is recorded in the real town.".to_owned(),
        Err(error) => format!("note: the rehearsal is not recorded for `kvarter doctor`: {error:#}"),
    };
    // The copy must stop in order, also if the output is closed.
    drop(writeln!(std::io::stdout(), "{note}"));
    copy.await
}

/// Waits until the copy runs.
async fn record(data: &Path, backup: &RestoredBackup, profile: Option<&Path>) -> anyhow::Result<()> {
    ensure!(!backup.has_failures, "some files of the backup could not be restored");
    let profile = profile.context("name a profile of the real town with --profile")?;
    let copy = ConnectionArguments::of_profile(data.join("client.toml"));
    while !has_started(&copy).await {
        tokio::time::sleep(PAUSE).await;
    }
    let client = ConnectionArguments::of_profile(profile.to_owned()).connect().await?;
    let status = client.cluster_status().await.map_err(explained)?;
    ensure!(status.town_id() == backup.town, "{} is for another town than the backup", profile.display());
    let rehearsal = NoteBackupRequest { rehearsed: true, ..NoteBackupRequest::default() };
    client.note_backup_outcome(rehearsal).await.map_err(explained)
}

/// Whether all shards of the backup have a leader.
async fn has_started(copy: &ConnectionArguments) -> bool {
    let Ok(client) = copy.connect().await else { return false };
    let Ok(status) = client.cluster_status().await else { return false };
    !status.restores.is_empty() && status.shards.iter().all(|shard| shard.leader.is_some())
}
