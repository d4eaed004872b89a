//! Writes the town's records to the cluster, without holding up the play.
use kvarter_api::{ApiError, Client};
use tokio::task::JoinSet;

use super::{PlayError, register_world};
use crate::enroll::register;
use crate::record::{Record, setting};
use crate::world::World;

/// Attempts to write a record whose outcome stays unknown. Each lasts until the deadline of a call.
const ATTEMPTS_MAX: u32 = 5;

#[derive(Debug)]
pub struct RecordPublisher {
    client: Client,
    /// Written with the next new ones. The town's limit of open jobs bounds them.
    failed: Vec<Record>,
    /// One task at most. It returns its records if it has failed.
    writing: JoinSet<Vec<Record>>,
}

impl RecordPublisher {
    pub(super) fn new(client: Client) -> Self {
        Self { client, failed: Vec::new(), writing: JoinSet::new() }
    }

    /// Registers the devices of `world` and writes its first records, for a play without gateway streams.
    pub async fn after_registering(client: &Client, world: &World) -> Result<Self, PlayError> {
        register_world(client, world).await?;
        Ok(Self::new(client.clone()))
    }

    /// Begins to write the new records of `world`, unless earlier ones are still being written.
    pub fn go_on(&mut self, world: &mut World) {
        if let Some(failed) = self.writing.try_join_next() {
            self.failed = failed.expect("a call does not panic and is not aborted");
        }
        let mut records = if self.is_idle() { world.take_records() } else { Vec::new() };
        if records.is_empty() {
            return;
        }
        records.append(&mut self.failed);
        let client = self.client.clone();
        self.writing.spawn(async move {
            let Err(error) = publish(&client, &records).await else { return Vec::new() };
            tracing::info!(%error, "records could not be written; they follow with the next ones");
            records
        });
    }

    pub(super) fn is_idle(&self) -> bool {
        self.writing.is_empty()
    }
}

/// Idempotent.
pub(super) async fn publish(client: &Client, records: &[Record]) -> Result<(), PlayError> {
    register(client, records.iter().map(Record::registration).collect()).await?;
    for record in records {
        write_content(client, record).await?;
    }
    Ok(())
}

/// The client does not repeat a write that was perhaps applied. This one has the same result when it is repeated.
async fn write_content(client: &Client, record: &Record) -> Result<(), ApiError> {
    let mut attempts = 1;
    loop {
        match client.patch_desired(setting(&record.name, record.content.clone())).await {
            Err(ApiError::Unknown { .. }) if attempts < ATTEMPTS_MAX => attempts += 1,
            written => return written.map(drop),
        }
    }
}
