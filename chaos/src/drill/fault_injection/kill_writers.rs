//! SIGKILL of a node, and then clients that end in the middle of their reports while the node is away and returns.

use std::sync::Arc;

use async_trait::async_trait;
use kvarter_bench::{Ledger, LoadPlan, Rounds};
use kvarter_local::NodeProcess;
use kvarter_simulator::register;
use tokio::time::timeout;

use super::{Context, Fault, FaultInjection, FaultOutcome};
use crate::drill::{RECOVERY_MAX, device};

/// Clients for each node, one after the other.
const WRITERS: u32 = 5;
/// Devices of each.
const DEVICES: u32 = 32;
/// Acknowledged readings before a client ends.
const ACKNOWLEDGED_MIN: u64 = 2_000;
/// Readings without an answer, while it reports and when it ends.
const OPEN_MAX: u64 = 500;

#[derive(Debug)]
pub(crate) struct KillWriters;

#[async_trait(?Send)]
impl Fault for KillWriters {
    fn concerns_history(&self) -> bool {
        true
    }

    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        Ok(injection.struck.iter().try_for_each(NodeProcess::kill)?)
    }

    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        injection.wait_until_gone().await?;
        injection.saw("the process ended");
        let mut outcome = FaultOutcome::default();
        let nodes: Vec<_> = injection.struck.iter().map(|node| node.id.to_string()).collect();
        for number in 1..=WRITERS {
            let name = format!("writer-{}-{}-{}-{number}", injection.step.line, injection.step.round, nodes.join("-"));
            outcome.ledgers.push(timeout(RECOVERY_MAX, write(injection.ctx, &name)).await??);
            outcome.acts += 1;
        }
        Ok(outcome)
    }
}

/// Reports until enough is acknowledged, then drops the connection with all that has no answer yet.
async fn write(ctx: Context<'_>, name: &str) -> anyhow::Result<Ledger> {
    let devices: Vec<_> = (0..DEVICES).map(|number| ctx.device_name(number, name)).collect();
    register(ctx.client, devices.iter().map(|name| device(name, LoadPlan::KIND)).collect()).await?;
    let (mut rounds, _) = Rounds::attach(ctx.client, devices).await?;
    ctx.subscriber.follow(vec![Arc::clone(rounds.ledger().turns())]).await;
    while rounds.ledger().accepted_count() < ACKNOWLEDGED_MIN || rounds.open() < OPEN_MAX {
        if rounds.open() < OPEN_MAX {
            rounds.send().await?;
        } else {
            rounds.next().await?;
        }
    }
    Ok(rounds.into_ledger())
}
