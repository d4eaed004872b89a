//! What the file of an export cannot say. Pure.

use std::collections::BTreeSet;

use jiff::Timestamp;
use kvarter_api::v1::{DeviceHistory, GroupHistory, TwinHistory};
use kvarter_conventions::counter::Mark;
use kvarter_conventions::short;
use kvarter_kit::{counted, time};

use super::span::Span;

/// Devices or groups that a warning names.
const NAMED_MAX: usize = 10;

const MARKS_OF_FORMULAS: &str = "for a formula, `missing` can mean that a total has left out members, so the result may be too high or too low, \
     and `estimated` that an hour was kept from before an edit";

pub struct Remarks {
    /// For people, with the gaps.
    pub lines: Vec<String>,
    /// Why values may be missing. Empty: the file has all that the cluster keeps.
    pub gaps: BTreeSet<String>,
    /// Says up to when readings were deleted early, unless summaries stand in for them in the file.
    pub cut: Option<String>,
}

/// A device or a group.
struct Subject {
    name: String,
    /// Distinguishes devices that have had the same name.
    id: String,
    rows: usize,
}

#[derive(Default)]
pub(super) struct Totals {
    subjects: Vec<Subject>,
    marks: BTreeSet<String>,
    has_formula: bool,
    remarks: TwinHistory,
}

impl Totals {
    /// Notes a part of a device's history, which has given so many `rows`.
    pub(super) fn add_device(&mut self, device: DeviceHistory, rows: usize) {
        self.add_rows(&short(&device.name), &device.device_id, rows);
        for history in device.attributes {
            self.marks.extend(history.points.iter().flat_map(|point| &point.marks).cloned());
            self.add_remarks(history);
        }
    }

    pub(super) fn add_group(&mut self, group: GroupHistory, rows: usize) {
        self.add_rows(&group.name, "", rows);
        for attribute in group.attributes {
            self.marks.extend(attribute.points.into_iter().flat_map(|point| point.marks));
            self.add_remarks(attribute.remarks.unwrap_or_default());
        }
    }

    /// The parts of one subject must follow each other. `id` is empty for a group.
    fn add_rows(&mut self, name: &str, id: &str, rows: usize) {
        match self.subjects.last_mut() {
            Some(last) if last.name == name && last.id == id => last.rows += rows,
            _ => self.subjects.push(Subject { name: name.to_owned(), id: id.to_owned(), rows }),
        }
    }

    /// The name of `subject`, with its id if another device in the export has that name too.
    fn describe(&self, subject: &Subject) -> String {
        let Subject { name, id, .. } = subject;
        if name.is_empty() {
            return "(no label)".to_owned();
        }
        let is_shared = self.subjects.iter().any(|other| other.name == *name && other.id != *id);
        if is_shared && !id.is_empty() { format!("{name} ({id})") } else { name.clone() }
    }

    fn add_remarks(&mut self, history: TwinHistory) {
        self.has_formula |= history.attribute.as_ref().is_some_and(|attribute| !attribute.formula.is_empty());
        self.remarks.add_remarks(history);
    }

    /// `from` is the begin of the first period, and `subject` the word for what has rows.
    pub(super) fn into_remarks(self, span: &Span, from: Timestamp, subject: &str, is_raw: bool) -> Remarks {
        let TwinHistory { out_of_range_count, uncertain_count, retention_days, ref warnings, .. } = self.remarks;
        let show = |time: Timestamp| time::show(time, span.zone());
        let rows: usize = self.subjects.iter().map(|subject| subject.rows).sum();
        let silent: Vec<&Subject> = self.subjects.iter().filter(|subject| subject.rows == 0).collect();
        let subjects = counted(self.subjects.len() - silent.len(), subject);
        let mut lines = vec![format!("{} of {subjects}, from {}", counted(rows, "row"), show(from))];
        for mark in Mark::ALL.into_iter().filter(|mark| self.marks.contains(mark.name())) {
            lines.push(format!("in rows with the mark `{}`, {}", mark.name(), mark.meaning()));
        }
        if self.has_formula && !self.marks.is_empty() {
            lines.push(MARKS_OF_FORMULAS.to_owned());
        }
        if uncertain_count > 0 {
            lines.push(not_summarised(uncertain_count, "uncertain"));
        }
        if out_of_range_count > 0 {
            lines.push(not_summarised(out_of_range_count, "out of range"));
        }
        let days_until = self.remarks.sums_until_time.map(time::from_message);
        let hours_until = self.remarks.hours_until_time.map(time::from_message);
        if span.now.timestamp().duration_since(from).as_hours().unsigned_abs() > retention_days * 24 {
            match self.remarks.first_time.map(time::from_message).filter(|first| *first > from) {
                Some(first) => lines.push(format!("history begins at {}", show(first))),
                None if days_until.or(hours_until).is_some() => {}
                None => lines.push(format!(
                    "nodes keep values for {retention_days} days after they were stored (`history.days`)"
                )),
            }
        }
        if let Some(until) = days_until {
            lines.push(format!(
                "up to {}, only sums by day remain: there are no rows by hour, and single readings may be missing",
                show(until)
            ));
        }
        if let Some(until) = hours_until {
            lines.push(format!("up to {}, only summaries by hour remain: single readings, and devices that keep no summaries, may be missing", show(until)));
        }
        let cut = self.remarks.cut_until_time.map(|until| cut_warning(&show(time::from_message(until))));
        lines.extend(cut.iter().map(|cut| format!("warning: {cut}")));
        lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
        if !silent.is_empty() {
            let named = silent.iter().take(NAMED_MAX).map(|subject| self.describe(subject));
            let named = Vec::from_iter(named).join(", ");
            let more = if silent.len() > NAMED_MAX { ", …" } else { "" };
            let lack = if cut.is_some() {
                "whose readings in this span are deleted or absent"
            } else {
                "without readings in this span"
            };
            lines.push(format!("warning: {} {lack}: {named}{more}", counted(silent.len(), subject)));
        }
        let is_summarised = !is_raw && days_until.or(hours_until).is_some() && silent.is_empty();
        let cut = if is_summarised { None } else { cut };
        Remarks { lines, gaps: self.remarks.warnings.into_iter().collect(), cut }
    }
}

/// The warning that readings were deleted early, up to the time `until`.
pub fn cut_warning(until: &str) -> String {
    format!("readings stored up to {until} were deleted early, for lack of room or under a shorter `history.days`")
}

fn not_summarised(count: u64, quality: &str) -> String {
    match count {
        1 => format!("1 value is {quality} and counts in no summary; --by raw has it"),
        _ => format!("{count} values are {quality} and count in no summary; --by raw has them"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn devices_that_share_a_name_are_described_with_their_ids() {
        let mut totals = Totals::default();
        totals.add_rows("quay/meter-1", "dev_1", 0);
        totals.add_rows("quay/meter-2", "dev_2", 5);
        totals.add_rows("quay/meter-2", "dev_3", 0);
        let described: Vec<_> = totals.subjects.iter().map(|subject| totals.describe(subject)).collect();
        assert_eq!(described, ["quay/meter-1", "quay/meter-2 (dev_2)", "quay/meter-2 (dev_3)"]);
    }

    #[test]
    fn a_single_value_is_named_in_the_singular() {
        assert!(super::not_summarised(1, "uncertain").starts_with("1 value is uncertain and counts"));
    }
}
