//! `kvarter incident warning`. The cluster prepares each message, and the command prints or registers it.

use std::time::Duration;

use anyhow::{Context as _, bail};
use kvarter_api::v1::{PrepareWarningRequest, Twin, Value, WarningObstacle};
use kvarter_api::{Client, Warning};
use kvarter_control::playbook::is_cap_token;
use kvarter_conventions::last_part;
use kvarter_kit::output::Output;
use kvarter_records::kinds::{self, Incident, operations, warning};
use serde_json::json;

use super::record::{self, Record, register};
use super::{ChosenStep, confirm};
use crate::duration;

pub(super) const NO_SENDER: &str =
    "warnings need a sender without spaces or commas: kvarter service set city/operations sender=ADDRESS";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum WarningCommand {
    /// Release the warning that a step has prepared
    #[command(
        after_help = "Examples:\n  kvarter incident warning release 1 5 --dry-run\n  kvarter incident warning release 1 5"
    )]
    Release(Message),
    /// Replace a warning: other words, a later end, and the incident's present area
    #[command(after_help = "Examples:\n  kvarter incident warning update 1 5 --for 12h")]
    Update(Message),
    /// Tell the public that a warning no longer applies
    #[command(after_help = "Examples:\n  kvarter incident warning cancel 1 5")]
    Cancel(Message),
    /// Print the latest message of a warning as CAP 1.2
    #[command(after_help = "Examples:\n  kvarter incident warning get 1 5")]
    Get(ChosenStep),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Message {
    #[command(flatten)]
    step: ChosenStep,
    /// Another English headline
    #[arg(long, value_name = "TEXT", requires = "headline_local")]
    headline: Option<String>,
    /// The same in the town's local language, by default Danish
    #[arg(long, value_name = "TEXT", requires = "headline")]
    headline_local: Option<String>,
    /// Another English instruction
    #[arg(long, value_name = "TEXT", requires = "instruction_local")]
    instruction: Option<String>,
    /// The same in the local language
    #[arg(long, value_name = "TEXT", requires = "instruction")]
    instruction_local: Option<String>,
    /// How long it is valid, e.g. 3h [default: the playbook's hours]
    #[arg(long = "for", value_name = "TIME", value_parser = duration::parse)]
    valid: Option<Duration>,
    /// Print the message as CAP, and send nothing
    #[arg(long)]
    dry_run: bool,
}

impl WarningCommand {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            Self::Release(message) => message.send(client, output, "Alert", "released").await,
            Self::Update(message) => message.send(client, output, "Update", "updated").await,
            Self::Cancel(message) => message.send(client, output, "Cancel", "cancelled").await,
            Self::Get(chosen) => {
                let incident = chosen.chosen.read(client).await?;
                let step = chosen.read(client, &incident).await?;
                let prefix = format!("{}-", step.local_name());
                let all = client.warnings(record::full_name(incident.local_name())).await?.warnings;
                let latest = all.iter().filter_map(Warning::of).rfind(|warning| warning.name.starts_with(&prefix));
                let latest =
                    latest.context("this step has released no warning: `release --dry-run` shows a prepared one")?;
                print(client, output, &latest).await
            }
        }
    }
}

impl Message {
    async fn send(self, client: &Client, output: Output, message_type: &str, outcome: &str) -> anyhow::Result<()> {
        let incident = self.step.chosen.read(client).await?;
        let step = self.step.read(client, &incident).await?;
        let texts = [
            (warning::HEADLINE, self.headline),
            (warning::HEADLINE_DA, self.headline_local),
            (warning::INSTRUCTION, self.instruction),
            (warning::INSTRUCTION_DA, self.instruction_local),
        ];
        let request = PrepareWarningRequest {
            step: record::full_name(step.local_name()),
            message_type: message_type.to_owned(),
            texts: texts.into_iter().filter_map(|(it, text)| Some((it.key.name.to_owned(), text?))).collect(),
            valid_time: self.valid.map(TryInto::try_into).transpose()?,
        };
        let prepared = client.prepare_warning(request).await?;
        match prepared.obstacle() {
            WarningObstacle::Unspecified => {}
            WarningObstacle::NoDraft => bail!("step {} is no warning", self.step.step),
            WarningObstacle::IncidentClosed => bail!("{} is closed", incident.local_name()),
            WarningObstacle::InForce => bail!("this warning is already released: update or cancel it"),
            WarningObstacle::NotInForce => bail!("this warning is not in force, so it cannot be {outcome}"),
            WarningObstacle::NoSender => bail!(NO_SENDER),
        }
        let record = prepared.record.context("the cluster has prepared no message")?;
        let message = Warning::of(&Twin { device: Some(record.clone()), ..Twin::default() });
        let message = message.context("the cluster's message has no type or times")?;
        if self.dry_run {
            return print(client, output, &message).await;
        }
        register(client, record).await?;
        confirm(output, &message.name, outcome)
    }
}

pub(super) async fn has_sender(client: &Client) -> anyhow::Result<bool> {
    let service = record::read::<kinds::Operations>(client, "operations").await?;
    let default = client.kind("operations").await?.safe_state.remove(operations::SENDER.key.name);
    let sender = service.and_then(|service| service.value(operations::SENDER).cloned()).or(default);
    Ok(sender.as_ref().and_then(Value::text).is_some_and(is_cap_token))
}

async fn print(client: &Client, output: Output, warning: &Warning) -> anyhow::Result<()> {
    let cap = warning.to_cap_in(&client.local_language().await?);
    Ok(output.print(&json!({ "name": warning.name, "cap": cap }), cap.trim_end())?)
}

/// Closing an incident cancels no warning.
pub(super) async fn remind(client: &Client, output: Output, incident: &Record<Incident>) -> anyhow::Result<()> {
    for name in client.warnings(record::full_name(incident.local_name())).await?.in_force {
        output.note(format!("{} is still in force: `kvarter incident warning cancel` ends it", last_part(&name)))?;
    }
    Ok(())
}
