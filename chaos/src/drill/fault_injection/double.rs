//! A second process with a node's id, while the node runs: it must exit, and the node must not.
use std::process::Stdio;
use std::time::Duration;

use anyhow::Context as _;
use async_trait::async_trait;
use kvarter_local::NodeProcess;
use tokio::time::timeout;

use super::damage::last_line;
use super::{Fault, FaultInjection, FaultOutcome};
use crate::stage::{LAUNCHER, copy_running};

/// The second process must exit within this time.
const END_MAX: Duration = Duration::from_secs(60);
/// The exit code of a node that its cluster refuses: `kvarter node --help`.
const REFUSED: i32 = 4;

/// On an empty disk in odd rounds, on a copy of the node's disk in even ones.
#[derive(Debug)]
pub(crate) struct Double;

#[async_trait(?Send)]
impl Fault for Double {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        let mut outcome = FaultOutcome::default();
        let before = injection.ctx.cluster().nodes()?;
        for node in &injection.struck {
            injection.double(node, &mut outcome).await?;
        }
        injection.ctx.check_unharmed(&before, &mut outcome.violations)?;
        Ok(outcome)
    }
}

impl FaultInjection<'_> {
    async fn double(&self, node: &NodeProcess, outcome: &mut FaultOutcome) -> anyhow::Result<()> {
        let id = node.id;
        let data = self.ctx.cluster().data_dir();
        let disk = tempfile::Builder::new().prefix(&format!("node{id}.second")).tempdir_in(data)?;
        if self.step.round.is_multiple_of(2) {
            copy_running(&self.disks().directory(id), disk.path())?;
        }
        let launcher = Some(data.join(LAUNCHER)).filter(|launcher| launcher.exists());
        let mut second = self.ctx.cluster().node_command(id, &node.program(), launcher.as_deref());
        second.env("KVARTER_NODE__DATA_DIR", disk.path());
        for port in ["PEER", "API", "ADMIN"] {
            // A free port.
            second.env(format!("KVARTER_NODE__{port}__LISTEN"), "0.0.0.0:0");
        }
        second.stdin(Stdio::null()).kill_on_drop(true);
        let ended = timeout(END_MAX, second.output()).await;
        let ended = ended.with_context(|| format!("a second process of node {id} does not end"))??;
        outcome.acts += 1;
        outcome.message = last_line(&String::from_utf8_lossy(&ended.stderr));
        if ended.status.code() != Some(REFUSED) {
            let what = format!("a second process of node {id} ended with {}: {:?}", ended.status, outcome.message);
            outcome.violations.broken(what);
        }
        Ok(())
    }
}
