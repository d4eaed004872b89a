//! Drills that destroy a whole town and restore it from its backups (promises 14 and 15).
//!
//! Start at [`Recovery::run`]. Each has a cluster of its own in a temporary directory (`site`), and uses only the
//! commands and pages that operators and citizens use (`town`). `inventory` reads what is compared.
mod inventory;
mod town;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_bench::{Load, LoadPlan};
use kvarter_simulator::wall_clock;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

use super::RECOVERY_MAX;
use super::health::until;
use super::site::{BACKUPS, DATA, STORE, Site};
use crate::check::{Inventory, Violations, check_recovery};
use crate::tool;
use town::{Pump, Round};

/// A command is killed when it has created this many files, and then run again.
const KILLED_AT_FILES: [usize; 3] = [1, 4, 12];
/// The pump's speed at the wrong time, and at the right one.
const EARLY_SPEED: f64 = 10.0;
const LATE_SPEED: f64 = 70.0;
const BACKUP_PROFILE: &str = "backup/client.toml";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recovery {
    TotalLoss,
    Interrupted,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct RecoveryReport {
    pub(crate) is_passed: bool,
    /// Restores after which the town was compared.
    pub(crate) restores: u32,
    /// Backups and restores that were killed.
    kills: u64,
    /// Items of each part, over all restores.
    pub(crate) compared: BTreeMap<&'static str, u64>,
    pub(crate) violations: Violations,
}

/// A time, and what a restore to it has to bring back.
struct Moment {
    time: String,
    saved: Inventory,
}

impl Recovery {
    /// Fails only if it cannot begin. A drill that does not pass leaves its directory, with the logs.
    pub(crate) async fn run(self) -> anyhow::Result<RecoveryReport> {
        ensure!(tool::is_installed("curl"), "it needs curl, to visit the portal");
        let site = Site::create("recovery")?;
        let mut run = RecoveryRun { drill: self, site, report: RecoveryReport::default() };
        let ended = Box::pin(run.lose_and_restore()).await;
        let RecoveryRun { mut site, mut report, .. } = run;
        for error in [ended, site.stop().await].into_iter().filter_map(Result::err) {
            report.violations.broken(format!("the drill was aborted: {error:#}"));
        }
        report.violations.require("recovery", "restores", report.restores.into(), 1);
        report.is_passed = report.violations.count == 0;
        if !report.is_passed {
            tracing::warn!(directory = %site.keep().display(), "the town's files are kept");
        }
        Ok(report)
    }
}

struct RecoveryRun {
    drill: Recovery,
    site: Site,
    report: RecoveryReport,
}

impl RecoveryRun {
    async fn lose_and_restore(&mut self) -> anyhow::Result<()> {
        town::create_escrow(&self.site).await?;
        self.site.start().await?;
        let load = Load::prepare(&self.site.connect().await?, load_plan()).await?;
        let stop_load = CancellationToken::new();
        let living = async {
            let _stops_load = stop_load.clone().drop_guard();
            self.live_and_back_up().await
        };
        let (_load, lived) = tokio::join!(load.run(&stop_load, Duration::ZERO, |_progress| {}), Box::pin(living));
        let (early, late, round) = lived?;

        tracing::info!("all nodes and the portal's store are deleted");
        self.site.destroy().await?;
        if self.drill == Recovery::TotalLoss {
            self.start_empty_cluster().await?;
            let pump = self.restore(&early).await.context("at the wrong time")?;
            // The timer does not know that the restore is wrong. Taken or refused, this backup must hide no other.
            self.site.command(&backup_arguments()).output().await?;
            pump.expect_no_order()?;
            self.site.stop().await?;
        }
        let pump = self.restore(&late).await.context("at the right time")?;
        town::unseal(&self.site).await?;
        round.vote(&self.site, 3).await?;
        pump.expect_no_order()?;

        tracing::info!("the restore is confirmed, and the vote is finished");
        self.site.run(&["restore", "confirm"]).await?;
        until(RECOVERY_MAX, async || pump.expect_only(LATE_SPEED)).await?;
        round.count(&self.site, 4).await?;
        until(RECOVERY_MAX, async || self.back_up_completely().await).await
    }

    /// Returns the wrong time, the right one, and the round that is open then.
    async fn live_and_back_up(&mut self) -> anyhow::Result<(Moment, Moment, Round)> {
        tracing::info!("the town lives under load");
        let site = &self.site;
        site.run(&["client", "add", "backup", "--out", BACKUP_PROFILE]).await?;
        site.run(&["role", "grant", "backup", "client:backup"]).await?;
        Pump::register(site).await?;
        Pump::hold(site, EARLY_SPEED).await?;
        let counted = Round::open(site, "parks", 1).await?;
        counted.vote(site, 0).await?;
        counted.count(site, 1).await?;
        let open = Round::open(site, "squares", 3).await?;
        open.vote(site, 0).await?;
        town::report_with_photo(site, "56.15,10.21").await?;
        if self.drill == Recovery::Interrupted {
            self.kill_half_way(&backup_arguments(), BACKUPS).await?;
        }
        let early = self.back_up().await?;

        let site = &self.site;
        Pump::hold(site, LATE_SPEED).await?;
        site.run(&["role", "grant", "reader", "client:latecomer"]).await?;
        open.vote(site, 1).await?;
        open.vote(site, 2).await?;
        town::report_with_photo(site, "56.17,10.19").await?;
        let late = self.back_up().await?;
        Ok((early, late, open))
    }

    async fn back_up(&self) -> anyhow::Result<Moment> {
        let before = inventory::read(&self.site).await?;
        self.back_up_completely().await?;
        let saved = before.unchanged_in(&inventory::read(&self.site).await?);
        Ok(Moment { time: wall_clock().to_string(), saved })
    }

    async fn back_up_completely(&self) -> anyhow::Result<()> {
        self.site.run(&backup_arguments()).await?;
        self.site.run(&["check-backup", BACKUPS, "--complete"]).await.map(drop)
    }

    /// Leaves the empty cluster's data and its portal's store in place, for the restore to deal with.
    async fn start_empty_cluster(&mut self) -> anyhow::Result<()> {
        tracing::info!("an empty cluster starts by mistake");
        self.site.start().await?;
        let backups = self.site.files(BACKUPS);
        // As an admin, since this cluster does not know the backup's token.
        let taken = self.site.run(&["backup", BACKUPS, "--portal-store", STORE, "--keep", "1"]).await;
        let refusal = taken.err().context("the empty cluster was backed up among the town's backups")?;
        ensure!(refusal.to_string().contains("other town"), "the backup does not name the cause: {refusal}");
        ensure!(self.site.files(BACKUPS) == backups, "the refused backup has added or deleted files");
        self.site.stop().await
    }

    /// Restores, starts and compares the town. Returns the pump, which has been connected since the start.
    async fn restore(&mut self, moment: &Moment) -> anyhow::Result<Pump> {
        tracing::info!(time = moment.time, "the town is restored");
        let mut arguments = vec!["restore", BACKUPS, "--at", &moment.time, "--data", DATA, "--portal-store", STORE];
        match self.drill {
            Recovery::TotalLoss => arguments.push("--replace"),
            Recovery::Interrupted => self.kill_half_way(&arguments, DATA).await?,
        }
        self.site.run(&arguments).await?;
        let has_key = self.site.files(STORE).iter().any(|file| file.extension().is_some_and(|end| end == "key"));
        ensure!(!has_key, "the backup has the key of a vote");
        self.site.start().await?;
        let pump = Pump::connect(&self.site).await?;
        let restored = inventory::read(&self.site).await?;
        self.report.violations.append(check_recovery(&moment.saved, &restored));
        self.report.restores += 1;
        for (part, count) in moment.saved.counts() {
            *self.report.compared.entry(part).or_default() += count;
        }
        Ok(pump)
    }

    /// Runs a command that writes to `directory` several times, and kills it later each time.
    async fn kill_half_way(&mut self, arguments: &[&str], directory: &str) -> anyhow::Result<()> {
        let before = self.site.files(directory).len();
        for files in KILLED_AT_FILES {
            self.site.kill_when(arguments, || self.site.files(directory).len() >= before + files).await?;
            self.report.kills += 1;
        }
        Ok(())
    }
}

fn backup_arguments() -> [&'static str; 6] {
    ["backup", BACKUPS, "--portal-store", STORE, "--profile", BACKUP_PROFILE]
}

/// Small enough to compare every value of its history.
fn load_plan() -> LoadPlan {
    let defaults = LoadPlan::new("drill", 24, 200.0, Duration::from_mins(15));
    LoadPlan { districts: 12, linger: Duration::from_millis(100), ..defaults }
}

impl fmt::Display for RecoveryReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "restores: {}; killed backups and restores: {}", self.restores, self.kills)?;
        for (part, count) in &self.compared {
            writeln!(f, "{part:<12}{count:>8} compared")?;
        }
        for violation in &self.violations.first {
            writeln!(f, "{violation}")?;
        }
        if self.is_passed { f.write_str("PASSED") } else { write!(f, "FAILED: {} violations", self.violations.count) }
    }
}
