//! `kvarter alarm notify`: runs the notifier of `node/edge`, or tests its receivers.

use std::path::PathBuf;
use std::process::ExitCode;

use kvarter_edge::notify;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::output::Output;
use kvarter_kit::part::run_alone;
use kvarter_languages::Source;

#[derive(Debug, clap::Args)]
#[command(after_help = notify::HELP)]
pub(crate) struct NotifyArguments {
    /// Receivers, in TOML; with --test also an edge.toml
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Directory that records what was delivered to each receiver; created if missing
    #[arg(long, value_name = "DIR", required_unless_present = "test")]
    dir: Option<PathBuf>,
    /// Send a sample alarm to each receiver, and exit; the exit code is 1 if a delivery failed. Needs no cluster
    #[arg(long)]
    test: bool,
}

impl NotifyArguments {
    pub(super) fn run(
        self,
        connection: &ConnectionArguments,
        output: Output,
        languages: &Source,
    ) -> anyhow::Result<ExitCode> {
        let languages = languages.load();
        if !self.test
            && let Some(dir) = self.dir
        {
            let config = notify::Config::read(&self.config, languages)?;
            run_alone(notify::alone(config, dir, output), connection.clone())?;
            return Ok(ExitCode::SUCCESS);
        }
        let config = match notify::config_in_edge_file(&self.config, languages)? {
            Some(config) => config,
            None => notify::Config::read(&self.config, languages)?,
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(notify::send_samples(&config, output))
    }
}
