//! Decides which window of time a poll asks for next, and how long it pauses. Pure.
//!
//! [`Progress`] has the periods that are still *missing*. Each poll adds the time since the last one, and each success
//! removes its window. The shell calls [`Progress::next`], fetches and stores that window, and passes the outcome to
//! [`Progress::record`]. Only [`Progress::position`] outlasts a restart. Periods after it are then fetched again.
//!
//! A backlog is fetched from its oldest end, so that its readings arrive in order. If that takes long, a window for the
//! present is put between its windows.
//!
//! A failure seldom says whether the API is down, the window is too long, or the API refuses that period. So a failed
//! window is followed by the one for the present, which is halved while it fails. If the shortest fails too, the API is
//! down. Otherwise the backlog's windows get shorter, and continue at a random missing time, so that no period holds up
//! another.
//!
//! Status 404 may mean an empty period, or a proxy that has lost its API. A window is skipped only if it answers 404
//! again, between two calls for a later window that has rows.

#[cfg(test)]
mod tests;

use std::time::Duration;

use jiff::Timestamp;
use kvarter_conventions::Backoff;
use kvarter_conventions::time::{MINUTE, SECOND};

use super::window::{OVERLAP, Window, after, before};

/// After repeated failures, the pause between polls grows to at most this multiple of `--every`.
const BACKOFF_FACTOR: u32 = 3;
/// A backlog that takes longer than this no longer delays the present readings.
const IN_ORDER_MAX: Duration = MINUTE;
/// Windows are halved down to this length.
const LENGTH_MIN: Duration = MINUTE;
/// Windows get twice as long after this many successes, so that about one call in five tests the API's limit.
const SUCCESSES_BEFORE_GROWTH: u32 = 4;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Limits {
    pub(super) every: Duration,
    /// How long before the position a window begins.
    pub(super) lookback: Duration,
    pub(super) backfill: Duration,
    pub(super) catch_up: Duration,
    pub(super) step: Duration,
    /// Whether the address has both ends of a window, so that a shorter one gives a smaller answer.
    pub(super) can_shrink: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Outcome {
    /// The window had rows, and all are stored or refused.
    Rows,
    Empty,
    NotFound,
    TooLarge,
    RateLimited,
    Failed,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Turn {
    Backlog,
    Present,
    /// The three calls that confirm that `suspect` is empty. The `witness` is later, and has had rows.
    Check {
        suspect: Window,
        witness: Window,
        call: CheckCall,
    },
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum CheckCall {
    WitnessBefore,
    Suspect,
    WitnessAfter,
}

#[derive(Debug)]
pub(super) struct Progress {
    limits: Limits,
    /// Sorted, and without overlaps.
    missing: Vec<Window>,
    /// Up to this time, each period is stored or is in `missing`.
    planned_until: Timestamp,
    turn: Turn,
    /// The next window of the backlog begins at the first missing time from here on.
    cursor: Timestamp,
    /// The longest window that is asked for now.
    length: Duration,
    /// The longest window for the present. It is separate, so that an outage does not shorten the backlog's windows.
    present_length: Duration,
    /// The successes since `length` has changed.
    successes: u32,
    /// When the backlog has to make way for the present. `None` until a backlog is under way.
    present_due: Option<Timestamp>,
    /// The latest window that has had rows.
    witness: Option<Window>,
    /// Consecutive failures of the present window, and calls beyond the rate limit.
    failures: u32,
    /// Consecutive failures of the backlog's windows.
    setbacks: u32,
    is_down: bool,
    /// The last period that was skipped as empty. Adjacent ones are joined.
    pub(super) skipped: Option<Window>,
    /// Values from before this time were given up, since they are older than [`Limits::catch_up`].
    pub(super) expired_until: Option<Timestamp>,
}

impl Limits {
    fn length_max(&self) -> Duration {
        self.step.saturating_add(self.lookback)
    }

    /// The pause between the windows of a backlog.
    fn pace(&self) -> Duration {
        self.every.min(SECOND)
    }

    /// The length of a regular poll's window, with an allowance for the duration of the last poll.
    fn regular_length(&self) -> Duration {
        self.lookback.saturating_add(self.every).saturating_add(OVERLAP).min(self.length_max())
    }
}

impl Progress {
    /// Continues from the `stored` position. One in the future comes from a clock that was wrong, and says nothing about
    /// which values are stored. The connector then begins as a new one does.
    pub(super) fn new(limits: Limits, stored: Option<Timestamp>, now: Timestamp) -> Self {
        let stored = stored.filter(|stored| before(*stored, OVERLAP) <= now);
        let mut progress = Self {
            limits,
            missing: Vec::new(),
            planned_until: stored.unwrap_or_else(|| before(now, limits.backfill)),
            turn: Turn::Backlog,
            cursor: Timestamp::MIN,
            length: limits.length_max(),
            present_length: limits.length_max(),
            successes: 0,
            present_due: None,
            witness: None,
            failures: 0,
            setbacks: 0,
            is_down: false,
            skipped: None,
            expired_until: None,
        };
        progress.plan(now);
        progress
    }

    /// Nothing is missing that is older than this by more than [`Limits::lookback`].
    pub(super) fn position(&self) -> Timestamp {
        let oldest = self.missing.first().map(|gap| after(gap.since, self.limits.lookback));
        oldest.map_or(self.planned_until, |oldest| oldest.min(self.planned_until))
    }

    pub(super) fn is_caught_up(&self) -> bool {
        self.missing.is_empty()
    }

    /// Whether the present or the backlog fails. A window that only has to be shortened or checked is no failure.
    pub(super) fn is_failing(&self) -> bool {
        self.failures > 0 || self.setbacks > 0
    }

    /// The latest window with rows, if it ends before `window` does and nothing before it is missing.
    pub(super) fn witness_before(&self, window: Window) -> Option<Window> {
        self.witness.filter(|it| it.until < window.until && self.missing.iter().all(|gap| gap.since >= it.since))
    }

    pub(super) fn next(&mut self, now: Timestamp) -> Window {
        if before(self.planned_until, OVERLAP) > now {
            *self = Self::new(self.limits, Some(self.position()), now);
        }
        let is_poll_due = now >= after(self.planned_until, self.limits.every) || self.failures > 0;
        // Each plan makes the lookback missing again. After each setback, that could outpace short windows.
        if is_poll_due || self.is_caught_up() || (self.turn == Turn::Present && self.setbacks == 0) {
            self.plan(now);
        }
        match self.turn {
            Turn::Backlog => self.backlog_window(),
            Turn::Present => self.present_window(),
            Turn::Check { suspect, call: CheckCall::Suspect, .. } => suspect,
            Turn::Check { witness, .. } => witness,
        }
    }

    /// Takes the outcome of the `window` from [`Progress::next`], and returns the pause before the next call.
    pub(super) fn record(&mut self, window: Window, outcome: Outcome, now: Timestamp, random: u64) -> Duration {
        let pace = self.limits.pace();
        let reaches_present = window.until >= self.planned_until;
        let is_present = reaches_present && window.length() <= self.limits.regular_length();
        if outcome == Outcome::RateLimited {
            let has_backlog = self.missing.first().is_some_and(|gap| gap.since < window.since) || !is_present;
            return self.back_off(if has_backlog { pace } else { self.limits.every }, random);
        }
        let turn = std::mem::replace(&mut self.turn, Turn::Backlog);
        if let Turn::Check { suspect, witness, call } = turn {
            match (call, outcome) {
                (CheckCall::WitnessBefore, Outcome::Rows) => return self.check(suspect, witness, CheckCall::Suspect),
                (CheckCall::Suspect, Outcome::NotFound) => {
                    return self.check(suspect, witness, CheckCall::WitnessAfter);
                }
                (CheckCall::WitnessAfter, Outcome::Rows) => return self.skip(suspect, now),
                (CheckCall::Suspect, _) => {}
                _ => self.witness = None,
            }
        }
        if reaches_present {
            self.present_due = Some(after(now, self.limits.every));
        }
        if turn != Turn::Present {
            self.cursor = if reaches_present { Timestamp::MIN } else { self.resumption(window) };
        }
        let can_shrink = self.limits.can_shrink && window.length() > LENGTH_MIN;
        match outcome {
            Outcome::Rows | Outcome::Empty => {
                if outcome == Outcome::Rows && self.witness.is_none_or(|witness| witness.until < window.until) {
                    self.witness = Some(window);
                }
                return self.complete(window, is_present, now);
            }
            Outcome::TooLarge if can_shrink && turn != Turn::Present => {
                self.shrink(window);
                self.cursor = window.since;
                return pace;
            }
            Outcome::TooLarge | Outcome::Failed if can_shrink && is_present => {
                self.present_length = self.present_length.min(half(window));
                self.turn = Turn::Present;
                return pace;
            }
            _ if is_present => {
                self.is_down = outcome != Outcome::NotFound;
                if self.is_down {
                    self.cursor = Timestamp::MIN;
                }
                self.present_due = None;
                return self.back_off(self.limits.every, random);
            }
            Outcome::NotFound => {
                if let Some(witness) = self.witness.filter(|witness| witness.until > window.until) {
                    return self.check(window, witness, CheckCall::WitnessBefore);
                }
            }
            _ if self.is_down => self.cursor = Timestamp::MIN,
            _ => {
                self.shrink(window);
                self.cursor = self.random_missing_time(random);
            }
        }
        self.setbacks = self.setbacks.saturating_add(1);
        self.turn = Turn::Present;
        pace
    }

    /// Adds the time since the last poll to the missing periods, and gives up those that are too old.
    fn plan(&mut self, now: Timestamp) {
        let since = before(self.planned_until.min(now), self.limits.lookback);
        let overlapping = self.missing.partition_point(|gap| gap.until < since);
        let since = self.missing.drain(overlapping..).map(|gap| gap.since).fold(since, Timestamp::min);
        self.missing.push(Window { since, until: now });
        self.planned_until = now;
        let oldest_position = before(now, self.limits.catch_up);
        if self.position() < oldest_position {
            let oldest = before(oldest_position, self.limits.lookback);
            self.missing.retain(|gap| gap.until > oldest);
            self.missing[0].since = self.missing[0].since.max(oldest);
            self.expired_until = Some(oldest_position);
        }
    }

    /// It may span several missing periods, which saves calls.
    fn backlog_window(&self) -> Window {
        let ahead = self.missing.iter().find(|gap| gap.until > self.cursor);
        let since = ahead.map_or(self.missing[0].since, |gap| gap.since.max(self.cursor));
        let reach = after(since, self.length);
        let last = self.missing.iter().rfind(|gap| gap.since < reach);
        Window { since, until: last.map_or(reach, |gap| gap.until.min(reach)) }
    }

    /// While the API is down, the window has no allowance, which might be more than the API answers for.
    fn present_window(&self) -> Window {
        let mut length = self.limits.regular_length().min(self.present_length);
        if self.is_down {
            length = length.min(self.limits.lookback.saturating_add(self.limits.every));
        }
        let until = self.planned_until;
        let last = self.missing.last().expect("the present is planned if nothing is missing");
        Window { since: last.since.min(before(until, self.limits.lookback)).max(before(until, length)), until }
    }

    /// Where the window after this one begins. An API that ignores the end of a window may answer for only one step.
    fn resumption(&self, window: Window) -> Timestamp {
        before(window.until, margin(window)).min(after(window.since, self.limits.step))
    }

    /// Removes `window` from the missing periods.
    fn complete(&mut self, window: Window, is_present: bool, now: Timestamp) -> Duration {
        let end = self.resumption(window);
        let start = after(window.since, margin(window)).min(end);
        let rests = |gap: &Window| {
            let earlier = (gap.since < window.since).then(|| Window { until: gap.until.min(start), ..*gap });
            let later = (gap.until > window.until).then(|| Window { since: gap.since.max(end), ..*gap });
            earlier.into_iter().chain(later)
        };
        self.missing = self.missing.iter().flat_map(rests).collect();
        self.present_length = self.present_length.max(window.length().saturating_mul(2));
        self.failures = 0;
        self.is_down = false;
        if !is_present {
            self.setbacks = 0;
            self.grow();
        }
        if self.is_caught_up() {
            self.setbacks = 0;
            self.present_due = None;
            self.cursor = Timestamp::MIN;
            return self.limits.every;
        }
        if now >= *self.present_due.get_or_insert(after(now, self.limits.every.min(IN_ORDER_MAX))) {
            self.turn = Turn::Present;
        }
        Backoff { first: self.limits.pace(), max: self.limits.every }.longest(self.setbacks.max(1))
    }

    fn check(&mut self, suspect: Window, witness: Window, call: CheckCall) -> Duration {
        self.turn = Turn::Check { suspect, witness, call };
        self.limits.pace()
    }

    fn skip(&mut self, window: Window, now: Timestamp) -> Duration {
        let adjacent = self.skipped.filter(|last| (last.since..=last.until).contains(&window.since));
        self.skipped = Some(adjacent.map_or(window, |last| Window { until: last.until.max(window.until), ..last }));
        self.complete(window, false, now)
    }

    fn shrink(&mut self, window: Window) {
        if self.limits.can_shrink {
            self.length = self.length.min(half(window));
            self.successes = 0;
        }
    }

    fn grow(&mut self) {
        self.successes = (self.successes + 1) % SUCCESSES_BEFORE_GROWTH;
        if self.successes == 0 {
            self.length = self.length.saturating_mul(2).min(self.limits.length_max());
        }
    }

    fn random_missing_time(&self, random: u64) -> Timestamp {
        let index = usize::try_from(random % self.missing.len() as u64).expect("it is below a length");
        let gap = self.missing[index];
        after(gap.since, Duration::from_secs(random.swap_bytes() % gap.length().as_secs().max(1)))
    }

    fn back_off(&mut self, first: Duration, random: u64) -> Duration {
        self.failures = self.failures.saturating_add(1);
        let backoff = Backoff { first, max: self.limits.every.saturating_mul(BACKOFF_FACTOR) };
        backoff.delay(self.failures, random).max(first)
    }
}

fn half(window: Window) -> Duration {
    (window.length() / 2).max(LENGTH_MIN)
}

/// Adjacent windows overlap by this much, since an API may leave out the rows at either end.
fn margin(window: Window) -> Duration {
    OVERLAP.min(window.length() / 4)
}
