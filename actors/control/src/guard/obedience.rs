//! Notices actuators that do not follow a service's desired value.
//!
//! A device ignores its order if it keeps reporting one other value. One that lags or oscillates still reacts, and is not
//! released. A released device is steered again as soon as it reports another value, as after a repair, or after a day.

use std::collections::BTreeMap;

use kvarter_conventions::time::DAY;
use prost::Message;

use crate::{Fault, Finding, Input, Inspection, REASON, StoredReason, Time, TwinId, Twins, ValueRef};

/// A device that was released is tried again this long after it began to deviate, seconds.
const RETRY_AFTER_S: u64 = DAY.as_secs();

/// A device follows a number if it is off by no more than this, or by this share: it rounds, or it reports what it measures.
const ROUNDING_MAX: f64 = 0.5;
const ERROR_SHARE_MAX: f64 = 0.01;

/// An attribute that differs from the service's desired value. Part of the stored state about a device.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Deviation {
    #[prost(string, tag = "1")]
    attribute: String,
    /// Of the reported value.
    #[prost(fixed64, tag = "2")]
    fingerprint: u64,
    /// Microseconds since 1970.
    #[prost(sint64, tag = "3")]
    since_us: i64,
    #[prost(bool, tag = "4")]
    is_confirmed: bool,
}

/// The stored data about a device, for a service that runs outside of the cluster.
#[derive(Clone, PartialEq, Message)]
struct ExternalItem {
    #[prost(message, repeated, tag = "1")]
    deviations: Vec<Deviation>,
}

impl<'a> Inspection<'a> {
    /// Adds the devices that ignore their orders. `stored` gives the last deviations of a device. Returns those that have
    /// changed.
    pub(crate) fn check_obedience(
        &mut self,
        inputs: &'a [Input],
        now: Time,
        stored: impl Fn(TwinId) -> Vec<Deviation>,
    ) -> BTreeMap<TwinId, Vec<Deviation>> {
        let mut changed = BTreeMap::new();
        for input in inputs.iter().filter(|input| input.follows_within_s > 0) {
            for id in self.twins.of_kind(&input.kind) {
                let before = changed.get(&id).cloned().unwrap_or_else(|| stored(id));
                let mut deviations = before.clone();
                if ignores_order(self.twins, id, input, now, &mut deviations) {
                    self.findings.push(Finding { input, twin: Some(id), fault: Fault::NotFollowing });
                    self.released.insert(id);
                }
                if deviations != before {
                    changed.insert(id, deviations);
                }
            }
        }
        changed
    }

    /// The same for a service without a [`crate::Controller`], with encoded items. An item is empty at first.
    pub fn check_external_obedience<'s>(
        &mut self,
        inputs: &'a [Input],
        now: Time,
        stored: impl Fn(TwinId) -> &'s [u8],
    ) -> Vec<(TwinId, Vec<u8>)> {
        // If an item does not decode, the time of its deviations begins again.
        let changed =
            self.check_obedience(inputs, now, |id| ExternalItem::decode(stored(id)).unwrap_or_default().deviations);
        changed.into_iter().map(|(id, deviations)| (id, ExternalItem { deviations }.encode_to_vec())).collect()
    }
}

/// Updates the `deviations` of a device, and returns whether it ignores the desired value for `input`.
fn ignores_order(twins: &dyn Twins, id: TwinId, input: &Input, now: Time, deviations: &mut Vec<Deviation>) -> bool {
    let index = deviations.iter().position(|deviation| deviation.attribute == input.attribute);
    let known = index.map(|index| deviations.remove(index));
    let current = deviation(twins, id, input, now, known);
    let is_confirmed = current.as_ref().is_some_and(|deviation| deviation.is_confirmed);
    if let Some(current) = current {
        deviations.insert(index.unwrap_or(deviations.len()), current);
    }
    is_confirmed
}

fn deviation(twins: &dyn Twins, id: TwinId, input: &Input, now: Time, known: Option<Deviation>) -> Option<Deviation> {
    if twins.exclusion(id).is_some() {
        return None;
    }
    let reported = twins.reported(id, &input.attribute)?;
    let fingerprint = reported.value.fingerprint();
    let known = known.filter(|known| known.fingerprint == fingerprint && !Time(known.since_us).is_ahead_of(now));
    if let Some(known) = known.as_ref().filter(|known| known.is_confirmed) {
        return (now.since(Time(known.since_us)).as_secs() < RETRY_AFTER_S).then(|| known.clone());
    }
    let desired = twins.desired(id, &input.attribute);
    if desired.is_overridden || desired.is_met || is_near(desired.own?, reported.value, input.rounds_down_by) {
        return None;
    }
    if is_held_back(twins, id) {
        return None;
    }
    let since_us = known.map_or(now.0, |known| known.since_us);
    // Only a later reading is evidence: a silent device may have followed.
    let is_confirmed = reported.observed.since(Time(since_us)).as_secs() >= input.follows_within_s.into();
    Some(Deviation { attribute: input.attribute.clone(), fingerprint, since_us, is_confirmed })
}

fn is_held_back(twins: &dyn Twins, id: TwinId) -> bool {
    let Some(ValueRef::Text(stored)) = twins.reported(id, REASON).map(|reason| reason.value) else { return false };
    StoredReason::parse(stored).is_some_and(|reason| reason.is_held_back())
}

fn is_near(desired: ValueRef<'_>, reported: ValueRef<'_>, step: f64) -> bool {
    let (ValueRef::Number(desired), ValueRef::Number(reported)) = (desired, reported) else { return false };
    let shortfall = desired - reported;
    (0.0..step).contains(&shortfall) || shortfall.abs() <= ROUNDING_MAX.max(ERROR_SHARE_MAX * desired.abs())
}
