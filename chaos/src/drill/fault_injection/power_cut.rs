//! The file system of a node's disk loses what was not synced, then the process is killed.

use async_trait::async_trait;
use kvarter_local::NodeProcess;

use super::{Fault, FaultInjection, FaultOutcome};
use crate::journal::Undo;

#[derive(Debug)]
pub(crate) struct PowerCut;

#[async_trait(?Send)]
impl Fault for PowerCut {
    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        injection.note_each(|node| Undo::PowerOn { node })?;
        let victims: Vec<_> = injection.struck.iter().map(|node| node.id).collect();
        injection.disks().cut(&victims).await?;
        // A node whose disk fails exits on its own, perhaps before this.
        let kill = |node: &NodeProcess| node.kill().or_else(|gone| if node.exists() { Err(gone) } else { Ok(()) });
        Ok(injection.struck.iter().try_for_each(kill)?)
    }

    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        injection.wait_until_gone().await?;
        injection.saw("the disk and the process stopped");
        Ok(FaultOutcome::default())
    }

    fn check_undone(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        injection.struck.iter().try_for_each(|node| injection.require_down(node))
    }
}
