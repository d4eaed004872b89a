//! Remembers where a device's orders have gone, so that the next process can continue or end its holds. Pure.
//!
//! This changes only with the mapping or the address. Whether a hold is in force follows from the twin.

use std::collections::BTreeMap;

use kvarter_api::v1::{Kind, Value};
use kvarter_conventions::sensor_key;
use serde::{Deserialize, Serialize};

use super::{Answer, Overrides};
use crate::mapping::Retraction;
use crate::observation::Address;
use crate::plant::steering::nature::is_stop;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Steered {
    connector: String,
    pub(crate) address: Address,
    /// For each attribute that was ever sent to the address.
    pub(crate) retractions: BTreeMap<String, Retraction>,
}

/// A value that was in force, or not yet released, when the connector read the twin.
#[derive(Debug)]
pub(super) struct InheritedHold {
    pub(super) attribute: String,
    pub(super) value: Value,
    pub(super) reported: Option<Value>,
}

impl Steered {
    pub(crate) fn is_at(&self, address: &Address, levels: &[String]) -> bool {
        sensor_key(&self.address.id) == sensor_key(&address.id)
            && self.address.differing_level(address, levels).is_none()
    }
}

impl Overrides {
    /// Continues the holds that an earlier process of `connector` has sent. Call it before the first reading.
    pub(crate) fn resume(&mut self, kind: &Kind, connector: &str, address: &Address, levels: &[String]) {
        let inherited = std::mem::take(&mut self.inherited);
        // A device that changes its connector is not handed back.
        self.steered.take_if(|steered| steered.connector != connector);
        let Some(mut owed) = self.steered.clone() else { return };
        let is_safe = |hold: &InheritedHold| {
            kind.safe_state.get(&hold.attribute) == Some(&hold.value) && hold.reported.as_ref() == Some(&hold.value)
        };
        owed.retractions.retain(|name, _| inherited.iter().any(|hold| hold.attribute == *name && !is_safe(hold)));
        if owed.is_at(address, levels) {
            for hold in inherited.iter().filter(|hold| owed.retractions.contains_key(&hold.attribute)) {
                self.note_value(kind, &hold.attribute, &hold.value, None, false);
                let order = self.orders.iter_mut().find(|order| order.attribute == hold.attribute);
                if let (Some(order), Some(reported)) = (order, &hold.reported)
                    && order.value.as_ref().is_some_and(|sent| sent.is_shown_as(reported))
                {
                    order.answer = Answer::Inherited;
                }
            }
        }
        self.owed = (!owed.retractions.is_empty()).then_some(owed);
    }

    /// Whether `value` must wait for a report. The device had it, but a person may have stopped the machine unseen.
    pub(crate) fn withholds(&self, attribute: &str, value: &Value) -> bool {
        let order = self.orders.iter().find(|it| it.attribute == attribute && it.answer == Answer::Inherited);
        let sent = order.and_then(|order| order.value.as_ref());
        sent.is_some_and(|sent| sent.is_of_machine && sent.value == *value && !is_stop(value))
    }

    /// Notes that the broker has taken a value of `attribute` for `address`.
    pub(crate) fn note_place(
        &mut self,
        connector: &str,
        address: &Address,
        levels: &[String],
        attribute: &str,
        retraction: Retraction,
    ) {
        self.steered.take_if(|steered| !steered.is_at(address, levels) || steered.address.id != address.id);
        let steered = self.steered.get_or_insert_with(|| {
            Box::new(Steered {
                connector: connector.to_owned(),
                address: address.clone(),
                retractions: BTreeMap::new(),
            })
        });
        if steered.retractions.get(attribute) != Some(&retraction) {
            steered.retractions.insert(attribute.to_owned(), retraction);
            self.lacks_notes = true;
        }
    }

    /// Forgets a `retraction` that was sent or has raised its alarm.
    pub(crate) fn forget_place(&mut self, address: &Address, attribute: &str, retraction: &Retraction) {
        if let Some(steered) = self.steered.as_mut().filter(|steered| steered.address == *address)
            && steered.retractions.get(attribute) == Some(retraction)
        {
            steered.retractions.remove(attribute);
            self.lacks_notes = true;
        }
    }
}
