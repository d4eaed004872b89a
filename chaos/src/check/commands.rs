//! Promises 3 and 6: every accepted command ends, takes effect once and in time, and only for the latest leader.
//! Receipts never go back to an earlier state.
//!
//! Three sources are compared: operators who issue and watch commands, devices that record their actions, and the feed.
//! If the outcome of a call is unknown, the feed decides: a command that is not in it must have had no effect.
use std::collections::{BTreeMap, HashMap};

use kvarter_api::v1::CommandState;
use serde::Serialize;

use super::{FeedPosition, Violation, Violations};

/// Maximum deviation of a node's or a device's clock from the true time, microseconds.
pub(crate) const CLOCK_BOUND_US: i64 = 500_000;

/// Maximum time from the cluster's last check of a delivery to its device without a fault, microseconds. It covers
/// processes that wait for a processor under load, and the time until a shard notices a passed deadline.
const TRANSIT_MAX_US: i64 = 5_000_000;

/// Whether a command stays in this state. Commands pass all states in order.
pub(crate) fn is_end(state: CommandState) -> bool {
    state >= CommandState::Succeeded
}

fn precedes(last: CommandState, next: CommandState) -> bool {
    !is_end(last) && last < next
}

/// An operator's record of a command. Times are wall-clock microseconds of the operator's own clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct IssuedCommand {
    /// `districts/{district}/devices/{device}/commands/{id}`
    pub(crate) name: String,
    pub(crate) called_us: i64,
    /// When the call, with its repetitions, was answered or abandoned.
    pub(crate) answered_us: i64,
    pub(crate) timeout_us: i64,
    pub(crate) outcome: IssueOutcome,
    /// From the watch, in order.
    pub(crate) receipts: Vec<Receipt>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IssueOutcome {
    Accepted,
    /// Certainly not applied.
    Refused,
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Receipt {
    pub(crate) state: CommandState,
    pub(crate) position: FeedPosition,
    pub(crate) seen_us: i64,
}

/// A delivery as its device received it. A device's gateway records them in the order of arrival.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DeliveredCommand {
    pub(crate) name: String,
    /// Number of the connection of the device's gateway. During a connection, a shard's epochs never fall.
    pub(crate) connection: u64,
    pub(crate) shard: u32,
    pub(crate) epoch: u64,
    /// From the delivery.
    pub(crate) deadline_us: i64,
    /// By the device's clock, just before it acted.
    pub(crate) arrived_us: i64,
    /// How long a fault may have delayed it after the cluster's last check, microseconds.
    pub(crate) held_up_max_us: i64,
    /// The device's action for this delivery; `None` if it already knew the command, or refused it.
    pub(crate) deed: Option<Deed>,
}

/// A desired state as its device received it. The device may have refused it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DeliveredDesired {
    /// `districts/{district}/devices/{device}`
    pub(crate) device: String,
    pub(crate) connection: u64,
    pub(crate) shard: u32,
    pub(crate) epoch: u64,
    /// Number of commands that the gateway had received before.
    pub(crate) behind: usize,
}

/// Everything that one gateway received, in the order of arrival.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Deliveries {
    pub(crate) commands: Vec<DeliveredCommand>,
    pub(crate) desired: Vec<DeliveredDesired>,
}

/// The highest epoch of each shard during each connection.
#[derive(Debug, Default)]
struct Epochs(BTreeMap<(u64, u32), u64>);

impl Epochs {
    /// Records an epoch. Returns the highest one seen before if that is higher.
    fn see(&mut self, connection: u64, shard: u32, epoch: u64) -> Option<u64> {
        let highest = self.0.entry((connection, shard)).or_default();
        let before = *highest;
        *highest = before.max(epoch);
        (epoch < before).then_some(before)
    }
}

impl DeliveredCommand {
    /// The deadline that the operator can derive, even if a leader with a wrong clock put another one in the delivery.
    fn known_deadline_us(&self, command: &IssuedCommand) -> i64 {
        match command.outcome {
            IssueOutcome::Accepted => (command.answered_us + command.timeout_us).min(self.deadline_us),
            IssueOutcome::Refused | IssueOutcome::Unknown => self.deadline_us,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Deed {
    Done,
    Failed,
}

/// The amount of evidence.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct CommandCounts {
    pub(crate) issued: u64,
    pub(crate) accepted: u64,
    /// Calls without a certain outcome.
    pub(crate) unknown: u64,
    pub(crate) executed: u64,
    pub(crate) deliveries: u64,
    pub(crate) succeeded: u64,
    pub(crate) expired: u64,
}

/// Records the feed's facts about commands, and finally compares them with the records of operators and devices.
#[derive(Debug, Default)]
pub(crate) struct CommandAudit {
    /// The last state of each command in the feed.
    logged: BTreeMap<String, CommandState>,
    violations: Violations,
}

#[derive(Clone, Copy, Debug)]
struct Effect {
    at_us: i64,
    deadline_us: i64,
    deed: Deed,
}

/// Checks only the devices' part: no command takes effect twice, late, or for a deposed leader.
pub(crate) fn check_effects(deliveries: &[DeliveredCommand]) -> Violations {
    let mut audit = CommandAudit::default();
    audit.effects(deliveries, |delivery| Some(delivery.deadline_us));
    audit.violations
}

impl CommandAudit {
    /// Records that a command reached `state`. Call it in the order of the shard's feed.
    pub(crate) fn change(&mut self, command: &str, state: CommandState) {
        let last = self.logged.get(command).copied();
        let follows = match last {
            None => state == CommandState::Accepted,
            Some(last) => precedes(last, state),
        };
        if !follows {
            self.violations.add(Violation::CommandOutOfOrder { command: command.to_owned(), last, next: state });
        }
        self.logged.insert(command.to_owned(), state);
    }

    /// Compares the feed with a second reading of it, `read_again`, which must contain everything that the first one
    /// did.
    pub(crate) fn compare(&self, read_again: &Self) -> Violations {
        let mut violations = Violations::default();
        for (command, shown) in &self.logged {
            let again = read_again.logged.get(command).copied();
            if again != Some(*shown) {
                violations.add(Violation::CommandShownOtherwise { command: command.clone(), shown: *shown, again });
            }
        }
        violations
    }

    /// Checks all of `issued` by the feed and the recorded `deliveries`. Requires at least `commands_min` accepted
    /// commands with an effect.
    pub(crate) fn conclude(
        mut self,
        issued: &[IssuedCommand],
        deliveries: &Deliveries,
        commands_min: u64,
    ) -> (Violations, CommandCounts) {
        let mut counts = CommandCounts { deliveries: deliveries.commands.len() as u64, ..CommandCounts::default() };
        let known: HashMap<&str, &IssuedCommand> =
            issued.iter().map(|command| (command.name.as_str(), command)).collect();
        self.check_arrivals(deliveries, &known);
        let deadline_us =
            |delivery: &DeliveredCommand| Some(delivery.known_deadline_us(known.get(delivery.name.as_str())?));
        let effects = self.effects(&deliveries.commands, deadline_us);
        counts.executed = effects.len() as u64;
        let mut seen_through = 0;
        for command in issued {
            counts.issued += 1;
            self.check_receipts(command);
            let logged = self.logged.get(&command.name).copied();
            let effect = effects.get(command.name.as_str());
            match (command.outcome, logged) {
                (IssueOutcome::Accepted, None) => {
                    self.violations.add(Violation::CommandLost { command: command.name.clone() });
                }
                (IssueOutcome::Refused, Some(_)) => {
                    self.violations.add(Violation::RefusedCommandApplied { command: command.name.clone() });
                }
                (IssueOutcome::Refused | IssueOutcome::Unknown, None) if effect.is_some() => {
                    self.violations.add(Violation::EffectWithoutCommand { command: command.name.clone() });
                }
                (IssueOutcome::Accepted | IssueOutcome::Unknown, Some(state)) => {
                    self.check_end(command, state, effect);
                    counts.accepted += 1;
                    counts.succeeded += u64::from(state == CommandState::Succeeded);
                    counts.expired += u64::from(state == CommandState::Expired);
                    seen_through += u64::from(is_end(state) && effect.is_some());
                }
                (IssueOutcome::Refused | IssueOutcome::Unknown, None) => {}
            }
            counts.unknown += u64::from(command.outcome == IssueOutcome::Unknown);
        }
        for command in self.logged.keys().filter(|command| !known.contains_key(command.as_str())) {
            self.violations.add(Violation::CommandInvented { command: command.clone() });
        }
        self.violations.require("commands", "commands from their issue to their effect", seen_through, commands_min);
        (self.violations, counts)
    }

    /// Checks what reaches a device, whatever it does with it, because a device without checks of its own relies on
    /// this.
    fn check_arrivals(&mut self, deliveries: &Deliveries, known: &HashMap<&str, &IssuedCommand>) {
        let mut epochs = Epochs::default();
        let mut desired = deliveries.desired.iter().peekable();
        for (place, delivery) in deliveries.commands.iter().enumerate() {
            while let Some(earlier) = desired.next_if(|desired| desired.behind <= place) {
                self.check_desired(earlier, &mut epochs);
            }
            let DeliveredCommand { name, connection, shard, epoch, arrived_us, held_up_max_us, .. } = delivery;
            if let Some(highest) = epochs.see(*connection, *shard, *epoch) {
                let (command, epoch) = (name.clone(), *epoch);
                self.violations.add(Violation::DeliveredStale { command, shard: *shard, epoch, highest });
            }
            let Some(command) = known.get(name.as_str()) else {
                self.violations.add(Violation::DeliveredWithoutCommand { command: name.clone() });
                continue;
            };
            let late_max_us = CLOCK_BOUND_US + TRANSIT_MAX_US + held_up_max_us;
            let late_us = arrived_us - delivery.known_deadline_us(command);
            if late_us > late_max_us {
                self.violations.add(Violation::DeliveredLate { command: name.clone(), late_us });
            }
            let Some(end) = command.receipts.iter().find(|receipt| is_end(receipt.state)) else { continue };
            let late_us = arrived_us - end.seen_us;
            if late_us > late_max_us {
                self.violations.add(Violation::DeliveredAfterEnd { command: name.clone(), late_us });
            }
        }
        desired.for_each(|desired| self.check_desired(desired, &mut epochs));
    }

    fn check_desired(&mut self, desired: &DeliveredDesired, epochs: &mut Epochs) {
        let DeliveredDesired { device, connection, shard, epoch, .. } = desired;
        if let Some(highest) = epochs.see(*connection, *shard, *epoch) {
            let (device, epoch) = (device.clone(), *epoch);
            self.violations.add(Violation::DesiredStale { device, shard: *shard, epoch, highest });
        }
    }

    /// The effect of each command. A second effect, a late one, or one for a deposed leader is a violation.
    /// `deadline_us` returns `None` for a command that was never issued.
    fn effects<'d>(
        &mut self,
        deliveries: &'d [DeliveredCommand],
        deadline_us: impl Fn(&DeliveredCommand) -> Option<i64>,
    ) -> HashMap<&'d str, Effect> {
        let mut highest: BTreeMap<u32, u64> = BTreeMap::new();
        let mut effects = HashMap::new();
        for delivery in deliveries {
            let DeliveredCommand { name, shard, epoch, arrived_us: at_us, deed, .. } = delivery;
            let highest = highest.entry(*shard).or_default();
            let Some(deed) = *deed else {
                *highest = (*highest).max(*epoch);
                continue;
            };
            if epoch < highest {
                let (command, highest, epoch) = (name.clone(), *highest, *epoch);
                self.violations.add(Violation::StaleDeliveryObeyed { command, shard: *shard, epoch, highest });
            }
            *highest = (*highest).max(*epoch);
            let Some(deadline_us) = deadline_us(delivery) else {
                self.violations.add(Violation::EffectWithoutCommand { command: name.clone() });
                continue;
            };
            let effect = Effect { at_us: *at_us, deadline_us, deed };
            if effect.at_us > effect.deadline_us + CLOCK_BOUND_US {
                let late_us = effect.at_us - effect.deadline_us;
                self.violations.add(Violation::EffectLate { command: name.clone(), late_us });
            }
            if effects.insert(name.as_str(), effect).is_some() {
                self.violations.add(Violation::EffectRepeated { command: name.clone() });
            }
        }
        effects
    }

    fn check_receipts(&mut self, command: &IssuedCommand) {
        let name = || command.name.clone();
        for pair in command.receipts.windows(2) {
            let (last, next) = (pair[0], pair[1]);
            if !precedes(last.state, next.state) || next.position <= last.position {
                self.violations.add(Violation::ReceiptWentBack { command: name(), last: last.state, next: next.state });
            }
        }
        let Some(last) = command.receipts.last() else { return };
        if last.state == CommandState::Expired && last.seen_us + CLOCK_BOUND_US < command.called_us + command.timeout_us
        {
            let early_us = command.called_us + command.timeout_us - last.seen_us;
            self.violations.add(Violation::ExpiredEarly { command: name(), early_us });
        }
        let logged = self.logged.get(&command.name).copied();
        if is_end(last.state) && logged != Some(last.state) {
            self.violations.add(Violation::ReceiptDiffers { command: name(), watched: last.state, logged });
        }
    }

    /// Checks that the command's final state matches the device's action.
    fn check_end(&mut self, command: &IssuedCommand, state: CommandState, effect: Option<&Effect>) {
        let deed = effect.map(|effect| effect.deed);
        let fits = match state {
            CommandState::Unspecified | CommandState::Accepted | CommandState::Delivered => {
                return self.violations.add(Violation::CommandNotEnded { command: command.name.clone(), state });
            }
            CommandState::Succeeded => deed == Some(Deed::Done),
            CommandState::Failed => deed == Some(Deed::Failed),
            // It may already have been on its way to the device.
            CommandState::Cancelled => true,
            // The device may have executed it without reporting that in time.
            CommandState::Expired => true,
        };
        if !fits {
            self.violations.add(Violation::ReceiptWithoutEffect { command: command.name.clone(), state });
        }
    }
}

#[cfg(test)]
mod tests;
