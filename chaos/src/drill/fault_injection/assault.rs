//! Misbehaving clients, and the answers that the cluster must give them.
//!
//! `garbage` sends invalid input, `overload` more than the cluster can handle. `streams` loses connections and leaves
//! streams unread, `poison` has a device whose code fails.
mod garbage;
mod overload;
mod poison;
mod streams;

pub(crate) use garbage::Garbage;
pub(crate) use overload::Overload;
pub(crate) use poison::{Panics, Poison};
pub(crate) use streams::Streams;

use std::time::Duration;

use kvarter_bench::{LoadPlan, Usage};
use kvarter_local::NodeProcess;

use super::{Context, FaultOutcome};
use crate::check::Violations;
use crate::drill::health::Leaderships;

/// A load with its own devices, in the drill's districts.
fn load_plan(
    ctx: Context<'_>,
    name: &str,
    devices: u32,
    readings_per_s: f64,
    gateways: u32,
    duration: Duration,
) -> LoadPlan {
    let districts = u32::try_from(ctx.districts.len()).expect("drill districts are few");
    LoadPlan {
        districts,
        gateways,
        device_prefix: name.to_owned(),
        ..LoadPlan::new("drill", devices, readings_per_s, duration)
    }
}

/// Runs an assault, and checks that every node's process has survived it.
async fn unharmed(
    ctx: Context<'_>,
    assault: impl Future<Output = anyhow::Result<FaultOutcome>>,
) -> anyhow::Result<FaultOutcome> {
    let before = ctx.cluster().nodes()?;
    let mut outcome = assault.await?;
    ctx.check_unharmed(&before, &mut outcome.violations)?;
    Ok(outcome)
}

impl Context<'_> {
    /// Checks that none of the processes `before` has ended or was restarted.
    pub(super) fn check_unharmed(self, before: &[NodeProcess], violations: &mut Violations) -> anyhow::Result<()> {
        let now = self.cluster().nodes()?;
        for node in before.iter().filter(|node| !now.contains(node) || !node.exists()) {
            violations.disturbed(format!("process {} of node {} has ended", node.pid, node.id));
        }
        Ok(())
    }

    /// Memory of each node without file pages, in bytes.
    fn memory(self) -> anyhow::Result<Vec<(u64, u64)>> {
        let of_node = |node: NodeProcess| Ok((node.id, Usage::of(node.pid)?.anonymous_bytes));
        self.cluster().nodes()?.into_iter().map(of_node).collect()
    }

    /// Checks that every shard has the same leader and term as `before`.
    async fn check_same_leaders(self, before: &Leaderships, violations: &mut Violations) -> anyhow::Result<()> {
        for (shard, now) in self.health.leaderships().await? {
            let before = before.get(&shard);
            if before != Some(&now) {
                violations.disturbed(format!("shard {shard} has leader and term {now:?}, and had {before:?}"));
            }
        }
        Ok(())
    }
}
