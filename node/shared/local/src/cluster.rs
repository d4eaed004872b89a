//! The node processes of one cluster, as listed in `fleet.json` in its data directory, and the files beside it.
use std::io;
use std::path::{Path, PathBuf};

use kvarter_kit::file::{directory_of, replace_file};
use rustix::process::test_kill_process;
use serde::{Deserialize, Serialize};
use tokio::process::Command;

use crate::process::{Signal, named, signal};

/// One cluster on this machine. The list of processes is read again for each use, since a restarted node is another
/// process.
#[derive(Clone, Debug)]
pub struct LocalCluster {
    file: PathBuf,
}

/// A node's latest process, which has ended if the node is down. One element of the file's JSON array.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeProcess {
    pub id: u64,
    pub pid: u32,
    /// Host and port of its public API.
    pub api_address: String,
    /// Host and port for probes and metrics, plain HTTP.
    pub admin_address: String,
}

#[derive(Debug, thiserror::Error)]
pub enum LocalClusterError {
    #[error("cannot read {}: is the cluster running on this machine?", file.display())]
    Unreadable { file: PathBuf, source: io::Error },
    #[error("{} does not describe the nodes of a cluster", file.display())]
    Malformed { file: PathBuf, source: serde_json::Error },
    #[error("{} has no node {id}", file.display())]
    UnknownNode { file: PathBuf, id: u64 },
    #[error("cannot send {signal} to process {pid} of node {id}")]
    NotSignalled { id: u64, pid: u32, signal: &'static str, source: io::Error },
}

impl LocalCluster {
    /// Name of the file in the data directory.
    pub const FILE: &str = "fleet.json";

    /// The cluster with this file, which exists only while the cluster runs.
    pub fn at(file: &Path) -> Self {
        Self { file: file.to_owned() }
    }

    /// Like [`LocalCluster::at`], but fails if the cluster does not run.
    pub fn open(file: &Path) -> Result<Self, LocalClusterError> {
        let cluster = Self::at(file);
        cluster.nodes()?;
        Ok(cluster)
    }

    /// The data directory of the cluster, which contains the file.
    pub fn data_dir(&self) -> &Path {
        directory_of(&self.file)
    }

    /// The client profile of the cluster: see [`Profile`](kvarter_api::Profile).
    pub fn client_profile(&self) -> PathBuf {
        self.data_dir().join("client.toml")
    }

    /// PEM files: `ca.pem` for all nodes, and `node{id}.pem` and `node{id}.key` of each node.
    pub fn certificates(&self) -> PathBuf {
        self.data_dir().join("tls")
    }

    /// Settings for `kvarter node --config`.
    pub fn node_settings(&self, id: u64) -> PathBuf {
        self.data_dir().join(format!("node{id}.toml"))
    }

    /// Standard output and standard error of the node's process.
    pub fn node_log(&self, id: u64) -> PathBuf {
        self.data_dir().join(format!("node{id}.log"))
    }

    /// The command line of a node with its settings. `program` is Kvarter's. If there is a `launcher`, it is called
    /// with the node's number and that command line, and must replace itself with it.
    pub fn node_command(&self, id: u64, program: &Path, launcher: Option<&Path>) -> Command {
        let mut command = Command::new(launcher.unwrap_or(program));
        if launcher.is_some() {
            command.arg(id.to_string()).arg(program);
        }
        command.args(["node", "--config"]).arg(self.node_settings(id));
        command
    }

    /// All nodes, in the order of their ids.
    pub fn nodes(&self) -> Result<Vec<NodeProcess>, LocalClusterError> {
        let file = || self.file.clone();
        let text =
            std::fs::read(&self.file).map_err(|source| LocalClusterError::Unreadable { file: file(), source })?;
        let mut nodes: Vec<NodeProcess> =
            serde_json::from_slice(&text).map_err(|source| LocalClusterError::Malformed { file: file(), source })?;
        nodes.sort_by_key(|node| node.id);
        Ok(nodes)
    }

    pub fn node(&self, id: u64) -> Result<NodeProcess, LocalClusterError> {
        let node = self.nodes()?.into_iter().find(|node| node.id == id);
        node.ok_or_else(|| LocalClusterError::UnknownNode { file: self.file.clone(), id })
    }

    /// Kills the process of node `id` and returns what was killed.
    pub fn kill(&self, id: u64) -> Result<NodeProcess, LocalClusterError> {
        let node = self.node(id)?;
        node.kill()?;
        Ok(node)
    }

    /// Writes the current processes to the file, for other programs.
    pub fn write<'a>(&self, nodes: impl IntoIterator<Item = &'a NodeProcess>) -> io::Result<()> {
        replace_file(&self.file, &serde_json::to_vec_pretty(&Vec::from_iter(nodes))?)
    }

    /// Removes the file, because the cluster no longer runs.
    pub fn remove(&self) -> io::Result<()> {
        match std::fs::remove_file(&self.file) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            Ok(()) | Err(_) => Ok(()),
        }
    }
}

impl NodeProcess {
    /// Whether the process still exists. One that has ended but was not yet waited for counts as existing.
    pub fn exists(&self) -> bool {
        named(self.pid).is_ok_and(|pid| test_kill_process(pid).is_ok())
    }

    /// The program of the process, while it runs.
    pub fn program(&self) -> PathBuf {
        PathBuf::from(format!("/proc/{}/exe", self.pid))
    }

    /// Ends the process with SIGKILL; it cannot react.
    pub fn kill(&self) -> Result<(), LocalClusterError> {
        self.signal(Signal::KILL, "SIGKILL")
    }

    /// Stops the process with SIGSTOP. [`NodeProcess::is_paused`] reports when it has stopped.
    pub fn pause(&self) -> Result<(), LocalClusterError> {
        self.signal(Signal::STOP, "SIGSTOP")
    }

    /// Continues a paused process; has no effect on others.
    pub fn resume(&self) -> Result<(), LocalClusterError> {
        self.signal(Signal::CONT, "SIGCONT")
    }

    /// Whether the process is stopped by a signal.
    pub fn is_paused(&self) -> bool {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.pid));
        stat.is_ok_and(|stat| process_state(&stat) == Some('T'))
    }

    fn signal(&self, number: Signal, name: &'static str) -> Result<(), LocalClusterError> {
        let Self { id, pid, .. } = *self;
        signal(pid, number).map_err(|source| LocalClusterError::NotSignalled { id, pid, signal: name, source })
    }
}

/// The state letter in the text of `/proc/{pid}/stat`. It follows the program's name, which may contain blanks and
/// parentheses.
fn process_state(stat: &str) -> Option<char> {
    let (_, after_name) = stat.rsplit_once(')')?;
    after_name.trim_start().chars().next()
}

#[cfg(test)]
mod tests {
    use std::process::{Child, Command, Stdio};

    use super::*;

    fn process(id: u64, pid: u32) -> NodeProcess {
        let (api_address, admin_address) = ("127.0.0.1:1".to_owned(), "127.0.0.1:2".to_owned());
        NodeProcess { id, pid, api_address, admin_address }
    }

    /// A process in place of a node's, and a cluster with it as node 2.
    fn sleeper(dir: &tempfile::TempDir) -> (Child, LocalCluster) {
        let child = Command::new("sleep").arg("600").stdout(Stdio::null()).spawn().unwrap();
        let cluster = LocalCluster::at(&dir.path().join(LocalCluster::FILE));
        cluster.write(&[process(2, child.id())]).unwrap();
        (child, cluster)
    }

    #[test]
    fn the_fleet_file_lists_the_written_nodes_until_it_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(LocalCluster::FILE);
        let cluster = LocalCluster::at(&file);
        assert!(matches!(LocalCluster::open(&file), Err(LocalClusterError::Unreadable { .. })));
        cluster.write(&[process(2, 9), process(1, 8)]).unwrap();
        assert_eq!(LocalCluster::open(&file).unwrap().nodes().unwrap(), [process(1, 8), process(2, 9)]);
        assert!(matches!(cluster.node(9), Err(LocalClusterError::UnknownNode { id: 9, .. })));
        assert_eq!(cluster.data_dir(), dir.path());
        for _ in 0..2 {
            cluster.remove().unwrap();
            assert!(!file.exists());
        }
    }

    #[test]
    fn a_fleet_file_that_is_not_an_array_is_refused_with_its_name() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(LocalCluster::FILE);
        let text = r#"[{"id": 2, "pid": 7, "api_address": "127.0.0.1:1", "admin_address": "127.0.0.1:2"}]"#;
        std::fs::write(&file, text).unwrap();
        assert_eq!(LocalCluster::open(&file).unwrap().nodes().unwrap(), [process(2, 7)]);
        std::fs::write(&file, "{}").unwrap();
        let malformed = LocalCluster::open(&file).unwrap_err().to_string();
        assert!(malformed.contains("fleet.json"), "{malformed}");
    }

    #[test]
    fn a_killed_process_is_gone() {
        let dir = tempfile::tempdir().unwrap();
        let (mut child, cluster) = sleeper(&dir);
        let node = cluster.kill(2).unwrap();
        let status = child.wait().unwrap();
        assert!(!status.success() && status.code().is_none(), "ended by a signal");
        assert!(!node.exists());
        assert!(matches!(cluster.kill(2), Err(LocalClusterError::NotSignalled { id: 2, .. })));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_paused_process_stands_still_until_it_is_resumed() {
        let dir = tempfile::tempdir().unwrap();
        let (mut child, cluster) = sleeper(&dir);
        let node = cluster.node(2).unwrap();
        node.pause().unwrap();
        while !node.is_paused() {
            std::thread::yield_now();
        }
        node.resume().unwrap();
        while node.is_paused() {
            std::thread::yield_now();
        }
        assert!(node.exists());
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(!node.is_paused());
    }

    #[test]
    fn the_process_state_is_parsed_whatever_the_process_name() {
        assert_eq!(process_state("77 (kvarter) T 1 77"), Some('T'));
        assert_eq!(process_state("77 (a) S (b) R 1"), Some('R'));
        assert_eq!(process_state("77"), None);
    }

    #[test]
    fn a_launcher_gets_the_nodes_number_and_its_command_line() {
        let cluster = LocalCluster::at(Path::new("/data/fleet.json"));
        let words = |command: tokio::process::Command| {
            let command = command.as_std();
            let words = std::iter::once(command.get_program()).chain(command.get_args());
            words.map(|word| word.to_str().unwrap().to_owned()).collect::<Vec<_>>().join(" ")
        };
        let program = Path::new("kvarter");
        assert_eq!(words(cluster.node_command(2, program, None)), "kvarter node --config /data/node2.toml");
        let launched = cluster.node_command(2, program, Some(Path::new("/data/launch")));
        assert_eq!(words(launched), "/data/launch 2 kvarter node --config /data/node2.toml");
    }
}
