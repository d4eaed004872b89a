//! The cost of many stored entries: memory of each node, and the time until all nodes serve again after a restart.
//!
//! An entry is the newest value of one attribute of one device: in Kvarter the device's twin, in etcd a key with its
//! value. Both systems are stopped in order, and count as restarted when each node has acknowledged a write. One
//! difference remains: a twin also holds the device's name, kind, shard and counters, which etcd does not store.
use std::time::Duration;

use serde::Serialize;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::CompareError;
use super::plan::RECORDS_PER_BATCH;
use super::system::{Clients, System};
use crate::load::course::Course;

/// Time for the release of memory and the writing of checkpoints.
const SETTLE: Duration = Duration::from_secs(10);

/// Bytes per node, as the mean of three.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(crate) struct EntriesResult {
    pub entries: usize,
    /// Until every client had its devices, which Kvarter registers first.
    pub prepare_s: f64,
    /// Until one value of each device was stored.
    pub fill_s: f64,
    pub resident_bytes: f64,
    /// Without file pages that the system can reclaim, such as those of etcd's database.
    pub anonymous_bytes: f64,
    /// Growth since the empty system, divided by the number of entries.
    pub resident_bytes_per_entry: f64,
    pub anonymous_bytes_per_entry: f64,
    /// From the start of the processes until every node has acknowledged a write.
    pub restart_s: f64,
}

/// Fills a new system with one entry for each device of `clients`, and restarts it.
pub(super) async fn measure<S: System>(system: &mut S, clients: &Clients) -> anyhow::Result<EntriesResult> {
    let empty = system.usage()?;
    let begun = Instant::now();
    let writers = system.writers(clients).await?;
    let prepare_s = begun.elapsed().as_secs_f64();
    let begun = Instant::now();
    let mut filling = JoinSet::new();
    for (number, writer) in writers.into_iter().enumerate() {
        let records = clients.devices_of(number).count() as u64;
        filling.spawn(async move { Course::once(records, RECORDS_PER_BATCH, writer).await });
    }
    while let Some(filled) = filling.join_next().await {
        filled.expect("a client does not panic and is not aborted").map_err(CompareError::Write)?;
    }
    let fill_s = begun.elapsed().as_secs_f64();
    sleep(SETTLE).await;
    let (full, nodes) = (system.usage()?, system.pids()?.len());
    system.pause().await?;
    let begun = Instant::now();
    system.resume().await?;
    let restart_s = begun.elapsed().as_secs_f64();
    let (entries, of_one) = (clients.devices as f64, |bytes: u64| bytes as f64 / nodes.max(1) as f64);
    let (resident_bytes, anonymous_bytes) = (of_one(full.resident_bytes), of_one(full.anonymous_bytes));
    Ok(EntriesResult {
        entries: clients.devices,
        prepare_s,
        fill_s,
        resident_bytes,
        anonymous_bytes,
        resident_bytes_per_entry: (resident_bytes - of_one(empty.resident_bytes)) / entries,
        anonymous_bytes_per_entry: (anonymous_bytes - of_one(empty.anonymous_bytes)) / entries,
        restart_s,
    })
}
