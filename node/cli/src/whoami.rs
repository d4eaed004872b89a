//! `kvarter whoami`: the caller's subject and bindings.

use kvarter_api::Client;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::output::Output;

use crate::call::with_client;
use crate::json::fields;
use crate::role::binding;

#[derive(Debug, clap::Args)]
pub(super) struct WhoamiArguments {
    #[command(flatten)]
    connection: ConnectionArguments,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

impl WhoamiArguments {
    pub(super) fn run(self) -> anyhow::Result<()> {
        with_client(&self.connection, self.json, Self::call)
    }

    async fn call(client: &Client, output: Output) -> anyhow::Result<()> {
        let caller = client.caller().await?;
        let bindings: Vec<_> = caller.bindings.iter().map(binding::json).collect();
        let json = fields!(caller: subject, name, groups, credential; "bindings": bindings);
        let mut lines = vec![binding::who(&caller.subject, &caller.name)];
        if !caller.groups.is_empty() {
            lines.push(format!("groups: {}", caller.groups.join(", ")));
        }
        lines.push(if caller.bindings.is_empty() {
            format!("no role: an admin can run `kvarter role grant ROLE {}`", caller.subject)
        } else {
            binding::table(&caller.bindings, &kvarter_kit::time::city_zone(client).await?).to_string()
        });
        Ok(output.print(&json, lines.join("\n"))?)
    }
}
