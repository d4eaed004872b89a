//! Spaces a receiver's messages while incidents gather many alarms, so that it gets at most ten in ten minutes. Pure.

use std::collections::VecDeque;

use crate::record::Alarm;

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
    pub(super) fn must_wait(&self, alarms: &[Alarm], now_s: i64) -> bool {
        let is_within = |at_s: Option<&i64>, span_s| at_s.is_some_and(|at_s| at_s.abs_diff(now_s) < span_s);
        let joined =
            alarms.iter().filter(|it| !it.routing.incident.is_empty() && is_within(Some(&it.raised_s), WINDOW_S));
        is_within(self.sent_s.front(), PAUSE_S)
            && is_within(self.sent_s.get(PROMPT_MESSAGES - 1), WINDOW_S)
            && joined.count() >= STORM_ALARMS
    }
}
