//! Limits the entries about refused and denied calls by counting them, and finds callers with many denials. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use kvarter_conventions::time::SECOND_US;

use super::{Entry, Outcome};

/// Within a period, equal attempts become two entries: the first one, and the count of the others.
pub(super) const PERIOD: Duration = Duration::from_secs(300);
/// Different attempts of one caller in a period. Further ones are counted for the caller.
pub(super) const CALLER_ATTEMPTS_MAX: usize = 50;
/// Different attempts of all callers in a period.
const ATTEMPTS_MAX: usize = 500;
/// Callers that are told apart in a period. Further ones are counted together.
const CALLERS_MAX: usize = 200;
/// Objects that the entry of an attempt names.
const OBJECTS_MAX: usize = 10;
/// So many denials of one caller in a period raise the alarm. A person's mistakes are fewer.
pub(super) const ALARM_DENIALS_MIN: u64 = 20;

/// Stands for the callers beyond [`CALLERS_MAX`].
const OTHERS: &str = "other callers";

#[derive(Default)]
pub(super) struct Attempts {
    begin_us: i64,
    /// As of the last [`Self::advance`].
    now_us: i64,
    /// The calls that no entry has counted yet, and the time of the last one.
    counts: BTreeMap<Entry, (u64, i64)>,
    /// By subject, or by address if there is none.
    callers: BTreeMap<String, Tally>,
    /// The callers with many denials in the period before.
    suspects_before: BTreeSet<String>,
}

#[derive(Default)]
struct Tally {
    different: usize,
    denials: u64,
    /// At most [`ALARM_DENIALS_MIN`].
    unknown_tokens: BTreeSet<u64>,
}

impl Tally {
    /// An unknown token counts once: a client that waits for its enrolment repeats one, and guessing takes many.
    fn count_denial(&mut self, unknown_token: Option<u64>) {
        if self.denials < ALARM_DENIALS_MIN && unknown_token.is_none_or(|token| self.unknown_tokens.insert(token)) {
            self.denials += 1;
        }
    }
}

impl Attempts {
    /// Counts `attempt`, which has no time yet. Returns it if it is to be written now.
    pub(super) fn add(&mut self, mut attempt: Entry) -> Option<Entry> {
        let unknown_token = attempt.unknown_token.take();
        if attempt.objects.len() > OBJECTS_MAX {
            let more = attempt.objects.drain(OBJECTS_MAX..).len();
            attempt.summary = format!("(and {more} more objects) {}", attempt.summary);
        }
        let caller = if attempt.subject.is_empty() { &attempt.address } else { &attempt.subject };
        let has_capacity = self.callers.contains_key(caller) || self.callers.len() < CALLERS_MAX;
        let tally = self.callers.entry(if has_capacity { caller.clone() } else { OTHERS.to_owned() }).or_default();
        if attempt.outcome == Outcome::Denied {
            tally.count_denial(unknown_token);
        }
        if let Some(counted) = self.counts.get_mut(&attempt) {
            *counted = (counted.0 + 1, self.now_us);
            return None;
        }
        if tally.different < CALLER_ATTEMPTS_MAX && self.counts.len() < ATTEMPTS_MAX {
            tally.different += 1;
            self.counts.insert(attempt.clone(), (0, self.now_us));
            return Some(attempt);
        }
        let Entry { node, subject, address, outcome, .. } = attempt;
        let summary = "further calls, too many to list".to_owned();
        let mut further = Entry { node, outcome, summary, ..Entry::default() };
        if has_capacity && subject.is_empty() {
            further.address = address;
        } else if has_capacity {
            further.subject = subject;
        }
        let counted = self.counts.entry(further).or_default();
        *counted = (counted.0 + 1, self.now_us);
        None
    }

    /// Entries for the calls that were only counted so far. Files are in the order of time, so such an entry has the
    /// time of its writing, and its summary has that of the last call.
    pub(super) fn take_counts(&mut self) -> Vec<Entry> {
        let counted = self.counts.iter_mut().filter(|(_, (count, _))| *count > 0);
        let entries = counted.map(|(entry, (count, last_us))| {
            let last = Timestamp::from_second(*last_us / SECOND_US).unwrap_or_default();
            let summary = format!("{} (repeated, last at {last})", entry.summary).trim_start().to_owned();
            Entry { count: Some(std::mem::take(count)), summary, ..entry.clone() }
        });
        entries.collect()
    }

    /// Begins a new period if it is due, and returns the counts of the old one.
    pub(super) fn advance(&mut self, now_us: i64) -> Vec<Entry> {
        self.now_us = now_us;
        if Duration::from_micros(now_us.abs_diff(self.begin_us)) < PERIOD {
            return Vec::new();
        }
        let counts = self.take_counts();
        *self =
            Self { begin_us: now_us, now_us, suspects_before: self.current_suspects().collect(), ..Self::default() };
        counts
    }

    /// The callers with many denials in this period or the one before.
    pub(super) fn suspects(&self) -> BTreeSet<String> {
        self.current_suspects().chain(self.suspects_before.iter().cloned()).collect()
    }

    fn current_suspects(&self) -> impl Iterator<Item = String> {
        let suspects = self.callers.iter().filter(|(_, tally)| tally.denials >= ALARM_DENIALS_MIN);
        suspects.map(|(caller, _)| if caller.is_empty() { "unknown callers".to_owned() } else { caller.clone() })
    }
}
