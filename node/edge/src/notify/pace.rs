//! Spaces a receiver's messages while incidents gather many alarms, so that it gets at most ten in ten minutes. Pure.
//!
//! A new critical alarm is sent at once, beyond that number.

use std::collections::VecDeque;

use super::ledger::Ledger;
use crate::record::{Alarm, Severity, State};

const WINDOW_S: u64 = 600;
/// So many alarms that have joined incidents within the window are a storm.
const STORM_ALARMS: usize = 20;
/// So many messages of a window are sent at once. The pause leaves room for six more.
const PROMPT_MESSAGES: usize = 4;
const PAUSE_S: u64 = 100;

#[derive(Default)]
pub(super) struct Pace {
    /// Of the latest messages, seconds since 1970; the newest first.
    sent_s: VecDeque<i64>,
}

impl Pace {
    pub(super) fn note_message(&mut self, now_s: i64) {
        self.sent_s.push_front(now_s);
        self.sent_s.truncate(PROMPT_MESSAGES);
    }

    /// The changes then stay in the ledger, and are one message later.
    pub(super) fn must_wait(&self, alarms: &[&Alarm], ledger: &Ledger, now_s: i64) -> bool {
        let is_within = |at_s: Option<&i64>, span_s| at_s.is_some_and(|at_s| at_s.abs_diff(now_s) < span_s);
        let joined =
            alarms.iter().filter(|it| !it.routing.incident.is_empty() && is_within(Some(&it.raised_s), WINDOW_S));
        is_within(self.sent_s.front(), PAUSE_S)
            && is_within(self.sent_s.get(PROMPT_MESSAGES - 1), WINDOW_S)
            && joined.count() >= STORM_ALARMS
            && !alarms.iter().any(|alarm| is_urgent(alarm, ledger))
    }
}

/// Whether it is a critical alarm or incident that the receiver does not know as such.
pub(super) fn is_urgent(alarm: &Alarm, ledger: &Ledger) -> bool {
    let is_same = |known: &Alarm| known.severity == alarm.severity && known.raised_s == alarm.raised_s;
    alarm.severity == Severity::Critical
        && !alarm.routing.is_muted
        && !ledger.is_spared(alarm)
        && !matches!(alarm.state, State::Shelved | State::Cleared)
        && !ledger.known(&alarm.name).is_some_and(is_same)
}

#[cfg(test)]
mod tests {
    use super::super::test_harness::alarm;
    use super::*;
    use crate::record::Routing;

    #[test]
    fn only_a_new_critical_alarm_outside_the_incident_ends_the_pause() {
        let mut pace = Pace::default();
        (0..PROMPT_MESSAGES).for_each(|_| pace.note_message(10));
        let fire = Alarm { severity: Severity::Critical, ..alarm("fire") };
        let routing = Routing { incident: "city/incident-1".to_owned(), is_muted: true, addressee: None };
        let joined = Alarm { severity: Severity::Critical, routing, ..alarm("joined") };
        let mut alarms = vec![&joined; STORM_ALARMS];
        let mut ledger = Ledger::default();
        assert!(pace.must_wait(&alarms, &ledger, 11));
        alarms.push(&fire);
        assert!(!pace.must_wait(&alarms, &ledger, 11));
        ledger.adopt(&[&alarm("fire")], Severity::Medium, 11);
        assert!(!pace.must_wait(&alarms, &ledger, 11), "it was sent as less severe");
        ledger.adopt(&alarms, Severity::Medium, 11);
        assert!(pace.must_wait(&alarms, &ledger, 11));
    }
}
