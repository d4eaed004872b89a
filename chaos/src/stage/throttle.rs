//! Simulates a slow disk for one process: the kernel's block IO controller limits it to a few writes per second.
//!
//! It needs cgroup version 1, whose limits also apply to a process that is moved into a group while it runs.
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::ensure;
use kvarter_local::NodeProcess;
use rustix::fs::{major, minor};
use tokio::process::Command;

use super::{on, unable_as_root};
use crate::tool::run;

const CONTROLLER: &str = "/sys/fs/cgroup/blkio";
const LIMIT: &str = "blkio.throttle.write_iops_device";
const PROCESSES: &str = "cgroup.procs";
/// Writes per second. A sync takes two or more, so it lasts some tenths of a second.
const WRITES_PER_S: u32 = 10;
/// Number of synced writes for the check of the limit, and the minimum time that they take under it.
const PROOF_WRITES: u32 = 5;
const PROOF_MIN: Duration = Duration::from_millis(400);
const WITNESS: &str = "written-slowly";

/// The control group of one node's process.
#[derive(Clone, Debug)]
pub(crate) struct Throttle {
    group: PathBuf,
}

impl Throttle {
    /// Why this host cannot slow down a disk; `None` if it can.
    pub(crate) fn host_unable() -> Option<String> {
        let has_limits = Path::new(CONTROLLER).join(LIMIT).exists();
        let lacks = || "there are no block IO limits of cgroup version 1 here".to_owned();
        unable_as_root(&["dd", "sh"]).or_else(|| (!has_limits).then(lacks))
    }

    pub(crate) fn of(node: u64) -> Self {
        Self { group: Path::new(CONTROLLER).join(format!("kvarter-{node}")) }
    }

    /// Slows the writes of `process` to the disk of `directory`.
    pub(crate) fn slow(&self, process: &NodeProcess, directory: &Path) -> anyhow::Result<()> {
        let device = on(directory, std::fs::metadata(directory))?.dev();
        on(&self.group, std::fs::create_dir_all(&self.group))?;
        self.write(LIMIT, &format!("{}:{} {WRITES_PER_S}", major(device), minor(device)))?;
        self.write(PROCESSES, &process.pid.to_string())
    }

    /// Measures synced writes to `directory` by another process in the group.
    pub(crate) async fn prove(&self, directory: &Path) -> anyhow::Result<()> {
        let witness = directory.join(WITNESS);
        let begin = Instant::now();
        let script = "echo $$ > \"$1\" && exec dd if=/dev/zero of=\"$2\" bs=4096 count=\"$3\" oflag=dsync status=none";
        let mut dd = Command::new("sh");
        dd.args(["-c", script, "sh"]).arg(self.group.join(PROCESSES)).arg(&witness).arg(PROOF_WRITES.to_string());
        run(&mut dd).await?;
        let took = begin.elapsed();
        on(&witness, std::fs::remove_file(&witness))?;
        ensure!(took >= PROOF_MIN, "{PROOF_WRITES} synced writes of a throttled process took {took:?} only");
        Ok(())
    }

    /// Removes the limit for all processes of the group. Idempotent.
    pub(crate) fn release(&self) -> anyhow::Result<()> {
        let Ok(processes) = std::fs::read_to_string(self.group.join(PROCESSES)) else { return Ok(()) };
        let outside = Path::new(CONTROLLER).join(PROCESSES);
        for pid in processes.lines() {
            // A process that has ended meanwhile can be ignored.
            std::fs::write(&outside, pid).ok();
        }
        on(&self.group, std::fs::remove_dir(&self.group))
    }

    fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        let path = self.group.join(name);
        on(&path, std::fs::write(&path, text))
    }
}
