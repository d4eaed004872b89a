//! Looks up the devices of alarms and work orders, so that selections can be matched against them.
//!
//! A look-up is repeated when the record changes, and from time to time while the record is open, since a device may get
//! other labels. Devices are in all shards. If one does not answer, routing goes by what the record itself says.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::last_part;
use kvarter_records::routing::{Concern, Origin};
use tokio::time::{Instant, timeout};

use super::incidents::{DELAY_MAX_S, INCIDENT, incident_of};
use crate::record::{Alarm, State};

/// The timeout is short because the delivery of alarms and the renewal of leases wait for the look-up.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
const REFRESH_INTERVAL: Duration = Duration::from_secs(30);
/// About this many twins are read together. If that fails, all records of the batch stay due.
const BATCH_NAMES: usize = 500;
/// One poll reads about this many twins at most for records that have ended, since a notifier that starts finds the
/// records of a whole month.
const ENDED_NAMES_MAX: usize = 1_000;

/// The result of the last look-up for each alarm and work order, by its name.
#[derive(Default)]
pub(super) struct Concerns(BTreeMap<String, Found>);

struct Found {
    origin: Arc<Origin>,
    raised_s: i64,
    concern: Arc<Concern>,
    read: Instant,
}

impl Concerns {
    /// Reads the devices of the `records` that are new, changed or due.
    pub(super) async fn refresh(&mut self, client: &Client, records: &[&Alarm]) {
        let names: BTreeSet<&str> = records.iter().map(|record| &*record.name).collect();
        self.0.retain(|name, _| names.contains(&**name));
        let batches = self.due(records);
        let reads = batches.iter().map(|batch| async move {
            let names: BTreeSet<&DeviceName> = batch.iter().flat_map(|record| record.origin.names()).collect();
            let names: Vec<DeviceName> = names.into_iter().cloned().collect();
            timeout(READ_TIMEOUT, client.twins_following(&names)).await
        });
        for (batch, read) in batches.iter().zip(join_all(reads).await) {
            // After a failure, the records stay due.
            let Ok(Ok(twins)) = read else { continue };
            for record in batch {
                let concern = Arc::new(record.origin.concern(&twins));
                let origin = Arc::clone(&record.origin);
                let found = Found { origin, raised_s: record.raised_s, concern, read: Instant::now() };
                self.0.insert(record.name.clone(), found);
            }
        }
    }

    fn due<'a>(&self, records: &[&'a Alarm]) -> Vec<Vec<&'a Alarm>> {
        let mut batches = Vec::new();
        let mut batch = Vec::new();
        let mut batch_names = 0;
        let mut ended_names = 0;
        for record in records.iter().copied() {
            let has_ended = record.state == State::Cleared;
            let is_known = self.found(record).is_some_and(|found| has_ended || found.read.elapsed() < REFRESH_INTERVAL);
            if is_known || (has_ended && ended_names >= ENDED_NAMES_MAX) {
                continue;
            }
            let count = record.origin.names().len();
            if has_ended {
                ended_names += count;
            }
            batch.push(record);
            batch_names += count;
            if batch_names >= BATCH_NAMES {
                batches.push(std::mem::take(&mut batch));
                batch_names = 0;
            }
        }
        batches.push(batch);
        batches
    }

    fn found(&self, record: &Alarm) -> Option<&Found> {
        self.0.get(&record.name).filter(|found| found.origin == record.origin && found.raised_s == record.raised_s)
    }

    /// Sets `concern` of each of the `records`. An incident and its messages get those of its alarms.
    pub(super) fn assign(&self, records: &mut [Alarm], now_s: i64) {
        let mut of_members: BTreeMap<String, Concern> = BTreeMap::new();
        for record in records.iter_mut() {
            record.concern = match self.found(record) {
                Some(found) => Arc::clone(&found.concern),
                None => Arc::new(record.origin.assumed_concern()),
            };
            if !record.routing.incident.is_empty() {
                of_members.entry(last_part(&record.routing.incident).to_owned()).or_default().include(&record.concern);
            }
        }
        let mut of_incidents = BTreeMap::new();
        for incident in records.iter().filter(|record| record.rule == INCIDENT) {
            let members = of_members.remove(&incident.name);
            // Alarms are read before incidents, so those of a new incident may only show at the next poll.
            let is_new = incident.state != State::Cleared && incident.raised_s.abs_diff(now_s) < DELAY_MAX_S;
            let awaits_members = is_new && incident.origin.has_alarms() && members.is_none();
            let mut concern = members.unwrap_or_default();
            concern.include(&incident.concern);
            of_incidents.insert(incident.name.clone(), (Arc::new(concern), awaits_members));
        }
        for record in records {
            if let Some((concern, awaits_members)) = incident_of(record).and_then(|name| of_incidents.get(name)) {
                record.concern = Arc::clone(concern);
                record.routing.is_muted |= *awaits_members;
            }
        }
    }
}
