//! What the cluster keeps for the connector about one plant, so that it outlasts a restart and a failover. Pure.
//!
//! The cluster reads the fields of a [`PlantRecord`], and stores the connector's [`Notes`] as a text in it. Only the
//! device's own connector can write a record. The notes have the writes that release the plant, so that these can be
//! sent even after the mapping or the address has changed. They then become a [`Leftover`].

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::{PlantRecord, Value};
use kvarter_kit::{printable, value_to_json as to_json};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use tokio::time::Instant;

use super::device::PolledDevice;
use super::equipment::KnownEquipment;
use super::mapping::PlantMapping as _;
use super::protocol::Protocol;
use super::roster::{Assignment, ListedTwin};
use super::steering::Standing;
use crate::values::from_json;

/// Maximum length of a cause in a record.
const CAUSE_BYTES: usize = 200;

/// One write that returns a place to local control, in a form that needs no mapping.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Undo {
    /// Names the place within its server. Two mappings that write the same place give it the same name.
    pub(crate) place: String,
    /// The protocol's description of the write.
    pub(crate) write: Json,
}

/// Where a twin says that its plant is, and where that has led.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct PlantAddress {
    address: String,
    /// The numbers that complete the address, such as a Modbus unit id.
    numbers: BTreeMap<String, f64>,
    /// See [`Protocol::equipment_name`].
    pub(super) equipment: String,
}

/// The writes that a plant is still owed from an earlier mapping or address.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Leftover {
    pub(super) at: PlantAddress,
    pub(super) identity: String,
    pub(crate) writes: Vec<Undo>,
    /// The timeout of a watchdog that nothing feeds any more, and that therefore releases the plant by itself.
    pub(super) timeout: Option<Duration>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Notes {
    /// The number of the operators' confirmations that the connector has followed.
    confirmations: u64,
    at: PlantAddress,
    started: Option<String>,
    /// As in [`Standing`], like the next two.
    taken: BTreeMap<String, Option<Json>>,
    overrides: BTreeMap<String, String>,
    is_withdrawn: bool,
    /// Changes with the mapping, since a value in `taken` may then stand for other contents.
    mapping_digest: u64,
    undo: Vec<Undo>,
    /// The name and the timeout of the watchdog, if there is one.
    timer: Option<(String, Duration)>,
    leftovers: Vec<Leftover>,
    /// Whether the leftovers have raised their alarm, so that a confirmation also concerns them.
    is_left_behind: bool,
}

/// A device's record, as this process has last updated it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Remembered {
    notes: Notes,
    equipment: KnownEquipment,
    is_answering: bool,
    /// What `notes` were last built from. `None` if they must be built again.
    standing: Option<Standing>,
    overridden: Vec<String>,
    /// Why the first of the leftovers is not released yet, once that has lasted a while.
    pub(super) left_behind: String,
}

impl PlantAddress {
    fn of<P: Protocol>(twin: &ListedTwin, assignment: &Assignment<P>) -> Self {
        let numbers = twin.properties.iter().filter_map(|(name, value)| Some((name.clone(), value.number()?)));
        Self { address: twin.address.clone(), numbers: numbers.collect(), equipment: P::equipment_name(assignment) }
    }

    /// Returns a twin of `kind` that has this address.
    pub(super) fn twin(&self, kind: &str) -> ListedTwin {
        let properties = self.numbers.iter().map(|(name, number)| (name.clone(), Value::from(*number))).collect();
        ListedTwin { kind: kind.to_owned(), address: self.address.clone(), properties, ..ListedTwin::default() }
    }
}

impl Remembered {
    /// Notes that cannot be read count as none, since a later release may have written them.
    pub(super) fn of(record: &PlantRecord) -> Self {
        let notes: Notes = serde_json::from_str(&record.notes).unwrap_or_default();
        let PlantRecord { identity, other_identity, overridden, left_behind, .. } = record.clone();
        let equipment = KnownEquipment { identity, other_identity, started: notes.started.clone() };
        Self { notes, equipment, is_answering: false, standing: None, overridden, left_behind }
    }

    /// Returns the record for the cluster. It is empty while there is nothing to remember.
    pub(super) fn record(&self) -> PlantRecord {
        let Notes { confirmations, taken, overrides, is_withdrawn, leftovers, .. } = &self.notes;
        let is_idle = taken.is_empty() && overrides.is_empty() && !is_withdrawn && leftovers.is_empty();
        let has_notes = !is_idle || !self.equipment.identity.is_empty();
        PlantRecord {
            identity: self.equipment.identity.clone(),
            other_identity: self.equipment.other_identity.clone(),
            overridden: self.overridden.clone(),
            left_behind: printable(&self.left_behind, CAUSE_BYTES),
            notes: if has_notes {
                serde_json::to_string(&self.notes).expect("its keys are texts")
            } else {
                String::new()
            },
            confirmations: *confirmations,
        }
    }

    /// Returns the identity of the equipment that answers this process, or an empty text.
    pub(super) fn answering_identity(&self) -> &str {
        if self.is_answering { &self.equipment.identity } else { "" }
    }

    pub(super) fn forget_values(&mut self) {
        self.standing = None;
        self.notes.taken.values_mut().for_each(|value| *value = None);
    }

    pub(super) fn has_overrides(&self) -> bool {
        !self.notes.overrides.is_empty()
    }

    pub(crate) fn has_leftovers(&self) -> bool {
        !self.notes.leftovers.is_empty()
    }

    /// Returns whether a leftover has writes that may be sent now. During an override, only the connector's own slots
    /// are emptied, because any other release might overwrite what a person has set.
    pub(super) fn may_sweep<P: Protocol>(&self) -> bool {
        self.notes.leftovers.iter().any(|it| !self.has_overrides() || it.writes.iter().any(P::empties_own_slot))
    }

    /// Makes the writes that empty the connector's own slots the first leftover, if there are any.
    pub(super) fn put_slots_first<P: Protocol>(&mut self) {
        let leftovers = &mut self.notes.leftovers;
        let Some(mixed) = leftovers.iter_mut().find(|it| it.writes.iter().any(P::empties_own_slot)) else { return };
        let writes = mixed.writes.extract_if(.., |write| P::empties_own_slot(write)).collect();
        let slots = Leftover { writes, ..mixed.clone() };
        leftovers.retain(|leftover| !leftover.writes.is_empty());
        leftovers.insert(0, slots);
    }

    pub(super) fn leftovers(&mut self) -> &mut Vec<Leftover> {
        &mut self.notes.leftovers
    }

    /// Gives a new `device` what is known of its plant. What was written elsewhere becomes a leftover.
    pub(crate) fn resume<P: Protocol>(&mut self, device: &mut PolledDevice<P>, twin: &ListedTwin, now: Instant) {
        self.standing = None;
        let assignment = &device.assignment;
        let at = PlantAddress::of(twin, assignment);
        let notes = &mut self.notes;
        let is_same_equipment = notes.at.equipment == at.equipment;
        let mut writes = std::mem::take(&mut notes.undo);
        if is_same_equipment {
            // After a change of the priority, the new slot is empty although the plant has lost nothing.
            let switches = P::undo(assignment, |_| false);
            let is_new = |new: &Undo| P::empties_own_slot(new) && !writes.contains(new) && !switches.contains(new);
            for (attribute, value) in &mut notes.taken {
                if P::undo(assignment, |name| name == attribute).iter().any(is_new) {
                    *value = None;
                }
            }
            let present = P::undo(assignment, |_| true);
            writes.retain(|old| present.iter().all(|new| new.place != old.place));
        }
        if !writes.is_empty() {
            let is_fed = |name: &String| is_same_equipment && assignment.location.timer.as_ref() == Some(name);
            let timeout = notes.timer.take().filter(|(name, _)| !is_fed(name)).map(|(_, timeout)| timeout);
            let identity = self.equipment.identity.clone();
            notes.leftovers.push(Leftover { at: notes.at.clone(), identity, writes, timeout });
        }
        // An operator who changes a device's address thereby also chooses its equipment.
        if (&notes.at.address, &notes.at.numbers) != (&at.address, &at.numbers) {
            self.equipment = KnownEquipment::default();
        }
        let digest = assignment.mapping.digest();
        let is_same_contents = notes.at == at && notes.mapping_digest == digest;
        notes.taken.retain(|attribute, _| twin.held.contains(attribute) || twin.releasing.contains(attribute));
        let value = |attribute: &String, json: &Option<Json>| {
            let described = assignment.kind.attributes.iter().find(|it| it.name == *attribute)?;
            from_json(json.as_ref().filter(|_| is_same_contents)?, described).ok()
        };
        let taken = notes.taken.iter().map(|(attribute, json)| (attribute.clone(), value(attribute, json))).collect();
        let standing = Standing { taken, overrides: notes.overrides.clone(), is_withdrawn: notes.is_withdrawn };
        notes.at = at;
        notes.mapping_digest = digest;
        device.resume(standing, self.equipment.clone(), now.checked_sub(twin.unseen_for).unwrap_or(now));
    }

    /// Follows a confirmation that an operator has added to the cluster's `record`.
    pub(super) fn follow<P: Protocol>(&mut self, record: &PlantRecord, device: &mut PolledDevice<P>, now: Instant) {
        if record.confirmations > self.notes.confirmations {
            if std::mem::take(&mut self.notes.is_left_behind) {
                self.notes.leftovers.clear();
                self.left_behind.clear();
            }
            device.confirm(&record.identity, now);
        }
        // A restore may also lower the number.
        self.notes.confirmations = record.confirmations;
    }

    pub(crate) fn update<P: Protocol>(&mut self, device: &PolledDevice<P>) {
        let standing = &device.steering.standing;
        let Standing { taken, overrides, is_withdrawn } = standing;
        let notes = &mut self.notes;
        if self.standing.as_ref() != Some(standing) {
            self.standing = Some(standing.clone());
            notes.taken =
                taken.iter().map(|(attribute, value)| (attribute.clone(), value.as_ref().map(to_json))).collect();
            notes.overrides =
                overrides.iter().map(|(name, seen)| (name.clone(), printable(seen, CAUSE_BYTES))).collect();
            notes.is_withdrawn = *is_withdrawn;
            let is_owed = |attribute: &str| taken.contains_key(attribute);
            notes.undo = if taken.is_empty() { Vec::new() } else { P::undo(&device.assignment, is_owed) };
        }
        notes.started.clone_from(&device.equipment.started);
        let timeout = device.steering.timer.filter(|_| !taken.is_empty()).map(|timer| timer.timeout);
        notes.timer = timeout.and_then(|timeout| Some((device.assignment.location.timer.clone()?, timeout)));
        notes.is_left_behind = !self.left_behind.is_empty();
        self.equipment.clone_from(&device.equipment);
        self.is_answering = device.condition().is_some() && device.is_healthy() && !device.steering.is_foreign;
        if let Some(overridden) = device.overridden() {
            self.overridden = overridden;
        }
    }
}
