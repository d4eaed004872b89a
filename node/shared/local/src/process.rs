//! Starts any process on this machine with a log, and sends signals.
use std::fs::OpenOptions;
use std::io;
use std::path::Path;

use rustix::process::{Pid, kill_process};
use tokio::process::{Child, Command};

pub use rustix::process::Signal;

/// Starts `command` with its output appended to `log`. The process is killed when the child is dropped.
pub fn start_logged(command: &mut Command, log: &Path) -> io::Result<Child> {
    let log = OpenOptions::new().create(true).append(true).open(log)?;
    command.stdout(log.try_clone()?).stderr(log).kill_on_drop(true).spawn()
}

/// Sends `signal` to the process `pid`, never to a group of processes.
pub fn signal(pid: u32, signal: Signal) -> io::Result<()> {
    Ok(kill_process(named(pid)?, signal)?)
}

/// Refuses 0, 1 and negative numbers. For the system they mean groups of processes or its first process, never a node
/// or a child.
pub(crate) fn named(pid: u32) -> io::Result<Pid> {
    let pid = i32::try_from(pid).ok().filter(|pid| *pid > 1).and_then(Pid::from_raw);
    pid.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "this is not the id of a process"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_of_processes_are_never_signalled() {
        for pid in [0, 1, u32::MAX] {
            assert_eq!(signal(pid, Signal::CONT).unwrap_err().kind(), io::ErrorKind::InvalidInput);
        }
    }
}
