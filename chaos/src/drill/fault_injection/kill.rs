//! Ends the process of a node. The fault lasts until its supervisor has started the next one.

use anyhow::{Context, ensure};
use async_trait::async_trait;
use futures::future::try_join_all;

use super::{Fault, FaultInjection, FaultOutcome};
use crate::drill::{RECOVERY_MAX, until};
use crate::remote::{Action, Node};

/// With `Action::Kill` or `Action::Restart`.
#[derive(Debug)]
pub(super) struct End(pub(super) Action);

#[async_trait(?Send)]
impl Fault for End {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        try_join_all(injection.victims.iter().map(|node| self.end(injection, node))).await?;
        injection.saw("the process ended");
        for node in &injection.victims {
            let runs = async || {
                injection
                    .ctx
                    .target
                    .process(node)
                    .await?
                    .with_context(|| format!("{} was not started again", node.name))
            };
            until(RECOVERY_MAX, runs).await?;
        }
        Ok(FaultOutcome::default())
    }
}

impl End {
    async fn end(&self, injection: &FaultInjection<'_>, node: &Node) -> anyhow::Result<()> {
        let target = injection.ctx.target;
        let before = target.process(node).await?.with_context(|| format!("{} has no process", node.name))?;
        target.act(node, self.0).await?;
        let has_ended = async || {
            ensure!(target.process(node).await?.is_none_or(|now| now.id != before.id), "{} still runs", node.name);
            Ok(())
        };
        until(RECOVERY_MAX, has_ended).await
    }
}
