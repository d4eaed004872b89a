//! Converts what a shard held at cluster version 11, when devices had names but no ids, and recognises the connectors
//! of that time, which do not state their names.
//!
//! The conversion runs once in each shard, as the fact `IdsAssigned`. It is needed for as long as logs, checkpoints and
//! backups of that version must open.

use kvarter_control::{Kind as _, kinds};
use kvarter_conventions::{DeviceId, last_part};

use crate::message::{self, DeviceLife, FormerName, NameRecord, fact::Fact};
use crate::twins::decide::Decider;
use crate::twins::identity::new_id;
use crate::twins::state::commands::Moment;
use crate::twins::state::{Stream, page, twins};
use crate::version::DEVICE_IDS_VERSION;
use crate::{Catalog, Class, DeviceNumber, ShardState};

/// Returns the id of a device that had no id when it left the first of its `names`.
pub(crate) fn id_by_first_name(names: &[FormerName]) -> Option<DeviceId> {
    names.first().map(|first| new_id(&first.name, first.device, first.since_us))
}

/// Whether a gateway that has not stated its name is `connector`. A connector of release 0.2.0 begins by attaching its
/// own twin, which is named `{connector}`, or has a suffix such as the name of its server.
pub(crate) fn is_stream_of_connector(state: &ShardState, stream: &Stream, connector: &str) -> bool {
    let Some(suffix) = stream.gateway.strip_prefix(connector) else { return false };
    let Some(first) = state.device_named(&stream.gateway) else {
        // The twin is in another shard, so only its name is known here.
        return suffix.is_empty() || suffix.starts_with('-');
    };
    let label = first.labels().get("connector").map(String::as_str);
    first.kind() == kinds::Connector::NAME && (suffix.is_empty() || label == Some(last_part(connector)))
}

impl Decider<'_> {
    /// Gives the shard's devices their ids, if the cluster version allows it and they have none yet. At the same
    /// time, each district gets the setting that keeps its price of electricity.
    pub fn assign_ids(&mut self) {
        if self.scratch.awaits_ids(self.catalog) {
            self.push(Fact::IdsAssigned(message::IdsAssigned {}));
            self.adopt_prices();
        }
    }
}

impl ShardState {
    pub(crate) fn awaits_ids(&self, catalog: &Catalog) -> bool {
        !self.has_ids() && catalog.knows(DEVICE_IDS_VERSION)
    }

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
