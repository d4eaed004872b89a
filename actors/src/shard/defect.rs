//! Defects: work that panicked while it was decided, with a description for operators.

use std::fmt;
use std::time::Duration;

use tokio::time::Instant;

use crate::DeviceNumber;
use crate::message::shard_request::Request;
use crate::shard::state::Work;

/// Devices that are named for a batch of readings.
const DEVICES_MAX: usize = 8;
/// Time between two reports of recurring defects.
const RECURRENCES_INTERVAL: Duration = Duration::from_secs(60);

/// Work that panicked while it was decided; displays the work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Defect {
    work: String,
    /// The panic's message; the panic hook logs its location.
    pub(crate) panic: String,
    /// The first few devices whose readings were rejected because of it, as far as known.
    pub(crate) devices: Vec<DeviceNumber>,
    /// It recurs by itself until the due work has changed or the code is fixed.
    pub(crate) recurs: bool,
}

/// Counts recurring defects: the first is reported at once, later ones once a minute together.
#[derive(Default)]
pub(crate) struct Recurrences {
    reported_at: Option<Instant>,
    unreported: u64,
}

impl Recurrences {
    /// Counts one. How many to report now; `None`: later.
    pub(crate) fn count(&mut self, now: Instant) -> Option<u64> {
        self.unreported += 1;
        if self.reported_at.is_some_and(|reported_at| now.saturating_duration_since(reported_at) < RECURRENCES_INTERVAL) {
            return None;
        }
        self.reported_at = Some(now);
        Some(std::mem::take(&mut self.unreported))
    }
}

impl Defect {
    pub(crate) fn of_work(work: &Work, panic: String) -> Self {
        let work = match work {
            Work::Request(request) => request.request.as_ref().map_or_else(String::new, Request::words),
            Work::Delivered(commands) => match &commands[..] {
                [] => "deliveries".to_owned(),
                [(device, id), ..] => format!("deliveries of {} commands, first `{id}` to {device}", commands.len()),
            },
        };
        Self { work, panic, devices: Vec::new(), recurs: false }
    }

    /// A panic of a sweep. Commands and streams then expire later.
    pub(crate) fn of_sweep(panic: String) -> Self {
        Self { work: "the sweep of what is due".to_owned(), panic, devices: Vec::new(), recurs: true }
    }

    /// Adds the devices whose readings were rejected because of the defect.
    pub(crate) fn with_devices(self, devices: impl Iterator<Item = DeviceNumber>) -> Self {
        let mut devices: Vec<_> = devices.collect();
        devices.sort_unstable();
        devices.dedup();
        devices.truncate(DEVICES_MAX);
        Self { devices, ..self }
    }
}

impl fmt::Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.work)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_recurs_is_told_at_once_and_then_once_a_minute_with_its_count() {
        let (mut recurrences, start) = (Recurrences::default(), Instant::now());
        let counts = (0..700u64).map(|tick| recurrences.count(start + Duration::from_millis(200 * tick)));
        let reports: Vec<_> = (0..700u64).zip(counts).filter_map(|(tick, count)| Some((tick, count?))).collect();
        assert_eq!(reports, [(0, 1), (300, 300), (600, 300)]);
    }
}
