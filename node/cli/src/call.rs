//! A command that calls a cluster: its connection, the format of its results, and the call itself.

use std::process::ExitCode;

use clap::{Args, Subcommand};
use kvarter_api::Client;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::failure::explained_if_of_a_call;
use kvarter_kit::output::Output;

pub(super) trait Call {
    async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode>;
}

#[derive(Debug, Args)]
pub(super) struct ClientCommand<C: Subcommand> {
    #[command(flatten)]
    pub(super) connection: ConnectionArguments,
    /// Print JSON: one object, or one per line for lists and streams
    #[arg(long, global = true)]
    pub(super) json: bool,
    #[command(subcommand)]
    pub(super) call: C,
}

impl<C: Subcommand + Call> ClientCommand<C> {
    pub(super) fn run(self) -> anyhow::Result<ExitCode> {
        run(&self.connection, self.json, self.call)
    }
}

pub(super) fn run(connection: &ConnectionArguments, json: bool, call: impl Call) -> anyhow::Result<ExitCode> {
    with_client(connection, json, async |client, output| call.run(client, output).await)
}

/// Connects, makes the call on a runtime of its own, and explains its failure.
pub fn with_client(
    connection: &ConnectionArguments,
    json: bool,
    call: impl AsyncFnOnce(&Client, &mut Output) -> anyhow::Result<ExitCode>,
) -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let client = connection.connect().await?;
        let mut output = Output::new(json);
        let ended = tokio::select! {
            ended = call(&client, &mut output) => ended,
            never = connection.follow_certificate(&client) => match never {},
        };
        ended.map_err(explained_if_of_a_call)
    })
}
