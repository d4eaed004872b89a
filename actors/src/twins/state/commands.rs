//! The pages that store commands and their receipts (ended commands). A page has only 4 devices, which limits its size
//! even if each has the maximum number of receipts.

use std::sync::Arc;

use kvarter_cluster::{DamagedBytes, LogIndex, PageContent};
use kvarter_conventions::time::HOUR_US;

use crate::twins::state::page;
use crate::{DeviceNumber, message};

pub(crate) const PER_PAGE: u32 = 4;

/// How long a receipt (the record of an ended command) is kept, in microseconds of shard time.
pub(crate) const RECEIPT_AGE_US: i64 = HOUR_US;

/// Maximum number of receipts (records of ended commands) per device.
pub(crate) const RECEIPTS_MAX: usize = 16;

/// Maximum number of open commands per device.
pub(crate) const OPEN_COMMANDS_MAX: usize = 8;

/// How many more open commands a device may have if they are emergency commands.
pub(crate) const EMERGENCY_COMMANDS_MAX: usize = 4;

/// The state of a command, which never goes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CommandState {
    Accepted = 1,
    Delivered = 2,
    Succeeded = 3,
    Failed = 4,
    Expired = 5,
    /// The command was cancelled.
    Cancelled = 6,
}

impl CommandState {
    pub fn from_message(state: u32) -> Option<Self> {
        [Self::Accepted, Self::Delivered, Self::Succeeded, Self::Failed, Self::Expired, Self::Cancelled]
            .into_iter()
            .find(|known| known.to_message() == state)
    }

    pub fn to_message(self) -> u32 {
        self as u32
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Accepted => "accepted",
            Self::Delivered => "delivered",
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Expired => "expired",
            Self::Cancelled => "cancelled",
        }
    }

    pub fn is_ended(self) -> bool {
        self >= Self::Succeeded
    }
}

/// The log position and the shard time of a fact that is being applied.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment {
    pub(crate) index: LogIndex,
    pub(crate) ordinal: u32,
    pub(crate) time_us: i64,
}

impl message::CommandRecord {
    pub(crate) fn is_open(&self) -> bool {
        self.state < CommandState::Succeeded.to_message()
    }

    /// When the sweep must process this command: at its deadline while it is open, and afterwards when its receipt
    /// expires.
    fn due_us(&self) -> i64 {
        if self.is_open() { self.deadline_us } else { self.state_us.saturating_add(RECEIPT_AGE_US) }
    }

    /// Converts the stored record to the message that callers get.
    pub fn to_command(&self, device: DeviceNumber) -> message::Command {
        message::Command {
            id: self.id.clone(),
            action: self.action.clone(),
            arguments: self.arguments.clone(),
            state: self.state,
            issued_us: self.issued_us,
            deadline_us: self.deadline_us,
            state_us: self.state_us,
            detail: self.detail.clone(),
            priority: self.priority,
            service: self.service.clone(),
            position: Some(message::LogPosition { index: self.index, ordinal: self.ordinal }),
            traceparent: self.traceparent.clone(),
            device: Some(device.0),
            hold_ms: self.hold_ms,
            caller: self.caller.clone(),
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct CommandsPage {
    /// The open and the ended commands, in the order in which they were issued.
    commands: Vec<Arc<message::CommandRecord>>,
    /// The earliest time at which a command on this page expires or is deleted. It is computed from `commands`.
    due_us: Option<i64>,
}

impl CommandsPage {
    /// The earliest time at which an open command on this page expires, or the record of an ended one is deleted.
    pub(crate) fn due_us(&self) -> Option<i64> {
        self.due_us
    }

    /// The open and the ended commands of the device at index `slot` of this page, in the order in which they were
    /// issued.
    pub(crate) fn of(&self, slot: usize) -> impl Iterator<Item = &message::CommandRecord> {
        self.commands.iter().map(AsRef::as_ref).filter(move |command| command.slot as usize == slot)
    }

    /// The open commands whose deadline has passed at `now_us`, and the ended ones whose retention is over at
    /// `confirmed_us`. Deletion cannot be undone, so it uses a time that several nodes' clocks have confirmed.
    pub(crate) fn due(&self, now_us: i64, confirmed_us: i64) -> impl Iterator<Item = &message::CommandRecord> {
        self.commands
            .iter()
            .map(AsRef::as_ref)
            .filter(move |command| command.due_us() <= if command.is_open() { now_us } else { confirmed_us })
    }

    pub(crate) fn find(&self, slot: usize, id: &str) -> Option<&message::CommandRecord> {
        self.of(slot).find(|command| command.id == id)
    }

    /// Adds a command, unless its id is already used.
    pub(crate) fn issue(&mut self, command: message::CommandRecord) -> bool {
        if self.find(command.slot as usize, &command.id).is_some() {
            return false;
        }
        self.commands.push(Arc::new(command));
        self.update_due();
        true
    }

    /// Changes a command's state. Returns `false` if the command is unknown, has ended or has already reached that
    /// state.
    pub(crate) fn change(&mut self, slot: usize, change: &message::CommandChanged, moment: Moment) -> bool {
        let command = self.commands.iter_mut().find(|command| command.slot as usize == slot && command.id == change.id);
        let Some(command) = command else { return false };
        if !command.is_open() || change.state <= command.state || CommandState::from_message(change.state).is_none() {
            return false;
        }
        let command = Arc::make_mut(command);
        command.state = change.state;
        command.detail.clone_from(&change.detail);
        command.state_us = moment.time_us;
        command.index = moment.index.0;
        command.ordinal = moment.ordinal;
        self.update_due();
        true
    }

    pub(crate) fn change_all(&mut self, change: impl Fn(&mut message::CommandRecord)) {
        self.commands.iter_mut().map(Arc::make_mut).for_each(change);
        self.update_due();
    }

    pub(crate) fn forget(&mut self, slot: usize, id: &str) {
        self.commands.retain(|command| command.slot as usize != slot || command.id != id);
        self.update_due();
    }

    pub(crate) fn forget_all(&mut self, slot: usize) {
        self.commands.retain(|command| command.slot as usize != slot);
        self.update_due();
    }

    fn update_due(&mut self) {
        self.due_us = self.commands.iter().map(|command| command.due_us()).min();
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let decoded = page::decode(bytes, |page: &message::CommandsPage| page.format)?;
        if let Some(command) = decoded.commands.iter().find(|command| command.slot >= PER_PAGE) {
            return Err(page::damaged(format!("command in slot {}", command.slot)));
        }
        let mut result = Self { commands: decoded.commands.into_iter().map(Arc::new).collect(), due_us: None };
        result.update_due();
        Ok(result)
    }
}

impl PageContent for CommandsPage {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let commands = self.commands.iter().map(|command| message::CommandRecord::clone(command)).collect();
        page::append(&message::CommandsPage { format: page::FORMAT, commands }, buffer);
    }
}
