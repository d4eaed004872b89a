//! `kvarter data`: publishes, lists and withdraws data sets. The cluster decides what may be published.

mod examples;
mod publish;

use std::process::ExitCode;

use anyhow::Context as _;
use jiff::Timestamp;
use kvarter_api::Client;
use kvarter_api::v1::{Device, Twin, Value};
use kvarter_conventions::last_part;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use serde_json::json;

pub use self::examples::publish_examples;
use self::publish::PublishArguments;
use crate::call::Call;
use crate::table::Table;
use crate::tour::twins_of;

const KIND: &str = "data_set";

#[derive(Debug, clap::Subcommand)]
pub(super) enum DataCommand {
    /// Publish a data set for everybody, or change one
    Publish(Box<PublishArguments>),
    /// List the data sets, and whether they are fresh
    List,
    /// Take a data set and its history off the portal
    Withdraw {
        /// As `kvarter data list` shows it
        id: String,
    },
}

impl Call for DataCommand {
    async fn run(self, client: &Client, output: &mut Output) -> anyhow::Result<ExitCode> {
        let sets = twins_of(client, KIND).await?;
        match self {
            Self::Publish(arguments) => {
                let what = arguments.publish(client, &sets).await?;
                let path = format!("/data/{}", arguments.id);
                let json = json!({ "id": arguments.id, "path": path, "status": "published", "content": what });
                output.say(&json, format!("published at {path} of the portal: {what}"))?;
            }
            Self::List => list(client, &sets, output).await?,
            Self::Withdraw { id } => {
                let record = sets.iter().find(|set| id_of(set) == id).and_then(|set| set.device.clone());
                let record = record.with_context(|| format!("there is no data set `{id}`: see `kvarter data list`"))?;
                let properties = [("status".to_owned(), "withdrawn".into())].into();
                client.register_all(vec![Device { properties, ..record }]).await??;
                output.say(&json!({ "id": id, "status": "withdrawn" }), format!("withdrew {id}"))?;
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn id_of(set: &Twin) -> &str {
    set.device.as_ref().and_then(|record| last_part(&record.name).strip_prefix("data-")).unwrap_or_default()
}

fn text<'a>(set: &'a Twin, attribute: &str) -> &'a str {
    set.value(attribute).and_then(Value::text).unwrap_or_default()
}

async fn list(client: &Client, sets: &[Twin], output: &mut Output) -> anyhow::Result<()> {
    let zone = time::shown_zone(client, *output).await;
    let mut table = Table::new(&["ID", "TITLE", "KIND", "CONTENT", "STATE", "UPDATED"]);
    for set in sets {
        let updated = set.value("updatedAt").and_then(Value::time).and_then(|time| Timestamp::try_from(time).ok());
        let state = match updated {
            _ if text(set, "status") != "published" => "withdrawn",
            _ if set.value("fresh") == Some(&false.into()) => "stale",
            Some(_) => "fresh",
            None => "new",
        };
        let title = set.device.as_ref().map_or("", Device::title);
        let kind = text(set, "publishedKind");
        let content = text(set, "content");
        if output.is_json() {
            let attributes: Vec<_> = text(set, "publishedAttributes").split_terminator(',').collect();
            output.json(&json!({
                "id": id_of(set), "title": title, "kind": kind, "content": content, "attributes": attributes,
                "state": state, "updated": updated.map(|time| time.to_string()),
            }))?;
        } else {
            let updated = updated.map(|time| time::show(time, &zone)).unwrap_or_default();
            table.row([&id_of(set), &title, &kind, &content, &state, &updated]);
        }
    }
    if sets.is_empty() {
        output.note("nothing is published: see `kvarter data publish --help`")?;
    } else if !output.is_json() {
        output.line(table)?;
    }
    Ok(())
}
