//! What a planner knows of other shards: the schedules of the district `city`, and the sensors of its own schedules. Pure.
//!
//! A read that fails changes nothing. But an old copy decides no condition, since its sensor may have changed or failed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_access::Rights;
use kvarter_cluster::Timestamp;
use kvarter_control::Time;

use super::PlanContext;
use crate::{Reader, TwinRef, message};

/// A copy decides conditions for this long after it was read.
const AGE_MAX: Duration = Duration::from_secs(10);

/// A sensor is no longer read when no condition has needed it for this long.
const UNUSED_MAX: Duration = Duration::from_mins(1);

#[derive(Default)]
pub(super) struct Copies {
    /// The name and the version of each record in `city`, by its number.
    records: BTreeMap<u32, (String, u64)>,
    /// Index of the state from which they are.
    applied: u64,
    /// When they were last complete.
    records_read: Option<Time>,
    sensors: BTreeMap<String, SensorCopy>,
}

#[derive(Default)]
struct SensorCopy {
    /// `None`: it is not registered, or was not read yet.
    twin: Option<Arc<message::Twin>>,
    read: Option<Time>,
    needed: Time,
}

/// What is known of a sensor.
pub(super) enum Sighting {
    Found(Arc<message::Twin>),
    NotRegistered,
    /// It is not in this shard, and was not read lately.
    Unknown,
}

impl Copies {
    pub(super) fn record_versions(&self) -> BTreeMap<u32, u64> {
        self.records.iter().map(|(number, (_, version))| (*number, *version)).collect()
    }

    /// Notes an answer, and returns the names of the records that are gone. `None`: it is from a replica that is behind.
    pub(super) fn note_records(&mut self, read: &message::SchedulesRead, now: Time) -> Option<Vec<String>> {
        if read.applied < self.applied {
            return None;
        }
        self.applied = read.applied;
        if read.is_complete {
            self.records_read = Some(now);
        }
        for record in &read.changed {
            self.records.insert(record.device, (record.name.clone(), record.version));
        }
        Some(read.gone.iter().filter_map(|number| self.records.remove(number)).map(|(name, _)| name).collect())
    }

    /// Whether all records of `city` were read once.
    pub(super) fn has_records(&self) -> bool {
        self.records_read.is_some()
    }

    pub(super) fn has_recent_records(&self, now: Time) -> bool {
        is_recent(self.records_read, now)
    }

    /// The sensors to read. Forgets those that are no longer needed.
    pub(super) fn needed_sensors(&mut self, now: Time) -> Vec<String> {
        self.sensors.retain(|_, copy| now.since(copy.needed) < UNUSED_MAX);
        self.sensors.keys().cloned().collect()
    }

    pub(super) fn note_sensor(&mut self, name: &str, twin: Option<message::Twin>, now: Time) {
        let Some(copy) = self.sensors.get_mut(name) else { return };
        // A replica that is behind has an earlier twin.
        let order = |twin: &message::Twin| (twin.device, twin.version);
        if twin.is_none() || twin.as_ref().map(order) >= copy.twin.as_deref().map(order) {
            copy.twin = twin.map(Arc::new);
            copy.read = Some(now);
        }
    }

    /// Changes with each reading of a sensor, in any shard.
    pub(super) fn sensor_version(&self, name: &str, ctx: &PlanContext<'_>) -> u64 {
        let copied = || Some(self.sensors.get(name)?.twin.as_ref()?.version);
        ctx.state.device_named(name).map(TwinRef::version).or_else(copied).unwrap_or_default()
    }

    /// A sensor of any shard. One that is not in this shard is read from now on.
    pub(super) fn sensor(&mut self, name: &str, ctx: &PlanContext<'_>) -> Sighting {
        let PlanContext { state, catalog, applied, now, .. } = *ctx;
        if let Some(twin) = state.device_named(name) {
            let rights = Rights::unrestricted();
            let reader = Reader { state, catalog, rights, applied, now: Timestamp(now.0), age: Duration::ZERO };
            return Sighting::Found(Arc::new(reader.twin_message(twin)));
        }
        let copy = self.sensors.entry(name.to_owned()).or_default();
        copy.needed = now;
        if !is_recent(copy.read, now) {
            return Sighting::Unknown;
        }
        copy.twin.clone().map_or(Sighting::NotRegistered, Sighting::Found)
    }
}

fn is_recent(read: Option<Time>, now: Time) -> bool {
    read.is_some_and(|read| now.since(read) <= AGE_MAX)
}
