//! Lets a person on site outrank a connector whose devices report by themselves, as they do over MQTT. Pure.
//!
//! A device with local control confirms a value by reporting it. If it then reports another one, the attribute is
//! *overridden* until an operator confirms the device. A restart of the device looks the same, since its messages give no
//! evidence of one. `plant/steering/on_site.rs` has the counterpart for devices that are polled.

mod steered;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kvarter_api::v1::{Kind, PlantRecord, Twin, Value, ValueType};
use serde::{Deserialize, Serialize};

use self::steered::{InheritedHold, Steered};
use crate::plant::model::is_rounded;
use crate::plant::steering::nature::Nature;

/// The share by which a machine's report may differ from its order, since many report a measured speed.
const MACHINE_TOLERANCE: f64 = 0.1;

/// What the connector knows of changes on site at one device.
#[derive(Debug, Default)]
pub(crate) struct Overrides {
    orders: Vec<LastOrder>,
    overridden: BTreeSet<String>,
    /// The overrides that have begun since the last [`Self::reconcile`]. No operator can have confirmed them.
    unrecorded: BTreeSet<String>,
    /// The number of the operators' confirmations that the connector has followed.
    confirmations: u64,
    /// Why an old address was not handed back, until the cluster has stored that.
    left_behind: Option<String>,
    /// Whether the device's twin has to be read, because it may lack something or get a confirmation.
    pub(crate) is_unsettled: bool,
    steered: Option<Box<Steered>>,
    /// Whether the record may lack a change of `steered`.
    pub(crate) lacks_notes: bool,
    /// Empty after [`Self::resume`].
    inherited: Vec<InheritedHold>,
    /// Where an earlier process has sent the holds that the device may still follow, until the outbox has checked that.
    pub(crate) owed: Option<Box<Steered>>,
}

/// The last message that a device was sent about one attribute.
#[derive(Debug)]
struct LastOrder {
    attribute: String,
    /// `None` after a release or a command.
    value: Option<SentValue>,
    answer: Answer,
}

#[derive(Debug)]
struct SentValue {
    value: Value,
    /// When the device ends the value by itself.
    until: Option<Timestamp>,
    is_of_machine: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Answer {
    /// The device has not reported the attribute since, so its last report is outdated.
    Missing,
    Other,
    Confirmed,
    /// The device has confirmed the value to an earlier process, and not yet to this one.
    Inherited,
}

/// The contents of [`PlantRecord::notes`]. The connectors for plants read the first two keys too.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Notes {
    confirmations: u64,
    /// The overridden attributes, each with its cause.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    overrides: BTreeMap<String, String>,
    steered: Option<Box<Steered>>,
}

impl SentValue {
    fn is_shown_as(&self, shown: &Value) -> bool {
        let Some((shown, sent)) = shown.number().zip(self.value.number()) else { return *shown == self.value };
        let tolerance = if self.is_of_machine { sent.abs() * MACHINE_TOLERANCE } else { 0.0 };
        (shown - sent).abs() <= tolerance || is_rounded(shown, sent)
    }
}

impl Overrides {
    /// Continues with what an earlier process has stored.
    pub(crate) fn of(record: &PlantRecord) -> Self {
        let Notes { confirmations, steered, .. } = serde_json::from_str(&record.notes).unwrap_or_default();
        let overridden = record.overridden.iter().cloned().collect();
        // A record whose override has ended may still lack the status that says so.
        let is_unsettled = !record.overridden.is_empty() || record.confirmations > 0;
        Self { overridden, confirmations, is_unsettled, steered, ..Self::default() }
    }

    /// Also takes the holds that [`Self::resume`] continues.
    pub(crate) fn of_twin(twin: &Twin) -> Self {
        let record = twin.binding.as_ref().and_then(|binding| binding.plant.as_deref());
        let mut overrides = record.map(Self::of).unwrap_or_default();
        if overrides.steered.is_some() {
            let desired = twin.desired.iter().map(|it| (&it.attribute, &it.value));
            for (attribute, value) in desired.chain(twin.releases.iter().map(|it| (&it.attribute, &it.value))) {
                let Some(value) = value.clone() else { continue };
                let reported =
                    twin.reported.iter().find(|it| it.attribute == *attribute).and_then(|it| it.value.clone());
                overrides.inherited.push(InheritedHold { attribute: attribute.clone(), value, reported });
            }
        }
        overrides
    }

    pub(crate) fn contains(&self, attribute: &str) -> bool {
        self.overridden.contains(attribute)
    }

    pub(crate) fn is_overridden(&self) -> bool {
        !self.overridden.is_empty()
    }

    /// Notes that the device is sent `value`, which it ends by itself at `until`. `is_reported` says whether its last
    /// report had that value.
    pub(crate) fn note_value(
        &mut self,
        kind: &Kind,
        attribute: &str,
        value: &Value,
        until: Option<Timestamp>,
        is_reported: bool,
    ) {
        let nature = Nature::of(kind, attribute);
        // A device moves on by itself in lists and in numbered states, such as the phases of a signal.
        let stays = |of: ValueType| matches!(of, ValueType::Number | ValueType::Boolean | ValueType::Enum);
        if nature.lacks_local_control || !kind.attributes.iter().any(|it| it.name == attribute && stays(it.r#type())) {
            return;
        }
        let answer = match self.orders.iter().find(|order| order.attribute == attribute) {
            Some(LastOrder { value: Some(sent), answer, .. }) if sent.value == *value => *answer,
            Some(LastOrder { answer: Answer::Missing, .. }) => Answer::Missing,
            _ if is_reported => Answer::Confirmed,
            _ => Answer::Missing,
        };
        let value = Some(SentValue { value: value.clone(), until, is_of_machine: nature.is_of_machine });
        self.replace(LastOrder { attribute: attribute.to_owned(), value, answer });
    }

    /// Notes that the connector itself may change `attribute` in another way, by a command, a release or a new address.
    pub(crate) fn note_other_change(&mut self, attribute: &str) {
        self.replace(LastOrder { attribute: attribute.to_owned(), value: None, answer: Answer::Missing });
    }

    fn replace(&mut self, order: LastOrder) {
        self.orders.retain(|earlier| earlier.attribute != order.attribute);
        self.orders.push(order);
    }

    /// Compares the device's newest reading of `attribute` with what it was sent.
    pub(crate) fn observe(&mut self, attribute: &str, shown: &Value, arrived: Timestamp) {
        let Some(order) = self.orders.iter_mut().find(|order| order.attribute == attribute) else { return };
        let in_force = order.value.as_ref().filter(|sent| sent.until.is_none_or(|until| arrived < until));
        if in_force.is_some_and(|sent| sent.is_shown_as(shown)) {
            order.answer = Answer::Confirmed;
            return;
        }
        if in_force.is_some() && matches!(order.answer, Answer::Confirmed | Answer::Inherited) {
            self.overridden.insert(attribute.to_owned());
            self.unrecorded.insert(attribute.to_owned());
            self.is_unsettled = true;
        }
        order.answer = Answer::Other;
    }

    /// Observes a reading that may be old. It can show a change while no connector ran, but confirms nothing.
    pub(crate) fn observe_uncertain(&mut self, attribute: &str, shown: &Value, arrived: Timestamp) {
        let order = self.orders.iter().find(|it| it.attribute == attribute && it.answer == Answer::Inherited);
        if order.and_then(|order| order.value.as_ref()).is_some_and(|sent| !sent.is_shown_as(shown)) {
            self.observe(attribute, shown, arrived);
        }
    }

    pub(crate) fn leave_behind(&mut self, cause: String) {
        self.left_behind = Some(cause);
        self.is_unsettled = true;
    }

    /// Follows a confirmation in the `stored` record, and returns the record that the cluster should have.
    pub(crate) fn reconcile(&mut self, stored: &PlantRecord) -> PlantRecord {
        let unrecorded = std::mem::take(&mut self.unrecorded);
        if stored.confirmations > self.confirmations {
            self.overridden = unrecorded;
        }
        // A restore can bring back an override.
        self.overridden.extend(stored.overridden.iter().cloned());
        self.confirmations = stored.confirmations;
        self.left_behind.take_if(|cause| *cause == stored.left_behind);
        let cause = |attribute: &String| (attribute.clone(), format!("{attribute} was changed on site"));
        let overrides = self.overridden.iter().map(cause).collect();
        let notes = Notes { confirmations: self.confirmations, overrides, steered: self.steered.clone() };
        PlantRecord {
            overridden: self.overridden.iter().cloned().collect(),
            left_behind: self.left_behind.as_ref().unwrap_or(&stored.left_behind).clone(),
            notes: serde_json::to_string(&notes).expect("its keys are texts"),
            ..stored.clone()
        }
    }
}

#[cfg(test)]
pub(crate) mod tests;
