//! Regular backups as a part: the table `[backup]` of `edge.toml`.
//!
//! A stop drops the running backup, which does not exist before its manifest is written.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use futures::future::LocalBoxFuture;
use kvarter_api::Client;
use kvarter_conventions::portal_store::VOTES;
use kvarter_conventions::{duration_text, parse_duration};
use kvarter_kit::calendar::Calendar;
use kvarter_kit::part::{Context, Fault, Grant, Needs, Part, Settings, Sort, parse_options, place, unless_stuck};
use kvarter_kit::{log, random, through_outages};
use kvarter_server::backup::{Progress, Recovery, Vault, Wanted, has_backups};
use tokio::time::{Instant, sleep};

use super::schedule::Schedule;
use super::verification::VerificationOptions;
use super::{BackupOptions, Occasion, note_failure, summary};

/// The name of the table, and of the part.
pub(super) const TABLE: &str = "backup";
/// For one read or write of a backup. The whole backup may take any time.
pub(super) const STEP_TIMEOUT: Duration = Duration::from_mins(5);

#[derive(Debug, clap::Args)]
struct RegularBackup {
    #[command(flatten)]
    options: BackupOptions,
    /// Time from the beginning of one backup to that of the next
    #[arg(long, default_value = "15m", value_parser = interval)]
    every: Duration,
    #[command(flatten)]
    verification: VerificationOptions,
    #[arg(skip)]
    runs_portal: Arc<AtomicBool>,
}

/// The table `[backup]`. `runs_portal` says whether this process also runs the public portal.
pub(crate) fn sort(runs_portal: Arc<AtomicBool>) -> Sort {
    let read = move |settings: Settings| -> Result<Box<dyn Part>, Vec<Fault>> {
        let backup = RegularBackup { runs_portal: Arc::clone(&runs_portal), ..parse_options(&settings.table)? };
        let faults = backup.faults();
        if faults.is_empty() { Ok(Box::new(backup)) } else { Err(faults) }
    };
    Sort { table: TABLE, is_named: false, inherited: &[("portal_store", "portal.photos")], read: Box::new(read) }
}

pub(super) fn interval(text: &str) -> Result<Duration, String> {
    let every = parse_duration(text)?;
    if every < Duration::from_secs(1) { Err("write 1s or more".to_owned()) } else { Ok(every) }
}

impl Part for RegularBackup {
    fn needs(&self) -> Needs {
        let directories = self.stores().filter(|(_, store)| place::directory(store).is_some());
        Needs {
            grants: vec![Grant { role: "backup", ..Grant::default() }],
            files: Vec::from_iter(self.options.place.key_file.clone()),
            directories: directories.map(|(key, _)| key).collect(),
            ..Needs::default()
        }
    }

    fn probe(self: Box<Self>, client: Option<Client>) -> LocalBoxFuture<'static, Vec<Fault>> {
        Box::pin(async move {
            let mut tried = vec![("place", Box::pin(self.probe_place(client.as_ref())).await)];
            if let Some(store) = &self.options.portal_store {
                tried.push(("portal_store", probe_portal_store(store).await));
            }
            for path in &self.options.include {
                tried.push(("include", std::fs::metadata(path).map(drop).with_context(|| path.display().to_string())));
            }
            tried.into_iter().filter_map(|(key, outcome)| Some(Fault::new(key, outcome.err()?))).collect()
        })
    }

    fn run(self: Box<Self>, context: Context) -> LocalBoxFuture<'static, anyhow::Result<()>> {
        Box::pin(async move {
            match context.stop.run_until_cancelled(Box::pin(self.serve(&context))).await {
                Some(Err(error)) => Err(error),
                Some(Ok(never)) => match never {},
                None => Ok(()),
            }
        })
    }
}

impl RegularBackup {
    /// The place and the portal's store, each with its key.
    fn stores(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let portal_store = self.options.portal_store.as_deref().map(|store| ("portal_store", store));
        std::iter::once(("place", self.options.place.place.as_str())).chain(portal_store)
    }

    fn faults(&self) -> Vec<Fault> {
        let BackupOptions { include, keep, keep_days, .. } = &self.options;
        let mut faults = Vec::new();
        for (key, store) in self.stores() {
            let is_included = |directory| include.iter().any(|path| resolved(directory).starts_with(resolved(path)));
            if let Err(fault) = place::check(key, store) {
                faults.push(fault);
            } else if place::directory(store).is_some_and(is_included) {
                faults.push(Fault::new("include", format!("it has the directory {store}, which is no setting")));
            }
        }
        match &self.options.place.key_file {
            // A vault in memory checks the key, and creates no directory.
            Some(file) => {
                faults.extend(Vault::open("memory:///", Some(file)).err().map(|it| Fault::new("key_file", it)))
            }
            None if include.is_empty() => {}
            None => faults.push(Fault::new("include", "settings have secrets, so `include` needs `key_file`")),
        }
        let cause = "after a move, the next server needs the backup before";
        match keep {
            Some(1) => faults.push(Fault::new("keep", format!("write 2 or more: {cause}"))),
            None if *keep_days == Some(0) => faults.push(Fault::new("keep_days", format!("write 1 or more: {cause}"))),
            _ => {}
        }
        faults
    }

    async fn serve(&self, context: &Context) -> anyhow::Result<!> {
        let Context { connection, work, .. } = context;
        let client = connection.connect().await?;
        kvarter_kit::warn_of_admin(&client, "a backup", "backup").await;
        let status = through_outages(|| client.cluster_status()).await?;
        let mut schedule = Schedule::new(self.every);
        let mut pause = schedule.first_pause(&status, Calendar::of(&status).now);
        let backing_up = async {
            loop {
                sleep(pause).await;
                let began = Instant::now();
                match work.attempt(unless_stuck(STEP_TIMEOUT, Box::pin(self.back_up(&client)))).await? {
                    Ok(()) => {
                        work.succeed();
                        pause = schedule.after_success(began.elapsed());
                    }
                    Err(error) => {
                        work.fail(&error);
                        pause = schedule.after_failure(random());
                        let shown = duration_text(Duration::from_secs(pause.as_secs().max(1)));
                        log(format_args!("failed, next attempt in {shown}: {error:#}"));
                    }
                }
            }
        };
        tokio::select! {
            ended = backing_up => ended,
            never = Box::pin(self.verification.run(&client, &self.options.place, self.every)) => match never {},
            never = connection.follow_certificate(&client) => match never {},
        }
    }

    /// A failure is noted in the cluster, and raises an alarm there.
    async fn back_up(&self, client: &Client) -> anyhow::Result<()> {
        if let Err(error) = self.check_mount(client).await {
            note_failure(client).await;
            return Err(error);
        }
        let is_beside_portal = self.runs_portal.load(Ordering::Relaxed);
        let occasion = Occasion { is_whole: false, is_regular: true, is_beside_portal };
        let taken = Box::pin(self.options.back_up(client, occasion, |line| log(line))).await?;
        log(summary(&self.options.place.place, &taken));
        let incomplete = taken.contents.parts.iter().filter(|part| !part.is_complete);
        for part in incomplete {
            log(format_args!("warning: the backup is partial: {}: {}", part.name, part.text));
        }
        ensure!(!taken.has_failed_part, "a part of the backup could not be copied");
        Ok(())
    }

    /// Without its mount, a shared directory is missing or empty, and backups would stay on this server unnoticed.
    async fn check_mount(&self, client: &Client) -> anyhow::Result<()> {
        let store = &self.options.place.place;
        if place::directory(store).is_some_and(is_missing_or_empty)
            && client.cluster_status().await?.latest_backup.is_some()
        {
            bail!(
                "the town has backups, but {store} is missing or empty on this server: mount it. \
                 If it is a new place, create a file in it, such as {store}/README"
            );
        }
        Ok(())
    }

    fn check_new_place(&self) -> anyhow::Result<()> {
        let has_key = Vault::open("memory:///", self.options.place.key_file.as_deref())?.key_id().is_some();
        ensure!(has_key || self.options.unencrypted, "a new destination needs `key_file`, or `unencrypted = true`");
        Ok(())
    }

    /// Tries to write in the place, and opens the latest backup with the key.
    async fn probe_place(&self, client: Option<&Client>) -> anyhow::Result<()> {
        let store = &self.options.place.place;
        if let Some(client) = client {
            self.check_mount(client).await?;
        }
        if let Some(directory) = place::directory(store) {
            place::try_writing(directory)?;
            if !directory.exists() {
                return self.check_new_place();
            }
        }
        let vault = Vault::open(store, self.options.place.key_file.as_deref())?;
        if place::directory(store).is_none() {
            Box::pin(vault.try_writing()).await?;
        }
        if !has_backups(&vault).await? {
            return self.check_new_place();
        }
        let recovery = Recovery::open(vault, Wanted::default(), Progress::new(|_line| {})).await?;
        let Some(client) = client else { return Ok(()) };
        let status = client.cluster_status().await?;
        let (town, contents) = (status.town_id(), recovery.contents());
        let is_known = contents.town == town || contents.other_towns.iter().any(|(other, _)| other == town);
        ensure!(is_known, "{store} has the backups of another town, {}: give this one its own place", contents.town);
        Ok(())
    }
}

/// A directory may be missing until the portal starts. After that, the backup reports it.
async fn probe_portal_store(store: &str) -> anyhow::Result<()> {
    if let Some(directory) = place::directory(store)
        && !directory.try_exists().with_context(|| store.to_owned())?
    {
        return Ok(());
    }
    // Of a directory, only the portal's user can read this folder.
    Vault::open(store, None)?.list(VOTES).await.map(drop)
}

/// A backup reports other errors itself.
pub(super) fn is_missing_or_empty(directory: &Path) -> bool {
    match std::fs::read_dir(directory) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == std::io::ErrorKind::NotFound,
    }
}

/// Absolute and without links, as far as it exists.
fn resolved(path: &Path) -> PathBuf {
    let path = Path::new(".").join(path);
    let real = |ancestor: &Path| Some(ancestor.canonicalize().ok()?.join(path.strip_prefix(ancestor).ok()?));
    path.ancestors().find_map(real).unwrap_or_default()
}

#[cfg(test)]
mod tests;
