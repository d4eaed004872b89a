//! Finds the imported readings that belong to a device which no longer has their name, and announces them in the feed.
//!
//! These readings reach only history. Subscribers expect a device's facts from the shard of its last name, so that shard
//! announces them as a change of the past.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::Permission;
use kvarter_actors::message::{self, HistoryChangeCause, ImportedReading, RestoreValues};
use kvarter_actors::version::STATED_USE_VERSION;
use kvarter_conventions::{DeviceId, district_of_short};
use tonic::Status;

use super::restoration::BATCH_DEVICES;
use crate::api::caller::Caller;
use crate::api::status;

#[derive(Default)]
pub(super) struct EarlierBearers {
    /// The announcement for each district in which earlier bearers are now, or were retired.
    announcements: BTreeMap<String, RestoreValues>,
    ids: BTreeSet<u64>,
}

impl EarlierBearers {
    /// Marks the `readings` of earlier bearers. The shard checks all others.
    pub(super) async fn find(caller: &Caller, readings: &mut [ImportedReading]) -> Result<Self, Status> {
        let names: BTreeSet<&str> = readings.iter().map(|reading| reading.device.as_str()).collect();
        let all = caller.bearers_of_changed_names(names.into_iter().map(str::to_owned).collect()).await?;
        let mut found = Self::default();
        for reading in readings {
            let name = &reading.device;
            let Some(bearers) = all.get(name) else { continue };
            let life = match DeviceId::from_message(reading.id) {
                Some(id) => bearers.with_id(id).filter(|life| life.is_retired && life.last_name() == name),
                None => bearers.of_import(reading.observed_us).filter(|life| life.left_name_us(name).is_some()),
            };
            let Some(life) = life else { continue };
            if !caller.rights().allows(Permission::Configure, life.access_target()) {
                return Err(status::forbidden(format!("your role does not cover the earlier device called `{name}`")));
            }
            let device = life.names.iter().rfind(|period| period.name == *name).map_or(0, |period| period.device);
            reading.id = life.id;
            reading.earlier = Some(message::EarlierBearer { kind: life.kind.clone(), device });
            found.add(life, reading);
        }
        Ok(found)
    }

    /// Announces the readings in the feed. Call it after the import has been committed. It is safe to repeat.
    pub(super) async fn announce(self, caller: &Caller) -> Result<(), Status> {
        if caller.catalog().knows(STATED_USE_VERSION) {
            for (district, mut announcement) in self.announcements {
                let shard = caller.shard_of_any(&district).await?;
                for devices in std::mem::take(&mut announcement.absent).chunks(BATCH_DEVICES) {
                    caller
                        .restore_values(shard, RestoreValues { absent: devices.to_vec(), ..announcement.clone() })
                        .await?;
                }
            }
        }
        Ok(())
    }

    fn add(&mut self, life: &message::DeviceLife, reading: &ImportedReading) {
        let first_us = reading.stated_use.map_or(reading.observed_us, |stated| stated.start_us);
        let cause = reading.stated_use.map_or(HistoryChangeCause::Revised, |_| HistoryChangeCause::UseStated);
        let first = || RestoreValues { first_us, cause: Some(cause.into()), is_imported: true, ..Default::default() };
        let announcement =
            self.announcements.entry(district_of_short(life.last_name()).to_owned()).or_insert_with(first);
        announcement.first_us = announcement.first_us.min(first_us);
        announcement.last_us = announcement.last_us.max(reading.observed_us);
        if !announcement.attributes.contains(&reading.attribute) {
            announcement.attributes.push(reading.attribute.clone());
        }
        if self.ids.insert(life.id) {
            announcement.absent.push(life.to_absent_twin());
        }
    }
}
