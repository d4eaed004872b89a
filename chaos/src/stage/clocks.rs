//! A separate clock for each node: `libfaketime` in the node reads from a file how far its wall clock should be wrong.
//!
//! The monotonic clock stays correct, as it does when a real clock is set.
use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use kvarter_local::NodeProcess;

use super::{Launcher, has_setting, on, remove_if_there};

/// Where distributions install the library for multi-threaded programs.
const LIBRARY_DIRS: [&str; 4] = [
    "/usr/lib/x86_64-linux-gnu/faketime",
    "/usr/lib/aarch64-linux-gnu/faketime",
    "/usr/lib64/faketime",
    "/usr/lib/faketime",
];
/// Far more nodes than one host can run.
const NODES_MAX: u64 = 255;

const LIBRARY: &str = "libfaketimeMT.so.1";

/// Error of a clock in seconds; positive if it is ahead.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClockShift {
    pub(crate) ahead_s: i64,
}

impl fmt::Display for ClockShift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let size = self.ahead_s.unsigned_abs();
        write!(f, "{size} s {}", if self.ahead_s < 0 { "behind" } else { "ahead" })
    }
}

/// The clocks of the nodes in one data directory.
#[derive(Clone, Debug)]
pub(crate) struct Clocks {
    data: PathBuf,
}

impl Clocks {
    pub(crate) fn of(data: &Path) -> Self {
        Self { data: data.to_owned() }
    }

    /// Why this host cannot give each node its own clock; `None` if it can.
    pub(crate) fn host_unable() -> Option<String> {
        Self::library().err().map(|missing| missing.to_string())
    }

    fn library() -> anyhow::Result<PathBuf> {
        let found = LIBRARY_DIRS.iter().map(|dir| Path::new(dir).join(LIBRARY)).find(|place| place.is_file());
        found.context("libfaketime (Debian's package faketime) is not installed")
    }

    /// Creates the files of nodes 1 to `nodes` with correct clocks, and has the nodes read them.
    pub(crate) fn make(&self, nodes: u64, launcher: &mut Launcher) -> anyhow::Result<()> {
        let library = Self::library()?;
        launcher.set(|_| format!("LD_PRELOAD={}", library.display()));
        launcher.set(|node| format!("FAKETIME_TIMESTAMP_FILE={}", self.file(node).display()));
        launcher.set(|_| "FAKETIME_CACHE_DURATION=1".to_owned());
        launcher.set(|_| "FAKETIME_DONT_FAKE_MONOTONIC=1".to_owned());
        (1..=nodes).try_for_each(|node| self.set(node, ClockShift::default()))
    }

    /// Removes the files of all nodes. Without a file a node has the correct time. If a file remains, its clock may
    /// stay wrong, so that is an error.
    pub(super) fn remove(&self) -> anyhow::Result<()> {
        (1..=NODES_MAX).try_for_each(|node| remove_if_there(&self.file(node)))
    }

    /// Sets the clock of `node`, which reads it within a second.
    pub(crate) fn set(&self, node: u64, shift: ClockShift) -> anyhow::Result<()> {
        // Replaced atomically, because a partial number would be another time.
        let (file, fresh) = (self.file(node), self.file(node).with_extension("clock.new"));
        on(&fresh, std::fs::write(&fresh, format!("{:+}\n", shift.ahead_s)))?;
        on(&file, std::fs::rename(&fresh, &file))
    }

    /// Whether the process of `node` reads its clock from here.
    pub(crate) fn is_read_by(&self, node: &NodeProcess) -> bool {
        let maps = std::fs::read_to_string(format!("/proc/{}/maps", node.pid)).unwrap_or_default();
        let file = self.data.canonicalize().unwrap_or_else(|_gone| self.data.clone()).join(file_name(node.id));
        has_setting(node, &format!("FAKETIME_TIMESTAMP_FILE={}", file.display())) && maps.contains(LIBRARY)
    }

    fn file(&self, node: u64) -> PathBuf {
        self.data.join(file_name(node))
    }
}

fn file_name(node: u64) -> String {
    format!("node{node}.clock")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_is_written_as_the_library_reads_it() {
        let data = tempfile::tempdir().unwrap();
        let clocks = Clocks::of(data.path());
        for (ahead_s, text, words) in
            [(600, "+600\n", "600 s ahead"), (-600, "-600\n", "600 s behind"), (0, "+0\n", "0 s ahead")]
        {
            let shift = ClockShift { ahead_s };
            clocks.set(2, shift).unwrap();
            assert_eq!(std::fs::read_to_string(clocks.file(2)).unwrap(), text);
            assert_eq!(shift.to_string(), words);
        }
    }

    #[test]
    fn removing_clocks_ignores_missing_files_and_reports_other_errors() {
        let data = tempfile::tempdir().unwrap();
        let clocks = Clocks::of(data.path());
        clocks.set(2, ClockShift { ahead_s: 600 }).unwrap();
        clocks.remove().unwrap();
        assert!(!clocks.file(2).exists());
        std::fs::create_dir(clocks.file(3)).unwrap();
        assert!(clocks.remove().unwrap_err().to_string().contains("node3.clock"));
    }
}
