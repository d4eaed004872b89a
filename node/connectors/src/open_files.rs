//! The limit of open files, for connectors with a connection for each device.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// File descriptors that are left for the connections to the cluster.
const FILES_RESERVED: u64 = 64;

/// Raises the limit, which is often 1,024, and returns how many of these connections it allows.
pub(crate) fn raise_limit_for(connections: u32) -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = (u64::from(connections) + FILES_RESERVED).min(maximum.unwrap_or(u64::MAX));
    // Other parts of the process may need a higher limit that it has.
    let raised = current.map(|current| current.max(wanted));
    let files = match setrlimit(Resource::Nofile, Rlimit { current: raised, maximum }) {
        Ok(()) => wanted,
        Err(_) => current.unwrap_or(wanted),
    };
    files.saturating_sub(FILES_RESERVED)
}
