//! Every write to a node's disk, including syncs, hangs for some time.

use std::time::Duration;

use anyhow::ensure;
use async_trait::async_trait;
use kvarter_local::NodeProcess;
use tokio::time::{Instant, sleep_until};

use super::{Fault, FaultInjection, FaultOutcome};
use crate::journal::Undo;

/// The system itself releases a disk that hangs this much longer than it should.
const FREEZE_SLACK: Duration = Duration::from_secs(20);

#[derive(Debug)]
pub(crate) struct HungDisk;

#[async_trait(?Send)]
impl Fault for HungDisk {
    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        injection.note_each(|node| Undo::Thaw { node })?;
        for node in &injection.struck {
            injection.disks().freeze_for(node.id, injection.step.duration + FREEZE_SLACK).await?;
        }
        Ok(())
    }

    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let end = Instant::now() + injection.step.duration;
        prove_frozen(injection).await?;
        injection.saw("a write to the disk hung");
        sleep_until(end).await;
        Ok(FaultOutcome::default())
    }
}

async fn prove_frozen(injection: &FaultInjection<'_>) -> anyhow::Result<()> {
    for NodeProcess { id, .. } in &injection.struck {
        ensure!(injection.disks().is_frozen(*id).await, "the disk of node {id} was frozen, and takes writes");
    }
    Ok(())
}
