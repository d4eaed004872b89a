//! The traces of recent changes of desired values, so that any leader can continue them.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::Timestamp;

use crate::DeviceNumber;

/// Beyond this, the oldest trace of a shard ends.
const DESIRED_TRACES_MAX: usize = 256;

/// A device that never reports its desired value would otherwise extend its trace for ever.
const DESIRED_TRACE_AGE_MAX: Duration = Duration::from_secs(300);

#[derive(Clone)]
struct DesiredTrace {
    device: DeviceNumber,
    changed: Timestamp,
    traceparent: Arc<str>,
}

/// At most one for each device, the oldest first.
#[derive(Clone, Default)]
pub(crate) struct DesiredTraces(Arc<VecDeque<DesiredTrace>>);

impl DesiredTraces {
    /// Each change ends the trace of the previous one, also if its own `traceparent` is empty.
    pub(crate) fn on_change(&mut self, device: DeviceNumber, traceparent: &str, now: Timestamp) {
        if let Some(index) = self.0.iter().position(|trace| trace.device == device) {
            Arc::make_mut(&mut self.0).remove(index);
        }
        if traceparent.is_empty() {
            return;
        }
        let traces = Arc::make_mut(&mut self.0);
        if traces.len() == DESIRED_TRACES_MAX {
            traces.pop_front();
        }
        traces.push_back(DesiredTrace { device, changed: now, traceparent: traceparent.into() });
    }

    /// The `traceparent` of the device's latest change, or an empty text.
    pub(crate) fn of(&self, device: DeviceNumber, now: Timestamp) -> &str {
        let Some(trace) = self.0.iter().find(|trace| trace.device == device) else { return "" };
        let age = Duration::from_micros(now.0.abs_diff(trace.changed.0));
        if age < DESIRED_TRACE_AGE_MAX { &trace.traceparent } else { "" }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_ends_with_the_next_change_with_age_or_for_lack_of_room() {
        let now = Timestamp(0);
        let mut traces = DesiredTraces::default();
        (0..=256).for_each(|device| traces.on_change(DeviceNumber(device), "first", now));
        traces.on_change(DeviceNumber(2), "second", now);
        traces.on_change(DeviceNumber(3), "", now);
        assert_eq!([0, 1, 2, 3].map(|device| traces.of(DeviceNumber(device), now)), ["", "first", "second", ""]);
        assert_eq!(traces.of(DeviceNumber(1), Timestamp(300_000_000)), "");
    }
}
