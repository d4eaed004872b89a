//! SIGSTOP of a node, and SIGCONT after some time: the process does not notice the pause.

use anyhow::ensure;
use async_trait::async_trait;
use futures::future::join_all;

use super::{Aftermath, Fault, FaultInjection};
use crate::drill::until;
use crate::remote::Action;

#[derive(Debug)]
pub(super) struct Pause;

#[async_trait(?Send)]
impl Fault for Pause {
    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        let target = injection.ctx.target;
        injection.victims.iter().try_for_each(|node| injection.note(target.resumption(node)?))?;
        join_all(injection.victims.iter().map(|node| target.act(node, Action::Pause))).await.into_iter().collect()
    }

    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<Aftermath> {
        let are_paused = async || {
            for node in &injection.victims {
                let process = injection.ctx.target.process(node).await?;
                ensure!(process.is_some_and(|process| process.is_paused), "{} is not suspended", node.name);
            }
            injection.saw("the process was suspended");
            Ok(())
        };
        let lasting = async { Ok(injection.taken_over().await) };
        Ok(tokio::try_join!(lasting, until(super::EFFECT_MAX, are_paused))?.0)
    }
}
