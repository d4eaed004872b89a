//! Everything that some nodes send and receive is late.

use async_trait::async_trait;

use super::{Fault, FaultInjection, FaultOutcome};
use crate::target::Impairment;

#[derive(Debug)]
pub(super) struct Delay;

#[async_trait(?Send)]
impl Fault for Delay {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let impairment = Impairment::Delay(Vec::from_iter(injection.ids()), injection.step.delay());
        let impaired = injection.ctx.target.network.impair(impairment);
        injection.watch(async || (impaired.hits() > 0).then(|| "its packets were delayed".to_owned())).await;
        Ok(FaultOutcome { metrics: [("delayed packets", impaired.hits() as f64)].into(), ..FaultOutcome::default() })
    }
}
