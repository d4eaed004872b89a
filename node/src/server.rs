//! `kvarter node`: runs one node of a cluster until a signal.

use std::io::Write;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use anyhow::Context;

use kvarter_languages::Source;
use kvarter_server::config::SAMPLE;
use kvarter_server::{Config, Liveness, Node, NodeError, StopSignals};
use tokio::task::JoinSet;

const EXAMPLES: &str = "\
Examples:
  kvarter node --print-sample > node.toml            every setting with its meaning and default
  kvarter node --config node.toml
  KVARTER_NODE__ID=2 kvarter node --config node.toml the environment overrides the file

SIGTERM or SIGINT drains the node: it reports itself as not ready, hands over its streams and leaderships, and exits \
with 0. A second signal stops it at once.

The nodes in `cluster.initial` form the cluster. Any other node joins through the members in `cluster.join`, with an \
id that was never used before, and then gets replicas. To remove a node, use `kvarter cluster node remove ID`. It \
then exits with code 3, also at every later start.

A node with a `name` gets its id from the cluster. Once removed, it waits to be stopped. When it is started again, it \
deletes its old data and joins as a new node.

A node whose disk has gone back in time keeps running, but serves nobody and keeps its data until \
`kvarter cluster node rebuild NAME`.

Exit codes:
  0  drained after a signal
  1  failed to start or to continue: standard error has the reason
  2  wrong arguments or settings: standard error names them
  3  removed from its cluster: do not start it again
  4  refused by the cluster, because of its disk, certificate, id or version, or because it runs twice:
     solve this before you start it again";

/// Exit codes that tell a supervisor not to restart the node.
const WRONG_SETTINGS: u8 = 2;
pub(crate) const REMOVED: u8 = 3;
const REFUSED: u8 = 4;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct NodeArguments {
    /// Settings file, TOML; without it, all required settings must be in the environment
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Print sample settings that explain every key, and exit
    #[arg(long, conflicts_with = "config")]
    print_sample: bool,
    /// Also drain and exit when standard input, a pipe, closes, so that the node never outlives its supervisor
    #[arg(long)]
    stop_with_stdin: bool,
}

pub(crate) fn run(arguments: &NodeArguments, languages: &Source) -> anyhow::Result<ExitCode> {
    if arguments.print_sample {
        std::io::stdout().write_all(SAMPLE.as_bytes())?;
        return Ok(ExitCode::SUCCESS);
    }
    let config = match Config::load(arguments.config.as_deref(), environment()) {
        Ok(config) => config,
        Err(error) => {
            writeln!(std::io::stderr(), "error: {error}")?;
            return Ok(ExitCode::from(WRONG_SETTINGS));
        }
    };
    std::panic::set_hook(Box::new(log_panic));
    let ended = crate::arguments::runtime()?.block_on(async {
        let signals = StopSignals::listen(arguments.stop_with_stdin).context("cannot install signal handlers")?;
        let liveness = Liveness::default();
        let watched = liveness.clone();
        // A task, since a long start blocks this thread.
        let mut feeding = JoinSet::new();
        feeding.spawn(kvarter_kit::watchdog::feed(move || watched.is_alive()));
        anyhow::Ok(Node::run(config, languages.load(), kvarter_export::address::write_file, liveness, signals).await)
    })?;
    let Err(error) = ended else { return Ok(ExitCode::SUCCESS) };
    if matches!(error, NodeError::Reverted { .. } | NodeError::Rejoining { .. }) {
        return Err(start_again()).context(error);
    }
    let code = exit_code(&error).map_or(ExitCode::FAILURE, ExitCode::from);
    let error = anyhow::Error::from(error);
    if tracing::dispatcher::has_been_set() {
        // In the format of all other log lines, for log collectors.
        tracing::error!("{error:#}");
    } else {
        writeln!(std::io::stderr(), "error: {error:#}")?;
    }
    Ok(code)
}

/// Runs the program again in this process, so that no supervisor is needed. Returns only if that fails.
fn start_again() -> std::io::Error {
    match std::env::current_exe() {
        Ok(program) => Command::new(program).args(std::env::args_os().skip(1)).exec(),
        Err(error) => error,
    }
}

/// Variables that are not text cannot be settings.
pub(crate) fn environment() -> impl Iterator<Item = (String, String)> {
    std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
}

/// The exit code of a node that should not be restarted; `None` for others.
fn exit_code(error: &NodeError) -> Option<u8> {
    match error {
        NodeError::Removed { .. } => Some(REMOVED),
        NodeError::Refused { .. } => Some(REFUSED),
        NodeError::Telemetry(_)
        | NodeError::Tls(_)
        | NodeError::Audit { .. }
        | NodeError::Listen { .. }
        | NodeError::Restore { .. }
        | NodeError::Reverted { .. }
        | NodeError::Rejoining { .. }
        | NodeError::Cluster(_)
        | NodeError::ApiStopped { .. } => None,
    }
}

/// One line for a panic, without a backtrace. Resolving its symbols takes so long that a device whose code panics would
/// delay other devices.
fn log_panic(panic: &std::panic::PanicHookInfo<'_>) {
    if kvarter_actors::is_panic_reported() {
        return;
    }
    if tracing::dispatcher::has_been_set() {
        tracing::error!(%panic, "a panic");
    } else {
        // A failure to write here cannot be reported.
        drop(writeln!(std::io::stderr(), "{panic}"));
    }
}

#[cfg(test)]
mod tests {
    use kvarter_cluster::{NodeId, StartError};

    use super::*;

    #[test]
    fn a_node_with_wrong_settings_ends_with_exit_code_2() {
        let dir = tempfile::tempdir().unwrap();
        let config = dir.path().join("node.toml");
        std::fs::write(&config, "id = 1\nzome = \"harbour\"").unwrap();
        for config in [config, dir.path().join("missing.toml")] {
            let arguments = NodeArguments { config: Some(config), print_sample: false, stop_with_stdin: false };
            assert_eq!(run(&arguments, &Source::default()).unwrap(), ExitCode::from(2), "{arguments:?}");
        }
    }

    #[test]
    fn a_removed_or_refused_node_ends_with_the_exit_code_that_help_documents() {
        let codes = [
            (StartError::Removed { node: NodeId(4) }, Some(3)),
            (StartError::Refused { reason: "another disk".to_owned() }, Some(4)),
            (StartError::TooOld { cluster: 9 }, Some(4)),
            (StartError::Raft { reason: "a timeout".to_owned() }, None),
        ];
        for (error, code) in codes {
            let text = error.to_string();
            assert_eq!(exit_code(&NodeError::from(error)), code, "{text}");
            assert!(code.is_none_or(|code| EXAMPLES.contains(&format!("\n  {code}  "))), "{code:?}");
        }
    }
}
