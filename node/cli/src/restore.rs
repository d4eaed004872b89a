//! `kvarter restore confirm`: lets a restored cluster go on.

mod plants;

use std::io::{self, IsTerminal as _};
use std::process::ExitCode;

use kvarter_api::Client;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::output::{Output, is_confirmed};

use crate::call::{exit_code, with_client};
use crate::json;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
First check that this is the right time, and see what devices will be told:
  kvarter cluster status
  kvarter twin holds --all
  kvarter twin list --out-of-service       compare with what the crews are working on

The command lists the devices that get values or that automatic services may steer. At a terminal, it then asks.

Afterwards devices get their desired values within ten seconds, and portals send their mail, count closed votes and \
delete expired photos. That cannot be undone by another restore. It is safe to repeat.")]
pub struct ConfirmRestoreArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

impl ConfirmRestoreArguments {
    pub fn run(self) -> anyhow::Result<ExitCode> {
        exit_code(with_client(&self.connection, self.json, async |client, output| self.call(client, output).await))
    }

    async fn call(&self, client: &Client, output: Output) -> anyhow::Result<()> {
        if client.cluster_status().await?.is_holding_back_orders()
            && let Some(plants) = plants::describe(client).await?
        {
            output.note(plants)?;
            if !self.yes && io::stdin().is_terminal() {
                let question =
                    "Stops that no backup has are lost, so this can start a stopped plant. Confirm the restore?";
                anyhow::ensure!(is_confirmed(question, "add --yes")?, "the restore is not confirmed");
            }
        }
        let restore = client.confirm_restore().await?;
        let time = restore.state_time.unwrap_or_default();
        let text = format!("the restore to {time} is confirmed; devices get orders within ten seconds");
        Ok(output.print(&json::restore(&restore), text)?)
    }
}
