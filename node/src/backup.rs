//! `kvarter backup` and `kvarter check-backup`: stores a town's data in a safe place, and checks what is stored.
//! `part` takes the same backups regularly, for `kvarter edge`, and runs their `verification`. `key` confirms a copy of
//! their key.

mod key;
mod part;
mod schedule;
mod verification;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use kvarter_api::Client;
use kvarter_api::v1::NoteBackupRequest;
use kvarter_cluster::Ports;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::output::Output;
use kvarter_kit::progress::note;
use kvarter_records::conversion::timestamp;
use kvarter_server::backup::{
    Contents, Deletion, Progress, Recovery, Retention, TakeOptions, Taken, Vault, Wanted, moment, take, time,
};
use serde_json::{Value as Json, json};

use crate::privacy;

pub(crate) use self::key::ConfirmKeyArguments;
pub(crate) use self::part::sort;

/// Where backups are, and how they are sealed.
#[derive(Debug, clap::Args)]
struct Place {
    /// Directory, or URL of an object store: s3://BUCKET/PATH, az://CONTAINER/PATH or gs://BUCKET/PATH. Set its
    /// credentials in the variables `AWS_…`, `AZURE_…` or `GOOGLE_…`, and the address of your own S3 store in
    /// `AWS_ENDPOINT`
    #[arg(value_name = "PLACE")]
    place: String,
    /// File with a secret of at least 32 bytes, which encrypts the backups; the secret can also be in
    /// `KVARTER_BACKUP_KEY`
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
}

/// Reads the backups in a place that must exist, and shows progress on standard error.
pub(crate) async fn open_recovery(place: &str, key_file: Option<&Path>, wanted: Wanted) -> anyhow::Result<Recovery> {
    anyhow::ensure!(place.contains("://") || Path::new(place).is_dir(), "there is no directory {place}");
    Recovery::open(Vault::open(place, key_file)?, wanted, Progress::new(|line| note(line))).await
}

/// An object, to which callers add their own fields.
pub(crate) fn contents_json(contents: &Contents) -> Json {
    json!({
        "town": contents.town,
        "time": time(contents.time_us),
        "oldest_time": time(contents.oldest_us),
        "encrypted": contents.is_encrypted,
        "complete": contents.missing_parts().is_empty(),
        "parts": contents.parts,
        "bytes": contents.bytes,
    })
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  head -c 32 /dev/urandom | base64 > backup.key
  kvarter backup /mnt/backups --key-file backup.key --portal-store /var/lib/kvarter/photos
  kvarter backup s3://city/kvarter --key-file backup.key --include /etc/kvarter
  AZURE_STORAGE_ACCOUNT_NAME=city AZURE_STORAGE_ACCOUNT_KEY=… kvarter backup az://kvarter/backups --key-file backup.key
  kvarter check-backup /mnt/backups --key-file backup.key    read and verify all of it

A backup has the state, history and the audit log, and with --portal-store the photos and votes. Each one adds only \
what is new since the previous one, so you can run it every few minutes. One that is partial or fails raises an alarm, \
and so does a store that keeps refusing to delete old backups. The exit code is 1 if a part that you asked for could not be copied, \
or if old backups that you asked to erase with --full, --keep or a lower --keep-days could not be deleted.")]
pub(super) struct BackupArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    #[command(flatten)]
    options: BackupOptions,
    /// Copy everything again, and at once delete all that no kept backup needs
    #[arg(long)]
    full: bool,
    /// For scripts that run on a schedule: after two days, keep only each day's last backup. Without it, the backup
    /// counts as taken by hand, and stays for the whole period
    #[arg(long, env = "KVARTER_BACKUP_REGULAR")]
    regular: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

// Also the keys of the table `[backup]`.
#[derive(Debug, clap::Args)]
struct BackupOptions {
    #[command(flatten)]
    place: Place,
    /// Decline encryption, which a new destination otherwise needs. Anybody with access to it can read personal data
    #[arg(long, conflicts_with = "key_file")]
    unencrypted: bool,
    /// Also copy photos, results of votes and sealed keys from here: the --photos of `kvarter portal`
    #[arg(long, value_name = "PLACE")]
    portal_store: Option<String>,
    /// Also copy this file or directory of settings and certificates; needs a key. Can be repeated
    #[arg(long, value_name = "PATH")]
    include: Vec<PathBuf>,
    /// How far the town can go back: all backups of the last two days are kept, and before them one a day.
    /// The default is 30, or more if the last backup in this place that was given --keep-days or --keep asked for more
    #[arg(long, value_name = "DAYS")]
    keep_days: Option<u32>,
    /// Instead, keep only the newest N backups of this cluster
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    keep: Option<u32>,
}

/// How one backup comes about.
#[derive(Clone, Copy)]
struct Occasion {
    is_whole: bool,
    is_regular: bool,
    /// Whether this process also runs the public portal.
    is_beside_portal: bool,
}

impl BackupArguments {
    pub(super) fn run(self) -> anyhow::Result<ExitCode> {
        privacy::protect_new_files_in(Path::new(&self.options.place.place));
        kvarter_cli::with_client(&self.connection, self.json, async |client, output| self.back_up(client, output).await)
    }

    async fn back_up(&self, client: &Client, output: Output) -> anyhow::Result<ExitCode> {
        kvarter_kit::warn_of_admin(client, "a backup", "backup").await;
        let occasion = Occasion { is_whole: self.full, is_regular: self.regular, is_beside_portal: false };
        let taken = Box::pin(self.options.back_up(client, occasion, |line| note(line))).await?;
        let text = format!(
            "{}\nThe files of earlier backups are not read again; `kvarter check-backup` verifies them.\n{}",
            summary(&self.options.place.place, &taken),
            taken.contents
        );
        let Taken { contents, added, has_failed_part, deletion, notes, .. } = taken;
        let mut json = contents_json(&contents);
        json["pieces"] = added.pieces.into();
        json["states"] = added.states.into();
        json["new_bytes"] = added.bytes.into();
        json["notes"] = notes.into();
        json["old_backups_deleted"] = (deletion == Deletion::Done).into();
        output.print(&json, text)?;
        let has_failed_to_erase = self.options.has_failed_to_erase(self.full, deletion);
        if has_failed_to_erase {
            note(
                "error: the new backup is stored, but the old ones are not all erased. Remove the cause that the \
                 warning names, and repeat the command",
            );
        }
        Ok(if has_failed_part || has_failed_to_erase { ExitCode::FAILURE } else { ExitCode::SUCCESS })
    }
}

impl BackupOptions {
    /// The retention that the options ask for, if any.
    fn retention(&self) -> Option<Retention> {
        let days = self.keep_days.unwrap_or(Retention::DEFAULT.days);
        let count = self.keep.map(|count| count as usize);
        (self.keep_days.is_some() || count.is_some()).then_some(Retention { days, count })
    }

    /// Whether the options ask to erase old backups, and `deletion` falls short of that. A postponed deletion only counts
    /// if they ask to erase at once, since regular backups may overlap.
    fn has_failed_to_erase(&self, is_whole: bool, deletion: Deletion) -> bool {
        let erases_at_once = is_whole || self.keep_days == Some(0) || self.keep == Some(1);
        let keeps_fewer_days = self.keep_days.is_some_and(|days| days < Retention::DEFAULT.days);
        match deletion {
            Deletion::Done => false,
            Deletion::Postponed => erases_at_once,
            Deletion::Failed => erases_at_once || self.keep.is_some() || keeps_fewer_days,
        }
    }

    /// Takes one backup, and notes its outcome in the cluster. `show` gets progress and warnings.
    async fn back_up(&self, client: &Client, occasion: Occasion, show: fn(&str)) -> anyhow::Result<Taken> {
        let taken = match Box::pin(self.take(client, occasion, show)).await {
            Ok(taken) => taken,
            Err(error) => {
                // A write with `client` would make the command report the failed read as perhaps applied.
                note_failure(&client.separate()).await;
                return Err(error);
            }
        };
        taken.notes.iter().for_each(|note| show(note));
        let begin_time = Some(timestamp(taken.contents.time_us));
        let missing_parts = taken.contents.missing_parts().into_iter().map(str::to_owned).collect();
        let deletion_failed = match taken.deletion {
            Deletion::Done => Some(false),
            Deletion::Postponed => None,
            Deletion::Failed => Some(true),
        };
        let deletion_postponed = taken.deletion == Deletion::Postponed;
        let outcome = NoteBackupRequest {
            begin_time,
            missing_parts,
            deletion_failed,
            deletion_postponed,
            place_id: taken.place_id.clone(),
            key_id: taken.key_id.clone().unwrap_or_default(),
            lacks_encryption: taken.lacks_encryption,
            beside_portal: occasion.is_beside_portal,
            ..Default::default()
        };
        if let Err(error) = client.note_backup_outcome(outcome).await {
            show(&format!("warning: the cluster could not record the backup: {error:#}"));
        }
        Ok(taken)
    }

    async fn take(&self, client: &Client, occasion: Occasion, show: fn(&str)) -> anyhow::Result<Taken> {
        let vault = Vault::open(&self.place.place, self.place.key_file.as_deref())?;
        let options = TakeOptions {
            retention: self.retention(),
            is_whole: occasion.is_whole,
            portal_store: self.portal_store.clone(),
            included: self.include.clone(),
            is_regular: occasion.is_regular,
            declines_encryption: self.unencrypted,
        };
        take(client, &vault, Ports::system().clock.now().0, &options, &Progress::new(show)).await
    }
}

async fn note_failure(client: &Client) {
    let outcome = NoteBackupRequest { failed: true, ..NoteBackupRequest::default() };
    // The caller reports the failure, which is often that the cluster does not answer.
    drop(client.note_backup_outcome(outcome).await);
}

fn summary(place: &str, taken: &Taken) -> String {
    let Taken { contents, added, .. } = taken;
    format!(
        "backup of {} in {place}: {} bytes, {} of them new (states copied in full: {})",
        time(contents.time_us),
        contents.bytes,
        added.bytes,
        added.states
    )
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
It reads all that a restore to that time would read, and needs no cluster. The exit code is 1 if something is damaged or could not be \
copied. To see the town as a restore would bring it back:
  kvarter restore /mnt/backups --key-file backup.key --rehearse")]
pub(super) struct CheckBackupArguments {
    #[command(flatten)]
    place: Place,
    /// Check the state at this time, RFC 3339; without it, the latest state
    #[arg(long, value_name = "TIME", value_parser = moment)]
    at: Option<i64>,
    /// The town, if the place has backups of several
    #[arg(long, value_name = "ID")]
    town: Option<String>,
    /// Also fail if the backup is intact but partial
    #[arg(long)]
    complete: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

impl CheckBackupArguments {
    pub(super) fn run(self) -> anyhow::Result<ExitCode> {
        tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(self.check())
    }

    async fn check(self) -> anyhow::Result<ExitCode> {
        let wanted = Wanted { until_us: self.at, town: self.town, ..Wanted::default() };
        let mut recovery = open_recovery(&self.place.place, self.place.key_file.as_deref(), wanted).await?;
        recovery.verify().await?;
        let contents = recovery.contents();
        let mut notes = recovery.notes();
        let mut json = contents_json(&contents);
        json["shards"] = json!(recovery.shards());
        json["notes"] = json!(notes);
        notes.push(contents.to_string());
        Output::new(self.json).print(&json, notes.join("\n"))?;
        let fails = recovery.has_failures() || (self.complete && !contents.missing_parts().is_empty());
        Ok(if fails { ExitCode::FAILURE } else { ExitCode::SUCCESS })
    }
}

#[cfg(test)]
mod tests {
    use kvarter_kit::part::parse_options;

    use super::*;

    #[test]
    fn a_command_fails_only_if_it_was_asked_to_erase_what_it_could_not() {
        let fails = |keys: &str, is_whole: bool| {
            let table: toml::Table = format!("place = 'backups'\n{keys}").parse().unwrap();
            let options: BackupOptions = parse_options(&table).unwrap();
            [Deletion::Done, Deletion::Postponed, Deletion::Failed]
                .map(|deletion| options.has_failed_to_erase(is_whole, deletion))
        };
        assert_eq!(fails("", false), [false, false, false]);
        assert_eq!(fails("", true), [false, true, true]);
        assert_eq!(fails("keep_days = 0", false), [false, true, true]);
        assert_eq!(fails("keep = 1", false), [false, true, true]);
        assert_eq!(fails("keep = 5", false), [false, false, true]);
        assert_eq!(fails("keep_days = 7", false), [false, false, true]);
    }
}
