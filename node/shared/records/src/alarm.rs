//! The state of an alarm, which follows from its status and from what people have done with it.

use kvarter_conventions::alarm::{is_acknowledged, is_shelved};
use serde::{Deserialize, Serialize};

use crate::Record;
use crate::kinds::{Alarm, Incident, alarm, incident};

/// Those first that need somebody most.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// Nobody has acknowledged it in time.
    Escalated,
    #[default]
    Active,
    Acknowledged,
    Shelved,
    Cleared,
}

impl Record<'_, Alarm> {
    pub fn state(&self, now_s: i64) -> State {
        let seconds = |attribute| self.value::<f64>(attribute)?.number();
        if self.is(alarm::STATUS, alarm::Status::Cleared) {
            State::Cleared
        } else if is_shelved(seconds(alarm::SHELVED_UNTIL), self.is(alarm::OUT_OF_SERVICE, true), now_s as f64) {
            State::Shelved
        } else if is_acknowledged(seconds(alarm::ACKNOWLEDGED_AT), seconds(alarm::RAISED_AT)) {
            State::Acknowledged
        } else if self.is(alarm::ESCALATED, true) {
            State::Escalated
        } else {
            State::Active
        }
    }
}

impl Record<'_, Incident> {
    /// Receivers get an incident like an alarm. Taking its lead acknowledges it, and it is over once it is calm.
    pub fn delivery_state(&self) -> State {
        if self.whole(incident::CLOSED_AT).unwrap_or(0) != 0 || self.is(incident::STATUS, incident::Status::Calm) {
            State::Cleared
        } else if self.whole(incident::TAKEN_AT).unwrap_or(0) > 0 {
            State::Acknowledged
        } else if self.whole(incident::ESCALATIONS).unwrap_or(0) > 0 {
            State::Escalated
        } else {
            State::Active
        }
    }
}
