//! Builds an alarm condition, and keeps its list of members, their labels and their kinds.

use crate::kind::severity_rank;
use crate::message::Condition;
use crate::twins::state::TwinRef;

/// Maximum total size of the device names that one alarm condition lists. Further devices are only counted.
const MEMBERS_BYTES_MAX: usize = 9_900;

impl Condition {
    /// Creates an alarm condition whose text is fixed and contains no measured value.
    pub(crate) fn new(rule: &str, severity: &str, cause: &str, text: &str) -> Self {
        Self {
            rule: rule.to_owned(),
            severity: severity.to_owned(),
            cause: cause.to_owned(),
            text: text.to_owned(),
            text_pattern: text.to_owned(),
            ..Self::default()
        }
    }

    /// Creates an alarm condition whose text may contain numbers that change. The numbers are ignored when the text is
    /// compared with an alarm's description.
    pub(crate) fn with_numbers(rule: &str, severity: &str, cause: &str, text: &str) -> Self {
        let masked =
            |word: &'_ str| if word.contains(|sign: char| sign.is_ascii_digit()) { "*".into() } else { word.into() };
        let words: Vec<String> = text.split_whitespace().map(masked).collect();
        Self { text_pattern: words.join(" "), ..Self::new(rule, severity, cause, text) }
    }

    pub(super) fn of_twin(rule: &str, severity: &str, twin: TwinRef<'_>, text: &str) -> Self {
        Self { location: twin.location().map(Into::into), ..Self::new(rule, severity, twin.name(), text) }
    }

    pub(super) fn add_twin(&mut self, twin: TwinRef<'_>) {
        self.share_labels(twin);
        self.add_member(twin.name());
    }

    /// Keeps only the labels that `twin` has in common with the devices already added. The first device provides the
    /// initial labels.
    pub(super) fn share_labels(&mut self, twin: TwinRef<'_>) {
        self.note_kind(&format!("{}/{}", kvarter_conventions::district_of_short(twin.name()), twin.kind()));
        let target = twin.access_target();
        if self.member_count == 0 {
            self.labels = target.alarm_labels();
        } else {
            self.labels.retain(|key, value| target.has_alarm_label(key, value));
        }
    }

    pub(super) fn keep_labels_of(&mut self, other: &Self) {
        self.labels.retain(|key, value| other.labels.get(key) == Some(value));
        self.note_kinds_of(other);
    }

    /// Notes the districts and kinds of the devices that `other` is about.
    pub(crate) fn note_kinds_of(&mut self, other: &Self) {
        other.member_kinds.iter().for_each(|kind| self.note_kind(kind));
    }

    /// Notes that one of its devices has this `{district}/{kind}`.
    fn note_kind(&mut self, kind: &str) {
        if let Err(index) = self.member_kinds.binary_search_by(|known| known.as_str().cmp(kind)) {
            self.member_kinds.insert(index, kind.to_owned());
        }
    }

    /// Counts another device that this alarm condition covers, and lists its name unless the list of names is full.
    pub(crate) fn add_member(&mut self, name: &str) {
        let has_named_all = self.members.len() == self.member_count as usize;
        self.member_count += 1;
        if has_named_all && self.has_capacity_for(name) {
            self.members.push(name.to_owned());
        }
    }

    /// Merges `other`, which has the same rule and cause, into this alarm condition: adds its devices, and keeps the
    /// higher severity.
    pub(crate) fn merge(&mut self, other: Self) {
        self.member_count += other.member_count;
        self.keep_labels_of(&other);
        for name in other.members {
            if !self.has_capacity_for(&name) {
                break;
            }
            self.members.push(name);
        }
        self.since_us = self.since_us.min(other.since_us);
        self.subjects.extend(other.subjects);
        self.is_easing &= other.is_easing;
        self.raise_severity(&other.severity);
    }

    pub(super) fn raise_severity(&mut self, severity: &str) {
        if severity_rank(severity) > severity_rank(&self.severity) {
            severity.clone_into(&mut self.severity);
        }
    }

    fn has_capacity_for(&self, member: &str) -> bool {
        // In JSON, each name has two quotes and a comma.
        let bytes: usize = self.members.iter().map(|name| name.len() + 3).sum();
        bytes + member.len() < MEMBERS_BYTES_MAX
    }

    /// Whether an alarm's description still describes this condition, although perhaps with earlier readings.
    pub(crate) fn is_described_by(&self, description: &str) -> bool {
        let mut words = description.split_whitespace();
        let mut pattern = self.text_pattern.split_whitespace();
        pattern.all(|expected| words.next().is_some_and(|word| expected == "*" || word == expected))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_merged_condition_has_each_district_and_kind_of_its_parts_once() {
        let of = |kinds: [&str; 2]| Condition { member_kinds: kinds.map(str::to_owned).into(), ..Condition::default() };
        let mut merged = of(["a/luminaire", "b/pump"]);
        merged.merge(of(["a/cabinet", "a/luminaire"]));
        assert_eq!(merged.member_kinds, ["a/cabinet", "a/luminaire", "b/pump"]);
    }
}
