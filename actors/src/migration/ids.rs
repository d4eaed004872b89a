//! Converts what a shard held up to cluster version 11, when devices had names but no ids.
//!
//! The conversion runs once in each shard, as the fact `IdsAssigned`. It is needed for as long as logs, checkpoints and
//! backups of that version must open.
use kvarter_conventions::DeviceId;

use crate::message::{self, DeviceLife, FormerName, NameRecord, fact::Fact};
use crate::twins::decide::Decider;
use crate::twins::identity::new_id;
use crate::twins::state::commands::Moment;
use crate::twins::state::{page, twins};
use crate::{Class, DeviceNumber, ShardState};

/// Returns the id of a device that had no id when it left the first of its `names`.
pub(crate) fn id_by_first_name(names: &[FormerName]) -> Option<DeviceId> {
    names.first().map(|first| new_id(&first.name, first.device, first.since_us))
}

impl Decider<'_> {
    /// Gives the shard's devices their ids, if they have none yet. At the same
    /// time, each district gets the setting that keeps its price of electricity.
    pub fn assign_ids(&mut self) {
        if !self.scratch.has_ids() {
            self.push(Fact::IdsAssigned(message::IdsAssigned {}));
            self.adopt_prices();
        }
    }
}

impl ShardState {
    pub(crate) fn apply_ids_assigned(&mut self, moment: Moment) {
        let before = self.clone();
        self.header_mut(moment.index).has_ids = true;
        for twin in before.devices(DeviceNumber(0)).filter(|twin| twin.twin.identity.class == Class::Device) {
            let id = twin.id().or_else(|| id_by_first_name(&twin.names_until(0)));
            let (number, slot) = page::place(twin.number().0, twins::PER_PAGE);
            self.twins.page_mut(number, moment.index).change_ends(slot, |twin| twin.identity.id = id);
        }
        for record in before.name_records(None) {
            if before.device_named(&record.name).is_none()
                && let Some(life) = life_of_retired(record, moment.time_us)
            {
                self.change_name_record(&record.name, moment.index, |record| record.retired.push(life));
            }
        }
    }
}

/// Returns the life of a device that was moved to the name of `record` and then retired, if there is one. Version 11 kept
/// only its former names. So the life has no kind and no labels, and it ends at `now_us`, the time of the upgrade. Other
/// retired devices are known only from the `retired` rows of history.
fn life_of_retired(record: &NameRecord, now_us: i64) -> Option<DeviceLife> {
    let since_us = record.former_names.last()?.until_us;
    let last = FormerName { name: record.name.clone(), since_us, until_us: now_us, ..FormerName::default() };
    Some(DeviceLife {
        id: DeviceId::to_message(id_by_first_name(&record.former_names)),
        names: record.former_names.iter().cloned().chain([last]).collect(),
        is_retired: true,
        ..DeviceLife::default()
    })
}
