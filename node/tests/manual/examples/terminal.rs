//! What the reader of a page has: an empty directory, a shell that finds `kvarter`, and a cluster from `kvarter dev`.
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use kvarter_local::{Signal, signal, start_logged};
use tempfile::{NamedTempFile, TempDir};
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

use crate::page::Page;
use crate::{PROGRAM, repository};

/// Far longer than a command, or the start or stop of a cluster takes.
const TIMEOUT: Duration = Duration::from_secs(180);
const POLL_PAUSE: Duration = Duration::from_millis(50);

#[derive(Clone, Copy)]
pub(super) enum Cluster {
    Empty,
    Town,
}

impl Cluster {
    /// The cluster that the page names in a comment.
    pub(super) fn of(page: &Page) -> Self {
        let named = page.prose.iter().find_map(|line| line.text.trim().strip_prefix("<!-- cluster: "));
        match named {
            Some("empty -->") => Self::Empty,
            Some("town -->") => Self::Town,
            _ => panic!("{} needs the line `<!-- cluster: empty -->` or `<!-- cluster: town -->`", page.path),
        }
    }

    fn arguments(self) -> &'static [&'static str] {
        match self {
            Self::Empty => &["dev", "--idle", "--nodes", "1"],
            // Without the past, which takes most of a minute.
            Self::Town => &["dev", "--past", "0s"],
        }
    }
}

pub(super) struct Terminal {
    /// Killed when it is dropped; its nodes then exit.
    cluster: Child,
    dir: TempDir,
}

impl Terminal {
    /// Returns once `kvarter dev` has printed the link to the city's page, which is its last step.
    pub(super) async fn open(cluster: Cluster) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let log = NamedTempFile::new().unwrap();
        let mut cluster = start_logged(command(PROGRAM, dir.path()).args(cluster.arguments()), log.path()).unwrap();
        let printed = || std::fs::read_to_string(log.path()).unwrap();
        let started = async {
            while !printed().contains("://") {
                assert!(cluster.try_wait().unwrap().is_none(), "kvarter dev has ended:\n{}", printed());
                sleep(POLL_PAUSE).await;
            }
        };
        timeout(TIMEOUT, started).await.unwrap_or_else(|_| panic!("kvarter dev does not start:\n{}", printed()));
        Self { cluster, dir }
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        let file = self.dir.path().join(name);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, text).unwrap();
    }

    /// Returns standard output and standard error together, as a terminal shows them.
    pub(super) async fn run(&self, line: &str) -> (ExitStatus, String) {
        let log = NamedTempFile::new().unwrap();
        let mut shell = command("bash", self.dir.path());
        shell.env("PAGE", format!("http://{}", self.address("page"))).env("NODE", self.address("api"));
        shell.env("SOURCE", repository::root()).env("no_proxy", "127.0.0.1");
        let mut shell = start_logged(shell.args(["-o", "pipefail", "-c", line]), log.path()).unwrap();
        let status = timeout(TIMEOUT, shell.wait()).await.unwrap_or_else(|_| panic!("`{line}` does not end"));
        (status.unwrap(), std::fs::read_to_string(log.path()).unwrap())
    }

    fn address(&self, port: &str) -> String {
        let file = std::fs::read(self.dir.path().join(".kvarter/dev/addresses.json")).unwrap();
        let nodes: serde_json::Value = serde_json::from_slice(&file).unwrap();
        nodes[0][port].as_str().unwrap().to_owned()
    }

    pub(super) async fn close(mut self) {
        signal(self.cluster.id().unwrap(), Signal::INT).unwrap();
        timeout(TIMEOUT, self.cluster.wait()).await.expect("kvarter dev ends").unwrap();
    }
}

/// Without the developer's own `KVARTER_` variables, which could name another cluster.
fn command(program: &str, dir: &Path) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("KVARTER_")) {
        command.env_remove(name);
    }
    let path = format!("{}:{}", Path::new(PROGRAM).parent().unwrap().display(), std::env::var("PATH").unwrap());
    command.current_dir(dir).env("PATH", path).env("TZ", "UTC").stdin(Stdio::null());
    command
}
