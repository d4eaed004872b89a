//! The copies behind one gateway: when each report is due, what it contains, and which values are set. Pure.
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::DeviceName;
use kvarter_api::v1::Value;
use kvarter_simulator::{Draw, SampleTown};

use super::behaviour::Behaviour;
use super::number_of;

/// The time between two reports differs from their interval by at most this share.
const JITTER: f64 = 0.05;

#[derive(Debug)]
pub(super) struct CopiedDevice {
    pub(super) name: DeviceName,
    pub(super) behaviour: Arc<Behaviour>,
    number: u32,
    draw: Draw,
    /// One for each source of the behaviour.
    values: Vec<CurrentValue>,
    last_observed: Timestamp,
}

#[derive(Clone, Debug, Default)]
struct CurrentValue {
    value: Option<Value>,
    /// By a command or a desired value, until its release.
    is_set: bool,
}

/// What one copy observed at one time.
#[derive(Debug, PartialEq)]
pub(super) struct CopyReport {
    /// Its index among the gateway's copies.
    pub(super) copy: usize,
    /// From the start of the load.
    pub(super) due: Duration,
    pub(super) observed: Timestamp,
    pub(super) values: Vec<(String, Value)>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ScheduledReport {
    due: Duration,
    copy: usize,
    /// Index in [`Behaviour::reports`].
    report: usize,
}

#[derive(Debug)]
pub(super) struct CopiedDevices {
    /// In the order of their numbers.
    copies: Vec<CopiedDevice>,
    schedule: BinaryHeap<Reverse<ScheduledReport>>,
    village: SampleTown,
}

impl CopiedDevice {
    pub(super) fn new(name: DeviceName, number: u32, behaviour: Arc<Behaviour>, seed: u64) -> Self {
        let values = vec![CurrentValue::default(); behaviour.sources.len()];
        let draw = Draw::planted(seed, number);
        Self { name, behaviour, number, draw, values, last_observed: Timestamp::UNIX_EPOCH }
    }
}

impl CopiedDevices {
    /// The first reports are spread over their intervals.
    pub(super) fn new(mut copies: Vec<CopiedDevice>, village: SampleTown) -> Self {
        let mut schedule = BinaryHeap::new();
        for (copy, device) in copies.iter_mut().enumerate() {
            for (report, (interval, _)) in device.behaviour.reports.iter().enumerate() {
                schedule.push(Reverse(ScheduledReport { due: interval.mul_f64(device.draw.share()), copy, report }));
            }
        }
        Self { copies, schedule, village }
    }

    pub(super) fn names(&self) -> Vec<DeviceName> {
        self.copies.iter().map(|copy| copy.name.clone()).collect()
    }

    /// From the start of the load; `Duration::MAX` if no copy has readings.
    pub(super) fn next_due(&self) -> Duration {
        self.schedule.peek().map_or(Duration::MAX, |Reverse(next)| next.due)
    }

    /// The next scheduled report of a load that began at `start`.
    pub(super) fn report_next(&mut self, start: Timestamp) -> Option<CopyReport> {
        let Reverse(next) = self.schedule.pop()?;
        let device = &mut self.copies[next.copy];
        let behaviour = Arc::clone(&device.behaviour);
        let (interval, sources) = &behaviour.reports[next.report];
        let pause = interval.mul_f64(device.draw.between(1.0 - JITTER, 1.0 + JITTER));
        self.schedule.push(Reverse(ScheduledReport { due: next.due + pause, ..next }));
        Some(self.report(next.copy, sources, start, next.due))
    }

    /// Sets attributes of a copy, or releases those without a value. Returns the report of the result.
    pub(super) fn set(
        &mut self,
        name: &DeviceName,
        settings: Vec<(String, Option<Value>)>,
        start: Timestamp,
        elapsed: Duration,
    ) -> Option<CopyReport> {
        let copy = self.copies.binary_search_by_key(&number_of(name.as_str())?, |copy| copy.number).ok()?;
        let device = &mut self.copies[copy];
        let mut changed = Vec::new();
        for (attribute, value) in settings {
            let index = device.behaviour.sources.iter().position(|source| source.attribute.name == attribute);
            let Some(index) = index.filter(|index| !changed.contains(index)) else { continue };
            let current = &mut device.values[index];
            current.is_set = value.is_some();
            if current.is_set {
                current.value = value;
            }
            changed.push(index);
        }
        (!changed.is_empty()).then(|| self.report(copy, &changed, start, elapsed))
    }

    fn report(&mut self, copy: usize, sources: &[usize], start: Timestamp, due: Duration) -> CopyReport {
        let device = &mut self.copies[copy];
        // With a time of its own, no reading is a duplicate, which the feed would leave out.
        let observed = (start + due).max(device.last_observed + SignedDuration::from_micros(1));
        device.last_observed = observed;
        let mut values = Vec::with_capacity(sources.len());
        for index in sources {
            let source = &device.behaviour.sources[*index];
            let current = &mut device.values[*index];
            if !current.is_set {
                let modelled = source.signal.and_then(|signal| self.village.value(signal, device.number, observed));
                current.value = Some(source.next(current.value.as_ref(), modelled, observed, &mut device.draw));
            }
            values.extend(current.value.clone().map(|value| (source.attribute.name.clone(), value)));
        }
        CopyReport { copy, due, observed, values }
    }
}
