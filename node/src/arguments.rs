//! The arguments of `kvarter`, and the call of the command that they name.
//!
//! Exit codes: 0 done, 1 failed, 2 wrong usage, and 3 for a node that was removed from its cluster. `doctor` has
//! those of monitoring plugins.

mod groups;

use std::io::Write;
use std::process::ExitCode;
use std::sync::{Arc, LazyLock};

use anyhow::Context;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use kvarter_kit::failure;
use kvarter_languages::Source;
use kvarter_telemetry::ExportDefaults;

use crate::{
    backup, certs, dev, doctor, edge, kubernetes, languages, packaging, privacy, replay, restore, server, servers,
    setup, telemetry,
};
pub use groups::COMMAND_GROUPS;

const HELP_COLUMNS: usize = 120;

/// For `--version`. Scripts rely on one line whose second word is the release; `-V` ends there.
static LONG_VERSION: LazyLock<String> = LazyLock::new(|| {
    format!("{} (highest cluster version {})", env!("CARGO_PKG_VERSION"), kvarter_cluster::VERSION_MAX)
});

const EXAMPLES: &str = "\
Examples:
  kvarter dev                                        three nodes and a small town on this machine
  kvarter cluster status                             nodes, shards and their leaders
  kvarter twin list --kind luminaire                 the city's lamps
  kvarter twin get harbour/lamp-1                    one lamp, its values and settings
  kvarter command send harbour/lamp-1 set_level level=40 --watch
  kvarter service set harbour/lighting automatic     let a service control its devices
  kvarter feed watch --district harbour --json       readings and changes, as JSON

Most commands call a cluster. By default, they use the one that `kvarter dev` runs in this directory; use --profile \
for another.";

/// Runs the devices and services of a city on a fault-tolerant cluster.
#[derive(Debug, Parser)]
#[command(name = "kvarter", after_help = EXAMPLES, max_term_width = HELP_COLUMNS)]
#[command(version, long_version = LONG_VERSION.as_str(), propagate_version = true)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    subject: Subject,
}

#[derive(Debug, Subcommand)]
enum Subject {
    /// Run one node of a cluster
    Node(server::NodeArguments),
    /// Start a cluster of three nodes and a simulated town on this machine
    Dev(dev::DevArguments),
    /// Play a town's recorded readings through the services, and write what they would have reported
    Replay(Box<replay::ReplayArguments>),
    /// Run the connectors, the publishers, the notifier, the portal, the archive and backups of a town from one file
    Edge(Box<edge::EdgeArguments>),
    Portal(Box<kvarter_portal::PortalArguments>),
    Publish(Box<kvarter_publish::PublishArguments>),
    #[command(flatten)]
    Status(Box<kvarter_cli::StatusCommand>),
    /// Say what stands between this installation and production, and what to do about it
    Doctor(doctor::DoctorArguments),
    /// Back up the cluster to a directory or an object store
    Backup(Box<backup::BackupArguments>),
    /// Check that a new cluster can be restored from a backup
    CheckBackup(backup::CheckBackupArguments),
    /// Confirm that the key of the backups has a copy outside of the servers
    ConfirmBackupKey(backup::ConfirmKeyArguments),
    #[command(flatten)]
    Other(Box<kvarter_cli::Command>),
    /// Write all files that a new town needs on its servers
    Setup(Box<setup::SetupArguments>),
    /// Add, replace or retire a server in the files of a town
    #[command(subcommand, after_help = servers::HELP)]
    Server(servers::ServerCommand),
    /// Make certificates and settings for servers and clients
    Certs(certs::CertsArguments),
    /// Make certificates and look up zones, for the pods of the Helm chart
    #[command(subcommand)]
    Kubernetes(kubernetes::KubernetesCommand),
    /// Read a list of devices for the node that has started this process
    #[command(hide = true)]
    ReadList,
    /// Bring a town back from its backup, or rehearse that
    Restore(Box<restore::RestoreArguments>),
    /// Add a language, or reword texts
    #[command(subcommand, after_help = languages::HELP)]
    Languages(languages::LanguagesCommand),
    /// Print a script for completing these commands in a shell
    Completions(packaging::CompletionsArguments),
    /// Write manual pages of all commands
    #[command(hide = true)]
    ManPages(packaging::ManPagesArguments),
}

/// All commands with their options and help.
pub fn command() -> clap::Command {
    let program = Arguments::command();
    let template = groups::help_template(&program);
    program.help_template(template)
}

/// Runs the command in the process's arguments. `locales` has the path and the content of each built-in text file.
pub fn run(locales: &'static [(&str, &str)]) -> ExitCode {
    let matches = command().try_get_matches();
    let export = matches.as_ref().ok().and_then(telemetry::defaults);
    let parsed = matches.and_then(|mut matches| Arguments::from_arg_matches_mut(&mut matches));
    let arguments = match parsed {
        Ok(arguments) => arguments,
        Err(error) => {
            let code = if error.use_stderr() { ExitCode::from(2) } else { ExitCode::SUCCESS };
            return error.print().map_or(ExitCode::FAILURE, |()| code);
        }
    };
    match dispatch(arguments.subject, export.as_ref(), locales) {
        Ok(code) => code,
        Err(error) if kvarter_kit::output::is_closed(&error) => ExitCode::SUCCESS,
        Err(error) => {
            let is_json = std::env::var_os(failure::ERRORS_VARIABLE).is_some_and(|format| format == "json");
            let line = if is_json { failure::as_json(&error).to_string() } else { format!("error: {error:#}") };
            // If standard error is closed too, the error cannot be reported.
            drop(writeln!(std::io::stderr(), "{line}"));
            ExitCode::FAILURE
        }
    }
}

fn dispatch(
    subject: Subject,
    export: Option<&ExportDefaults>,
    locales: &'static [(&str, &str)],
) -> anyhow::Result<ExitCode> {
    Arc::unwrap_or_clone(kvarter_kit::tls::provider())
        .install_default()
        .map_err(|_installed| anyhow::anyhow!("another cryptography provider is installed"))?;
    let _providers = export.map(telemetry::start);
    let languages = Source::of_environment(locales);
    if matches!(subject, Subject::Node(_) | Subject::Portal(_) | Subject::Restore(_)) {
        privacy::protect_new_files();
    }
    match subject {
        Subject::Node(arguments) => server::run(&arguments, &languages),
        Subject::Dev(arguments) => runtime()?.block_on(dev::run(arguments, &languages)),
        Subject::Replay(arguments) => arguments.run(&languages),
        Subject::Edge(arguments) => arguments.run(&languages),
        Subject::Portal(arguments) => arguments.run(&languages),
        Subject::Publish(arguments) => arguments.run().map(|()| ExitCode::SUCCESS),
        Subject::Status(command) => command.run(),
        Subject::Doctor(arguments) => arguments.run(&languages),
        Subject::Backup(arguments) => arguments.run(),
        Subject::CheckBackup(arguments) => arguments.run(),
        Subject::ConfirmBackupKey(arguments) => arguments.run(),
        Subject::Other(command) => command.run(&languages),
        Subject::Setup(arguments) => arguments.run(&languages),
        Subject::Server(command) => command.run(),
        Subject::Certs(arguments) => arguments.run(),
        Subject::Kubernetes(command) => command.run(),
        Subject::ReadList => kvarter_import::devices::read_list(),
        Subject::Restore(arguments) => arguments.run(),
        Subject::Languages(command) => command.run(languages),
        Subject::Completions(arguments) => arguments.run(),
        Subject::ManPages(arguments) => arguments.run(),
    }
}

/// The runtime of a command that serves; it may use all processors.
pub(crate) fn runtime() -> anyhow::Result<tokio::runtime::Runtime> {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    // A woken task waits for its turn. By then other tasks may have more for it, such as answers on one connection,
    // which it handles together.
    #[cfg(tokio_unstable)]
    builder.disable_lifo_slot();
    builder.enable_all().build().context("the runtime cannot be started")
}

#[cfg(test)]
mod tests;
