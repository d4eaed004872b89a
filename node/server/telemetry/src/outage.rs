//! Decides which failures are logged, so that neither a dead collector nor an unreliable one fills the log.

use std::time::Duration;

use tokio::time::Instant;

/// Between two warnings about the same outage.
const REMINDER_PAUSE: Duration = Duration::from_hours(24);
/// Between any two warnings.
const WARNING_PAUSE: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(crate) struct ExportOutage {
    is_ongoing: bool,
    is_logged: bool,
    warned_at: Option<Instant>,
}

impl ExportOutage {
    pub(crate) fn is_ongoing(&self) -> bool {
        self.is_ongoing
    }

    /// Returns whether to log the failure.
    pub(crate) fn on_failure(&mut self, now: Instant) -> bool {
        self.is_ongoing = true;
        let pause = if self.is_logged { REMINDER_PAUSE } else { WARNING_PAUSE };
        if self.warned_at.is_some_and(|warned_at| now < warned_at + pause) {
            return false;
        }
        self.is_logged = true;
        self.warned_at = Some(now);
        true
    }

    /// Returns whether this ends an outage that was logged.
    pub(crate) fn on_success(&mut self) -> bool {
        self.is_ongoing = false;
        std::mem::take(&mut self.is_logged)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minutes(count: u64) -> impl Iterator<Item = Instant> {
        let start = Instant::now();
        (0..count).map(move |minute| start + Duration::from_secs(minute * 60))
    }

    #[test]
    fn a_lasting_outage_is_logged_daily_and_its_end_once() {
        let mut outage = ExportOutage::default();
        assert_eq!(minutes(2 * 24 * 60).filter(|now| outage.on_failure(*now)).count(), 2);
        assert_eq!([outage.on_success(), outage.on_success()], [true, false]);
    }

    #[test]
    fn an_unreliable_collector_causes_two_lines_in_ten_minutes() {
        let mut outage = ExportOutage::default();
        let decisions = minutes(60).flat_map(|now| [outage.on_failure(now), outage.on_success()]);
        assert_eq!(decisions.filter(|is_logged| *is_logged).count(), 12);
    }
}
