//! What the pumps have done, by the lines of the program.
use std::collections::BTreeMap;
use std::time::Duration;

use super::LOSS_MESSAGE;
use crate::check::PlantOrder;
use crate::drill::gateway::round::{NORTH, SOUTH};

#[derive(Default)]
pub(crate) struct Output {
    /// The devices and ids of the lines `execute`.
    executed: Vec<(String, String)>,
    /// The lines `set` and `release`, by device.
    orders: BTreeMap<String, Vec<PlantOrder>>,
    /// The last line that is none of these, also from standard error.
    other: Option<String>,
    /// The last such line that looks like an error. A stack trace often follows it.
    error: Option<String>,
}

impl Output {
    pub(super) fn on_line(&mut self, line: &str, time: Duration) {
        let (device, value) = match Vec::from_iter(line.split_whitespace())[..] {
            ["execute", device @ (NORTH | SOUTH), id] => return self.executed.push((device.to_owned(), id.to_owned())),
            ["release", device @ (NORTH | SOUTH)] => (device, None),
            ["set", device @ (NORTH | SOUTH), value] if value.parse::<f64>().is_ok() => (device, value.parse().ok()),
            _ => return self.on_other_line(line),
        };
        self.orders.entry(device.to_owned()).or_default().push(PlantOrder { time, value });
    }

    pub(super) fn on_other_line(&mut self, line: &str) {
        if !line.contains(char::is_alphanumeric) || line.contains(LOSS_MESSAGE) {
            return;
        }
        self.other = Some(line.to_owned());
        let lowercase = line.to_lowercase();
        if ["error:", "error [", "exception:", "panic"].iter().any(|mark| lowercase.contains(mark)) {
            self.error = Some(line.to_owned());
        }
    }

    /// The other lines that may explain a failure, as sentences.
    pub(crate) fn clues(&self) -> impl Iterator<Item = String> {
        let error = self.error.iter().map(|line| format!("the program's last error was: {line}"));
        let other = self.other.iter().filter(|line| self.error.as_ref() != Some(*line));
        error.chain(other.map(|line| format!("the program's last other output was: {line}")))
    }

    pub(crate) fn executions(&self, pump: &str, id: &str) -> usize {
        self.executed.iter().filter(|(device, executed)| device == pump && executed == id).count()
    }

    pub(crate) fn orders(&self, pump: &str) -> &[PlantOrder] {
        self.orders.get(pump).map_or(&[], Vec::as_slice)
    }

    /// Whether the pump's last order is this speed, or a release.
    pub(crate) fn follows(&self, pump: &str, speed: Option<f64>) -> bool {
        self.orders(pump).last().is_some_and(|order| order.value == speed)
    }
}
