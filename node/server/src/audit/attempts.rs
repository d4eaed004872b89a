//! Limits the number of audit entries about attempts, meaning refused and denied calls, by counting repeats. Also finds
//! callers with many denials. This module does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use kvarter_conventions::time::SECOND_US;

use super::{Entry, Outcome};

/// The period over which repeats of a refused or denied call are counted. Within it, identical calls produce two audit
/// entries: the first call, and a count of the rest.
pub(super) const PERIOD: Duration = Duration::from_secs(300);
/// Maximum number of distinct refused or denied calls (attempts) of one caller that get their own audit entries in a
/// period. Further ones are only counted.
pub(super) const CALLER_ATTEMPTS_MAX: usize = 50;
/// Maximum number of distinct refused or denied calls that get their own audit entries in a period, for all callers
/// together.
const ATTEMPTS_MAX: usize = 500;
/// Maximum number of callers that are tracked separately in a period. Further ones are counted together.
const CALLERS_MAX: usize = 200;
/// Maximum number of objects, such as twins, that the audit entry for a refused or denied call lists.
const OBJECTS_MAX: usize = 10;
/// This many denials of one caller in a period raise an alarm. A person's honest mistakes cause fewer.
pub(super) const ALARM_DENIALS_MIN: u64 = 20;

/// The name under which all callers beyond [`CALLERS_MAX`] are counted.
const OTHERS: &str = "other callers";

#[derive(Default)]
pub(super) struct Attempts {
    begin_us: i64,
    /// The time of the last call to [`Self::advance`].
    now_us: i64,
    /// For each distinct attempt, the number of repeats that are not in the log yet, and the time of the last one.
    counts: BTreeMap<Entry, (u64, i64)>,
    /// Counters for each caller, keyed by its subject, or by its address if it is unauthenticated.
    callers: BTreeMap<String, Tally>,
    /// The callers that had many denials in the previous period.
    suspects_before: BTreeSet<String>,
}

#[derive(Default)]
struct Tally {
    different: usize,
    denials: u64,
    /// Digests of the unknown tokens that this caller has tried. At most [`ALARM_DENIALS_MIN`] are kept.
    unknown_tokens: BTreeSet<u64>,
}

impl Tally {
    /// Counts a denied call towards the alarm about many denials. Each unknown token counts only once: a client whose
    /// token is not registered yet keeps sending the same one, whereas somebody who guesses tries many.
    fn count_denial(&mut self, unknown_token: Option<u64>) {
        if self.denials < ALARM_DENIALS_MIN && unknown_token.is_none_or(|token| self.unknown_tokens.insert(token)) {
            self.denials += 1;
        }
    }
}

impl Attempts {
    /// Counts `attempt`, which has no timestamp yet. Returns it if it should be written to the log now.
    pub(super) fn add(&mut self, mut attempt: Entry) -> Option<Entry> {
        let unknown_token = attempt.unknown_token.take();
        if attempt.objects.len() > OBJECTS_MAX {
            attempt.changes.truncate(OBJECTS_MAX);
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

    /// Returns entries for the calls that have only been counted so far. Files are sorted by time, so such an entry
    /// gets the time at which it is written, and its summary states the time of the last call.
    pub(super) fn take_counts(&mut self) -> Vec<Entry> {
        let counted = self.counts.iter_mut().filter(|(_, (count, _))| *count > 0);
        let entries = counted.map(|(entry, (count, last_us))| {
            let last = Timestamp::from_second(*last_us / SECOND_US).unwrap_or_default();
            let summary = format!("{} (repeated, last at {last})", entry.summary).trim_start().to_owned();
            Entry { count: Some(std::mem::take(count)), summary, ..entry.clone() }
        });
        entries.collect()
    }

    /// Starts a new period if the current one is over, and returns the entries with the old period's counts.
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
