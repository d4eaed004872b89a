//! Marks readings as uncertain if they fail their attribute's plausibility rule. An attribute without a rule is handled
//! here only if its gateway marks a reading as uncertain.
//!
//! Only the leader applies the rules. Replicas follow the marks, so that their state does not depend on their catalog.

use kvarter_control::{Plausibility, Previous, SensorPace, Time, ValueRef};
use kvarter_conventions::time::SECOND_US;

use crate::AttributeNumber;
use crate::twins::reading::ReadingMark;
use crate::twins::state::recent::{Observation, RecentPage, WITHDRAWN_S, still_unchanged_s};

/// What the plausibility check remembers about an attribute after a reading of this batch. Replicas compute the same
/// state in [`RecentPage::report`].
#[derive(Clone, Copy)]
pub(super) struct Checked {
    pub(super) attribute: AttributeNumber,
    number: f64,
    observed_us: i64,
    unchanged_s: u32,
    is_uncertain: bool,
    pace: SensorPace,
    /// The last number that was not uncertain.
    pub(super) trusted: Option<f64>,
}

/// A reading of an attribute that has a plausibility rule.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub(super) rule: &'a Plausibility,
    pub(super) attribute: AttributeNumber,
    pub(super) number: f64,
    pub(super) observed_us: i64,
    /// The reading's mark (its quality and flags) before the rule is applied.
    pub(super) mark: ReadingMark,
}

impl Candidate<'_> {
    /// Applies the plausibility rule to the reading, and returns the reading's quality and flags. The previous reading
    /// for the comparison comes from `checked` if this batch has one, and otherwise from the stored state in `page`.
    pub(super) fn check(self, checked: &mut Vec<Checked>, page: &RecentPage, slot: usize) -> ReadingMark {
        if self.mark.is_late() {
            // A late reading is checked on its own, because the readings just before and after it are not known.
            return self.mark_after(None);
        }
        let index = checked.iter().position(|known| known.attribute == self.attribute);
        let last =
            index.map(|index| checked.swap_remove(index)).or_else(|| Checked::stored(page, slot, self.attribute));
        let mut mark = self.mark_after(last);
        let mut unchanged_s = 0;
        let is_repeated = |last: &Checked| last.number == self.number && !last.is_withdrawn();
        if let Some(last) = last.filter(|last| self.rule.unchanged_max_s > 0 && is_repeated(last)) {
            mark = mark.repeated();
            unchanged_s = still_unchanged_s(last.unchanged_s, last.observed_us, self.observed_us);
        }
        let mut pace = last.map_or_else(SensorPace::default, |last| last.pace);
        if let Some(changed) = last.and_then(|last| self.changed_pace(last)) {
            pace = changed;
            mark = mark.with_pace(changed);
        }
        let is_uncertain = mark.is_uncertain();
        let trusted = if is_uncertain { last.and_then(|last| last.trusted) } else { Some(self.number) };
        let Self { attribute, number, observed_us, .. } = self;
        checked.push(Checked { attribute, number, observed_us, unchanged_s, is_uncertain, pace, trusted });
        mark
    }

    fn changed_pace(self, last: Checked) -> Option<SensorPace> {
        if self.rule.slow_unchanged_max_s == 0 {
            return None;
        }
        let observed = Time(self.observed_us);
        let pace = self.rule.pace_after(self.number, observed, last.as_previous(observed));
        (pace != last.pace).then_some(pace)
    }

    fn mark_after(self, last: Option<Checked>) -> ReadingMark {
        let observed = Time(self.observed_us);
        let is_doubted = self.rule.doubts(self.number, observed, last.map(|last| last.as_previous(observed)));
        if is_doubted { self.mark.doubted() } else { self.mark }
    }
}

impl Checked {
    /// Records in `checked` an accepted reading that its gateway has marked as uncertain. `trusted` is the attribute's
    /// last value that was not uncertain.
    pub(super) fn doubt(
        checked: &mut Vec<Self>,
        reading: Observation,
        number: f64,
        mark: ReadingMark,
        trusted: Option<f64>,
    ) {
        let Observation { attribute, observed_us, .. } = reading;
        let by_rule = checked.iter().position(|known| known.attribute == attribute).map(|at| checked.swap_remove(at));
        let unchanged_s = if mark.is_withdrawn() { WITHDRAWN_S } else { by_rule.map_or(0, |it| it.unchanged_s) };
        let pace = by_rule.map_or_else(SensorPace::default, |it| it.pace);
        checked.push(Self { attribute, number, observed_us, unchanged_s, is_uncertain: true, pace, trusted });
    }

    /// Whether `self` describes `reading`. It may describe an older reading instead, because for an attribute without a
    /// plausibility rule, only uncertain readings are recorded.
    pub(super) fn is_about(self, reading: Observation) -> bool {
        let Observation { attribute, observed_us, fingerprint } = reading;
        let own = ValueRef::Number(self.number).fingerprint();
        self.attribute == attribute && self.observed_us == observed_us && own == fingerprint
    }

    pub(super) fn is_doubted_by_rule(self) -> bool {
        self.is_uncertain && !self.is_withdrawn()
    }

    pub(super) fn is_withdrawn(self) -> bool {
        self.unchanged_s == WITHDRAWN_S
    }

    pub(super) fn stored(page: &RecentPage, slot: usize, attribute: AttributeNumber) -> Option<Self> {
        let reported = page.reported(slot, attribute)?;
        Some(Self {
            attribute,
            number: reported.value.as_ref().number()?,
            observed_us: reported.observed_us,
            unchanged_s: reported.unchanged_s,
            is_uncertain: reported.is_uncertain(),
            pace: reported.pace,
            trusted: page.trusted_number(slot, attribute),
        })
    }

    fn as_previous(self, next: Time) -> Previous {
        if self.is_withdrawn() {
            // The gateway marked the previous value as uncertain, so the next value is not flagged as a sudden jump or
            // as a stuck sensor. A drop to zero is still suspect.
            let value = self.trusted.unwrap_or(self.number);
            return Previous { value, observed: Time(0), unchanged_since: next, is_uncertain: false, pace: self.pace };
        }
        Previous {
            value: self.number,
            observed: Time(self.observed_us),
            unchanged_since: Time(self.observed_us - i64::from(self.unchanged_s) * SECOND_US),
            is_uncertain: self.is_uncertain,
            pace: self.pace,
        }
    }
}
