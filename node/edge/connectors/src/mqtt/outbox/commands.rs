//! The commands in the outbox: their queue, their messages and their results. A command is published at most once.

use kvarter_api::DeviceCommand;
use kvarter_kit::time;
use kvarter_trace::Span;

use super::{Expiring, Outbox, on_site, timestamp};
use crate::connector::ORDERS_MAX;
use crate::mapping::Timing;
use crate::mqtt::holds::Subject;
use crate::observation::Refusal;
use crate::trace::OrderTrace;

impl Outbox<'_> {
    pub(super) fn accept_command(&mut self, command: DeviceCommand, mut trace: OrderTrace) {
        let now = self.directory.client.clock().now();
        while self.commands.front().is_some_and(|(first, _)| first.deadline <= now) {
            let (expired, mut waited) = self.commands.pop_front().expect("it has a first one");
            waited.fail("not_sent");
            self.finish_command(expired, Err(self.expiry_reason()));
        }
        if self.commands.len() >= ORDERS_MAX {
            trace.fail("overloaded");
            return self.finish_command(command, Err(format!("{ORDERS_MAX} commands wait for the broker")));
        }
        if let Err(refusal) = self.check_override(&command) {
            trace.fail("not_sent");
            return self.finish_command(command, Err(refusal));
        }
        // Drop the earlier desired values of the attributes that the command sets, and any pending notices of their
        // end, because sending them would undo the command. The cluster delivers the desired values that apply
        // afterwards.
        if let Some(recipient) = self.devices.get_mut(&command.device) {
            let is_kept = |attribute: &String| on_site::set_by(&command).all(|(set, _)| set != attribute);
            recipient.holds.retain(|hold| is_kept(&hold.attribute));
            recipient.releases.retain(|release| is_kept(&release.attribute));
        }
        self.commands.push_back((command, trace));
    }

    pub(super) fn command_message(&self, command: &DeviceCommand) -> Result<Expiring, Refusal> {
        let now = time::of(self.directory.client.clock());
        let deadline = timestamp(command.deadline);
        if deadline <= now {
            return Err(self.expiry_reason());
        }
        let contact = self.contact(&command.device)?;
        if contact.is_offline {
            return Err("the source says that it is offline".to_owned());
        }
        // An override may have begun while the command waited.
        self.check_override(command)?;
        let holds = self.devices.get(&command.device).map(|recipient| &recipient.holds);
        let may_wait = |subject| holds.is_some_and(|holds| holds.may_wait(subject, contact.last_seen_at));
        let appends = may_wait(Subject::Release) || may_wait(Subject::Values);
        let timing = Timing { now, deadline: Some(deadline), until: None, appends };
        let DeviceCommand { kind, action, arguments, .. } = command;
        Ok((self.mapping.command(&contact.address, kind, action, arguments, timing)?, Some(deadline)))
    }

    pub(super) fn finish_command(&mut self, command: DeviceCommand, result: Result<(), Refusal>) {
        let _current = Span::remote(&command.traceparent).enter();
        self.count(&command.device, &result);
        self.results.push_back((command, result));
    }

    pub(in crate::mqtt) fn next_result(&mut self) -> Option<(DeviceCommand, Result<(), Refusal>)> {
        self.results.pop_front()
    }

    fn expiry_reason(&self) -> Refusal {
        let or_rate = if self.mapping.down_pause().is_zero() { "" } else { ", or for its turn under --down-rate-max" };
        format!("its deadline passed while it waited for the broker{or_rate}")
    }
}
