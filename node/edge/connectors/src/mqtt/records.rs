//! Stores overrides on site, the places of orders and failed hand-backs in the devices' records, and follows the
//! operators' confirmations.
//!
//! [`crate::overrides`] decides what a record contains. The alarm of an override comes from the device's `plantStatus`.

use std::time::Duration;

use kvarter_api::DeviceName;
use kvarter_api::v1::{PlantRecord, Twin, Value};
use kvarter_records::fieldbus::PLANT;
use tokio::time::{Instant, sleep, timeout};

use super::orders::Publisher;
use crate::directory::Directory;
use crate::lease::Lease;

/// Pause between two checks. A confirmation raises no revision, so each check reads the overridden twins.
const CHECK_PAUSE: Duration = Duration::from_secs(2);
/// Maximum number of devices per check for which only the place of their orders has to be stored.
const NOTES_PER_CHECK: usize = 2_000;
/// Pause for those devices after a failure. A cluster refuses all records until its upgrade has finished.
const REFUSAL_PAUSE: Duration = Duration::from_secs(30);
const OVERRIDDEN: &str = "overridden";
const CAUSE: &str = "the device no longer reports the held value; when the site agrees, run `kvarter twin confirm`";

pub(super) async fn keep_current(directory: &Directory<'_>, publisher: &Publisher<'_>, lease: &Lease) -> ! {
    let mut notes_due_at = Instant::now();
    loop {
        sleep(CHECK_PAUSE).await;
        let notes_max = if Instant::now() < notes_due_at { 0 } else { NOTES_PER_CHECK };
        if lease.is_held() && !check(directory, publisher, notes_max).await {
            notes_due_at = Instant::now() + REFUSAL_PAUSE;
        }
    }
}

/// Stores the latest changes before the connector stops, unless the cluster is unreachable.
pub(super) async fn flush(directory: &Directory<'_>, publisher: &Publisher<'_>) {
    drop(timeout(CHECK_PAUSE, check(directory, publisher, NOTES_PER_CHECK)).await);
}

/// Returns whether the cluster has stored all records that it was sent.
async fn check(directory: &Directory<'_>, publisher: &Publisher<'_>, notes_max: usize) -> bool {
    let mut names = directory.unsettled_members();
    names.extend(directory.unnoted_members().into_iter().take(notes_max));
    names.sort();
    names.dedup();
    let mut statuses = Vec::new();
    let is_stored =
        directory.update_records(&names, |name, twin| settle(name, twin, directory, publisher, &mut statuses)).await;
    // The alarm must come also while the cluster refuses records.
    for (name, is_overridden) in statuses {
        if let Err(error) = report_status(&name, is_overridden, directory).await {
            directory
                .health
                .keep_notice("records", &format!("the status of {} is not stored: {error:#}", name.short()));
        }
    }
    is_stored
}

/// Returns the device's record if the twin lacks it. If the twin's status is wrong, adds to `statuses` whether the device
/// is overridden.
fn settle(
    name: &DeviceName,
    twin: &Twin,
    directory: &Directory<'_>,
    publisher: &Publisher<'_>,
    statuses: &mut Vec<(DeviceName, bool)>,
) -> Option<PlantRecord> {
    let stored = twin.binding.as_ref().and_then(|binding| binding.plant.as_deref().cloned()).unwrap_or_default();
    let was_overridden = directory.is_overridden(name);
    let record = directory.with_readings(name, |last| last.overrides.reconcile(&stored))?;
    let is_overridden = !record.overridden.is_empty();
    if was_overridden && !is_overridden {
        publisher.change(|outbox| outbox.resume(name));
    }
    let has_status =
        directory.kind_of(name).is_some_and(|kind| kind.attributes.iter().any(|it| it.name == PLANT.status));
    let shows_override = twin.value(PLANT.status).and_then(Value::text) == Some(OVERRIDDEN);
    let lacks_status = has_status && shows_override != is_overridden;
    if lacks_status {
        statuses.push((name.clone(), is_overridden));
    }
    let lacks_record = twin.binding.is_some() && record != stored;
    directory.with_readings(name, |last| {
        last.overrides.is_unsettled = is_overridden || lacks_status || record.left_behind != stored.left_behind;
        last.overrides.lacks_notes = lacks_record;
    });
    lacks_record.then_some(record)
}

async fn report_status(name: &DeviceName, is_overridden: bool, directory: &Directory<'_>) -> anyhow::Result<()> {
    let (status, cause) = if is_overridden { (OVERRIDDEN, CAUSE) } else { ("ok", "") };
    let values = vec![(PLANT.status.to_owned(), status.into()), (PLANT.error.to_owned(), cause.into())];
    directory.gateway.report(name, directory.client.clock().now(), values).await?.await?;
    Ok(())
}
