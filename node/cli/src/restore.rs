//! `kvarter restore confirm`: lets a restored cluster go on.

use std::process::ExitCode;

use kvarter_api::Client;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::output::Output;

use crate::call::Call;
use crate::{call, json};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
First check that this is the right time, and see what devices will be told:
  kvarter cluster status
  kvarter twin holds

Afterwards devices get their desired values within ten seconds, and portals send their mail, count closed votes and \
delete expired photos. That cannot be undone by another restore. It is safe to repeat.")]
pub struct ConfirmRestoreArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

struct ConfirmRestore;

impl ConfirmRestoreArguments {
    pub fn run(self) -> anyhow::Result<ExitCode> {
        call::run(&self.connection, self.json, ConfirmRestore)
    }
}

impl Call for ConfirmRestore {
    async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let restore = client.confirm_restore().await?;
        let text = format!(
            "the restore to {} is confirmed; devices get orders within ten seconds",
            restore.state_time.unwrap_or_default()
        );
        output.say(&json::restore(&restore), text)?;
        Ok(ExitCode::SUCCESS)
    }
}
