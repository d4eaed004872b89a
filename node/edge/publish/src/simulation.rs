//! Runs a real publisher within a simulated town, for a function in place of a webhook, or for a real database.

use anyhow::anyhow;
use jiff::Timestamp;
use kvarter_api::v1::FeedFilter;
use kvarter_api::{Client, DeviceName};
use kvarter_kit::part::WorkStatus;
use kvarter_records::parts;

use crate::database::DatabaseTarget;
use crate::destination::{Destination, PublishTarget};
use crate::part::{PublisherPart, Surroundings};
use crate::selection::DeviceSelection;

/// Publishes as `kvarter publish --name NAME` does, until it fails or is dropped, which is like a crash. It uses no
/// socket and no clock but tokio's. `now` is the town's time.
///
/// `webhook` gets each body, and refuses it with an error. With `about_people`, `client` needs the role `discloser`.
#[doc(hidden)]
pub async fn publish_within(
    client: &Client,
    name: &str,
    filter: FeedFilter,
    about_people: bool,
    now: &dyn Fn() -> Timestamp,
    webhook: impl FnMut(&str) -> anyhow::Result<()> + 'static,
) -> anyhow::Result<!> {
    let target = Destination::Messages(PublishTarget::Function(Box::new(webhook)));
    Box::pin(run(client, name, DeviceSelection { filter, about_people }, target, now)).await
}

/// Like [`publish_within`], for all devices of things and the database at `address`.
#[doc(hidden)]
pub async fn mirror_within(client: &Client, address: &str, now: &dyn Fn() -> Timestamp) -> anyhow::Result<!> {
    let database = DatabaseTarget::new(address, None, None).map_err(|fault| anyhow!(fault.cause))?;
    let selection = DeviceSelection { filter: FeedFilter::default(), about_people: false };
    Box::pin(run(client, "sql", selection, Destination::Database(Box::new(database)), now)).await
}

async fn run(
    client: &Client,
    name: &str,
    selection: DeviceSelection,
    target: Destination,
    now: &dyn Fn() -> Timestamp,
) -> anyhow::Result<!> {
    let part = PublisherPart {
        name: name.to_owned(),
        twin: DeviceName::from_short(&parts::record_name(name))?,
        selection,
        target,
        has_revisions: true,
        target_key: "webhook",
        files: Vec::new(),
        is_alone: true,
    };
    let stopped = Box::pin(std::future::pending());
    Box::pin(part.publish(Surroundings { client, work: &WorkStatus::default(), now, stopped })).await?;
    Err(anyhow!("the publisher has stopped by itself"))
}
