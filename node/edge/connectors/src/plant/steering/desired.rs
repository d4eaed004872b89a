//! What the cluster wants of one device: its desired values, and the commands that set values. Pure.

use std::collections::BTreeMap;

use kvarter_api::v1::Value;
use tokio::time::Instant;

use crate::plant::model::Held;

/// The desired value of an attribute. It has no expiry time here, because the gateway notifies the connector when the
/// value ends.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Hold {
    pub(crate) value: Value,
    /// Whether the value has operator or emergency priority. The daily limit on writes does not apply to such values.
    pub(crate) is_persons: bool,
    pub(crate) is_emergency: bool,
    pub(crate) has_end: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Command {
    pub(crate) id: String,
    pub(crate) values: Held,
    pub(crate) deadline: Instant,
    pub(crate) is_emergency: bool,
}

#[derive(Default)]
pub(super) struct Desired {
    holds: BTreeMap<String, Hold>,
    /// The unfinished commands, oldest first. Only the first is in force.
    pub(super) open: Vec<Command>,
    /// The commands that succeeded. Their values stay in force until the cluster delivers them as desired values, or
    /// until their deadlines.
    done: Vec<Command>,
}

impl Desired {
    pub(super) fn in_force(&self, attribute: &str) -> Option<Hold> {
        let mut commands = self.open.first().into_iter().chain(self.done.iter().rev());
        let of_command = |Command { values, is_emergency, .. }: &Command| {
            Some(Hold {
                value: values.get(attribute)?.clone(),
                is_persons: true,
                is_emergency: *is_emergency,
                has_end: true,
            })
        };
        commands.find_map(of_command).or_else(|| self.holds.get(attribute).cloned())
    }

    pub(super) fn set(&mut self, attribute: &str, hold: Option<Hold>) {
        for command in &mut self.done {
            command.values.remove(attribute);
        }
        self.holds.remove(attribute);
        self.holds.extend(hold.map(|hold| (attribute.to_owned(), hold)));
    }

    /// Queues a command. An emergency goes before the other commands.
    pub(super) fn push(&mut self, command: Command) {
        let first_ordinary = self.open.iter().position(|open| command.is_emergency && !open.is_emergency);
        self.open.insert(first_ordinary.unwrap_or(self.open.len()), command);
    }

    /// Ends the command in force, and returns its id.
    pub(super) fn complete(&mut self, has_succeeded: bool) -> String {
        let command = self.open.remove(0);
        let id = command.id.clone();
        self.done.extend(has_succeeded.then_some(command));
        id
    }

    pub(super) fn first_deadline(&self) -> Option<Instant> {
        self.open.iter().chain(&self.done).map(|command| command.deadline).min()
    }

    pub(super) fn expire(&mut self, now: Instant) {
        self.open.retain(|command| now < command.deadline);
        self.done.retain(|command| now < command.deadline);
    }

    pub(super) fn keep_endless(&mut self) {
        self.open.clear();
        self.done.clear();
        self.holds.retain(|_, hold| !hold.has_end);
    }
}
