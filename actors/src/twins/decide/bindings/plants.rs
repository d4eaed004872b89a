//! Keeps what a connector must remember of a plant: its identity, overrides on site, and what is still to be released.
//!
//! The connector writes the record, and an operator confirms what it asks for. Each confirmation is counted, and a record
//! with an older count is refused, so a connector cannot undo a confirmation that it has not seen yet.

use kvarter_access::{Permission, Rights};

use super::ChangedBy;
use crate::message::{
    BindingAction, BindingState, ChangeBindings, ConnectorBinding, Failure, FailureReason, PlantRecord,
};
use crate::twins::authorization::forbidden;
use crate::twins::decide::Decider;
use crate::version::SAFE_DEFAULTS_VERSION;
use crate::{DeviceNumber, TwinRef};

/// Maximum size of the texts in one record together. Twins are stored in pages of bounded size.
const RECORD_BYTES_MAX: usize = 8_192;

impl ChangeBindings {
    pub(crate) fn is_about_plants(&self) -> bool {
        matches!(self.action(), BindingAction::RecordPlants | BindingAction::ConfirmPlants)
    }
}

impl Decider<'_> {
    pub(super) fn record_plant(
        &mut self,
        name: &str,
        asked: ConnectorBinding,
        rights: &Rights,
    ) -> Result<BindingState, Failure> {
        let record = asked.plant.unwrap_or_default();
        let PlantRecord { identity, other_identity, overridden, left_behind, notes, confirmations } = &*record;
        let texts = overridden.iter().chain([identity, other_identity, left_behind, notes]);
        if texts.map(|text| text.len() + 1).sum::<usize>() > RECORD_BYTES_MAX {
            return Err(Failure::invalid("plant", format!("a plant's record has at most {RECORD_BYTES_MAX} bytes")));
        }
        let stored = self.device_to_attach(name, rights)?.plant_record();
        if *confirmations != stored.map_or(0, |stored| stored.confirmations) {
            return Err(Failure::new(FailureReason::Conflict, format!("an operator has confirmed `{name}` meanwhile")));
        }
        self.amend(name, &asked.connector, rights, |binding| binding.plant = Some(record))
    }

    /// Stores the record of an overridden plant from a later backup, unless an operator has confirmed the plant since.
    pub(in crate::twins::decide) fn repeat_override(&mut self, device: DeviceNumber, record: &PlantRecord) {
        let Some(binding) = self.scratch.device(device).and_then(TwinRef::binding) else { return };
        let is_confirmed = binding.plant.as_ref().is_some_and(|stored| stored.confirmations > record.confirmations);
        if !is_confirmed && self.catalog.knows(SAFE_DEFAULTS_VERSION) {
            let binding = ConnectorBinding { plant: Some(Box::new(record.clone())), ..binding.clone() };
            self.store_binding(device, Some(binding), ChangedBy::Others);
        }
    }

    /// Changes nothing if the record asks for nothing, so that a confirmation never applies to a later override.
    pub(super) fn confirm_plant(
        &mut self,
        name: &str,
        accepts_equipment: bool,
        rights: &Rights,
    ) -> Result<BindingState, Failure> {
        let twin = self.authorization(rights).twin(name, Permission::Steer)?;
        if !rights.may_control(twin.access_target()) {
            return Err(forbidden("the role `vendor` cannot confirm a plant: ask an operator"));
        }
        let Some((binding, record)) = twin.binding().zip(twin.plant_record()) else { return Ok(BindingState::Done) };
        let PlantRecord { identity, other_identity, overridden, left_behind, notes, confirmations } = record;
        if overridden.is_empty() && other_identity.is_empty() && left_behind.is_empty() {
            return Ok(BindingState::Done);
        }
        if !other_identity.is_empty() && !accepts_equipment {
            let text = format!(
                "`{name}` was {identity}, but {other_identity} answers at its address: correct the address, or accept \
                 that equipment with --new-equipment"
            );
            return Err(Failure::new(FailureReason::Conflict, text));
        }
        // The connector stores an override again if it still lasts, as that of a higher slot does.
        let confirmed = PlantRecord {
            identity: if other_identity.is_empty() { identity.clone() } else { other_identity.clone() },
            notes: notes.clone(),
            confirmations: confirmations.saturating_add(1),
            ..PlantRecord::default()
        };
        let binding = ConnectorBinding { plant: Some(Box::new(confirmed)), ..binding.clone() };
        self.store_binding(twin.number(), Some(binding), ChangedBy::ItsConnector);
        Ok(BindingState::Done)
    }
}
