//! The node processes of a development cluster: starts and watches them, restarts those that end, and stops them
//! together.
//!
//! `supervisor` keeps one of them running. [`LocalCluster`]'s file lists the current ones for other programs.
mod supervisor;

use std::collections::BTreeSet;
use std::fmt;
use std::io;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use kvarter_cluster::NodeId;
use kvarter_local::{LocalCluster, NodeProcess};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::home::{Home, NodeAddresses};
use supervisor::Supervisor;

/// Pause before an ended process is restarted, long enough to observe the cluster without it.
pub(super) const RESTART_PAUSE: Duration = Duration::from_secs(10);
/// Buffered changes for the console; beyond that, supervisors wait.
const CHANGES_MAX: usize = 16;

#[derive(Debug)]
pub(super) enum ProcessChange {
    Started {
        node: NodeId,
        pid: u32,
    },
    NotStarted {
        node: NodeId,
        error: io::Error,
    },
    /// It ended on its own; it is restarted after [`RESTART_PAUSE`].
    Died {
        node: NodeId,
        status: ExitStatus,
        log: PathBuf,
    },
    /// It ended because its node was removed from the cluster; it is not restarted.
    Removed {
        node: NodeId,
    },
    /// It ended on request.
    Stopped {
        node: NodeId,
        status: ExitStatus,
    },
}

impl ProcessChange {
    /// Whether the process failed, as opposed to being started, removed or stopped.
    pub(super) fn is_failure(&self) -> bool {
        match self {
            Self::Started { .. } | Self::Removed { .. } => false,
            Self::NotStarted { .. } | Self::Died { .. } => true,
            Self::Stopped { status, .. } => !status.success(),
        }
    }
}

impl fmt::Display for ProcessChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pause_s = RESTART_PAUSE.as_secs();
        match self {
            Self::Started { node, pid } => write!(f, "{node} started (process {pid})"),
            Self::NotStarted { node, error } => {
                write!(f, "{node} could not be started: {error}; next try in {pause_s} s")
            }
            Self::Died { node, status, log } => {
                write!(f, "{node} ended ({status}), it starts again in {pause_s} s; its log: {}", log.display())
            }
            Self::Removed { node } => write!(f, "{node} was removed from the cluster and stays stopped"),
            Self::Stopped { node, status } => write!(f, "{node} stopped ({status})"),
        }
    }
}

/// Owns the supervisors. Dropping it kills the processes.
pub(super) struct Supervision {
    supervisors: JoinSet<()>,
    changes: mpsc::Receiver<ProcessChange>,
    cluster: LocalCluster,
    /// The latest process of each node; its id is 0 before the first start.
    processes: Vec<NodeProcess>,
    running: BTreeSet<NodeId>,
    stop: CancellationToken,
}

impl Supervision {
    /// Starts a process of `program` for each node of `home`, through `launcher` if given. With `kill`, a stop ends
    /// them at once.
    pub(super) fn start(home: &Home, program: &Path, launcher: Option<&Path>, kill: &CancellationToken) -> Self {
        let (sender, changes) = mpsc::channel(CHANGES_MAX);
        let stop = CancellationToken::new();
        let mut supervisors = JoinSet::new();
        let mut processes = Vec::new();
        let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
        let threads = (processors / home.nodes().count()).max(1);
        for node in home.nodes() {
            let NodeAddresses { api, admin, .. } = home.addresses(node);
            let (api_address, admin_address) = (api.to_string(), admin.to_string());
            processes.push(NodeProcess { id: node.0, pid: 0, api_address, admin_address });
            let supervisor = Supervisor {
                node,
                program: program.to_owned(),
                launcher: launcher.map(Path::to_owned),
                cluster: home.cluster().clone(),
                threads,
                changes: sender.clone(),
                stop: stop.clone(),
                kill: kill.clone(),
            };
            supervisors.spawn(supervisor.run());
        }
        Self { supervisors, changes, cluster: home.cluster().clone(), processes, running: BTreeSet::new(), stop }
    }

    /// Waits for the next change. A started process is in `fleet.json` when this returns. Cancel safe; `None` when
    /// all processes have been stopped.
    pub(super) async fn next_change(&mut self) -> io::Result<Option<ProcessChange>> {
        let Some(change) = self.changes.recv().await else { return Ok(None) };
        match &change {
            ProcessChange::Started { node, pid } => {
                self.running.insert(*node);
                self.processes.iter_mut().filter(|process| process.id == node.0).for_each(|process| process.pid = *pid);
                self.cluster.write(self.processes.iter().filter(|process| process.pid != 0))?;
            }
            ProcessChange::Died { node, .. }
            | ProcessChange::Removed { node }
            | ProcessChange::Stopped { node, .. } => {
                self.running.remove(node);
            }
            ProcessChange::NotStarted { .. } => {}
        }
        Ok(Some(change))
    }

    /// Nodes whose process runs.
    pub(super) fn running(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.running.iter().copied()
    }

    /// Asks all processes to drain and end. [`Supervision::next_change`] reports their ends.
    pub(super) fn stop(&self) {
        self.stop.cancel();
    }

    /// Waits for the supervisors to end, after the last change.
    pub(super) async fn ended(mut self) -> io::Result<()> {
        while let Some(end) = self.supervisors.join_next().await {
            end.expect("a supervisor neither panics nor is aborted");
        }
        self.cluster.remove()
    }
}
