//! The process's memory, as reported by Linux.

/// The files with the memory limit of the process's control group, for cgroup v2 and v1.
const LIMITS: [&str; 2] = ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"];
/// A memory limit at least this large means that there is no limit.
const LIMIT_MAX: u64 = 1 << 50;
/// Memory counts as short from the first percentage of the limit until it falls below the second, so that the state
/// does not flap.
const SHORT_PERCENT: u64 = 85;
const ENOUGH_PERCENT: u64 = 75;

/// Physical memory in use, or `None` if the system does not report it.
pub(crate) fn resident_bytes() -> Option<u64> {
    parse(&std::fs::read_to_string("/proc/self/status").ok()?, "VmRSS:")
}

/// Returns how much memory the process may use before it is killed: its cgroup limit, or else the machine's memory.
pub(crate) fn limit_bytes() -> Option<u64> {
    let limit = LIMITS.iter().find_map(|file| std::fs::read_to_string(file).ok()?.trim().parse().ok());
    let of_machine = || parse(&std::fs::read_to_string("/proc/meminfo").ok()?, "MemTotal:");
    limit.filter(|bytes| *bytes < LIMIT_MAX).or_else(of_machine)
}

/// Whether too little memory is left below `limit` to accept more devices. Refusing them matters, because a node that
/// is killed for lack of memory would restart with the same state and be killed again.
pub(crate) fn is_short(resident: u64, limit: u64, was_short: bool) -> bool {
    resident / if was_short { ENOUGH_PERCENT } else { SHORT_PERCENT } > limit / 100
}

/// Parses a line such as `VmRSS: 123456 kB` into bytes. See proc_pid_status(5).
fn parse(text: &str, name: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    let kibibytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kibibytes.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_resident_size_is_read() {
        assert_eq!(parse("Name:\tkvarter\nVmRSS:\t   2048 kB\nThreads:\t3\n", "VmRSS:"), Some(2 << 20));
        assert_eq!(parse("Name:\tkvarter\n", "VmRSS:"), None);
    }

    #[test]
    fn memory_stays_short_until_usage_falls_below_the_lower_threshold() {
        let is_short = |percent: u64, was_short| is_short(percent << 20, 100 << 20, was_short);
        assert_eq!([is_short(80, false), is_short(90, false)], [false, true]);
        assert_eq!([is_short(80, true), is_short(70, true)], [true, false]);
    }
}
