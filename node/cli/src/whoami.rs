//! `kvarter whoami`: the caller's subject and bindings.

use std::process::ExitCode;

use kvarter_api::Client;
use kvarter_kit::ConnectionArguments;
use kvarter_kit::output::Output;
use serde_json::json;

use crate::call::{self, Call};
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
    pub(super) fn run(self) -> anyhow::Result<ExitCode> {
        call::run(&self.connection, self.json, Whoami)
    }
}

struct Whoami;

impl Call for Whoami {
    async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let caller = client.caller().await?;
        let bindings: Vec<_> = caller.bindings.iter().map(binding::json).collect();
        let json = json!({
            "subject": caller.subject,
            "name": caller.name,
            "groups": caller.groups,
            "credential": caller.credential,
            "bindings": bindings,
        });
        let mut lines = vec![binding::who(&caller.subject, &caller.name)];
        if !caller.groups.is_empty() {
            lines.push(format!("groups: {}", caller.groups.join(", ")));
        }
        lines.push(if caller.bindings.is_empty() {
            format!("no role: an admin can run `kvarter role grant ROLE {}`", caller.subject)
        } else {
            binding::table(&caller.bindings, &kvarter_kit::time::city_zone(client).await?).to_string()
        });
        output.say(&json, lines.join("\n"))?;
        Ok(ExitCode::SUCCESS)
    }
}
