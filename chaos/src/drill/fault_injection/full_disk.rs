//! A node whose disk is full leads nothing. If all disks are full, new data is refused with the reason. If nothing at
//! all is free, the node starts by using its ballast.
use std::time::Duration;

use anyhow::ensure;
use async_trait::async_trait;
use kvarter_api::v1::ErrorReason;
use kvarter_api::{ApiError, Client, ClientConfig};
use kvarter_local::NodeProcess;
use kvarter_simulator::wall_clock;
use tokio::time::{Instant, sleep_until};

use super::{Fault, FaultInjection, FaultOutcome};
use crate::drill::{RECOVERY_MAX, device};
use crate::journal::Undo;
use crate::stage::{Filler, FreeSpace};

/// A node checks its free space once a second.
const NOTICED_WITHIN: Duration = Duration::from_secs(3);

/// In even rounds, nothing at all is free when the process starts again after SIGKILL.
#[derive(Debug)]
pub(crate) struct FullDisk;

#[async_trait(?Send)]
impl Fault for FullDisk {
    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        injection.note_each(|node| Undo::Empty { node })?;
        injection.struck.iter().try_for_each(|node| match injection.free_space() {
            FreeSpace::Little => injection.filler(node).fill(FreeSpace::Little),
            // After the process has ended, because it would recreate its ballast.
            FreeSpace::Nothing => Ok(node.kill()?),
        })
    }

    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let begin = Instant::now();
        let outcome = match (injection.free_space(), injection.struck.as_slice()) {
            (FreeSpace::Nothing, [node]) => injection.outlast_without_space(node).await?,
            (_, [_one]) => injection.taken_over().await,
            (_, all) => {
                sleep_until(begin + NOTICED_WITHIN).await;
                let mut outcome = FaultOutcome::default();
                for node in all {
                    injection.knock(node, &mut outcome).await?;
                }
                sleep_until(begin + injection.step.duration).await;
                outcome
            }
        };
        for node in &injection.struck {
            ensure!(injection.filler(node).is_full()?, "the disk of node {} was filled, and has room", node.id);
        }
        injection.saw("the disk was full");
        Ok(outcome)
    }
}

impl FaultInjection<'_> {
    /// Checks that a node starts while nothing is free, serves for the duration of the fault, and leads nothing.
    async fn outlast_without_space(&self, node: &NodeProcess) -> anyhow::Result<FaultOutcome> {
        self.wait_until_gone().await?;
        self.filler(node).fill(FreeSpace::Nothing)?;
        self.require_down(node)?;
        let successor = self.successor(node).await?;
        self.ctx.health.wait_until_whole(RECOVERY_MAX).await?;
        let mut outcome = self.taken_over().await;
        if self.filler(node).has_ballast() {
            outcome.violations.broken(format!("node {} kept its ballast on a disk without room", node.id));
        }
        self.ctx.check_unharmed(&[successor], &mut outcome.violations)?;
        Ok(outcome)
    }

    /// Registers a device at `node`, which must refuse it with the reason and a time to retry.
    async fn knock(&self, node: &NodeProcess, outcome: &mut FaultOutcome) -> anyhow::Result<()> {
        let endpoints = vec![node.api_address.clone()];
        let config = self.ctx.client.config().clone();
        let client = Client::connect(ClientConfig { endpoints, routes_to_leaders: false, attempts_max: 1, ..config });
        let name = format!("districts/full/devices/{:x}", wall_clock().as_microsecond());
        outcome.acts += 1;
        match client.await?.register(vec![device(&name, "waste_container")]).await {
            Err(ApiError::NotApplied { reason: Some(ErrorReason::DiskFull), retry_after: Some(_), message }) => {
                outcome.message = Some(message);
            }
            other => {
                let what = format!("node {} answered {other:?} while all disks were full", node.id);
                outcome.violations.broken(what);
            }
        }
        Ok(())
    }

    fn filler(&self, node: &NodeProcess) -> Filler {
        Filler::of(self.ctx.cluster().data_dir(), node.id)
    }

    fn free_space(&self) -> FreeSpace {
        if self.struck.len() == 1 && self.step.round.is_multiple_of(2) { FreeSpace::Nothing } else { FreeSpace::Little }
    }
}
