//! The table of a service's faults, with a verdict for each. Pure.
use std::collections::BTreeSet;
use std::fmt;

use jiff::SignedDuration;
use serde_json::{Value, json};

use super::scores::Score;
use crate::merit::write_table;
use crate::page::Page;

/// A score may exceed that of the local control by this share, since two plays of a plant never take the same course.
const CHANCE: f64 = 0.05;

#[derive(Debug)]
pub(crate) struct FaultTable {
    pub(super) service: &'static str,
    /// One sentence on what was played.
    pub(super) played: String,
    pub(super) scores: &'static [Score],
    pub(super) rows: Vec<Row>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Row {
    /// `None`: the play without a fault.
    pub(super) fault: Option<&'static str>,
    pub(super) detected_within: Option<SignedDuration>,
    pub(super) naming: Naming,
    /// Desired values that the service has ended.
    pub(super) releases: u32,
    /// Steps in which the play has waited for a decision in vain.
    pub(super) undecided_steps: u32,
    /// By score, after the stated time.
    pub(super) kvarter: Vec<f64>,
    pub(super) local: Vec<f64>,
}

/// When a service first named a faulty device, and in which words.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Naming {
    after: Option<SignedDuration>,
    text: Option<String>,
}

/// What the services have reported that they lack, in one play.
#[derive(Debug, Default)]
pub(super) struct Complaints {
    /// By the time since the onset.
    pub(super) texts: Vec<(SignedDuration, String)>,
    /// The names of the devices with the fault.
    pub(super) faulty: Vec<String>,
}

impl Complaints {
    /// What is also reported in the `healthy` play, such as that a device lacks a rating, names no fault. Without
    /// faulty devices, any text counts.
    pub(super) fn naming(&self, healthy: &Self) -> Naming {
        let baseline_clauses: BTreeSet<&str> = healthy.texts.iter().flat_map(|(_, text)| text.split(", ")).collect();
        let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '-';
        let first = self.texts.iter().find(|(_, text)| {
            let new_clauses = text.split(", ").filter(|clause| !baseline_clauses.contains(clause));
            let mut words = new_clauses.flat_map(|clause| clause.split(is_separator));
            self.faulty.is_empty() || words.any(|word| self.faulty.iter().any(|name| name == word))
        });
        let (after, text) = first.cloned().unzip();
        Naming { after, text }
    }
}

impl FaultTable {
    /// Whether the plant does worse than under its local control with a fault that can be detected.
    pub(crate) fn has_failed(&self) -> bool {
        self.rows.iter().any(|row| row.detected_within.is_some() && self.is_worse(row))
    }

    fn is_worse(&self, row: &Row) -> bool {
        let mut scores = self.scores.iter().zip(row.kvarter.iter().zip(&row.local));
        scores.any(|(score, (kvarter, local))| kvarter - local > score.resolution.max(CHANCE * local))
    }

    fn verdict(&self, row: &Row) -> String {
        let remark = match (row.fault, row.detected_within, row.naming.after) {
            (None, ..) => format!("; {} false releases", row.releases),
            (Some(_), None, _) => "; cannot be detected".to_owned(),
            (Some(_), Some(_), None) => "; not named".to_owned(),
            (Some(_), Some(stated), Some(after)) if after > stated => "; named late".to_owned(),
            (Some(_), Some(_), Some(_)) => String::new(),
        };
        format!("{}{remark}", if self.is_worse(row) { "worse" } else { "no worse" })
    }

    /// One object for programs.
    pub(crate) fn summary(&self) -> Value {
        let row = |row: &Row| {
            json!({
                "fault": row.fault,
                "stated_s": row.detected_within.map(|time| time.as_secs()),
                "named_after_s": row.naming.after.map(|time| time.as_secs()),
                "named_as": row.naming.text,
                "releases": row.releases,
                "undecided_steps": row.undecided_steps,
                "kvarter": row.kvarter,
                "local": row.local,
                "is_worse": self.is_worse(row),
            })
        };
        let scores: Vec<&str> = self.scores.iter().map(|score| score.name).collect();
        let rows: Vec<Value> = self.rows.iter().map(row).collect();
        json!({ "service": self.service, "played": self.played, "scores": scores, "faults": rows })
    }

    /// A page with the table.
    pub(crate) fn page(&self) -> String {
        let mut page = Page::new(&format!("Faults under {}", self.service));
        page.paragraph(&self.played);
        page.table(&self.cells());
        self.notes().iter().for_each(|note| page.paragraph(note));
        page.finish()
    }

    fn cells(&self) -> Vec<Vec<String>> {
        let time = |time: Option<SignedDuration>| time.map_or_else(|| "-".to_owned(), |time| format!("{time:#}"));
        let scores = |scores: &[f64]| scores.iter().map(|score| format!("{score:.0}")).collect::<Vec<_>>().join(" / ");
        let cells = |row: &Row| {
            vec![
                row.fault.unwrap_or("none").to_owned(),
                time(row.detected_within),
                time(row.fault.and(row.naming.after)),
                scores(&row.kvarter),
                scores(&row.local),
                self.verdict(row),
            ]
        };
        let head = ["fault", "stated", "named after", "Kvarter", "local control", "verdict"].map(str::to_owned);
        std::iter::once(head.into()).chain(self.rows.iter().map(cells)).collect()
    }

    fn notes(&self) -> Vec<String> {
        let score = |score: &Score| format!("{} (±{})", score.name, score.resolution);
        let scores: Vec<String> = self.scores.iter().map(score).collect();
        let mut notes = vec![format!("Scores after the stated time: {}.", scores.join(" / "))];
        let healthy = self.rows.iter().filter(|row| row.fault.is_none());
        let texts = healthy.filter_map(|row| row.naming.text.as_ref());
        notes.extend(texts.map(|text| format!("Without a fault, the service said: {text}")));
        let undecided: u32 = self.rows.iter().map(|row| row.undecided_steps).sum();
        if undecided > 0 {
            notes.push(format!("In {undecided} steps, the simulation continued without a decision of the service."));
        }
        notes
    }
}

impl fmt::Display for FaultTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.played)?;
        write_table(f, &self.cells())?;
        self.notes().iter().try_for_each(|note| writeln!(f, "{note}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::merit::faults::scores::TANK_LOW;

    fn complaints_of(texts: &[(i64, &str)]) -> Complaints {
        let texts = texts.iter().map(|(after, text)| (SignedDuration::from_mins(*after), (*text).to_owned()));
        Complaints { texts: texts.collect(), faulty: vec!["pump-1".to_owned()] }
    }

    #[test]
    fn a_remark_that_also_appears_without_the_fault_does_not_count_as_detection() {
        let remark = "pump-1 has no rating, so it counts no gain";
        let complaints = complaints_of(&[(20, remark), (40, format!("pump-1: `flow` is frozen, {remark}").as_str())]);
        assert_eq!(complaints.naming(&complaints_of(&[(20, remark)])).after, Some(SignedDuration::from_mins(40)));
    }

    #[test]
    fn only_a_detectable_fault_that_is_worse_than_local_control_fails() {
        let minutes = SignedDuration::from_mins;
        let complaints =
            complaints_of(&[(15, "pump-10: `flow` is stale"), (45, "pump-1: `flow` is stale"), (60, "pump-1")]);
        let naming = complaints.naming(&Complaints::default());
        let row = |fault, detected_within, low_min| Row {
            fault: Some(fault),
            detected_within,
            naming: naming.clone(),
            kvarter: vec![low_min],
            local: vec![10.0],
            ..Row::default()
        };
        let rows = vec![
            Row { fault: None, releases: 2, ..row("", None, 0.0) },
            row("silent", Some(minutes(45)), 20.0),
            row("drift", None, 300.0),
        ];
        let mut table = FaultTable { service: "water_supply", played: String::new(), scores: &[TANK_LOW], rows };
        assert!(!table.has_failed());
        table.rows.push(row("frozen", Some(minutes(30)), 300.0));
        assert!(table.has_failed());
        let verdicts: Vec<String> = table.rows.iter().map(|row| table.verdict(row)).collect();
        let expected = ["no worse; 2 false releases", "no worse", "worse; cannot be detected", "worse; named late"];
        assert_eq!(verdicts, expected);
    }
}
