//! Describes defects for operators. A defect is a panic in a shard's leader while it processes a request or background
//! work.

use std::fmt;
use std::time::Duration;

use tokio::time::Instant;

use crate::DeviceNumber;
use crate::message::shard_request::Request;
use crate::runtime::shard::state::Work;

/// Maximum number of affected devices that are named when a panic in a shard (a defect) is reported.
const DEVICES_MAX: usize = 8;
/// Time between two reports of recurring defects.
const RECURRENCES_INTERVAL: Duration = Duration::from_secs(60);

/// A panic in a shard's leader while it processed a request or background work. The `Display` output names that work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Defect {
    work: String,
    /// The panic's message; the panic hook logs its location.
    pub(crate) panic: String,
    /// The first few devices whose readings were rejected because of the defect, as far as they are known.
    pub(crate) devices: Vec<DeviceNumber>,
    /// Whether the panic happened in periodic background work, and so will repeat without any new request. Reports of
    /// such panics are rate-limited.
    pub(crate) recurs: bool,
}

/// Limits the reports of recurring defects. The first is reported at once, and later ones are summarised once a minute.
#[derive(Default)]
pub(crate) struct Recurrences {
    reported_at: Option<Instant>,
    unreported: u64,
}

impl Recurrences {
    /// Counts one occurrence. Returns the number of occurrences to report now, or `None` if no report is due.
    pub(crate) fn count(&mut self, now: Instant) -> Option<u64> {
        self.unreported += 1;
        if self.reported_at.is_some_and(|reported_at| now.saturating_duration_since(reported_at) < RECURRENCES_INTERVAL)
        {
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

    /// Describes a panic in a sweep, the regular check for what has expired. Such a panic delays the expiry of commands
    /// and streams.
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
    fn a_recurring_defect_is_reported_at_once_and_then_once_a_minute_with_its_count() {
        let (mut recurrences, start) = (Recurrences::default(), Instant::now());
        let counts = (0..700u64).map(|tick| recurrences.count(start + Duration::from_millis(200 * tick)));
        let reports: Vec<_> = (0..700u64).zip(counts).filter_map(|(tick, count)| Some((tick, count?))).collect();
        assert_eq!(reports, [(0, 1), (300, 300), (600, 300)]);
    }
}
