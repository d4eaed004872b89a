//! Stores overrides on site and failed hand-backs in the devices' records, and follows the operators' confirmations.
//!
//! [`crate::overrides`] decides what a record contains. The alarm of an override comes from the device's `plantStatus`.

use std::convert::Infallible;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::DeviceName;
use kvarter_api::v1::{BindingState, DevicePlant, PlantRecord, Twin, Value};
use kvarter_records::fieldbus::PLANT;
use tokio::time::sleep;

use super::orders::Publisher;
use crate::directory::Directory;
use crate::lease::Lease;

/// Pause between two checks. A confirmation raises no revision, so each check reads the overridden twins.
const CHECK_PAUSE: Duration = Duration::from_secs(2);
const OVERRIDDEN: &str = "overridden";
const CAUSE: &str = "the device no longer reports the held value; when the site agrees, run `kvarter twin confirm`";

pub(super) async fn keep_current(directory: &Directory<'_>, publisher: &Publisher<'_>, lease: &Lease) -> Infallible {
    loop {
        sleep(CHECK_PAUSE).await;
        let names = directory.unsettled_members();
        if names.is_empty() || !lease.is_held() {
            continue;
        }
        // Other tasks report outages, and the next check tries again.
        let Ok(twins) = directory.client.twins_following(&names).await else { continue };
        for (name, twin) in twins {
            if let Err(error) = settle(&name, &twin, directory, publisher).await {
                let notice = format!("an override or a failed hand-back of {} is not stored: {error:#}", name.short());
                directory.health.keep_notice("records", &notice);
            }
        }
    }
}

async fn settle(
    name: &DeviceName,
    twin: &Twin,
    directory: &Directory<'_>,
    publisher: &Publisher<'_>,
) -> anyhow::Result<()> {
    let stored = twin.binding.as_ref().and_then(|binding| binding.plant.as_deref().cloned()).unwrap_or_default();
    let was_overridden = directory.is_overridden(name);
    let Some(record) = directory.with_readings(name, |last| last.overrides.reconcile(&stored)) else { return Ok(()) };
    let is_overridden = !record.overridden.is_empty();
    if was_overridden && !is_overridden {
        publisher.change(|outbox| outbox.resume(name));
    }
    let has_status =
        directory.kind_of(name).is_some_and(|kind| kind.attributes.iter().any(|it| it.name == PLANT.status));
    let shows_override = twin.value(PLANT.status).and_then(Value::text) == Some(OVERRIDDEN);
    let lacks_status = has_status && shows_override != is_overridden;
    let lacks_record = record != stored;
    directory.with_readings(name, |last| last.overrides.is_unsettled = is_overridden || lacks_status || lacks_record);
    // The alarm must come also while the cluster refuses records, as it does until an upgrade has finished.
    let storing = if lacks_record { store(twin, record, directory).await } else { Ok(()) };
    if lacks_status {
        let (status, cause) = if is_overridden { (OVERRIDDEN, CAUSE) } else { ("ok", "") };
        let values = vec![(PLANT.status.to_owned(), status.into()), (PLANT.error.to_owned(), cause.into())];
        directory.gateway.report(name, directory.client.clock().now(), values).await?.await?;
    }
    storing
}

async fn store(twin: &Twin, record: PlantRecord, directory: &Directory<'_>) -> anyhow::Result<()> {
    let device = twin.device.as_ref().context("its twin has no name")?.name.clone();
    let plants = [DevicePlant { device, plant: Some(record) }];
    for outcome in directory.client.record_plants(&directory.owner.connector, &plants).await? {
        ensure!(outcome.state() == BindingState::Done, outcome.error);
    }
    Ok(())
}
