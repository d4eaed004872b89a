//! The list of what a citizen has been told. Mails and Open311 rely on the numbers of its rows.

use kvarter_control::Twin;
use kvarter_control::kinds::Report;
use kvarter_control::kinds::report::{self, Status};
use serde_json::{Value, json};

/// As in the kind.
const BYTES_MAX: usize = 5_000;
const COLUMNS: usize = 5;
const EVENT_COLUMN: usize = 2;
const ANSWER_COLUMN: usize = 4;

#[derive(Clone, Copy)]
pub(super) enum Event {
    Received,
    Delayed,
    Answered,
    Duplicate,
    Reopened,
    /// A crew has started, or the report is closed.
    Became(Status),
}

impl Event {
    fn name(self) -> &'static str {
        match self {
            Self::Received => "received",
            Self::Delayed => "delayed",
            Self::Answered => "answered",
            Self::Duplicate => "duplicate",
            Self::Reopened => "reopened",
            Self::Became(status) => status.name(),
        }
    }
}

pub(super) struct Updates {
    cells: Vec<Value>,
}

impl Updates {
    pub(super) fn of(report: Twin<'_, Report>) -> Self {
        let cells = report.ordered(report::UPDATES).and_then(|list| serde_json::from_str(list).ok());
        Self { cells: cells.unwrap_or_default() }
    }

    fn newest_first(&self, column: usize) -> impl Iterator<Item = &Value> {
        self.cells.as_chunks::<COLUMNS>().0.iter().rev().map(move |row| &row[column])
    }

    pub(super) fn has(&self, event: Event) -> bool {
        self.newest_first(EVENT_COLUMN).any(|name| name == event.name())
    }

    /// The answer as a row has it; empty if the citizen has it already.
    pub(super) fn new_answer(&self, answer: &str) -> String {
        // JSON takes six bytes for other control characters.
        let answer = answer.trim().replace(|sign: char| sign.is_control() && sign != '\n', " ");
        let last = self.newest_first(ANSWER_COLUMN).find(|answer| *answer != "");
        if last.is_some_and(|last| *last == answer) { String::new() } else { answer }
    }

    pub(super) fn add(&mut self, time_s: i64, event: Event, expected_s: Option<i64>, answer: &str) {
        let number = self.newest_first(0).find_map(Value::as_i64).unwrap_or(0) + 1;
        let expected_s = expected_s.unwrap_or(0);
        self.cells.extend([json!(number), json!(time_s), json!(event.name()), json!(expected_s), json!(answer)]);
    }

    /// Without the oldest rows, if it would be too long.
    pub(super) fn list(&self) -> String {
        let mut lists = (0..=self.cells.len()).step_by(COLUMNS).map(|first| json!(self.cells[first..]).to_string());
        lists.find(|list| list.len() <= BYTES_MAX).unwrap_or_default()
    }
}
