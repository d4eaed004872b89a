//! What the pumps have done, by the lines of the program.
use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::CommandDelivery;
use kvarter_simulator::wall_clock;

use super::LOSS_MESSAGE;
use crate::check::{Deed, DeliveredCommand, PlantOrder};
use crate::drill::gateway::{NORTH, SOUTH};
use crate::drill::micros;

#[derive(Default)]
pub(crate) struct Output {
    /// The lines `execute`.
    pub(crate) executed: Vec<DeliveredCommand>,
    /// The lines `set` and `release`, by device.
    orders: BTreeMap<String, Vec<PlantOrder>>,
    /// The last line that is none of these, also from standard error.
    other: Option<String>,
    /// The last such line that looks like an error. A stack trace often follows it.
    error: Option<String>,
}

impl Output {
    /// `commands` are those that were delivered, by id.
    pub(super) fn on_line(&mut self, line: &str, time: Duration, commands: &BTreeMap<String, CommandDelivery>) {
        let (device, value) = match Vec::from_iter(line.split_whitespace())[..] {
            ["execute", device @ (NORTH | SOUTH), id] if commands.contains_key(id) => {
                return self.on_execution(device, &commands[id]);
            }
            ["release", device @ (NORTH | SOUTH)] => (device, None),
            ["set", device @ (NORTH | SOUTH), value] if value.parse::<f64>().is_ok() => (device, value.parse().ok()),
            _ => return self.on_other_line(line),
        };
        self.orders.entry(device.to_owned()).or_default().push(PlantOrder { time, value });
    }

    fn on_execution(&mut self, pump: &str, command: &CommandDelivery) {
        self.executed.push(DeliveredCommand {
            name: command_name(pump, &command.id),
            shard: command.shard,
            epoch: command.epoch,
            deadline_us: command.deadline.as_ref().map_or(i64::MAX, micros),
            arrived_us: wall_clock().as_microsecond(),
            deed: Some(Deed::Done),
            ..DeliveredCommand::default()
        });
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

    pub(crate) fn has_executed(&self, pump: &str, id: &str) -> bool {
        let name = command_name(pump, id);
        self.executed.iter().any(|command| command.name == name)
    }

    pub(crate) fn orders(&self, pump: &str) -> &[PlantOrder] {
        self.orders.get(pump).map_or(&[], Vec::as_slice)
    }

    /// The pump's orders, from the first one with `speed` that was in force at `start` or later.
    pub(crate) fn orders_since(&self, pump: &str, speed: f64, start: Duration) -> Vec<PlantOrder> {
        let orders = self.orders(pump);
        let in_force = orders.iter().rposition(|order| order.time <= start).unwrap_or(0);
        orders[in_force..].iter().copied().skip_while(|order| order.value != Some(speed)).collect()
    }

    /// Whether the pump's last order is this speed, or a release.
    pub(crate) fn follows(&self, pump: &str, speed: Option<f64>) -> bool {
        self.orders(pump).last().is_some_and(|order| order.value == speed)
    }
}

fn command_name(pump: &str, id: &str) -> String {
    format!("{pump}/commands/{id}")
}
