//! A process of a compared system: its output goes to a log, and it ends with this program.
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::anyhow;
use kvarter_local::{Signal, signal, start_logged};
use tokio::process::{Child, Command};
use tokio::time::timeout;

/// Maximum time for a process to end on request; then it is killed.
const END_MAX: Duration = Duration::from_secs(60);

/// Returns the first line of the program's version. Fails if there is no such program; `hint` says what to do then.
pub(super) async fn find(program: &Path, hint: &'static str) -> anyhow::Result<String> {
    let asked = Command::new(program).arg("--version").stdin(Stdio::null()).output().await;
    let answer = asked.map_err(|source| not_started(program, hint, source))?;
    Ok(String::from_utf8_lossy(&answer.stdout).lines().next().unwrap_or_default().to_owned())
}

fn not_started(program: &Path, hint: &'static str, source: io::Error) -> anyhow::Error {
    match source.kind() {
        io::ErrorKind::NotFound => anyhow!("there is no program {}: {hint}", program.display()),
        _ => anyhow!(source).context(format!("cannot start {}", program.display())),
    }
}

fn ended(log: &Path) -> anyhow::Error {
    anyhow!("a process ended unexpectedly; its log is {}", log.display())
}

#[derive(Debug)]
pub(super) struct Process {
    child: Child,
    pub(super) pid: u32,
    log: PathBuf,
}

impl Process {
    /// Starts `command`; `hint` says what to do if there is no such program.
    pub(super) fn start(command: &mut Command, log: PathBuf, hint: &'static str) -> anyhow::Result<Self> {
        let started = start_logged(command.stdin(Stdio::null()), &log);
        let child = started.map_err(|source| not_started(command.as_std().get_program().as_ref(), hint, source))?;
        let pid = child.id().expect("the process was not waited for yet");
        Ok(Self { child, pid, log })
    }

    /// Fails if the process has ended on its own.
    pub(super) fn check(&mut self) -> anyhow::Result<()> {
        match self.child.try_wait() {
            Ok(None) => Ok(()),
            Ok(Some(_)) | Err(_) => Err(ended(&self.log)),
        }
    }

    /// Waits until the process has succeeded.
    pub(super) async fn finish(mut self) -> anyhow::Result<()> {
        match self.child.wait().await {
            Ok(status) if status.success() => Ok(()),
            Ok(_) | Err(_) => Err(ended(&self.log)),
        }
    }

    /// Waits for `work`, and fails if the process ends before that.
    pub(super) async fn during<T>(&mut self, work: impl Future<Output = T>) -> anyhow::Result<T> {
        tokio::select! {
            done = work => Ok(done),
            _ended = self.child.wait() => Err(ended(&self.log)),
        }
    }

    /// Kills the process without warning, and waits for its end.
    pub(super) async fn kill(&mut self) -> anyhow::Result<()> {
        self.child.kill().await.map_err(|_ended| ended(&self.log))
    }

    /// Asks the process to end with the signal `request`, and waits until it has.
    pub(super) async fn stop(mut self, request: Signal) -> anyhow::Result<()> {
        self.check()?;
        signal(self.pid, request).map_err(|_gone| ended(&self.log))?;
        if timeout(END_MAX, self.child.wait()).await.is_err() {
            self.kill().await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_program_that_is_not_there_is_named_with_what_to_do() {
        let error = find(Path::new("/nowhere/etcd"), "install it").await.unwrap_err();
        assert_eq!(error.to_string(), "there is no program /nowhere/etcd: install it");
        assert!(find(Path::new("sh"), "install it").await.is_ok());
    }
}
