//! Rules for external services, which run as separate programs outside the cluster. If several processes run the same
//! service, only one may commit decisions. If that process fails, the service loses control of its devices.

use std::collections::BTreeSet;

use kvarter_control::{REASON, StoredReason, reason_as_advice};
use kvarter_conventions::time::SECOND_US;

use crate::kind::{Attribute, Kind};
use crate::message::{self, Failure, FailureReason, ServiceProgram, fact};
use crate::twins::decide::releases::held_by;
use crate::twins::decide::services::{Metrics, StepValue, metric};
use crate::twins::decide::{Decider, accept_desired};
use crate::twins::state::ServiceRecord;
use crate::twins::state::desired_values::Place;
use crate::{AttributeNumber, DeviceNumber, Priority, ShardState};

/// After a node becomes the shard's leader, external services get this long to reconnect before they can count as
/// failed.
const RECONNECTION_US: i64 = 30 * SECOND_US;

/// Maximum number of times that a service can renew a timed desired value within its duration. More frequent renewals
/// are skipped, so the value may end up to a tenth of its duration earlier than the service last asked.
const RENEWALS_PER_HOLD_MAX: i64 = 10;

impl Decider<'_> {
    /// Checks that the process that sent `step` may act for its external service, which several processes may be
    /// running. Returns what the shard has stored about the service's process, such as its lease and step count.
    /// Returns `None` for a built-in service.
    pub(super) fn admit_program(&self, step: &message::StepService) -> Result<Option<ServiceProgram>, Failure> {
        if self.catalog.runs_inside(&step.kind) {
            return Ok(None);
        }
        let record = self.scratch.service(&step.name);
        let conflict = |text| Err(Failure::new(FailureReason::Conflict, text));
        if let Some(holder) = record.and_then(|record| record.holder(self.now.0))
            && holder != step.holder
        {
            return conflict(format!("the copy `{holder}` holds the service `{}`", step.name));
        }
        let program = record.map(|record| record.program.clone()).unwrap_or_default();
        if !step.holder.is_empty() && step.expected_step != program.step {
            return conflict(format!("the service `{}` has taken {} steps", step.name, program.step));
        }
        Ok(Some(program))
    }

    /// Whether `patch` only renews desired values that `service` has already set, and would barely extend their expiry.
    /// Such a renewal is skipped: it would be sent to the device, whose report may at once make the service renew
    /// again.
    pub(super) fn is_early_renewal(&self, service: &str, patch: &message::PatchDesired) -> bool {
        if patch.for_ms == 0 {
            return false;
        }
        let Some(twin) = self.scratch.device_named(&patch.name) else { return false };
        let Some(kind) = self.catalog.kind(twin.kind()) else { return false };
        let hold_us = i64::try_from(patch.for_ms.saturating_mul(1_000)).unwrap_or(i64::MAX);
        let until_us = self.now.0.saturating_add(hold_us);
        let close_us = until_us - hold_us / RENEWALS_PER_HOLD_MAX..=until_us;
        let is_held = |named: &message::NamedValue| {
            let Ok((attribute, value)) = accept_desired(kind, named, &patch.name) else { return false };
            twin.twin.desired_values.at(&Place::exact(attribute.number, Priority::Service)).is_some_and(|held| {
                held.holder.is_named(service)
                    && held.value == value
                    && held.until_us.is_some_and(|it| close_us.contains(&it))
            })
        };
        patch.set.iter().all(is_held)
    }

    /// Replaces the service's explanation (the `reason` attribute) with the generic "released" text on the devices that
    /// it has handed back to local control, unless the step gives them a new reason.
    pub(super) fn explain_releases<'n>(
        &self,
        service: &Kind,
        released: impl Iterator<Item = &'n str>,
        reported: &mut Vec<StepValue>,
    ) {
        let general = format!("{}.released", service.name);
        let explained: BTreeSet<_> = reported.iter().map(|(device, number, _)| (*device, *number)).collect();
        for twin in released.filter_map(|name| self.scratch.device_named(name)) {
            let Some(reason) = self.catalog.kind(twin.kind()).and_then(|kind| kind.attribute_named(REASON)) else {
                continue;
            };
            let last = twin.reported_attribute(reason.number).and_then(|last| StoredReason::parse(last.value.text()?));
            if last.is_some_and(|last| last.service == service.name)
                && !explained.contains(&(twin.number(), reason.number))
            {
                reported.push((twin.number(), reason.number, general.as_str().into()));
            }
        }
    }

    /// Marks the explanations (`reason` attributes) among a step's derived values as advice that was not applied.
    pub(super) fn mark_advice(&self, reported: &mut [StepValue]) {
        for (device, number, value) in reported {
            if self.is_reason(*device, *number)
                && let Some(reason) = value.text()
            {
                *value = reason_as_advice(reason).as_str().into();
            }
        }
    }

    /// Drops the new explanation (`reason` attribute) of each device whose new values were refused as invalid. The
    /// device keeps its old values, and so keeps their explanation.
    pub(super) fn drop_refused_reasons(
        &self,
        step: &message::StepService,
        refused: &[message::RefusedPart],
        reported: &mut Vec<StepValue>,
    ) {
        let invalid =
            refused.iter().filter(|part| !part.transient).filter_map(|part| step.wishes.get(part.place as usize));
        let devices: BTreeSet<_> = invalid.filter_map(|patch| self.scratch.find(&patch.name)).collect();
        reported.retain(|(device, number, _)| !(devices.contains(device) && self.is_reason(*device, *number)));
    }

    fn is_reason(&self, device: DeviceNumber, number: AttributeNumber) -> bool {
        self.device_with_kind(device).and_then(|(_, kind)| kind.attribute(number)).is_some_and(Attribute::is_reason)
    }

    /// For external services whose process has failed, cancels the commands that no gateway has received yet, ends up
    /// to `values_max` desired values in total, and marks their results as uncertain.
    pub(super) fn hand_back_failed(&mut self, led_since_us: i64, mut values_max: usize) {
        let failed: Vec<_> = failed_programs(&self.scratch, self.now.0, led_since_us).cloned().collect();
        for record in failed {
            self.cancel_orders_of(&record.name);
            let held = held_by(self.scratch.devices(DeviceNumber(0)), &record.name);
            let held: Vec<_> = held.take(values_max).map(|(twin, desired)| (twin.number(), desired.clone())).collect();
            held.iter().for_each(|(device, desired)| self.release_now(*device, desired));
            values_max -= held.len();
            if values_max == 0 {
                return;
            }
            self.doubt_results(&record.name);
            self.store_program(&record.name, ServiceProgram { holder: String::new(), ..record.program });
        }
    }

    /// Stores `program`, the lease and counters of an external service's process, without counting a step of the
    /// service. This also creates the service's record if needed, so that the service appears in lists.
    pub(super) fn store_program(&mut self, service: &str, program: ServiceProgram) {
        let cursor = self.scratch.service(service).map(|record| record.cursor).unwrap_or_default();
        self.push(fact::Fact::ServiceStepped(message::ServiceStepped {
            service: service.to_owned(),
            cursor_index: cursor.index,
            cursor_ordinal: cursor.ordinal,
            program: Some(Box::new(program)),
            ..Default::default()
        }));
    }
}

/// Returns the external services whose process has stopped committing decisions, and that may still have desired values
/// on devices.
pub(super) fn failed_programs(
    state: &ShardState,
    now_us: i64,
    led_since_us: i64,
) -> impl Iterator<Item = &ServiceRecord> {
    let could_reconnect = now_us.saturating_sub(led_since_us) >= RECONNECTION_US;
    state
        .services()
        .filter(move |record| could_reconnect && !record.program.holder.is_empty() && record.is_silent(now_us))
}

/// Updates `program`, the stored lease and counters of an external service's process, for a successful `step`. If the
/// process had reported failures, this also clears the service's `problem` attribute, unless the step sets it.
pub(super) fn advance(program: &mut ServiceProgram, step: &message::StepService, kind: &Kind, metrics: &mut Metrics) {
    if program.failures > 0
        && let Some(problem) = kind.problem_attribute()
        && metric(metrics, problem).is_none()
    {
        metrics.push((problem.number, "".into()));
    }
    program.step += 1;
    program.holder.clone_from(&step.holder);
    program.lease_ms = step.lease_ms;
}
