//! A node finds another disk than it left. It must either recover completely, or exit with an error and never be
//! accepted by its peers.
use std::time::Duration;

use anyhow::ensure;
use async_trait::async_trait;
use kvarter_local::NodeProcess;
use tokio::time::{Instant, sleep};

use super::{Fault, FaultInjection, FaultOutcome};
use crate::damage::Damage;
use crate::drill::RECOVERY_MAX;
use crate::drill::health::{POLL_INTERVAL, until};
use crate::journal::Undo;
use crate::stage::DiskSwap;

/// A refused process must exit within this time.
const END_MAX: Duration = Duration::from_secs(60);

/// The rounds take turns through [`Damage::ALL`].
#[derive(Debug)]
pub(crate) struct DamagedDisk;

#[async_trait(?Send)]
impl Fault for DamagedDisk {
    /// Kills the affected nodes once a replacement for each disk is available.
    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        let is_refused = Damage::of_round(injection.step.round).is_refused();
        injection.note_each(|node| if is_refused { Undo::SwapBack { node } } else { Undo::KeepSwapped { node } })?;
        for node in &injection.struck {
            if Damage::of_round(injection.step.round) == Damage::ForeignDisk {
                injection.swap(node.id).form_foreign(node).await?;
            }
        }
        Ok(injection.struck.iter().try_for_each(NodeProcess::kill)?)
    }

    /// Replaces the disks of the killed nodes before their supervisor restarts them, and waits for the required
    /// outcome.
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let damage = Damage::of_round(injection.step.round);
        injection.wait_until_gone().await?;
        for node in &injection.struck {
            injection.swap(node.id).swap(damage)?;
            injection.require_down(node)?;
        }
        injection.saw(format!("it was killed, and got {damage}"));
        let mut outcome = FaultOutcome::default();
        for node in &injection.struck {
            let successor = injection.successor(node).await?;
            if damage.is_refused() {
                injection.watch_end(&successor, &mut outcome).await?;
            } else {
                injection.ctx.health.wait_until_whole(RECOVERY_MAX).await?;
                injection.ctx.health.wait_until_in_step(RECOVERY_MAX).await?;
                injection.ctx.check_unharmed(&[successor], &mut outcome.violations)?;
            }
        }
        Ok(outcome)
    }
}

impl FaultInjection<'_> {
    pub(super) async fn successor(&self, node: &NodeProcess) -> anyhow::Result<NodeProcess> {
        let check = async || {
            ensure!(self.has_successor(node), "node {} did not start again", node.id);
            Ok(self.ctx.cluster().node(node.id)?)
        };
        until(RECOVERY_MAX, check).await
    }

    /// Waits until a process that must be refused has exited, and records its last message.
    async fn watch_end(&self, process: &NodeProcess, outcome: &mut FaultOutcome) -> anyhow::Result<()> {
        let NodeProcess { id, .. } = *process;
        let peers = self.ctx.health.without(&self.struck.iter().map(|node| node.id).collect());
        let give_up = Instant::now() + END_MAX;
        let mut was_reached = false;
        while process.exists() && !self.has_successor(process) {
            ensure!(Instant::now() < give_up, "node {id} should have exited within {END_MAX:?}, but did not");
            was_reached |= peers.is_reached(id).await?;
            sleep(POLL_INTERVAL).await;
        }
        if was_reached {
            outcome.violations.broken(format!("node {id} was admitted with {}", Damage::of_round(self.step.round)));
        }
        let log = std::fs::read_to_string(self.ctx.cluster().node_log(id));
        outcome.message = log.ok().as_deref().and_then(last_line);
        if outcome.message.is_none() {
            outcome.violations.broken(format!("node {id} exited without an error message"));
        }
        Ok(())
    }

    fn swap(&self, node: u64) -> DiskSwap {
        DiskSwap::of(self.ctx.cluster().data_dir(), node)
    }
}

/// The last line of `text` that is not blank.
pub(super) fn last_line(text: &str) -> Option<String> {
    text.lines().rev().map(str::trim).find(|line| !line.is_empty()).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::last_line;

    #[test]
    fn last_line_skips_blank_lines() {
        assert_eq!(last_line("started\nerror: the log is gone\n\n"), Some("error: the log is gone".to_owned()));
        assert_eq!(last_line("\n \n"), None);
    }
}
