//! A service in one district, or in the city, as its twin describes it.

use kvarter_api::v1::{Twin, Value};
use kvarter_control::Mode;
use kvarter_conventions::short;

pub(crate) const PROBLEM: &str = "problem";
pub(super) const REFUSED: &str = "refused";
pub(super) const FALLBACK: &str = "fallback";
pub(super) const LEARNING: &str = "learning";

#[derive(Clone, Copy)]
pub(crate) struct Instance<'a>(pub(crate) &'a Twin);

impl<'a> Instance<'a> {
    /// `{district}/{service}`
    pub(super) fn name(self) -> String {
        self.0.device.as_ref().map(|device| short(&device.name)).unwrap_or_default()
    }

    pub(super) fn kind(self) -> &'a str {
        self.0.device.as_ref().map_or("", |device| &device.kind)
    }

    /// The mode that is set. The service reports it only with its next step.
    pub(crate) fn mode(self) -> &'a str {
        let desired = self.0.desired.iter().find(|desired| desired.attribute == Mode::ATTRIBUTE);
        let mode = desired.and_then(|desired| desired.value.as_ref()).or_else(|| self.0.value(Mode::ATTRIBUTE));
        mode.and_then(Value::text).unwrap_or(Mode::Advise.name())
    }

    pub(super) fn has_stopped(self) -> bool {
        self.0.activity.is_some_and(|activity| !activity.running)
    }

    /// Whether it has the condition of the alarm `service_failed`.
    pub(super) fn has_failed(self) -> bool {
        self.0.activity.is_some_and(|activity| activity.failed)
    }

    /// A text that it reports, unless that is empty.
    pub(super) fn text(self, attribute: &str) -> Option<&'a str> {
        self.0.value(attribute)?.text().filter(|text| !text.is_empty())
    }
}

/// `automatic`, or the most active mode with its share: `automatic in 3 of 5`.
pub(super) fn modes(instances: &[Instance<'_>]) -> String {
    let count = |mode: Mode| instances.iter().filter(|instance| instance.mode() == mode.name()).count();
    let mode = Mode::ALL.into_iter().rev().find(|mode| count(*mode) > 0).unwrap_or(Mode::Advise);
    share(mode.name(), count(mode), instances.len())
}

/// `state`, with the number of districts that have it unless all do.
pub(super) fn share(state: &str, count: usize, total: usize) -> String {
    if count == total { state.to_owned() } else { format!("{state} in {count} of {total}") }
}

/// A kind's name as in the names of twins: `water-supply`.
pub(super) fn service_name(kind: &str) -> String {
    kind.replace('_', "-")
}
