//! Records what must be undone before it is done. [`Journal::heal`] undoes everything that an aborted drill has left.
use std::fmt;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use kvarter_bench::remove_drill_devices;
use kvarter_kit::file::replace_file;
use kvarter_local::NodeProcess;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use crate::remote::{Action, Node, Remote};
use crate::stage::{ClockShift, Clocks, DiskSwap, Disks, Filler, Networks, Throttle, hang_file, remove_if_there};
use crate::target::Target;
use crate::user_command::UserCommand;

const FILE: &str = "chaos-journal.json";
/// For an undo that may have to cross a network.
const REMOTE_ATTEMPTS: u32 = 3;
const ATTEMPT_PAUSE: Duration = Duration::from_secs(1);

/// How one fault is undone. Repeating it, or doing it without the fault, changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "undo", rename_all = "snake_case")]
pub(crate) enum Undo {
    /// Continue a stopped process.
    Resume { node: u64, pid: u32 },
    /// Mount the node's disk, as after a reboot.
    PowerOn { node: u64 },
    /// Allow writes to the node's disk again.
    Thaw { node: u64 },
    /// Restore the speed of the node's disk.
    Release { node: u64 },
    /// Correct the node's clock.
    SetClock { node: u64 },
    /// Free the space on the node's disk.
    Empty { node: u64 },
    /// Restore the node's own disk, since it does not start with the other one.
    SwapBack { node: u64 },
    /// Keep the disk with which the node has continued.
    KeepSwapped { node: u64 },
    /// Reconnect a network link.
    Plug { cable: String },
    /// Let a node continue that hangs.
    EndHang { node: u64 },
    /// Continue a stopped process on another machine.
    ResumeRemote { remote: Remote, node: Node },
    /// A script's own undo.
    Run { command: UserCommand },
    /// Retire the drill's devices, and delete the kinds that it has added.
    RemoveDevices { remote: Remote, kinds: Vec<String> },
}

/// The journal of the cluster in one data directory.
#[derive(Clone, Debug)]
pub(crate) struct Journal {
    data: PathBuf,
}

impl Journal {
    pub(crate) fn of(data: &Path) -> Self {
        Self { data: data.to_owned() }
    }

    /// What must be undone, in the order in which it was done.
    pub(crate) fn open(&self) -> anyhow::Result<Vec<Undo>> {
        let undos = match std::fs::read(self.file()) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            read => read.map_err(anyhow::Error::from).and_then(|text| Ok(serde_json::from_slice(&text)?)),
        };
        undos.with_context(|| self.unusable())
    }

    /// Adds `undos`. They are on disk when this returns.
    pub(crate) fn note(&self, undos: impl IntoIterator<Item = Undo>) -> anyhow::Result<()> {
        let mut noted = self.open()?;
        noted.extend(undos);
        self.write(&noted)
    }

    /// Undoes everything, and returns what that was, the last first.
    pub(crate) async fn heal(&self) -> anyhow::Result<Vec<Undo>> {
        let mut undos = self.open()?;
        self.undo(&undos).await?;
        undos.reverse();
        Ok(undos)
    }

    /// Carries out `undos`, the last first, even if some fail. Those stay in the journal; the error names them all.
    pub(crate) async fn undo(&self, undos: &[Undo]) -> anyhow::Result<()> {
        let mut failures = Vec::new();
        for undo in undos.iter().rev() {
            if let Err(error) = Box::pin(self.carry_out(undo)).await.and_then(|()| self.forget(undo)) {
                failures.push(format!("cannot {undo}: {error:#}"));
            }
        }
        ensure!(
            failures.is_empty(),
            "{}; to try again, run `kvarter-chaos heal` after this has ended",
            failures.join("; ")
        );
        Ok(())
    }

    async fn carry_out(&self, undo: &Undo) -> anyhow::Result<()> {
        // Of two overlapping pauses of a node, the later one resumes it.
        let is_shared = self.open().is_ok_and(|noted| noted.iter().filter(|other| *other == undo).count() > 1);
        if is_shared && !matches!(undo, Undo::Run { .. }) {
            return Ok(());
        }
        if matches!(undo, Undo::Run { .. } | Undo::ResumeRemote { .. }) {
            for _ in 1..REMOTE_ATTEMPTS {
                if undo.carry_out(&self.data).await.is_ok() {
                    return Ok(());
                }
                sleep(ATTEMPT_PAUSE).await;
            }
        }
        undo.carry_out(&self.data).await
    }

    /// Removes one entry, since an overlapping fault may have noted the same.
    fn forget(&self, undo: &Undo) -> anyhow::Result<()> {
        let mut noted = self.open()?;
        if let Some(index) = noted.iter().position(|other| other == undo) {
            noted.remove(index);
        }
        self.write(&noted)
    }

    fn write(&self, undos: &[Undo]) -> anyhow::Result<()> {
        let text = serde_json::to_vec_pretty(undos).expect("undos are plain data");
        replace_file(&self.file(), &text).with_context(|| self.unusable())
    }

    fn file(&self) -> PathBuf {
        self.data.join(FILE)
    }

    fn unusable(&self) -> String {
        format!("cannot use the journal {}", self.file().display())
    }
}

impl Undo {
    async fn carry_out(&self, data: &Path) -> anyhow::Result<()> {
        match self {
            Self::Resume { node, pid } => {
                let process = NodeProcess { id: *node, pid: *pid, ..NodeProcess::default() };
                if process.exists() { Ok(process.resume()?) } else { Ok(()) }
            }
            Self::PowerOn { node } => Disks::of(data).power_on(*node).await,
            Self::Thaw { node } => Disks::of(data).thaw(*node).await,
            Self::Release { node } => Throttle::of(*node).release(),
            Self::SetClock { node } => Clocks::of(data).set(*node, ClockShift::default()),
            Self::Empty { node } => Filler::of(data, *node).remove(),
            Self::SwapBack { node } => DiskSwap::of(data, *node).swap_back(),
            Self::KeepSwapped { node } => DiskSwap::of(data, *node).keep(),
            Self::Plug { cable } => Networks::plug(cable).await,
            Self::EndHang { node } => remove_if_there(&hang_file(data, *node)),
            Self::ResumeRemote { remote, node } => remote.act(node, Action::Resume).await,
            Self::Run { command } => command.run().await,
            Self::RemoveDevices { remote, kinds } => {
                remove_drill_devices(&Target::remote(remote).await?.client, kinds).await
            }
        }
    }
}

impl fmt::Display for Undo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Resume { node, pid } => write!(f, "resume process {pid} of node {node}"),
            Self::PowerOn { node } => write!(f, "power the disk of node {node} on"),
            Self::Thaw { node } => write!(f, "unfreeze the disk of node {node}"),
            Self::Release { node } => write!(f, "remove the limit from the disk of node {node}"),
            Self::SetClock { node } => write!(f, "correct the clock of node {node}"),
            Self::Empty { node } => write!(f, "free space on the disk of node {node}"),
            Self::SwapBack { node } => write!(f, "restore the disk of node {node}"),
            Self::KeepSwapped { node } => write!(f, "keep the current disk of node {node}"),
            Self::Plug { cable } => write!(f, "reconnect {cable}"),
            Self::EndHang { node } => write!(f, "end the hang of node {node}"),
            Self::ResumeRemote { remote, node } => write!(f, "resume {} of {remote}", node.name),
            Self::Run { command } => write!(f, "run {command}"),
            Self::RemoveDevices { remote, .. } => write!(f, "retire the drill's devices in {remote}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AHEAD: ClockShift = ClockShift { ahead_s: 600 };

    #[tokio::test]
    async fn overlapping_equal_faults_are_undone_only_when_the_last_one_ends() {
        let data = tempfile::tempdir().unwrap();
        let journal = Journal::of(data.path());
        journal.note(vec![Undo::EndHang { node: 1 }; 2]).unwrap();
        std::fs::write(hang_file(data.path(), 1), "").unwrap();
        for still_hangs in [true, false] {
            journal.undo(&[Undo::EndHang { node: 1 }]).await.unwrap();
            assert_eq!(hang_file(data.path(), 1).exists(), still_hangs);
        }
    }

    #[tokio::test]
    async fn recorded_faults_are_undone_in_reverse_order_and_removed_from_the_journal() {
        let data = tempfile::tempdir().unwrap();
        let (journal, clocks) = (Journal::of(data.path()), Clocks::of(data.path()));
        assert_eq!(journal.open().unwrap(), []);
        for node in [1, 2] {
            journal.note([Undo::SetClock { node }]).unwrap();
            clocks.set(node, AHEAD).unwrap();
        }
        // Another process uses the same journal.
        let undone = Journal::of(data.path()).heal().await.unwrap();
        assert_eq!(undone, [Undo::SetClock { node: 2 }, Undo::SetClock { node: 1 }]);
        assert_eq!(journal.open().unwrap(), []);
        assert_eq!(std::fs::read_to_string(data.path().join("node1.clock")).unwrap(), "+0\n");
    }

    #[tokio::test]
    async fn a_failed_undo_stays_in_the_journal_and_does_not_block_the_others() {
        let data = tempfile::tempdir().unwrap();
        let journal = Journal::of(data.path());
        // A directory in its place keeps the file from being written.
        std::fs::create_dir(data.path().join("node2.clock")).unwrap();
        let lost = Undo::SetClock { node: 2 };
        journal.note([Undo::SetClock { node: 1 }, lost.clone()]).unwrap();
        Clocks::of(data.path()).set(1, AHEAD).unwrap();
        let message = journal.heal().await.unwrap_err().to_string();
        assert!(message.starts_with("cannot correct the clock of node 2: "), "{message}");
        assert_eq!(std::fs::read_to_string(data.path().join("node1.clock")).unwrap(), "+0\n");
        assert_eq!(journal.open().unwrap(), [lost]);
    }
}
