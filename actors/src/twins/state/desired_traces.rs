//! The distributed-tracing contexts of recent changes of desired values, so that any leader can continue those traces.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::Timestamp;

use crate::DeviceNumber;

/// Maximum number of traces per shard. When it is reached, the oldest trace is dropped.
const DESIRED_TRACES_MAX: usize = 256;

/// How long a change of a desired value is followed by distributed tracing. Without this limit, the trace would never
/// end if the device never reports the value.
const DESIRED_TRACE_AGE_MAX: Duration = Duration::from_secs(300);

#[derive(Clone)]
struct DesiredTrace {
    changed: Timestamp,
    traceparent: Arc<str>,
}

impl DesiredTrace {
    fn has_expired(&self, now: Timestamp) -> bool {
        Duration::from_micros(now.0.abs_diff(self.changed.0)) >= DESIRED_TRACE_AGE_MAX
    }
}

#[derive(Clone, Default)]
pub(crate) struct DesiredTraces(Arc<BTreeMap<DeviceNumber, DesiredTrace>>);

impl DesiredTraces {
    /// Records the trace of a change. This ends the trace of the device's previous change, even if `traceparent` is
    /// empty.
    pub(crate) fn on_change(&mut self, device: DeviceNumber, traceparent: &str, now: Timestamp) {
        if self.0.contains_key(&device) {
            Arc::make_mut(&mut self.0).remove(&device);
        }
        if traceparent.is_empty() {
            return;
        }
        let traces = Arc::make_mut(&mut self.0);
        if traces.len() == DESIRED_TRACES_MAX
            && let Some((&oldest, _)) = traces.iter().min_by_key(|(_, trace)| trace.changed)
        {
            traces.remove(&oldest);
        }
        traces.insert(device, DesiredTrace { changed: now, traceparent: traceparent.into() });
    }

    /// The `traceparent` of the device's latest change, or an empty text.
    pub(crate) fn of(&self, device: DeviceNumber, now: Timestamp) -> &str {
        self.0.get(&device).filter(|trace| !trace.has_expired(now)).map_or("", |trace| &trace.traceparent)
    }

    pub(crate) fn devices(&self) -> impl Iterator<Item = DeviceNumber> {
        self.0.keys().copied()
    }

    pub(crate) fn has_expired(&self, device: DeviceNumber, now: Timestamp) -> bool {
        self.0.get(&device).is_some_and(|trace| trace.has_expired(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_ends_at_the_next_change_at_its_age_limit_or_when_the_table_is_full() {
        let now = Timestamp(0);
        let mut traces = DesiredTraces::default();
        (0..=256).for_each(|device| traces.on_change(DeviceNumber(device), "first", now));
        traces.on_change(DeviceNumber(2), "second", now);
        traces.on_change(DeviceNumber(3), "", now);
        assert_eq!([0, 1, 2, 3].map(|device| traces.of(DeviceNumber(device), now)), ["", "first", "second", ""]);
        assert_eq!(traces.of(DeviceNumber(1), Timestamp(300_000_000)), "");
    }
}
