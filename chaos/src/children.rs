//! Child processes that Ctrl-C does not reach, and that end with the runner, even if it is killed.
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};
use tokio::process::{Child, Command};

pub(crate) const DEADLINE: Duration = Duration::from_secs(20);

/// A command has ended without success.
#[derive(Debug, thiserror::Error)]
#[error("{title}: {stderr} ({status})")]
pub(crate) struct FailedCommand {
    title: String,
    pub(crate) stderr: String,
    pub(crate) status: ExitStatus,
}

/// A process group. Its leader kills it when a pipe from the runner closes, which dropping this also does.
pub(crate) struct ProcessGroup {
    leader: Child,
}

impl ProcessGroup {
    /// A new group, in which `command` will start.
    pub(crate) fn around(command: &mut Command) -> anyhow::Result<Self> {
        let mut leader = Command::new("/bin/sh");
        // A member that prompts on the terminal would otherwise stop the leader too.
        leader.args(["-c", "trap '' HUP TTIN TTOU; read -r line; kill -s KILL 0"]).process_group(0);
        leader.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        let group = Self { leader: leader.spawn().context("cannot start /bin/sh")? };
        let id = group.leader.id().context("/bin/sh has ended")?;
        command.process_group(id.try_into()?).stdin(Stdio::null()).kill_on_drop(true);
        Ok(group)
    }

    /// Lets the processes live that a command has left behind on purpose, such as a shared connection of ssh.
    pub(crate) fn release(mut self) -> std::io::Result<()> {
        self.leader.start_kill()
    }
}

/// Like [`run_to_end`], but for at most [`DEADLINE`].
pub(crate) async fn run(title: &str, command: &mut Command) -> anyhow::Result<String> {
    let ran = tokio::time::timeout(DEADLINE, run_to_end(title, command)).await;
    ran.with_context(|| format!("{title}: no answer within {DEADLINE:?}"))?
}

/// Returns the standard output. Errors have `title` instead of the command, which may be a whole script.
pub(crate) async fn run_to_end(title: &str, command: &mut Command) -> anyhow::Result<String> {
    let group = ProcessGroup::around(command)?;
    let output = Box::pin(command.output()).await.with_context(|| format!("cannot start {title}"))?;
    group.release()?;
    let stderr = String::from_utf8_lossy(&output.stderr).trim().to_owned();
    ensure!(output.status.success(), FailedCommand { title: title.to_owned(), stderr, status: output.status });
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    #[tokio::test]
    async fn a_child_is_killed_when_the_pipe_from_the_runner_closes() {
        let mut command = Command::new("sleep");
        let group = ProcessGroup::around(command.arg("120")).unwrap();
        let mut child = command.spawn().unwrap();
        drop(group);
        assert_eq!(child.wait().await.unwrap().signal(), Some(9));
    }
}
