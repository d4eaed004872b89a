//! What one run of a service asks the cluster to do.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_conventions::Point;

use crate::{Time, TwinId, Value};

/// Twins have their full names here.
#[derive(Debug, Default)]
pub struct Decisions {
    /// Only what differs from the service's current desired values, or must be renewed.
    pub desired: Vec<DesiredChange>,
    /// To be registered before the desired values are set.
    pub records: Vec<NewRecord>,
    /// Changed derived attributes, by twin.
    pub derived: BTreeMap<String, Vec<(&'static str, Value)>>,
    /// Derived attributes and metrics that are to be stored as uncertain, by twin. A metric may be in `metrics` too.
    pub doubted: BTreeMap<String, Vec<(&'static str, Value)>>,
    /// [`crate::Scope::input_time`] of the run.
    pub input_time: Time,
    /// Attributes of the service's own twin.
    pub metrics: BTreeMap<&'static str, Value>,
    /// The twins whose items have to be stored again.
    pub changed_items: Vec<TwinId>,
    /// The service has left some of its devices to their local control.
    pub has_released: bool,
    /// As in [`crate::Scope::report_unlit`].
    pub unlit_share: Option<f64>,
    /// They raise the service's alarm, until a run no longer has them.
    pub problems: Vec<String>,
    /// What was learnt and is now discarded. Each is a problem for a day.
    pub losses: Vec<&'static str>,
}

impl Decisions {
    /// Removes the new value of a derived attribute, and returns it.
    pub(crate) fn take_derived(&mut self, twin: &str, attribute: &str) -> Option<Value> {
        let values = self.derived.get_mut(twin)?;
        let index = values.iter().position(|(name, _)| *name == attribute)?;
        let (_, value) = values.remove(index);
        if values.is_empty() {
            self.derived.remove(twin);
        }
        Some(value)
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct DesiredChange {
    pub twin: String,
    pub attribute: String,
    pub change: Change,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Change {
    /// Without `hold`, the value has no end.
    Set {
        value: Value,
        hold: Option<Duration>,
    },
    /// The value that applies whenever the service has set none.
    SetSafeState(Value),
    Release,
}

#[derive(Clone, Debug, PartialEq)]
pub struct NewRecord {
    pub name: String,
    pub kind: &'static str,
    pub location: Option<Point>,
    pub labels: BTreeMap<String, String>,
}
