//! A reconnect storm: all gateways of the drill lose their connections, and return together with their backlog.

use anyhow::ensure;
use async_trait::async_trait;
use kvarter_kit::counted;
use tokio::time::sleep;

use super::{Fault, FaultInjection, FaultOutcome};
use crate::drill::until;
use crate::target::Impairment;

#[derive(Debug)]
pub(super) struct Reconnect;

#[async_trait(?Send)]
impl Fault for Reconnect {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let offline = injection.ctx.target.network.impair(Impairment::GatewaysOffline);
        let before = injection.ctx.progress.borrow().disconnects;
        let have_noticed = async || {
            ensure!(injection.ctx.progress.borrow().disconnects > before, "no gateway was connected");
            injection.saw(format!("{} of gateways ended", counted(offline.hits(), "connection")));
            Ok(())
        };
        tokio::join!(until(super::EFFECT_MAX, have_noticed), sleep(injection.step.duration)).0?;
        Ok(FaultOutcome::default())
    }
}
