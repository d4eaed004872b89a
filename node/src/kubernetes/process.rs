//! `kvarter kubernetes process`: shows and signals the node of this container, whose image has no `ps` and no `kill`.

use std::io::Write;
use std::path::Path;

use anyhow::{Context, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

/// The chart sets it for the node, and `kubectl exec` for each further process of that container.
const NAME_VARIABLE: &str = "KVARTER_NODE__NAME";

/// Index of the start time among the fields of `/proc/PID/stat` that follow the program's name.
const START_TIME_FIELD: usize = 19;

#[derive(Debug, clap::Args)]
pub(crate) struct ProcessArguments {
    /// Then send it this signal
    #[arg(long)]
    signal: Option<SignalName>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum SignalName {
    Kill,
    Stop,
    Cont,
}

#[derive(Debug, PartialEq)]
struct NodeProcess {
    pid: i32,
    start_ticks: u64,
    is_paused: bool,
}

impl ProcessArguments {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let name = std::env::var(NAME_VARIABLE).context("this command works only in the container of a node")?;
        let node = find(Path::new("/proc"), &name)?;
        let id = |node: &NodeProcess| format!("{}@{}", node.pid, node.start_ticks);
        let shown = node.as_ref().map(|node| json!({ "id": id(node), "is_paused": node.is_paused }));
        writeln!(std::io::stdout(), "{}", json!(shown))?;
        let signal = match self.signal {
            None => return Ok(()),
            Some(SignalName::Kill) => Signal::KILL,
            Some(SignalName::Stop) => Signal::STOP,
            Some(SignalName::Cont) => Signal::CONT,
        };
        let pid = node.and_then(|node| Pid::from_raw(node.pid)).with_context(|| format!("{name} does not run here"))?;
        ensure!(!pid.is_init(), "{name} is process 1, which ignores this signal: its pod needs shareProcessNamespace");
        kill_process(pid, signal).with_context(|| format!("cannot signal {name}"))
    }
}

fn find(proc: &Path, name: &str) -> anyhow::Result<Option<NodeProcess>> {
    let mut nodes = Vec::new();
    for entry in proc.read_dir().with_context(|| format!("cannot read {}", proc.display()))? {
        nodes.extend(read_node(&entry?.path(), name));
    }
    ensure!(nodes.len() <= 1, "{} nodes named {name} run here", nodes.len());
    Ok(nodes.pop())
}

/// `None` for any other process, and for one that has just ended.
fn read_node(directory: &Path, name: &str) -> Option<NodeProcess> {
    let pid = directory.file_name()?.to_str()?.parse().ok()?;
    let read = |file: &str| Some(String::from_utf8_lossy(&std::fs::read(directory.join(file)).ok()?).into_owned());
    let command = read("cmdline")?;
    let mut words = command.split('\0');
    let is_node = Path::new(words.next()?).ends_with("kvarter") && words.next()? == "node";
    if !is_node || !read("environ")?.split('\0').any(|entry| entry.split_once('=') == Some((NAME_VARIABLE, name))) {
        return None;
    }
    let stat = read("stat")?;
    let fields: Vec<_> = stat.rsplit_once(") ")?.1.split(' ').collect();
    let start_ticks = fields.get(START_TIME_FIELD)?.parse().ok()?;
    Some(NodeProcess { pid, start_ticks, is_paused: fields.first() == Some(&"T") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_one_node_with_the_name_is_found() {
        let proc = tempfile::tempdir().unwrap();
        let start = |pid: &str, command: &str, name: &str| {
            let directory = proc.path().join(pid);
            std::fs::create_dir(&directory).unwrap();
            std::fs::write(directory.join("cmdline"), command.replace(' ', "\0")).unwrap();
            std::fs::write(directory.join("environ"), format!("HOME=/\0{NAME_VARIABLE}={name}\0")).unwrap();
            let stat = format!("{pid} (kvarter) T 0 7 7 0 -1 4194560 9 0 0 0 5 3 0 0 20 0 12 0 4711 1000");
            std::fs::write(directory.join("stat"), stat).unwrap();
        };
        start("2", "kvarter kubernetes process", "kv-1");
        start("3", "grep node", "kv-1");
        start("4", "kvarter node", "kv-10");
        assert_eq!(find(proc.path(), "kv-1").unwrap(), None);
        start("7", "/usr/bin/kvarter node --config node.toml", "kv-1");
        assert_eq!(
            find(proc.path(), "kv-1").unwrap(),
            Some(NodeProcess { pid: 7, start_ticks: 4711, is_paused: true })
        );
        start("8", "kvarter node", "kv-1");
        assert_eq!(find(proc.path(), "kv-1").unwrap_err().to_string(), "2 nodes named kv-1 run here");
    }
}
