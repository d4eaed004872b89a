//! Keeps the process of one node running.
//!
//! A node's process drains and ends when its standard input ends. So it ends with this program, for whatever reason
//! that ends. It does not receive a Ctrl-C from the terminal, which could interfere with an orderly stop.
use std::io;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use kvarter_cluster::NodeId;
use kvarter_local::{LocalCluster, start_logged};
use tokio::process::{Child, ChildStdin};
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{ProcessChange, RESTART_PAUSE};
use crate::server::REMOVED;

/// Maximum time for a process to drain before it is killed; longer than the node's own limit.
const DRAIN_MAX: Duration = Duration::from_secs(30);

/// Environment variable for the runtime of the node's process.
const WORKER_THREADS: &str = "TOKIO_WORKER_THREADS";

pub(super) struct Supervisor {
    pub(super) node: NodeId,
    pub(super) program: PathBuf,
    pub(super) launcher: Option<PathBuf>,
    pub(super) cluster: LocalCluster,
    /// The node's share of this machine's processors.
    pub(super) threads: usize,
    pub(super) changes: mpsc::Sender<ProcessChange>,
    /// Ends the process and prevents a restart.
    pub(super) stop: CancellationToken,
    /// Kills a process that is draining.
    pub(super) kill: CancellationToken,
}

/// A running process and its standard input.
struct Life {
    child: Child,
    stdin: ChildStdin,
}

impl Supervisor {
    /// Starts the process, and restarts it after each end, until it is stopped or its node is removed.
    pub(super) async fn run(self) {
        while !self.stop.is_cancelled() {
            let change = match self.start() {
                Ok(life) => {
                    let pid = life.child.id().expect("the process was not waited for yet");
                    self.notify(ProcessChange::Started { node: self.node, pid }).await;
                    self.live(life).await
                }
                Err(error) => ProcessChange::NotStarted { node: self.node, error },
            };
            let is_removed = matches!(change, ProcessChange::Removed { .. });
            self.notify(change).await;
            if is_removed {
                return;
            }
            self.stop.run_until_cancelled(sleep(RESTART_PAUSE)).await;
        }
    }

    fn start(&self) -> io::Result<Life> {
        let mut command = self.cluster.node_command(self.node.0, &self.program, self.launcher.as_deref());
        command.arg("--stop-with-stdin").stdin(Stdio::piped()).process_group(0);
        command.env("KVARTER_NODE__CLUSTER__EXPECTS_BACKUPS", "false");
        if std::env::var_os(WORKER_THREADS).is_none() {
            command.env(WORKER_THREADS, self.threads.to_string());
        }
        let mut child = start_logged(&mut command, &self.log())?;
        let stdin = child.stdin.take().expect("standard input is piped");
        Ok(Life { child, stdin })
    }

    fn log(&self) -> PathBuf {
        self.cluster.node_log(self.node.0)
    }

    /// Waits for the process to end, on its own or because of `stop`.
    async fn live(&self, mut life: Life) -> ProcessChange {
        let node = self.node;
        let own_end = self.stop.run_until_cancelled(ended(&mut life.child)).await;
        let status = match own_end {
            Some(status) => status,
            None => self.drain(life).await,
        };
        if status.code() == Some(i32::from(REMOVED)) {
            ProcessChange::Removed { node }
        } else if own_end.is_some() {
            ProcessChange::Died { node, status, log: self.log() }
        } else {
            ProcessChange::Stopped { node, status }
        }
    }

    /// Closes standard input, so that the process drains. Kills it if that takes too long.
    async fn drain(&self, life: Life) -> ExitStatus {
        let Life { mut child, stdin } = life;
        drop(stdin);
        tokio::select! {
            status = ended(&mut child) => return status,
            () = sleep(DRAIN_MAX) => {}
            () = self.kill.cancelled() => {}
        }
        child.start_kill().expect("a process that was not waited for can be killed");
        ended(&mut child).await
    }

    async fn notify(&self, change: ProcessChange) {
        // The receiver is gone while the supervision is being dropped; then the change does not matter.
        self.changes.send(change).await.ok();
    }
}

async fn ended(child: &mut Child) -> ExitStatus {
    child.wait().await.expect("nobody else waits for this process")
}
