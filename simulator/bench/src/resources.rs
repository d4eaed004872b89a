//! Resources used by processes on this machine: processor time, memory and bytes written, read from Linux' `/proc`.
//!
//! Start at [`Usage::of`] for one process, at [`UsageWatch`] for a cluster's nodes over time.
mod watch;

use std::path::PathBuf;
use std::time::Duration;
use std::{fs, io};

pub(crate) use watch::{UsagePoint, UsageWatch};

/// Resources that one process has used so far.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Usage {
    /// Processor time, user and system, all threads.
    pub cpu: Duration,
    pub resident_bytes: u64,
    /// Resident bytes that are not file pages, so they cannot be dropped and read again.
    pub anonymous_bytes: u64,
    /// Passed to the file system for writing to a disk.
    pub written_bytes: u64,
}

#[derive(Debug, thiserror::Error)]
pub enum UsageError {
    #[error("cannot read {}; has process {pid} ended?", file.display())]
    Unreadable { file: PathBuf, pid: u32, source: io::Error },
    #[error("{} has no {field}", file.display())]
    Incomplete { file: PathBuf, field: &'static str },
}

impl Usage {
    /// Fails if the process has ended. Bytes written are 0 for the process of another user.
    pub fn of(pid: u32) -> Result<Self, UsageError> {
        let dir = PathBuf::from(format!("/proc/{pid}"));
        let read = |name: &str| {
            let file = dir.join(name);
            fs::read_to_string(&file).map_err(|source| UsageError::Unreadable { file, pid, source })
        };
        let incomplete = |name: &str, field| UsageError::Incomplete { file: dir.join(name), field };
        let (stat, status) = (read("stat")?, read("status")?);
        let io = read("io").unwrap_or_default();
        Ok(Self {
            cpu: cpu(&stat).ok_or_else(|| incomplete("stat", "processor time"))?,
            resident_bytes: kibibytes(&status, "VmRSS:").ok_or_else(|| incomplete("status", "VmRSS"))?,
            anonymous_bytes: kibibytes(&status, "RssAnon:").ok_or_else(|| incomplete("status", "RssAnon"))?,
            written_bytes: number(&io, "write_bytes:").unwrap_or(0),
        })
    }
}

/// Processor time from `/proc/{pid}/stat`, whose second field is a name in brackets that may contain blanks and
/// brackets.
fn cpu(stat: &str) -> Option<Duration> {
    const USER: usize = 11;
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let ticks = |place: usize| fields.get(place)?.parse::<u64>().ok();
    let ticks = ticks(USER)? + ticks(USER + 1)?;
    let per_s = rustix::param::clock_ticks_per_second();
    Some(Duration::from_nanos(ticks.checked_mul(1_000_000_000 / per_s.max(1))?))
}

fn kibibytes(text: &str, field: &str) -> Option<u64> {
    number(text, field)?.checked_mul(1_024)
}

fn number(text: &str, field: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(field))?;
    rest.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_os = "linux")]
    fn this_process_uses_memory() {
        let usage = Usage::of(std::process::id()).unwrap();
        assert!(usage.resident_bytes > 1 << 20 && usage.anonymous_bytes <= usage.resident_bytes, "{usage:?}");
    }

    #[test]
    fn a_process_that_has_ended_is_an_error() {
        // The maximum process id is 2^22.
        assert!(matches!(Usage::of(u32::MAX), Err(UsageError::Unreadable { .. })));
    }

    #[test]
    fn cpu_time_is_parsed_despite_parentheses_in_the_process_name() {
        let stat = "7 (a) b (c) S 1 7 7 0 -1 4 1 2 3 4 250 50 0 0 20 0 1";
        let ticks = 300 * 1_000_000_000 / rustix::param::clock_ticks_per_second();
        assert_eq!(cpu(stat), Some(Duration::from_nanos(ticks)));
    }
}
