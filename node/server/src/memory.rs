//! The process's memory, as reported by Linux.

use std::path::Path;

const CGROUP_ROOT: &str = "/sys/fs/cgroup";
/// Memory counts as short from the first percentage of the limit until it falls below the second, so that the state
/// does not flap.
const SHORT_PERCENT: u64 = 85;
const ENOUGH_PERCENT: u64 = 75;

/// Physical memory in use, or `None` if the system does not report it.
pub(crate) fn resident_bytes() -> Option<u64> {
    parse(&std::fs::read_to_string("/proc/self/status").ok()?, "VmRSS:")
}

/// Returns how much memory the process may use before it is killed: its cgroup limit, or the machine's memory if that
/// is less.
pub(crate) fn limit_bytes() -> Option<u64> {
    let read = |file| std::fs::read_to_string(file).ok();
    let of_cgroups = read("/proc/self/cgroup").and_then(|cgroups| cgroup_limit(Path::new(CGROUP_ROOT), &cgroups));
    let of_machine = read("/proc/meminfo").and_then(|text| parse(&text, "MemTotal:"));
    of_cgroups.into_iter().chain(of_machine).min()
}

/// Returns the lowest limit of the process's control group and its ancestors. `cgroups` is as in cgroups(7). A container
/// may have its own group mounted at `root`, so groups without a directory are skipped.
fn cgroup_limit(root: &Path, cgroups: &str) -> Option<u64> {
    let limit_of = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
        let (mount, file) = match controllers {
            "" => (root.to_owned(), "memory.max"),
            _ if controllers.split(',').any(|it| it == "memory") => (root.join("memory"), "memory.limit_in_bytes"),
            _ => return None,
        };
        let read =
            |group: &Path| std::fs::read_to_string(mount.join(group).join(file)).ok()?.trim().parse::<u64>().ok();
        Path::new(group.trim_start_matches('/')).ancestors().filter_map(read).min()
    };
    cgroups.lines().filter_map(limit_of).min()
}

/// Whether too little memory is left below `limit` to register more twins. Refusing them matters, because a node that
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
    fn the_limit_is_the_lowest_of_the_own_control_group_and_its_ancestors() {
        let root = tempfile::tempdir().unwrap();
        for (file, limit) in [
            ("system.slice/memory.max", "3000\n"),
            ("system.slice/kvarter.service/memory.max", "2000\n"),
            ("system.slice/unlimited.service/memory.max", "max\n"),
            ("memory/memory.limit_in_bytes", "9000\n"),
            ("memory/system.slice/kvarter.service/memory.limit_in_bytes", "1000\n"),
        ] {
            let path = root.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, limit).unwrap();
        }
        let limit = |cgroups| cgroup_limit(root.path(), cgroups);
        assert_eq!(limit("0::/system.slice/kvarter.service\n"), Some(2_000));
        assert_eq!(limit("0::/system.slice/unlimited.service\n"), Some(3_000));
        assert_eq!(limit("5:cpu:/\n4:memory:/system.slice/kvarter.service\n0::/\n"), Some(1_000));
        assert_eq!(limit("4:memory:/docker/1f\n"), Some(9_000), "the container's group is mounted as the root");
        assert_eq!(limit("0::/user.slice\n"), None);
    }

    #[test]
    fn memory_stays_short_until_usage_falls_below_the_lower_threshold() {
        let is_short = |percent: u64, was_short| is_short(percent << 20, 100 << 20, was_short);
        assert_eq!([is_short(80, false), is_short(90, false)], [false, true]);
        assert_eq!([is_short(80, true), is_short(70, true)], [true, false]);
    }
}
