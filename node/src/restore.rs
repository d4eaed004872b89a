//! `kvarter restore`: fills the data directories of stopped nodes and the portal's store from a backup, or rehearses that
//! in a development cluster. `kvarter_server::backup` does the work.

mod founders;
mod rehearsal;

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, bail};
use kvarter_cli::ConfirmRestoreArguments;
use kvarter_cluster::Ports;
use kvarter_conventions::time::MINUTE_US;
use kvarter_server::Config;
use kvarter_server::backup::{Recovery, Wanted, moment, time};
use serde_json::json;

use crate::arguments::runtime;
use crate::backup::{contents_json, open_recovery};
use crate::dev::{self, Home, HomeOptions};

const EXAMPLES: &str = "\
Examples:
  kvarter restore /mnt/backups --dry-run                      what would come back, and what would not
  kvarter restore /mnt/backups --rehearse                     run a copy on this machine; production is not touched
  kvarter restore /mnt/backups --rehearse --profile admin.toml            also tell production, for `kvarter doctor`
  kvarter restore /mnt/backups --config /etc/kvarter/node.toml            on each server, with its node stopped
  kvarter restore /mnt/backups --at 2026-12-18T21:30:00Z --replace        an earlier state, instead of the present one
  kvarter restore /mnt/backups --portal-store /var/lib/kvarter/photos     where the portal runs
  kvarter restore confirm                                     once the nodes run, and you have checked the state

Stop the backup job first, and give each node the same --at. The restored cluster takes readings and raises alarms, but \
steers no device, mails no citizen and counts no vote until you confirm it. Until then you can restore again to another \
time. If a restore is interrupted, run it again.

Without a destination, it fills the node of /etc/kvarter/node.toml if that exists, and otherwise the cluster of \
`kvarter dev` in this directory.";

const INSTALLED_SETTINGS: &str = "/etc/kvarter/node.toml";
/// The time may come from another machine's clock.
const CLOCKS_APART_MAX_US: i64 = 5 * MINUTE_US;
const REHEARSAL_DIR: &str = ".kvarter/rehearsal";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(crate) struct RestoreArguments {
    #[command(subcommand)]
    step: Option<Step>,
    /// Where `kvarter backup` has put the backups
    #[arg(value_name = "PLACE", required = true)]
    place: Option<String>,
    /// File with the secret of the backups; it can also be in `KVARTER_BACKUP_KEY`
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// Restore the state at this time, RFC 3339; without it, the latest state
    #[arg(long, value_name = "TIME", value_parser = moment)]
    at: Option<i64>,
    /// The town, if the place has backups of several
    #[arg(long, value_name = "ID")]
    town: Option<String>,
    /// Fill the data directory of the node with these settings. Can be repeated
    #[arg(long, value_name = "FILE")]
    config: Vec<PathBuf>,
    /// Fill the nodes and the portal's store of the `kvarter dev` in this directory
    #[arg(long, value_name = "DIR", conflicts_with = "config")]
    data: Option<PathBuf>,
    /// Nodes of that cluster, if it is new [default: 3; 1 in a rehearsal]
    #[arg(long, value_name = "N", conflicts_with = "config", value_parser = clap::value_parser!(u64).range(1..=dev::NODES_MAX))]
    nodes: Option<u64>,
    /// Add the photos and the files of votes to this store: the --photos of `kvarter portal`
    #[arg(long, value_name = "PLACE")]
    portal_store: Option<String>,
    /// Write the settings and certificates of `kvarter backup --include` below this directory
    #[arg(long, value_name = "DIR")]
    settings_to: Option<PathBuf>,
    /// Move the data of a node aside if it has any. Nothing is deleted
    #[arg(long)]
    replace: bool,
    /// Run a copy of the town on this machine until Ctrl-C, under another id, which the real town's programs refuse
    #[arg(long, conflicts_with_all = ["config", "portal_store", "dry_run", "json"])]
    rehearse: bool,
    /// Client profile of the real town, with the role `admin` or `backup`: a rehearsal is recorded there
    #[arg(long = "profile", value_name = "FILE", env = "KVARTER_PROFILE")]
    town_profile: Option<PathBuf>,
    /// Only say what would come back
    #[arg(long)]
    dry_run: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

#[derive(Debug, clap::Subcommand)]
enum Step {
    /// Say that the restored state is the right one, so that the cluster steers devices again
    Confirm(ConfirmRestoreArguments),
}

struct RestoredBackup {
    /// The id of the town that it was taken of.
    town: String,
    /// Some of its files are missing or damaged.
    has_failures: bool,
}

impl RestoreArguments {
    pub(crate) fn run(mut self) -> anyhow::Result<ExitCode> {
        if let Some(Step::Confirm(arguments)) = self.step {
            return arguments.run();
        }
        let is_default_rehearsal = self.rehearse && self.data.is_none();
        if is_default_rehearsal {
            self.data = Some(REHEARSAL_DIR.into());
        } else if self.config.is_empty()
            && self.data.is_none()
            && self.portal_store.is_none()
            && self.settings_to.is_none()
        {
            if Path::new(INSTALLED_SETTINGS).exists() {
                self.config.push(INSTALLED_SETTINGS.into());
            } else {
                self.data = Some(dev::DEFAULT_DIR.into());
            }
        }
        runtime()?.block_on(async {
            let backup = Box::pin(self.restore(is_default_rehearsal)).await?;
            match &self.data {
                Some(data) if self.rehearse => {
                    Box::pin(rehearsal::run(data, &backup, self.town_profile.as_deref())).await
                }
                _ if backup.has_failures => Ok(ExitCode::FAILURE),
                _ => Ok(ExitCode::SUCCESS),
            }
        })
    }

    /// `cleans`: the directory of `--data` has at most an earlier rehearsal.
    async fn restore(&self, cleans: bool) -> anyhow::Result<RestoredBackup> {
        let ports = Ports::system();
        let new_town = self.rehearse.then(|| format!("{:032x}", ports.random.next_u128()));
        let wanted = Wanted { until_us: self.at, town: self.town.clone(), holds_orders: true, new_town };
        let place = self.place.as_deref().unwrap_or_default();
        let mut recovery = open_recovery(place, self.key_file.as_deref(), wanted).await?;
        if let Some(towns) = recovery.several_towns().filter(|_| self.town.is_none()) {
            bail!("{place} has backups of several towns; choose one with --town: {towns}");
        }
        let now_us = ports.clock.now().0;
        if self.at.is_some_and(|at_us| is_in_future(at_us, now_us, recovery.latest_us())) {
            bail!(
                "--at is in the future: it is {} now. `Z` means UTC; a local time ends as in +01:00. If this machine's \
                 clock is wrong, give each node the time of the latest backup, {}",
                time(now_us),
                time(recovery.latest_us())
            );
        }
        recovery.verify_state().await?;
        let planned = recovery.contents();
        self.print(&planned)?;
        self.print(format_args!("Lost: what happened after {}, and the feed.", time(planned.time_us)))?;
        self.print("Also lost: emergency stops and overrides on site that began after the latest backup.")?;
        let notes = recovery.notes();
        notes.iter().try_for_each(|note| self.print(note))?;
        let filled = if self.dry_run { Vec::new() } else { self.fill(&mut recovery, cleans, &ports).await? };
        recovery.notes().iter().skip(notes.len()).try_for_each(|note| self.print(note))?;

        let contents = recovery.contents();
        if contents.missing_parts().iter().any(|part| !planned.missing_parts().contains(part)) {
            self.print(format_args!("\nSome files could not be restored:\n{contents}"))?;
        }
        if self.json {
            let mut json = contents_json(&contents);
            json["notes"] = json!(recovery.notes());
            json["shards"] = json!(recovery.shards());
            json["filled"] = json!(filled);
            writeln!(std::io::stdout(), "{json}")?;
        }
        Ok(RestoredBackup { town: contents.town, has_failures: recovery.has_failures() })
    }

    /// Checks all destinations before it changes one. Returns them.
    async fn fill(&self, recovery: &mut Recovery, cleans: bool, ports: &Ports) -> anyhow::Result<Vec<String>> {
        let nodes = self.nodes.unwrap_or(if self.rehearse { 1 } else { dev::DEFAULT_NODES });
        let options = HomeOptions { clean: cleans, nodes, shards: 1, random: &*ports.random, map: None };
        let home = self.data.as_deref().map(|data| Home::open(data, &options)).transpose()?;
        let mut data_dirs: Vec<_> =
            home.iter().flat_map(|home| home.nodes().map(|node| home.node_data(node))).collect();
        let mut remarks = Vec::new();
        for file in &self.config {
            let config = Config::load(Some(file), crate::server::environment());
            let config = config.with_context(|| file.display().to_string())?;
            remarks.push(founders::remarks(&config).await.join("\n"));
            data_dirs.push(config.data_dir);
        }
        let store = self.portal_store.clone().or(home.as_ref().map(|home| home.portal_store().display().to_string()));
        data_dirs.iter().try_for_each(|data_dir| Recovery::check_node(data_dir, self.replace))?;
        if let Some(store) = &store {
            recovery.check_portal_store(store, self.replace).await?;
        }

        self.print("")?;
        let mut filled = Vec::new();
        if let Some(directory) = &self.settings_to {
            recovery.fill_settings(directory).await?;
            self.print(format_args!("wrote the settings below {}, with their whole paths", directory.display()))?;
            filled.push(directory.display().to_string());
        }
        if let Some(home) = &home {
            home.prepare_restore()?;
        }
        data_dirs.iter().try_for_each(|data_dir| recovery.reserve_node(data_dir))?;
        for data_dir in &data_dirs {
            let replaced = recovery.fill_node(data_dir, ports.clock.now().0).await?;
            let replaced = replaced.map(|aside| {
                format!("; what it had, such as reports that citizens sent to it, is only in {}", aside.display())
            });
            self.print(format_args!("filled {}{}", data_dir.display(), replaced.unwrap_or_default()))?;
            filled.push(data_dir.display().to_string());
        }
        if let Some(store) = &store {
            recovery.fill_portal_store(store).await?;
            self.print(format_args!("filled the portal's store {store}"))?;
            filled.push(store.clone());
        }
        remarks.dedup();
        remarks.iter().try_for_each(|remark| self.print(remark))?;
        self.print_next_steps(recovery, store.as_deref())?;
        Ok(filled)
    }

    fn print_next_steps(&self, recovery: &Recovery, store: Option<&str>) -> std::io::Result<()> {
        let mut steps = Vec::new();
        if store.is_none() && recovery.has_portal_files() {
            steps.push("Where the portal runs, restore its store with --portal-store.".to_owned());
        }
        if let Some(store) = store.filter(|_| recovery.has_sealed_keys()) {
            steps.push(format!("Open the keys of votes: kvarter vote unseal --portal-store {store} --escrow-key FILE"));
        }
        match &self.data {
            Some(data) if self.rehearse => {
                let data = data.display();
                steps.push(format!("Look at the copy with `kvarter twin list --profile {data}/client.toml`."));
                steps.push(format!("Delete {data} afterwards, since it has personal data."));
            }
            Some(data) => steps.push(format!("Start the cluster: kvarter dev --idle --data {}", data.display())),
            None if self.config.is_empty() => {}
            None => steps.push("Restore the other nodes with the same --at, and then start all of them.".to_owned()),
        }
        if !self.rehearse && (self.data.is_some() || !self.config.is_empty()) {
            steps.push(
                "Of the stops after this time, only the emergency stops in the latest backup are kept. Compare \
                 `kvarter twin holds --all` with what must stay stopped, and order that again."
                    .to_owned(),
            );
            steps.push("Check the state. No device is steered until you run `kvarter restore confirm`.".to_owned());
        }
        steps.iter().try_for_each(|step| self.print(format_args!("next: {step}")))
    }

    /// Beside JSON, on standard error.
    fn print(&self, line: impl std::fmt::Display) -> std::io::Result<()> {
        if self.json { writeln!(std::io::stderr(), "{line}") } else { writeln!(std::io::stdout(), "{line}") }
    }
}

/// A clock that is before the latest backup may be wrong, and decides nothing.
fn is_in_future(at_us: i64, now_us: i64, latest_backup_us: i64) -> bool {
    now_us >= latest_backup_us && at_us > now_us + CLOCKS_APART_MAX_US
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::HOUR_US;

    use super::*;

    #[test]
    fn a_clock_that_is_behind_the_backups_refuses_no_time() {
        assert!(is_in_future(12 * HOUR_US, 11 * HOUR_US, 10 * HOUR_US));
        assert!(!is_in_future(12 * HOUR_US, HOUR_US, 10 * HOUR_US));
    }
}
