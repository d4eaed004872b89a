//! Determines when a service instance commits a step (one atomic write of its decisions and its state) and what the
//! step contains, and handles its outcome. Pure.

use std::time::Duration;

use kvarter_cluster::Timestamp;
use kvarter_control::{Time, TwinId, Value};

use super::Instance;
use crate::kind::READINGS_HEARD;
use crate::message::{self, shard_request::Request};
use crate::service::step;
use crate::twins::decide::STEP_PARTS_MAX;

/// If the service's state has changed but it has no new desired values, the state is stored this long after the
/// service's last commit.
const CHANGE_INTERVAL: Duration = Duration::from_secs(2);

/// Even without changes, a step is committed at this interval, to show that the service runs and how far it has read.
const SIGN_INTERVAL: Duration = Duration::from_secs(30);

impl Instance {
    /// Returns the request that is due at `now`, if any. That is either a step with all changes since the last step, or
    /// the retirement of the service's twin, which also deletes its stored data. If the outcome of the request is
    /// unknown, the instance must be created again from the shard's state.
    pub(crate) fn due_request(&mut self, now: Timestamp) -> Option<Request> {
        if self.is_over() {
            return Some(Request::RetireDevice(message::RetireDevice { name: self.name.clone(), with_holds: false }));
        }
        let age = Time(now.0).since(self.stored_at);
        let is_due = self.pending.is_due
            || self.stored.is_none()
            || (self.pending.is_state_changed && age >= CHANGE_INTERVAL)
            || age >= SIGN_INTERVAL;
        // After a failure, commit nothing until the service has decided again. An empty step would count as a sign of
        // life, which hides the failure and keeps old desired values in force.
        let may_step = !self.has_failed || self.pending.has_period;
        (is_due && may_step).then(|| Request::StepService(Box::new(self.take_step(now))))
    }

    fn take_step(&mut self, now: Timestamp) -> message::StepService {
        let state = self.pending.is_state_changed.then(|| self.encode().into());
        let item = |id: &TwinId| message::ServiceItem { device: id.0, value: self.controller.encode_item(*id).into() };
        let items = self.pending.items.iter().map(item).collect();
        let observed_us = self.latest_time().map_or(0, |time| time.0);

        let pending = &mut self.pending;
        let desired_count = pending.desired.len().min(STEP_PARTS_MAX);
        let with_desired = step::with_desired(pending.desired.drain(..desired_count));
        let derived = std::iter::from_fn(|| pending.derived.pop_first()).take(STEP_PARTS_MAX - desired_count);
        let derived = step::derived(derived);
        let room = STEP_PARTS_MAX - desired_count - derived.len();
        let doubted = step::derived(std::iter::from_fn(|| pending.doubted.pop_first()).take(room));
        let only_stores = !pending.has_period;
        // Values that do not fit into this step follow in the next one, which is due at once.
        pending.is_due = !pending.desired.is_empty() || !pending.derived.is_empty() || !pending.doubted.is_empty();
        pending.has_period = pending.is_due;
        pending.metrics.insert(READINGS_HEARD, Value::Integer(i64::try_from(self.readings).unwrap_or(i64::MAX)));
        message::StepService {
            name: self.name.clone(),
            kind: self.definition.kind.to_owned(),
            expected: self.stored,
            cursor: Some(self.seen),
            state,
            items,
            figures: step::metrics(&std::mem::take(&mut pending.metrics)),
            observed_us,
            derived,
            doubted,
            records: step::registrations(std::mem::take(&mut pending.records)),
            only_stores,
            problem: Some(self.problems.text(now)),
            ..with_desired
        }
    }

    /// Records that the last step was committed.
    pub(crate) fn on_committed(&mut self, now: Timestamp) {
        self.stored = Some(self.seen);
        self.stored_at = Time(now.0);
        self.pending.is_state_changed = false;
        self.pending.items.clear();
        self.has_failed = false;
    }

    /// Records that the last step was refused, or that earlier actors of this service kept failing. Pending decisions
    /// are dropped, but the state is stored with the next step.
    pub(in crate::service) fn on_failure(&mut self) {
        self.pending.desired.clear();
        self.pending.derived.clear();
        self.pending.doubted.clear();
        self.pending.has_period = false;
        self.has_failed = true;
    }
}
