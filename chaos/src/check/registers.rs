//! Promise 2: each twin is a linearizable register.
//!
//! Every write returns its position in the log, and every read the position of its state. So the order is known, and
//! only has to agree with real time and with the values that were read.
use std::collections::HashSet;

use serde::Serialize;

use super::{FeedPosition, Violation, Violations};

/// The operations on one register by any number of callers. Each write has a unique value. Writes with an unknown
/// outcome are issued one after the other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RegisterHistory {
    /// `districts/{district}/devices/{device}`
    pub(crate) device: String,
    /// In the order of their calls. The first one must be applied before any read begins.
    pub(crate) writes: Vec<RegisterWrite>,
    pub(crate) reads: Vec<RegisterRead>,
}

/// Times are microseconds of one monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RegisterWrite {
    pub(crate) value: u64,
    pub(crate) called_us: u64,
    pub(crate) answered_us: u64,
    pub(crate) outcome: WriteOutcome,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteOutcome {
    /// At this position in the log.
    Applied(FeedPosition),
    /// Certainly not applied.
    Refused,
    /// Perhaps applied, possibly later.
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RegisterRead {
    pub(crate) called_us: u64,
    pub(crate) answered_us: u64,
    /// The answer contains everything up to here, and nothing after it.
    pub(crate) position: FeedPosition,
    /// `None` if the register was empty.
    pub(crate) value: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct RegisterCounts {
    pub(crate) writes: u64,
    pub(crate) unknown: u64,
    pub(crate) reads: u64,
}

/// Checks each register separately. Requires at least `operations_min` reads and as many applied writes over all of
/// them.
pub(crate) fn check_registers(histories: &[RegisterHistory], operations_min: u64) -> (Violations, RegisterCounts) {
    let (mut violations, mut counts) = (Violations::default(), RegisterCounts::default());
    for history in histories {
        counts.writes += history.applied().count() as u64;
        counts.unknown += history.unknown().count() as u64;
        counts.reads += history.reads.len() as u64;
        history.check_order(&mut violations);
        history.check_values(&mut violations);
    }
    violations.require("registers", "applied writes", counts.writes, operations_min);
    violations.require("registers", "reads", counts.reads, operations_min);
    (violations, counts)
}

impl RegisterHistory {
    pub(crate) fn applied(&self) -> impl Iterator<Item = (FeedPosition, &RegisterWrite)> {
        self.writes.iter().filter_map(|write| match write.outcome {
            WriteOutcome::Applied(position) => Some((position, write)),
            WriteOutcome::Refused | WriteOutcome::Unknown => None,
        })
    }

    fn unknown(&self) -> impl Iterator<Item = &RegisterWrite> {
        self.writes.iter().filter(|write| write.outcome == WriteOutcome::Unknown)
    }

    /// An operation that was answered before another began must precede it in the log.
    fn check_order(&self, violations: &mut Violations) {
        let writes = self.applied().map(|(position, write)| (write.called_us, write.answered_us, position, true));
        let reads = self.reads.iter().map(|read| (read.called_us, read.answered_us, read.position, false));
        let mut by_call: Vec<_> = writes.chain(reads).collect();
        let mut by_answer = by_call.clone();
        by_call.sort_unstable_by_key(|(called_us, ..)| *called_us);
        by_answer.sort_unstable_by_key(|(_, answered_us, ..)| *answered_us);
        let mut answered = by_answer.into_iter().peekable();
        let mut furthest: Option<FeedPosition> = None;
        for (called_us, _, position, is_write) in by_call {
            while let Some((_, _, earlier, _)) = answered.next_if(|(_, answered_us, ..)| *answered_us < called_us) {
                furthest = furthest.max(Some(earlier));
            }
            // Two reads may return the same state, but each write creates a new one.
            if furthest.is_some_and(|furthest| position < furthest || (is_write && position == furthest)) {
                let (device, before) = (self.device.clone(), furthest.expect("just looked at"));
                violations.add(Violation::RegisterWentBack { device, at: position, before });
            }
        }
    }

    /// Each read must return the last write at or before its position: the last applied one, or an unknown one issued
    /// after it.
    ///
    /// A value that was read and then replaced must not return, and each position has only one value.
    fn check_values(&self, violations: &mut Violations) {
        let mut applied: Vec<(FeedPosition, u64)> =
            self.applied().map(|(position, write)| (position, write.value)).collect();
        applied.sort_unstable();
        let mut applied = applied.into_iter().peekable();
        let mut reads: Vec<&RegisterRead> = self.reads.iter().collect();
        reads.sort_by_key(|read| (read.position, read.called_us));
        let (mut current, mut overwritten) = (None, HashSet::new());
        let mut last_read: Option<FeedPosition> = None;
        for read in reads {
            while let Some((_, value)) = applied.next_if(|(position, _)| *position <= read.position) {
                overwritten.extend(current.replace(value));
            }
            let Some(written) = current else {
                // From before the history. An unknown write that is read here was later overwritten by the first
                // applied one.
                overwritten.extend(read.value);
                continue;
            };
            let is_new_position = last_read.replace(read.position) != Some(read.position);
            if read.value == Some(written) {
                continue;
            }
            let came_late = |value: &u64| {
                is_new_position
                    && !overwritten.contains(value)
                    && self.unknown().any(|write| write.value == *value && write.called_us < read.answered_us)
            };
            if let Some(value) = read.value.filter(came_late) {
                overwritten.extend(current.replace(value));
            } else {
                let (device, at, shown) = (self.device.clone(), read.position, read.value);
                violations.add(Violation::RegisterShowsWrongValue { device, at, shown, written });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(index: u64) -> FeedPosition {
        FeedPosition { index, ordinal: 0 }
    }

    /// A write of `value` that begins at `called_us`.
    fn write(value: u64, called_us: u64, outcome: WriteOutcome) -> RegisterWrite {
        RegisterWrite { value, called_us, answered_us: called_us + 10, outcome }
    }

    fn read(called_us: u64, index: u64, value: u64) -> RegisterRead {
        RegisterRead { called_us, answered_us: called_us + 10, position: at(index), value: Some(value) }
    }

    /// Two applied writes, with an unknown one between them that took effect, and reads of all three.
    fn history() -> RegisterHistory {
        RegisterHistory {
            device: "d".to_owned(),
            writes: vec![
                write(1, 0, WriteOutcome::Applied(at(5))),
                write(2, 100, WriteOutcome::Unknown),
                write(3, 200, WriteOutcome::Applied(at(9))),
            ],
            reads: vec![read(20, 5, 1), read(120, 6, 1), read(140, 8, 2), read(220, 9, 3), read(240, 12, 3)],
        }
    }

    fn violations(history: RegisterHistory) -> Vec<Violation> {
        check_registers(&[history], 2).0.first
    }

    #[test]
    fn a_linearizable_history_passes_and_is_counted() {
        let (found, counts) = check_registers(&[history()], 2);
        assert_eq!((found, counts), (Violations::default(), RegisterCounts { writes: 2, unknown: 1, reads: 5 }));
    }

    #[test]
    fn a_stale_read_is_reported() {
        let mut stale = history();
        stale.reads[4] = read(240, 8, 2);
        let went_back = Violation::RegisterWentBack { device: "d".to_owned(), at: at(8), before: at(9) };
        assert_eq!(violations(stale), [went_back]);
    }

    #[test]
    fn a_write_positioned_before_an_earlier_read_is_reported() {
        let mut history = history();
        history.writes[2].outcome = WriteOutcome::Applied(at(7));
        let found = violations(history);
        assert!(matches!(found[0], Violation::RegisterWentBack { .. }), "{found:?}");
    }

    #[test]
    fn a_lost_write_is_reported() {
        let mut history = history();
        history.reads[4].value = Some(1);
        let wrong =
            Violation::RegisterShowsWrongValue { device: "d".to_owned(), at: at(12), shown: Some(1), written: 3 };
        assert_eq!(violations(history.clone()), [wrong]);
        history.reads[4].value = None;
        assert!(matches!(violations(history)[..], [Violation::RegisterShowsWrongValue { shown: None, .. }]));
    }

    #[test]
    fn an_overwritten_unknown_write_that_comes_back_is_reported() {
        let mut history = history();
        history.reads[4].value = Some(2);
        assert!(matches!(violations(history)[..], [Violation::RegisterShowsWrongValue { shown: Some(2), .. }]));
    }

    #[test]
    fn an_unknown_write_that_was_seen_and_then_lost_is_reported() {
        let mut lost = history();
        lost.reads = vec![read(120, 6, 2), read(140, 8, 1), read(220, 9, 3)];
        let wrong =
            Violation::RegisterShowsWrongValue { device: "d".to_owned(), at: at(8), shown: Some(1), written: 2 };
        assert_eq!(violations(lost.clone()), [wrong]);
        // One unknown write overwrites the other, whose value then returns.
        lost.writes.insert(2, write(4, 110, WriteOutcome::Unknown));
        lost.reads = vec![read(120, 6, 2), read(140, 7, 4), read(160, 8, 2), read(220, 9, 3)];
        assert!(matches!(
            violations(lost)[..],
            [Violation::RegisterShowsWrongValue { shown: Some(2), written: 4, .. }]
        ));
    }

    #[test]
    fn two_values_at_one_position_are_reported() {
        let mut torn = history();
        torn.reads = vec![read(120, 6, 1), read(140, 6, 2), read(220, 9, 3)];
        assert!(matches!(
            violations(torn)[..],
            [Violation::RegisterShowsWrongValue { shown: Some(2), written: 1, .. }]
        ));
    }

    #[test]
    fn an_unknown_write_may_come_late_but_not_before_its_call() {
        let mut late = history();
        late.reads = vec![read(20, 5, 1), read(220, 9, 3), read(240, 12, 2), read(260, 13, 2)];
        assert_eq!(violations(late), []);
        let mut early = history();
        early.reads[0] = read(20, 5, 2);
        assert!(matches!(violations(early)[..], [Violation::RegisterShowsWrongValue { shown: Some(2), .. }]));
    }

    #[test]
    fn a_value_that_was_never_written_or_was_refused_is_reported() {
        let mut invented = history();
        invented.reads[4].value = Some(77);
        assert!(matches!(violations(invented)[..], [Violation::RegisterShowsWrongValue { shown: Some(77), .. }]));
        let mut refused = history();
        refused.writes[1].outcome = WriteOutcome::Refused;
        assert!(matches!(violations(refused)[..], [Violation::RegisterShowsWrongValue { shown: Some(2), .. }]));
    }

    #[test]
    fn too_few_operations_fail_the_check() {
        let few = RegisterHistory { reads: vec![read(20, 5, 1)], ..history() };
        assert!(matches!(violations(few)[..], [Violation::TooLittleSeen { checker: "registers", seen: 1, .. }]));
    }
}
