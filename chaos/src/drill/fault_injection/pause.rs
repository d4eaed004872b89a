//! SIGSTOP of a node, and SIGCONT after some time: the process does not notice the pause.

use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use tokio::time::sleep;

use super::{EFFECT_MAX, Fault, FaultInjection, FaultOutcome};
use crate::drill::until;
use crate::remote::Action;

const POLL_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Pause;

#[async_trait(?Send)]
impl Fault for Pause {
    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        let target = injection.ctx.target;
        injection.victims.iter().try_for_each(|node| injection.note(target.resumption(node)?))?;
        join_all(injection.victims.iter().map(|node| target.act(node, Action::Pause))).await.into_iter().collect()
    }

    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let are_paused = async || {
            for node in &injection.victims {
                injection.ctx.target.require_paused(node).await?;
            }
            Ok(())
        };
        let seeing = async {
            until(EFFECT_MAX, are_paused).await?;
            injection.saw("the process was suspended");
            anyhow::Ok(())
        };
        let lasting = async {
            tokio::select! {
                outcome = injection.taken_over() => Ok(outcome),
                () = wait_until_none_is_paused(injection) => {
                    let message = "it ended early, since a watchdog or another fault ended or resumed the process.";
                    Ok(FaultOutcome { message: Some(message.to_owned()), ..FaultOutcome::default() })
                }
            }
        };
        Ok(tokio::try_join!(lasting, seeing)?.0)
    }
}

async fn wait_until_none_is_paused(injection: &FaultInjection<'_>) {
    for node in &injection.victims {
        loop {
            sleep(POLL_INTERVAL).await;
            if injection.ctx.target.process(node).await.is_ok_and(|now| now.is_none_or(|now| !now.is_paused)) {
                break;
            }
        }
    }
}
