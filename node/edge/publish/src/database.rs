//! Keeps a PostgreSQL database in step with the town.
//!
//! ```text
//!   feed ─► changes ─► readings, current values, erasures ─┐
//!                └───► pending spans ─► repair ◄─ history  ├─► one transaction at a time
//!   twins ─► census ─► devices, records ───────────────────┘
//! ```
//!
//! The database has all state: the position in the feed, and the spans that have yet to be read from history. Each is
//! written in the same transaction as the rows that it accounts for. So after any failure, and after a restore of the
//! database, a new [`Mirror`] simply continues from what it finds. The first load and the repair of a gap are pending
//! spans like any correction.
//!
//! One task takes turns at all jobs. A span is therefore read after the facts that are stored, and written before later
//! ones, so an old answer never overwrites a newer change.
//!
//! Start at `mirror.rs`. `schema_1.sql` has the tables and the views.

mod catalog;
mod census;
mod changes;
mod connection;
mod devices;
mod erasure;
mod hours;
mod mirror;
mod pending;
mod records;
mod repair;
mod rows;
mod store;

use std::cell::RefCell;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::ClusterStatus;
use kvarter_api::{ApiError, Client};
use kvarter_conventions::Backoff;
use kvarter_kit::part::WorkStatus;
use kvarter_kit::{log, random};
use tokio::time::error::Elapsed;
use tokio::time::sleep;

pub(crate) use self::connection::DatabaseTarget;
use self::mirror::Mirror;
use crate::bookmark::Bookmark;
use crate::selection::DeviceSelection;

const BACKOFF: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(10) };

/// What stays the same when the publisher connects again.
#[derive(Clone, Copy)]
pub(crate) struct MirrorContext<'a> {
    pub(crate) client: &'a Client,
    pub(crate) target: &'a DatabaseTarget,
    pub(crate) name: &'a str,
    /// The id of the cluster, whose status this is.
    pub(crate) cluster: &'a str,
    pub(crate) status: &'a ClusterStatus,
    pub(crate) selection: &'a DeviceSelection,
    pub(crate) digest: &'a str,
    /// Gets a copy of each stored bookmark, for the publisher's twin.
    pub(crate) shown: &'a RefCell<Bookmark>,
    pub(crate) work: &'a WorkStatus,
    pub(crate) now: &'a dyn Fn() -> Timestamp,
}

/// Outlasts the outages of the database and of the cluster. The supervisor turns a lasting one into an alarm.
pub(crate) async fn keep_in_step(context: MirrorContext<'_>) -> anyhow::Result<!> {
    let mut failures = 0;
    loop {
        let Err(error) = Box::pin(Mirror::run(context)).await;
        let is_outage = error.is::<tokio_postgres::Error>()
            || error.is::<Elapsed>()
            || error.downcast_ref().is_some_and(|error| !matches!(error, ApiError::Rejected { .. }));
        if !is_outage {
            return Err(error);
        }
        let cause = connection::explain(&error, context.target);
        let earlier = context.work.failure();
        failures = if earlier.is_some() { failures + 1 } else { 1 };
        if earlier.as_ref() != Some(&cause) {
            log(format_args!("{cause}; trying again"));
        }
        context.work.fail(cause);
        sleep(BACKOFF.delay(failures, random())).await;
    }
}
