//! The limit of open files, for connectors with a connection for each device.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// File descriptors that are left for the connections to the cluster.
const FILES_RESERVED: u64 = 64;

/// Raises the limit of open files, which is often 1,024, to fit `connections`. Returns how many connections it then
/// allows.
pub(crate) fn raise_limit_for(connections: u32) -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = (u64::from(connections) + FILES_RESERVED).min(maximum.unwrap_or(u64::MAX));
    // Never lower the limit, because other code in this process may need that many open files.
    let raised = current.map(|current| current.max(wanted));
    let files = match setrlimit(Resource::Nofile, Rlimit { current: raised, maximum }) {
        Ok(()) => wanted,
        Err(_) => current.unwrap_or(wanted),
    };
    files.saturating_sub(FILES_RESERVED)
}
