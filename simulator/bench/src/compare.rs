//! Compares Kvarter with etcd on this machine, one after the other: the same clients, the same payload, the same
//! durability.
//!
//! Start at [`ComparePlan::run`]. `system` has the operations that both systems need, `turn` the phases of one turn;
//! `failover` and `entries` are further measurements. `etcd` and `kvarter` implement the systems, and `report` has
//! medians and ratios. The schedule and the time measurement are the same as for any load.
mod entries;
mod etcd;
mod failover;
pub(crate) mod kvarter;
pub(crate) mod plan;
mod process;
mod report;
pub(crate) mod system;
pub(crate) mod turn;

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use etcd::EtcdCluster;
use kvarter::{ClusterSize, KvarterCluster};
pub(crate) use plan::ComparePlan;
use plan::Measurement;
use report::{Comparison, Contrast};
use system::{Clients, System};
pub(crate) use turn::{PhaseResult, RequestShape};

/// Maximum time until a system accepts writes after its processes were started.
const START_MAX: Duration = Duration::from_secs(180);

/// Failures that several steps have in common.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CompareError {
    #[error("{system} accepted no writes within {} s; its logs are in {}", START_MAX.as_secs(), log.display())]
    NotReady { system: &'static str, log: PathBuf },
    #[error("cannot use {}", dir.display())]
    Directory { dir: PathBuf, source: io::Error },
    #[error("{system} acknowledged no writes")]
    NoWrites { system: &'static str },
    #[error("a write failed: {0}")]
    Write(String),
}

impl ComparePlan {
    /// Runs the comparison, which takes over half an hour by default. All processes that it started have ended when it returns.
    pub(crate) async fn run(&self, log: &mut impl FnMut(&str)) -> anyhow::Result<Comparison> {
        process::find(&self.kvarter, kvarter::HINT).await?;
        let mut comparison = Comparison::new(self);
        comparison.setting.etcd_version = process::find(&self.etcd, etcd::HINT).await?;
        let certificates = self.certificates().await?;
        let has_turns = self.measures(Measurement::Rates) || self.measures(Measurement::Failover);
        if self.measures(Measurement::Rates) {
            log("searching for the best number of clients for each system");
            let kvarter = on(self.kvarter().await?, async |it| turn::search(it, self, false, log).await).await?;
            let etcd = on(self.etcd(&certificates).await?, async |it| turn::search(it, self, true, log).await).await?;
            comparison.shapes = Some(Contrast { kvarter, etcd });
        }
        for number in 1..=if has_turns { self.rounds } else { 0 } {
            log(&format!("round {number} of {}", self.rounds));
            let of_etcd = comparison.shapes.as_ref().map(|shapes| &shapes.etcd);
            let of_kvarter = comparison.shapes.as_ref().map(|shapes| &shapes.kvarter);
            let etcd =
                on(self.etcd(&certificates).await?, async |it| turn::take(it, self, of_etcd, None, log).await).await?;
            let first = etcd.rates.as_ref();
            let kvarter =
                on(self.kvarter().await?, async |it| turn::take(it, self, of_kvarter, first, log).await).await?;
            comparison.rounds.push(Contrast { etcd, kvarter });
        }
        for number in 1..=if self.measures(Measurement::Entries) { self.entries_rounds() } else { 0 } {
            let clients = Clients::new(plan::BATCH_CLIENTS, self.entries, self.payload);
            log(&format!("{} entries, round {number} of {}", clients.devices, self.entries_rounds()));
            let etcd = on(self.etcd(&certificates).await?, async |it| entries::measure(it, &clients).await).await?;
            log(&format!("etcd: {etcd}"));
            let kvarter = on(self.kvarter().await?, async |it| entries::measure(it, &clients).await).await?;
            log(&format!("kvarter: {kvarter}"));
            comparison.entries.push(Contrast { etcd, kvarter });
        }
        Ok(comparison)
    }

    async fn kvarter(&self) -> anyhow::Result<KvarterCluster> {
        let size = ClusterSize { nodes: plan::NODES, shards: self.shards };
        KvarterCluster::start(&self.kvarter, &self.data.join(KvarterCluster::NAME), size).await
    }

    async fn etcd(&self, certificates: &Path) -> anyhow::Result<EtcdCluster> {
        let certificates = (!self.plain_etcd).then_some(certificates);
        EtcdCluster::start(&self.etcd, &self.data.join(EtcdCluster::NAME), certificates).await
    }

    /// Certificates for etcd, copied from a Kvarter cluster that is started only for this, because each turn of Kvarter
    /// creates new ones.
    async fn certificates(&self) -> anyhow::Result<PathBuf> {
        let kept = self.data.join("tls");
        make_empty(&kept)?;
        if self.plain_etcd {
            return Ok(kept);
        }
        let mut system = self.kvarter().await?;
        system.pause().await?;
        let from = system.certificates();
        let copy = || {
            for file in std::fs::read_dir(&from)? {
                let file = file?;
                std::fs::copy(file.path(), kept.join(file.file_name()))?;
            }
            Ok(())
        };
        copy().map_err(|source| CompareError::Directory { dir: from.clone(), source })?;
        Ok(kept)
    }
}

/// Measures a system. Its processes have stopped in order when this returns.
async fn on<S: System, T>(mut system: S, measure: impl AsyncFnOnce(&mut S) -> anyhow::Result<T>) -> anyhow::Result<T> {
    let measured = measure(&mut system).await?;
    system.pause().await?;
    Ok(measured)
}

/// Creates `dir`, or removes its content.
pub(crate) fn make_empty(dir: &Path) -> anyhow::Result<()> {
    let failed = |source| CompareError::Directory { dir: dir.to_owned(), source };
    if dir.exists() {
        std::fs::remove_dir_all(dir).map_err(failed)?;
    }
    Ok(std::fs::create_dir_all(dir).map_err(failed)?)
}
