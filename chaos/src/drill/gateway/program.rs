//! The vendor's program as a process. Its output goes to the tap.
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, Command};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::broken;
use super::tap::Tap;
use crate::children::ProcessGroup;

/// For the last output of a killed program. A child that has left its process group may keep the pipes open.
const LAST_OUTPUT_MAX: Duration = Duration::from_secs(2);

pub(super) struct Program {
    command: Command,
    tap: Arc<Mutex<Tap>>,
    running: Option<Running>,
}

struct Running {
    group: ProcessGroup,
    child: Child,
    input: ChildStdin,
    readers: JoinSet<()>,
}

impl Program {
    /// It gets none of the caller's `KVARTER_…` variables, so that it reaches no other cluster.
    pub(super) fn new(words: &[String], profile: &Path, state: &Path, tap: &Arc<Mutex<Tap>>) -> Self {
        let mut command = Command::new(&words[0]);
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("KVARTER_")) {
            command.env_remove(name);
        }
        command.args(&words[1..]).env("KVARTER_PROFILE", profile).env("STATE_DIRECTORY", state);
        Self { command, tap: Arc::clone(tap), running: None }
    }

    pub(super) fn start(&mut self) -> anyhow::Result<()> {
        self.tap.lock().log("check", "starts the program");
        let group = ProcessGroup::around(&mut self.command)?;
        let spawned = self.command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut child = spawned.context("cannot start the program")?;
        let input = child.stdin.take().expect("it is piped");
        let mut readers = JoinSet::new();
        readers.spawn(read(child.stdout.take().expect("it is piped"), Arc::clone(&self.tap), Tap::on_output));
        readers.spawn(read(child.stderr.take().expect("it is piped"), Arc::clone(&self.tap), Tap::on_error_output));
        self.running = Some(Running { group, child, input, readers });
        Ok(())
    }

    /// The lines of a round fit into the pipe, so a program that does not read cannot block this.
    pub(super) async fn write(&mut self, line: &str) -> anyhow::Result<()> {
        self.tap.lock().log("stdin", line);
        let input = &mut self.running.as_mut().context("the program was not started")?.input;
        let written = input.write_all(format!("{line}\n").as_bytes()).await;
        Ok(written.map_err(|_closed| broken("the program has ended, or has closed its standard input"))?)
    }

    /// How it has ended by itself.
    pub(super) fn exit(&mut self) -> std::io::Result<Option<ExitStatus>> {
        self.running.as_mut().map_or(Ok(None), |running| running.child.try_wait())
    }

    /// Ends it and its children with SIGKILL.
    pub(super) async fn kill(&mut self) -> anyhow::Result<()> {
        let Some(Running { group, mut child, input, readers }) = self.running.take() else { return Ok(()) };
        self.tap.lock().log("check", "kills the program");
        drop(group);
        // It may have left the group.
        child.kill().await?;
        drop(input);
        drop(timeout(LAST_OUTPUT_MAX, readers.join_all()).await);
        Ok(())
    }
}

async fn read(output: impl AsyncRead + Unpin, tap: Arc<Mutex<Tap>>, on_line: fn(&mut Tap, &str)) {
    let mut lines = BufReader::new(output).split(b'\n');
    while let Ok(Some(line)) = lines.next_segment().await {
        on_line(&mut tap.lock(), String::from_utf8_lossy(&line).trim());
    }
}
