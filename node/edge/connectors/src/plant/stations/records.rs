//! Keeps the records of the served devices up to date, and releases their leftovers.

use std::rc::Rc;

use kvarter_api::DeviceName;
use tokio::time::Instant;

use super::{Member, Stations};
use crate::observation::Refusal;
use crate::plant::protocol::Protocol;
use crate::plant::record::Leftover;
use crate::plant::roster::Assignment;

impl<P: Protocol> Stations<'_, P> {
    /// Queues the records that differ from those in the cluster.
    pub(super) fn store_records(&mut self) {
        if !self.uplink.lease.is_held() {
            return;
        }
        for (name, member) in &mut self.members {
            let (Some((station, index)), Some(_), Some(remembered)) =
                (&member.place, &member.assignment, &mut member.remembered)
            else {
                continue;
            };
            station.with_served(*index, |served| remembered.update(&served.device));
            if member.stored.as_ref() != Some(remembered) {
                member.stored = Some(remembered.clone());
                let record = remembered.record();
                if member.listed.as_ref().is_some_and(|listed| *listed != record) {
                    self.uplink.store_record(name, record.clone());
                    member.listed = Some(record);
                }
            }
        }
    }

    pub(super) fn sweep_leftovers(&mut self) {
        let now = Instant::now();
        if !self.uplink.lease.is_held() || self.waiting.must_wait(&self.uplink.directory.client.cluster_id()) {
            self.members.values_mut().for_each(|member| member.sweep.postpone(now));
            return;
        }
        let due = |(name, member): (&DeviceName, &mut Member<P>)| {
            // A device that is no longer served, such as a retired one, is swept with its last assignment.
            let assignment = member.with_served(|served| served.device.assignment.clone())?;
            let leftover = member.sweep.advance(member.remembered.as_mut()?, &P::equipment_name(&assignment), now);
            member.withhold_releases(member.has_leftovers());
            Some((name.clone(), assignment, leftover?))
        };
        for (name, assignment, mut leftover) in Vec::from_iter(self.members.iter_mut().filter_map(due)) {
            let old = self.at_old_address(assignment, &mut leftover).map(|old| (self.station(&old.location), old));
            let Some(Member { sweep, remembered: Some(remembered), .. }) = self.members.get_mut(&name) else {
                continue;
            };
            match old {
                Ok((station, old)) => sweep.start(leftover, old, station),
                Err(cause) => sweep.finish(Err(cause), remembered, now),
            }
        }
    }

    /// Returns the device as it was when it left the `leftover`. Removes the places that a device with orders has now.
    fn at_old_address(&self, present: Assignment<P>, leftover: &mut Leftover) -> Result<Assignment<P>, Refusal> {
        let location = self.protocol.locate(&leftover.at.twin(&present.kind.name), &present.mapping)?;
        let old = Assignment { location: Rc::new(location), ..present };
        if P::equipment_name(&old) != leftover.at.equipment {
            return Err(format!("the connector no longer calls {}", leftover.at.equipment));
        }
        let steered =
            self.members.values().filter(|it| it.with_served(|served| served.device.may_have_orders()) == Some(true));
        for other in steered.filter_map(|member| member.assignment.as_ref()) {
            if P::equipment_name(other) == leftover.at.equipment {
                let used = P::undo(other, |_| true);
                leftover.writes.retain(|write| used.iter().all(|own| own.place != write.place));
            }
        }
        Ok(old)
    }
}
