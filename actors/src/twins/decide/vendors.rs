//! Restricts callers whose only permission to control a device comes from the role `vendor`. They cannot use the
//! priority `emergency` or set bounds, their desired values must have an end time, and they may end or replace only
//! their own values and commands.
//!
//! Deliberately not here: whether a caller may control the device at all, which [`crate::twins::authorization`] checks first.

use std::time::Duration;

use kvarter_access::{Permission, Rights, Target};
use kvarter_conventions::{Holder, HolderKind, duration_text};

use crate::kind::{Attribute, Kind};
use crate::message::{self, Failure, FailureReason, shard_request::Request};
use crate::twins::authorization::{forbidden, permission_to_patch};
use crate::twins::decide::commands::{priority_of, sets};
use crate::twins::decide::{Decider, check_hold};
use crate::twins::state::CommandState;
use crate::twins::state::desired_values::{DesiredValue, Place};
use crate::{DeviceNumber, Priority, TwinRef};

const ONLY_OWN: &str = "the role `vendor` ends or replaces only what you have set, so ask an operator of the town";
const NO_BOUNDS: &str =
    "the role `vendor` may not set a bound, which would also limit the town's operators: set a value";

/// A vendor's request to one device.
struct Steering<'a> {
    caller: &'a str,
    rights: &'a Rights,
    hold_max: Duration,
    twin: TwinRef<'a>,
    kind: &'a Kind,
}

impl Decider<'_> {
    /// Applies the restrictions for vendors. Fails with `FORBIDDEN` if the priority or the hold time is beyond a
    /// vendor's limit, and with `HELD` if the request would end or replace what somebody else has set.
    pub(super) fn check_vendor(&self, request: &Request, rights: &Rights) -> Result<(), Failure> {
        let (Request::PatchDesired(message::PatchDesired { name, .. })
        | Request::IssueCommand(message::IssueCommand { name, .. })
        | Request::CancelCommand(message::CancelCommand { name, .. })
        | Request::UndoCommand(message::UndoCommand { name, .. })) = request
        else {
            return Ok(());
        };
        if !rights.is_vendor() {
            return Ok(());
        }
        let twin = self.scratch.required(name)?;
        let Some(hold_max) = rights.hold_max(twin.access_target()) else { return Ok(()) };
        let kind = self.kind_of(twin)?;
        let steering = Steering { caller: &self.caller, rights, hold_max, twin, kind };
        match request {
            Request::PatchDesired(patch) => steering.check_patch(patch),
            Request::IssueCommand(command) => steering.check_command(command),
            Request::CancelCommand(cancel) => steering.check_cancellation(&cancel.id),
            Request::UndoCommand(undo) => steering.check_undo(&undo.id),
            _ => Ok(()),
        }
    }

    /// Whether a successful command may store its value as a desired value, replacing the one of the same priority. It
    /// may not replace a value that a schedule has set in the meantime. A vendor's command may not replace another
    /// caller's value either.
    pub(super) fn may_hold(
        &self,
        number: DeviceNumber,
        command: &message::CommandRecord,
        desired: &DesiredValue,
    ) -> bool {
        let replaced = self.scratch.device(number).and_then(|twin| twin.twin.desired_values.at(&desired.place()));
        let Some(replaced) = replaced else { return true };
        !replaced.is_of_schedule() && (!command.is_of_vendor || may_replace(&command.caller, replaced))
    }
}

/// Checks a vendor's command against the limits on its priority and duration. This needs no shard state, so a bulk
/// command can be refused before it reaches any device.
pub fn check_vendor_command(
    rights: &Rights,
    kind: &Kind,
    target: Target<'_>,
    command: &message::IssueCommand,
) -> Result<(), Failure> {
    let Some(hold_max) = rights.hold_max(target) else { return Ok(()) };
    check_priority(priority_of(command.priority)?)?;
    if sets(kind, &command.action).next().is_none() {
        return Ok(());
    }
    check_hold_time(check_hold(kind, &command.action, command.hold_ms, command.priority)?, hold_max)
}

impl Steering<'_> {
    fn check_patch(&self, patch: &message::PatchDesired) -> Result<(), Failure> {
        let priority = priority_of(patch.priority)?;
        // Check only the attributes that need the permission to steer. The others were allowed by another role of the
        // caller.
        let steered = |name: &str| {
            let is_steered = permission_to_patch(self.kind, patch, name) == Permission::Steer;
            self.kind.attribute_named(name).filter(|_| is_steered)
        };
        for named in &patch.set {
            let Some(attribute) = steered(&named.name) else { continue };
            check_priority(priority)?;
            check_hold_time(patch.for_ms, self.hold_max)?;
            if named.bound != 0 {
                return Err(forbidden(NO_BOUNDS));
            }
            self.check_replacement(attribute, priority)?;
            self.check_overruling(attribute, priority)?;
        }
        let mut released = patch.clear.iter().filter_map(|name| steered(name));
        released.try_for_each(|attribute| self.check_release(attribute, priority))
    }

    fn check_command(&self, command: &message::IssueCommand) -> Result<(), Failure> {
        check_vendor_command(self.rights, self.kind, self.twin.access_target(), command)?;
        let priority = priority_of(command.priority)?;
        sets(self.kind, &command.action).try_for_each(|(_, attribute)| self.check_replacement(attribute, priority))
    }

    fn check_cancellation(&self, id: &str) -> Result<(), Failure> {
        let foreign = self.twin.command(id).filter(|command| command.caller != self.caller);
        foreign.map_or(Ok(()), |command| Err(self.foreign_command(command)))
    }

    fn check_undo(&self, id: &str) -> Result<(), Failure> {
        let holder = Holder::command(id);
        let foreign =
            self.twin.desired_values().iter().find(|desired| desired.holder == holder && !is_own(self.caller, desired));
        self.refuse_if_any(foreign)
    }

    fn check_replacement(&self, attribute: &Attribute, priority: Priority) -> Result<(), Failure> {
        let replaced = self.twin.twin.desired_values.at(&Place::exact(attribute.number, priority));
        self.refuse_if_any(replaced.filter(|replaced| !may_replace(self.caller, replaced)))
    }

    /// Refuses a new value that would cancel somebody else's undelivered command of the same priority.
    fn check_overruling(&self, attribute: &Attribute, priority: Priority) -> Result<(), Failure> {
        let foreign = self.twin.open_commands().find(|command| {
            command.caller != self.caller
                && command.state == CommandState::Accepted.to_message()
                && Priority::from_message(command.priority) == Some(priority)
                && sets(self.kind, &command.action).any(|(_, set)| set.number == attribute.number)
        });
        foreign.map_or(Ok(()), |command| Err(self.foreign_command(command)))
    }

    fn check_release(&self, attribute: &Attribute, priority: Priority) -> Result<(), Failure> {
        let released = self.twin.twin.desired_values.at(&Place::exact(attribute.number, priority));
        self.refuse_if_any(released.filter(|released| !is_own(self.caller, released)))
    }

    fn refuse_if_any(&self, foreign: Option<&DesiredValue>) -> Result<(), Failure> {
        let Some(desired) = foreign else { return Ok(()) };
        let attribute = self.kind.attribute(desired.attribute).map_or("", |attribute| &attribute.name);
        let held = Failure::held(self.twin.name(), attribute, desired);
        Err(Failure { message: format!("{ONLY_OWN}: {}", held.message), ..held })
    }

    fn foreign_command(&self, command: &message::CommandRecord) -> Failure {
        let text = format!("{ONLY_OWN}: command `{}` to `{}` is not yours", command.id, self.twin.name());
        Failure::new(FailureReason::Held, text)
    }
}

fn check_priority(priority: Priority) -> Result<(), Failure> {
    if priority != Priority::Emergency {
        return Ok(());
    }
    let text = "the role `vendor` may not use the priority `emergency`: use `operator`, or ask an operator of the town";
    Err(forbidden(text))
}

/// Checks how long a vendor wants a value to stay in force. `hold_ms` is 0 for a value without an end, which is
/// refused.
fn check_hold_time(hold_ms: u64, hold_max: Duration) -> Result<(), Failure> {
    let hold = Duration::from_millis(hold_ms);
    let asked = match hold {
        Duration::ZERO => "without an end".to_owned(),
        _ if hold > hold_max => format!("for {}", duration_text(hold)),
        _ => return Ok(()),
    };
    let longest = duration_text(hold_max);
    let text = format!(
        "your role `vendor` may hold a value for at most {longest}, not {asked}: give a hold time, such as `--for {longest}`"
    );
    Err(forbidden(text))
}

fn is_own(caller: &str, desired: &DesiredValue) -> bool {
    !caller.is_empty() && (desired.holder.is_named(caller) || desired.caller.as_deref() == Some(caller))
}

/// Whether the vendor `caller` may replace `desired`. A vendor may replace its own values, the device's fallback value
/// (safe state), and an ended value that stays until that fallback applies. The last two return when the vendor's value
/// ends.
fn may_replace(caller: &str, desired: &DesiredValue) -> bool {
    let precedes_safe_state = desired.priority == Priority::Default
        && desired.holder.kind() == HolderKind::Unknown
        && desired.until_us.is_some();
    is_own(caller, desired) || desired.holder.kind() == HolderKind::SafeState || precedes_safe_state
}
