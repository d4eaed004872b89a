//! A node's disk accepts only a few writes per second for some time.

use async_trait::async_trait;
use tokio::time::{Instant, sleep_until};

use super::{Fault, FaultInjection, FaultOutcome};
use crate::journal::Undo;
use crate::stage::Throttle;

#[derive(Debug)]
pub(crate) struct SlowDisk;

#[async_trait(?Send)]
impl Fault for SlowDisk {
    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        injection.note_each(|node| Undo::Release { node })?;
        for node in &injection.struck {
            Throttle::of(node.id).slow(node, &injection.disks().directory(node.id))?;
        }
        Ok(())
    }

    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let end = Instant::now() + injection.step.duration;
        for node in &injection.struck {
            Throttle::of(node.id).prove(&injection.disks().directory(node.id)).await?;
        }
        injection.saw("writes to the disk were slow");
        sleep_until(end).await;
        Ok(FaultOutcome::default())
    }
}
