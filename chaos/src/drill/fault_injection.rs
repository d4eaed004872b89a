//! Injects one fault into some nodes: causes it, checks that it took effect, and undoes it if it does not end on its
//! own.
//!
//! Each fault is a [`Fault`] in a file of its own. Everything to undo is written to the journal first. `wire` speaks to
//! nodes below the client crate.
mod assault;
mod clock;
mod damage;
mod double;
mod full_disk;
mod hand_back;
mod hung_disk;
mod kill;
mod kill_writers;
mod partition;
mod pause;
mod power_cut;
mod slow_disk;
mod wire;

pub(crate) use assault::{Garbage, Overload, Panics, Poison, Streams};
pub(crate) use clock::WrongClock;
pub(crate) use damage::DamagedDisk;
pub(crate) use double::Double;
pub(crate) use full_disk::FullDisk;
pub(crate) use hand_back::HandBack;
pub(crate) use hung_disk::HungDisk;
pub(crate) use kill::Kill;
pub(crate) use kill_writers::KillWriters;
pub(crate) use partition::Partition;
pub(crate) use pause::Pause;
pub(crate) use power_cut::PowerCut;
pub(crate) use slow_disk::SlowDisk;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use anyhow::{anyhow, bail, ensure};
use async_trait::async_trait;
use kvarter_bench::Ledger;
use kvarter_local::{Fleet, NodeProcess};
use tokio::time::{Instant, sleep, sleep_until};

use super::health::{LOOK_INTERVAL, until};
use super::{Context, Drill};
use crate::check::Violations;
use crate::journal::{Journal, Undo};
use crate::stage::Disks;

/// An affected process must have ended or stopped within this time; otherwise the fault had no effect.
const EFFECT_MAX: Duration = Duration::from_secs(5);

/// A fault in progress.
pub(crate) struct FaultInjection<'a> {
    drill: &'a Drill,
    round: u32,
    ctx: Context<'a>,
    struck: Vec<NodeProcess>,
}

/// Results of a fault that has ended.
#[derive(Debug, Default)]
pub(crate) struct Aftermath {
    /// Time until other nodes led all shards of the affected ones.
    pub(super) taken_over: Option<Duration>,
    /// Number of actions, e.g. of inputs that must be refused.
    pub(super) acts: u64,
    /// Measured values, by name and unit.
    pub(super) figures: BTreeMap<&'static str, f64>,
    /// The last message of a process that was refused.
    pub(super) said: Option<String>,
    pub(super) violations: Violations,
    /// Records of the fault injection's own devices, which are judged with the others.
    pub(super) ledgers: Vec<Ledger>,
}

/// A fault that drills inject. Each is a file here, and a line in `DRILLS`.
#[async_trait(?Send)]
pub(crate) trait Fault: Debug + Sync {
    /// What the host, or the cluster as it was started, lacks for this fault; `None` if nothing.
    fn unable(&self, _fleet: &Fleet) -> anyhow::Result<Option<String>> {
        Ok(None)
    }

    /// Whether the nodes' histories are compared in the end, too. That takes time, and a node whose disk was lost has all
    /// of its history only after the next full hour.
    fn concerns_history(&self) -> bool {
        false
    }

    /// What must be undone on `node`.
    fn undos(&self, _round: u32, _node: &NodeProcess) -> Vec<Undo> {
        Vec::new()
    }

    /// Causes the fault.
    async fn begin(&self, _injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        Ok(())
    }

    /// Checks that the fault takes effect, and returns when it is time to undo it.
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<Aftermath>;

    /// Checks what must hold once it is undone.
    fn check_undone(&self, _injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        Ok(())
    }
}

/// Names the first node without its own `what`, which a fault needs.
fn lacking(fleet: &Fleet, what: &str, has: impl Fn(&NodeProcess) -> bool) -> anyhow::Result<Option<String>> {
    let node = fleet.nodes()?.into_iter().find(|node| !has(node));
    Ok(node.map(|node| format!("node {} has no {what} of its own; see `stage make`", node.id)))
}

/// The same for faults of disks.
fn lacking_disk(fleet: &Fleet) -> anyhow::Result<Option<String>> {
    let has_disk = |node: &NodeProcess| Disks::of(fleet.data_dir()).is_mounted(node.id).unwrap_or(false);
    match Disks::host_unable() {
        None => lacking(fleet, "disk", has_disk),
        unable => Ok(unable),
    }
}

impl<'a> FaultInjection<'a> {
    /// Causes the fault of `drill` on all `victims`, ids of nodes, at the same time.
    pub(super) async fn make(drill: &'a Drill, round: u32, ctx: Context<'a>, victims: &[u64]) -> anyhow::Result<Self> {
        let struck = victims.iter().map(|node| ctx.fleet.node(*node)).collect::<Result<Vec<_>, _>>()?;
        let strike = Self { drill, round, ctx, struck };
        strike.journal().note(strike.struck.iter().flat_map(|node| drill.fault.undos(round, node)))?;
        let hit = drill.fault.begin(&strike).await;
        if hit.is_err() {
            heal_after(hit, &strike.journal()).await?;
        }
        Ok(strike)
    }

    /// Checks that the fault took effect, and undoes it if that is up to this program: killed processes are restarted
    /// by their supervisor. A fault with a duration is undone after it.
    pub(super) async fn undo(&self) -> anyhow::Result<Aftermath> {
        let aftermath = heal_after(self.drill.fault.outlast(self).await, &self.journal()).await?;
        self.drill.fault.check_undone(self)?;
        Ok(aftermath)
    }

    fn journal(&self) -> Journal {
        Journal::of(self.ctx.fleet.data_dir())
    }

    fn disks(&self) -> Disks {
        Disks::of(self.ctx.fleet.data_dir())
    }

    /// Waits for as long as the fault lasts. By then other nodes must lead all shards.
    async fn taken_over(&self) -> anyhow::Result<Aftermath> {
        let begin = Instant::now();
        let end = begin + self.drill.time;
        while Instant::now() < end && self.require_taken_over().await.is_err() {
            sleep(LOOK_INTERVAL).await;
        }
        let taken_over = Some(begin.elapsed());
        sleep_until(end).await;
        self.require_taken_over().await?;
        Ok(Aftermath { taken_over, ..Aftermath::default() })
    }

    async fn require_taken_over(&self) -> anyhow::Result<()> {
        for NodeProcess { id, .. } in &self.struck {
            if let Some(shard) = self.ctx.health.not_taken_over(*id).await? {
                bail!("{}: nobody took over shard {shard} from node {id}", self.drill.name);
            }
        }
        Ok(())
    }

    /// Waits until each process has ended or was replaced by another one.
    async fn wait_until_gone(&self) -> anyhow::Result<()> {
        self.wait_until(|node| !node.exists() || self.has_successor(node)).await
    }

    fn has_successor(&self, node: &NodeProcess) -> bool {
        self.ctx.fleet.node(node.id).is_ok_and(|now| now.pid != node.pid)
    }

    /// With an empty directory, the node would have started as a new one.
    fn require_down(&self, node: &NodeProcess) -> anyhow::Result<()> {
        ensure!(!self.has_successor(node), "node {} was started again before its disk was back", node.id);
        Ok(())
    }

    async fn wait_until(&self, is_struck: impl Fn(&NodeProcess) -> bool) -> anyhow::Result<()> {
        let look = async || match self.struck.iter().find(|node| !is_struck(node)) {
            Some(node) => bail!("node {} was struck, but its process {} still runs", node.id, node.pid),
            None => Ok(()),
        };
        until(EFFECT_MAX, look).await
    }
}

/// Undoes everything in the journal after `done`. If both failed, the error contains both, with the cause first.
async fn heal_after<T>(done: anyhow::Result<T>, journal: &Journal) -> anyhow::Result<T> {
    match (done, journal.heal().await) {
        (done, Ok(_undone)) => done,
        (Ok(_), Err(left)) => Err(left),
        (Err(cause), Err(left)) => Err(anyhow!("{cause:#}; and then: {left:#}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_strike_that_fails_and_can_not_be_undone_tells_both() {
        let data = tempfile::tempdir().unwrap();
        let journal = Journal::of(data.path());
        let failed = || anyhow!("disk full").context("node 2 was not struck");
        let alone = heal_after::<()>(Err(failed()), &journal).await.unwrap_err();
        assert_eq!(format!("{alone:#}"), "node 2 was not struck: disk full");
        // A directory in its place keeps the file from being written.
        std::fs::create_dir(data.path().join("node2.clock")).unwrap();
        journal.note([Undo::SetClock { node: 2 }]).unwrap();
        let both = heal_after::<()>(Err(failed()), &journal).await.unwrap_err().to_string();
        assert!(
            both.starts_with("node 2 was not struck: disk full; and then: cannot correct the clock of node 2"),
            "{both}"
        );
        let undoing = heal_after(Ok(()), &journal).await.unwrap_err().to_string();
        assert!(undoing.starts_with("cannot correct the clock of node 2"), "{undoing}");
    }
}
