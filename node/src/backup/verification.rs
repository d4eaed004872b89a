//! Runs the verification of the newest backup beside the regular backups, and shows its state in the part's twin. The
//! cluster raises the alarms from that twin, so a verification that hangs or has stopped is noticed too.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{ClusterStatus, ErrorReason, PatchDesiredRequest};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::time::{MINUTE, SECOND_US};
use kvarter_kit::calendar::Calendar;
use kvarter_kit::part::{place, unless_stuck};
use kvarter_kit::{log, printable};
use kvarter_records::kinds::{self, part};
use kvarter_records::{Change, Record, parts, patch, set};
use kvarter_server::backup::{Vault, VerificationPace, VerificationRecord, Verifier};
use tokio::time::sleep;

use super::Place;
use super::part::{STEP_TIMEOUT, TABLE, interval, is_missing_or_empty};

/// The capacity of the twin's attribute `verificationFailure`.
const FAILURE_BYTES: usize = 600;
/// The supervisors write the twin every few seconds, so a write can conflict with theirs.
const WRITE_ATTEMPTS: usize = 3;

// Further keys of the table `[backup]`.
#[derive(Debug, clap::Args)]
pub(super) struct VerificationOptions {
    /// Time from the end of one verification of the newest backup to the beginning of the next
    #[arg(long, value_name = "TIME", default_value = "1d", value_parser = interval)]
    verify_every: Duration,
    /// Average rate at which a verification reads the backup
    #[arg(long, value_name = "BYTES", default_value_t = 5_000_000, value_parser = clap::value_parser!(u64).range(1_000..))]
    verify_bytes_per_second: u64,
    /// Raise an alarm if a verification has not ended this long after it was due to begin
    #[arg(long, value_name = "TIME", default_value = "3d", value_parser = interval)]
    verify_within: Duration,
}

/// What the part's twin shows about the backups. Times are seconds since 1970, and 0 means none.
#[derive(Clone, Debug, Default, PartialEq)]
struct BackupHealth {
    verified_s: i64,
    deadline_s: i64,
    damaged_objects: i64,
    /// Why the last step of the verification could not use the store. Empty if it could.
    failure: String,
    undeleted_since_s: i64,
}

impl VerificationOptions {
    /// Verifies the backups in `place` for as long as the part runs. `backup_interval` is the time between backups.
    pub(super) async fn run(&self, client: &Client, place: &Place, backup_interval: Duration) -> ! {
        // The next backup repairs damage, so the verifier looks again at least that often.
        let idle_pause = backup_interval.min(self.verify_every).min(MINUTE);
        let mut verifier: Option<Verifier> = None;
        let mut has_failed = false;
        loop {
            let round = Box::pin(self.run_once(client, place, &mut verifier)).await;
            if let Err(error) = &round
                && !has_failed
            {
                log(format_args!("warning: the part's twin does not show the verification of backups: {error:#}"));
            }
            has_failed = round.is_err();
            if has_failed || !verifier.as_ref().is_some_and(Verifier::is_reading) {
                sleep(idle_pause).await;
            }
        }
    }

    /// Takes one step, and shows the result. Fails only if a call to the cluster fails.
    async fn run_once(&self, client: &Client, place: &Place, verifier: &mut Option<Verifier>) -> anyhow::Result<()> {
        let status = client.cluster_status().await?;
        if status.latest_backup.is_none() {
            *verifier = None;
            return Ok(());
        }
        let before = verifier.as_ref().and_then(Verifier::record).cloned();
        let stepped = Box::pin(self.step(&status, place, verifier)).await;
        let record = verifier.as_ref().and_then(Verifier::record);
        if let Some(record) = record {
            log_changes(before.as_ref().unwrap_or(&VerificationRecord::default()), record);
        }
        let failure = stepped.err().map(|error| printable(&format!("{error:#}"), FAILURE_BYTES)).unwrap_or_default();
        Box::pin(update_twin(client, |shown| self.health(shown, record, &failure, &status))).await
    }

    async fn step(&self, status: &ClusterStatus, place: &Place, verifier: &mut Option<Verifier>) -> anyhow::Result<()> {
        let verifier = match verifier {
            Some(verifier) => verifier,
            None => {
                // Opening the vault would create the directory.
                let store = &place.place;
                let is_unmounted = place::directory(store).is_some_and(is_missing_or_empty);
                ensure!(!is_unmounted, "{store} is missing or empty on this server: mount it");
                let pace =
                    VerificationPace { every: self.verify_every, bytes_per_second: self.verify_bytes_per_second };
                verifier.insert(Verifier::new(Vault::open(store, place.key_file.as_deref())?, pace))
            }
        };
        let now_us = Calendar::of(status).now.as_microsecond();
        unless_stuck(STEP_TIMEOUT, verifier.step(status.town_id(), now_us)).await?
    }

    /// Returns what the twin should show instead of `shown`. Without a `record`, as when the store has not answered since
    /// the part started, the twin keeps what it has: a restart must neither end an alarm nor put off the deadline.
    fn health(
        &self,
        shown: &BackupHealth,
        record: Option<&VerificationRecord>,
        failure: &str,
        status: &ClusterStatus,
    ) -> BackupHealth {
        let within_s = i64::try_from(self.verify_within.as_secs()).unwrap_or(i64::MAX);
        let undeleted_since_s = status.backups_undeleted_since.map_or(0, |since| since.seconds);
        let mut health = BackupHealth { failure: failure.to_owned(), undeleted_since_s, ..shown.clone() };
        if let Some(record) = record {
            health.verified_s = record.verified_us.unwrap_or(0) / SECOND_US;
            health.deadline_s = (record.due_us(self.verify_every) / SECOND_US).saturating_add(within_s);
            health.damaged_objects = record.damaged.len() as i64;
        } else if health.deadline_s == 0 {
            health.deadline_s = Calendar::of(status).now.as_second().saturating_add(within_s);
        }
        health
    }
}

impl BackupHealth {
    fn of(twin: &Record<'_, kinds::Part>) -> Self {
        Self {
            verified_s: twin.whole(part::VERIFIED_AT).unwrap_or(0),
            deadline_s: twin.whole(part::VERIFICATION_DEADLINE).unwrap_or(0),
            damaged_objects: twin.whole(part::DAMAGED_OBJECTS).unwrap_or(0),
            failure: twin.text(part::VERIFICATION_FAILURE).to_owned(),
            undeleted_since_s: twin.whole(part::UNDELETED_SINCE).unwrap_or(0),
        }
    }

    fn changes(&self) -> [Change; 5] {
        [
            set(part::VERIFIED_AT, self.verified_s),
            set(part::VERIFICATION_DEADLINE, self.deadline_s),
            set(part::DAMAGED_OBJECTS, self.damaged_objects),
            set(part::VERIFICATION_FAILURE, &self.failure),
            set(part::UNDELETED_SINCE, self.undeleted_since_s),
        ]
    }
}

/// Reads the part's twin, and writes what `next` makes of it, unless that is the same.
async fn update_twin(client: &Client, next: impl Fn(&BackupHealth) -> BackupHealth) -> anyhow::Result<()> {
    let full_name = DeviceName::in_full(&parts::record_name(TABLE));
    let name: DeviceName = full_name.parse()?;
    for _ in 0..WRITE_ATTEMPTS {
        let twin = client.twin(&name, Duration::ZERO).await?.twin.context("the answer has no twin")?;
        let record = Record::<kinds::Part>::of(&twin);
        let shown = BackupHealth::of(&record);
        let health = next(&shown);
        if health == shown {
            return Ok(());
        }
        // The cluster recognises the writes of `kvarter edge` by their version and the lease holder, which stays as it is.
        let changes = health.changes().into_iter().chain([set(part::LEASE_HOLDER, record.text(part::LEASE_HOLDER))]);
        let request = PatchDesiredRequest { if_version: twin.version, ..patch(&full_name, changes) };
        match client.patch_desired(request).await {
            Ok(_written) => return Ok(()),
            Err(error) if error.reason() == Some(ErrorReason::VersionConflict) => {}
            Err(error) => return Err(error.into()),
        }
    }
    anyhow::bail!("other writes have changed it {WRITE_ATTEMPTS} times in between")
}

fn log_changes(before: &VerificationRecord, after: &VerificationRecord) {
    for name in after.damaged.difference(&before.damaged) {
        log(format_args!("warning: the newest backup needs {name}, which is damaged or missing"));
    }
    if after.damaged.is_empty() && !before.damaged.is_empty() {
        log("the newest backup is no longer damaged");
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::DAY_S;
    use kvarter_kit::part::parse_options;

    use super::*;

    const NOW_S: i64 = 1_800_000_000;

    fn health(shown: &BackupHealth, record: Option<&VerificationRecord>, failure: &str) -> BackupHealth {
        let options: VerificationOptions = parse_options(&toml::Table::new()).unwrap();
        let time = Some(prost_types::Timestamp { seconds: NOW_S, nanos: 0 });
        let calendar = Some(kvarter_api::v1::Calendar { time, ..Default::default() });
        options.health(shown, record, failure, &ClusterStatus { calendar, ..ClusterStatus::default() })
    }

    #[test]
    fn the_first_deadline_counts_from_the_first_attempt_and_an_unreachable_store_changes_nothing_known() {
        assert_eq!(health(&BackupHealth::default(), None, "no answer").deadline_s, NOW_S + 3 * DAY_S);
        let shown = BackupHealth { verified_s: 5, deadline_s: 9, damaged_objects: 2, ..BackupHealth::default() };
        assert_eq!(
            health(&shown, None, "no answer"),
            BackupHealth { failure: "no answer".to_owned(), ..shown.clone() }
        );

        let record: VerificationRecord =
            serde_json::from_value(serde_json::json!({ "verified_us": NOW_S * SECOND_US })).unwrap();
        let sound = BackupHealth { verified_s: NOW_S, deadline_s: NOW_S + 4 * DAY_S, ..BackupHealth::default() };
        assert_eq!(health(&shown, Some(&record), ""), sound);
    }
}
