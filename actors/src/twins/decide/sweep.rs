//! The periodic sweep, which expires commands, the stored outcomes of old commands, desired values, records and gateway
//! streams. It also brings changes of the town's settings to the twins of services.
//!
//! Commands and desired values end by the shard's time. Deletions wait until the cluster's clocks have confirmed that
//! time, so that a wrong clock destroys no data.

use crate::message::{self, fact};
use crate::twins::decide::{Decider, Effect, outdated_services};
use crate::twins::state::CommandState;

impl Decider<'_> {
    /// Expires commands, gateway streams, desired values and records. Also deletes the stored outcomes of old commands
    /// and the names of retired devices. Handles at most `facts_max` each of commands, desired values and twins, and
    /// expires streams only while it has added fewer than `facts_max` facts. The rest is left for the next sweep.
    pub fn sweep(&mut self, facts_max: usize) -> Vec<Effect> {
        let facts_before = self.facts.len();
        let due: Vec<_> = self
            .scratch
            .commands_due(self.now, self.confirmed)
            .take(facts_max)
            .map(|(device, command)| (device, command.id.clone(), command.is_open()))
            .collect();
        for (device, id, is_open) in due {
            if is_open {
                self.end_command(device, &id, CommandState::Expired, "not executed before its deadline");
            } else if self.scratch.device(device).is_some_and(|device| device.command(&id).is_some()) {
                // Expiring a command above may already have deleted this ended command.
                self.forget_command(device, id);
            }
        }
        let due = self.scratch.desired_values_due(self.now);
        let ended =
            due.filter(|(device, desired)| desired.is_over(self.confirmed.0) || !self.is_personal(*device, desired));
        let ended: Vec<_> = ended.take(facts_max).map(|(device, desired)| (device, desired.clone())).collect();
        for (device, desired) in ended {
            self.end_desired(device, &desired);
        }
        for service in outdated_services(&self.scratch, self.catalog).into_iter().take(facts_max) {
            self.inherit_settings(service);
        }
        let over: Vec<_> = self.scratch.twins_over(self.confirmed).take(facts_max).map(|(device, _)| device).collect();
        over.iter().for_each(|device| self.end_twin_unless_kept_longer(*device));
        let has_forgotten = over.iter().any(|device| self.scratch.twin(*device).is_none());
        if has_forgotten {
            self.push(fact::Fact::PagesFreed(message::PagesFreed {}));
        }
        let streams: Vec<_> = self
            .scratch
            .streams_to_expire(self.confirmed, self.limits.stream_age_max)
            .take(facts_max.saturating_sub(self.facts.len() - facts_before))
            .collect();
        streams.into_iter().for_each(|stream| self.expire_stream(stream));
        std::mem::take(&mut self.effects)
    }
}
