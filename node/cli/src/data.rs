//! `kvarter data`: publishes, lists and withdraws data sets. The cluster decides what may be published.

mod examples;
mod publish;

use anyhow::Context as _;
use kvarter_api::Client;
use kvarter_api::v1::Device;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_records::kinds::data_set::{self, Status};
use kvarter_records::{Kind as _, Record, kinds, named_values};
use serde_json::json;

pub use self::examples::publish_examples;
use self::publish::PublishArguments;
use crate::call::Call;
use crate::table::Table;
use crate::tour::twins_of;

const KIND: &str = kinds::DataSet::NAME;

type DataSet = Record<'static, kinds::DataSet>;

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
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let sets: Vec<_> = twins_of(client, KIND).await?.into_iter().map(DataSet::owning).collect();
        match self {
            Self::Publish(arguments) => {
                let what = arguments.publish(client, &sets).await?;
                let path = format!("/data/{}", arguments.id);
                let json = json!({ "id": arguments.id, "path": path, "status": "published", "content": what });
                Ok(output.print(&json, format!("published at {path} of the portal: {what}"))?)
            }
            Self::List => list(client, &sets, output).await,
            Self::Withdraw { id } => {
                let record = sets.iter().find(|set| id_of(set) == id).and_then(|set| set.device.clone());
                let record = record.with_context(|| format!("there is no data set `{id}`: see `kvarter data list`"))?;
                let properties = named_values([kvarter_records::set(data_set::STATUS, Status::Withdrawn)]);
                client.register_all(vec![Device { properties, ..record }]).await??;
                Ok(output.print(&json!({ "id": id, "status": "withdrawn" }), format!("withdrew {id}"))?)
            }
        }
    }
}

fn id_of(set: &DataSet) -> &str {
    set.local_name().strip_prefix("data-").unwrap_or_default()
}

async fn list(client: &Client, sets: &[DataSet], output: Output) -> anyhow::Result<()> {
    let zone = time::shown_zone(client, output).await;
    let mut table = Table::new(&["ID", "TITLE", "KIND", "CONTENT", "STATE", "UPDATED"]);
    for set in sets {
        let updated = set.time(data_set::UPDATED_AT);
        let state = match updated {
            _ if !set.is(data_set::STATUS, Status::Published) => "withdrawn",
            _ if set.is(data_set::FRESH, false) => "stale",
            Some(_) => "fresh",
            None => "new",
        };
        let title = set.device.as_ref().map_or("", Device::title);
        let kind = set.text(data_set::PUBLISHED_KIND);
        let content = set.variant(data_set::CONTENT);
        if output.is_json() {
            let attributes: Vec<_> = set.text(data_set::PUBLISHED_ATTRIBUTES).split_terminator(',').collect();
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
