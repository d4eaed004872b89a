//! The API and all actors of a node hang, while its process and Raft continue.

use async_trait::async_trait;

use super::{Fault, FaultInjection, FaultOutcome};
use crate::journal::Undo;
use crate::stage::hang_file;

#[derive(Debug)]
pub(super) struct Hang;

#[async_trait(?Send)]
impl Fault for Hang {
    async fn begin(&self, injection: &FaultInjection<'_>) -> anyhow::Result<()> {
        injection.note_each(|node| Undo::EndHang { node })?;
        let data = injection.ctx.cluster().data_dir();
        Ok(injection.victims.iter().try_for_each(|node| std::fs::write(hang_file(data, node.id), ""))?)
    }

    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        injection.watch(async || injection.are_victims_down().then(|| "it stopped answering".to_owned())).await;
        Ok(FaultOutcome::default())
    }
}
