//! Limits the desired value in force by bounds that callers have set, by the kind's interlocks, and by its rate limits
//! (the shortest time between changes, and the largest change per minute).
//!
//! The limits apply to every change of the value in force, whether it comes from a setting, a command, a release or an
//! expiry. If the value must differ from the requested one, the limited value is put into the priority array with the
//! priority [`Priority::Limit`]. So it is stored, delivered and shown like any other desired value.
//!
//! An emergency can stop a pump without waiting for the shortest time between changes.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use kvarter_conventions::{Holder, HolderKind};

use crate::kind::{Attribute, Interlock, Kind, ValueType};
use crate::twins::decide::Decider;
use crate::twins::state::desired_values::{Bound, DesiredValue, DesiredValues, Place};
use crate::{AttributeNumber, DeviceNumber, Priority, TwinRef};
use kvarter_control::{Value, ValueRef};
use kvarter_conventions::time::{DAY_US, MINUTE_US, SECOND_US};

/// A device whose last reading is older than this counts as replayed from a recording or simulated. Its rate limits use
/// the time of that reading instead of the shard's time.
const PRESENT_US: i64 = DAY_US;

impl Decider<'_> {
    /// Works out how bounds, interlocks and rate limits apply once a device gets the desired values `set` and loses
    /// those in `ended`. Returns the limited values that must override the requested ones, and the slots of earlier
    /// limited values that end.
    pub(super) fn limits_of(
        &self,
        number: DeviceNumber,
        set: &[DesiredValue],
        ended: &[Place],
    ) -> (Vec<DesiredValue>, Vec<Place>) {
        let Some((twin, kind)) = self.device_with_kind(number) else { return (Vec::new(), Vec::new()) };
        let is_plain = |desired: &DesiredValue| desired.bound == Bound::Exact && desired.priority != Priority::Limit;
        let is_limited = !kind.interlocks.is_empty() || kind.attributes.iter().any(Attribute::is_limited);
        if !is_limited && twin.desired_values().iter().chain(set).all(is_plain) {
            return (Vec::new(), Vec::new());
        }
        let mut after = twin.twin.desired_values.clone();
        ended.iter().for_each(|place| after.end(place));
        set.iter().for_each(|desired| after.put(desired.clone()));
        let changed = set.iter().map(|desired| desired.attribute).chain(ended.iter().map(|place| place.attribute));
        let changed: BTreeSet<_> = changed.chain(kind.parsed_interlocks().map(|it| it.bound.attribute)).collect();
        let tripped = self.tripped(kind, number);
        let now_us = self.time_of(twin);
        let (mut begun, mut over) = (Vec::new(), Vec::new());
        for attribute in changed {
            if twin.is_out_of_service() && after.wanted(attribute).next().is_none() {
                continue;
            }
            let place = Place::exact(attribute, Priority::Limit);
            let known = after.at(&place).cloned();
            let is_paused = known.as_ref().and_then(|known| known.until_us).is_some_and(|until_us| until_us > now_us);
            let is_released =
                twin.twin.desired_values.wanted(attribute).next().is_some() && after.wanted(attribute).next().is_none();
            // Keep the current limit while the last change is too recent to allow another. A return to local control is
            // never delayed.
            let paused = if is_paused && !is_released { known.as_ref() } else { None };
            if paused.is_some_and(|paused| !Self::has_emergency(kind, &after, paused)) {
                continue;
            }
            after.end(&place);
            let limit = limit(kind, twin, attribute, (&after, &tripped), now_us);
            // An emergency that changes nothing leaves the pause as it is, so that other values still wait for its end.
            if paused.is_some_and(|paused| limit.as_ref().is_none_or(|limit| limit.value == paused.value)) {
                continue;
            }
            if limit != known {
                over.extend(known.filter(|_| limit.is_none()).map(|_| place));
                begun.extend(limit);
            }
        }
        (begun, over)
    }

    /// Whether an emergency may change `attribute` before the shortest time between changes is over. It may change a
    /// switch or a quantity. Steps keep their pace, whether they are parts of a large change or the phases of a signal.
    pub(super) fn emergency_ends_pause(attribute: &Attribute) -> bool {
        let is_switch_or_quantity = matches!(attribute.value_type, ValueType::Boolean | ValueType::Number);
        is_switch_or_quantity && attribute.change_max == 0.0
    }

    /// Whether a value or a bound with the priority `emergency` may replace the limited value `paused` at once.
    fn has_emergency(kind: &Kind, desired_values: &DesiredValues, paused: &DesiredValue) -> bool {
        let Some(attribute) = kind.attribute(paused.attribute) else { return false };
        let wanted = desired_values.wanted(paused.attribute).next();
        // A hold that is kept during a repair has this priority too, but is no emergency.
        let has_value = wanted.is_some_and(|wanted| wanted.priority == Priority::Emergency && !wanted.is_kept());
        let breaks_bound = bounded(attribute, &paused.value, desired_values, Priority::Emergency).is_some();
        Self::emergency_ends_pause(attribute) && (has_value || breaks_bound)
    }

    /// After a device has reported, applies or lifts its interlocks: safety rules that restrict a desired value while a
    /// reading is above or below a threshold.
    pub(super) fn keep_interlocks(&mut self, number: DeviceNumber) {
        let (begun, over) = self.limits_of(number, &[], &[]);
        if !begun.is_empty() || !over.is_empty() {
            self.change_desired(number, &[], &[]);
        }
    }

    /// The interlocks whose conditions a device meets, including this batch's readings. Uncertain readings are ignored.
    pub(super) fn tripped<'k>(&self, kind: &'k Kind, number: DeviceNumber) -> Vec<Interlock<'k>> {
        let is_tripped = |Interlock { condition, .. }: &Interlock<'_>| {
            self.trusted_number(number, condition.attribute).is_some_and(|trusted| condition.is_met_by(trusted))
        };
        kind.parsed_interlocks().filter(is_tripped).collect()
    }

    fn time_of(&self, twin: TwinRef<'_>) -> i64 {
        let seen_us = twin.reported().map(|reported| reported.observed_us).max();
        seen_us.filter(|seen_us| self.now.0.saturating_sub(*seen_us) > PRESENT_US).unwrap_or(self.now.0)
    }
}

/// Returns the value that must replace the requested one because of a bound, an interlock or a rate limit, or `None` if
/// none applies. `desired_values` are the device's values after the change, without any earlier result of this function
/// for the attribute.
fn limit(
    kind: &Kind,
    twin: TwinRef<'_>,
    number: AttributeNumber,
    (desired_values, tripped): (&DesiredValues, &[Interlock<'_>]),
    now_us: i64,
) -> Option<DesiredValue> {
    let attribute = kind.attribute(number)?;
    let reported = twin.reported_attribute(number).map(|reported| reported.value.to_value());
    let before =
        twin.desired().find(|desired| desired.attribute == number).map(|desired| &desired.value).or(reported.as_ref());
    let wanted = desired_values.in_force().find(|desired| desired.attribute == number);
    // Without a requested value the device is under local control. A limit is then needed only if its reported value
    // violates a bound.
    let goal = wanted.map(|desired| &desired.value).or(reported.as_ref())?;
    let priority = wanted.map_or(Priority::Default, |desired| desired.priority);
    let mut bounded = bounded(attribute, goal, desired_values, priority);
    for Interlock { bound, .. } in tripped.iter().filter(|it| it.bound.attribute == number) {
        let sent = bounded.as_ref().map(|(value, _)| value).or(wanted.map(|desired| &desired.value));
        if sent.and_then(|value| value.as_ref().number()).is_some_and(|number| !bound.is_met_by(number)) {
            bounded = Some((Value::Number(bound.limit), Holder::interlock()));
        }
    }
    let (goal, holder) = bounded.as_ref().map_or((goal, None), |(value, holder)| (value, Some(holder.clone())));
    let step =
        before.filter(|_| wanted.is_some() || holder.is_some()).and_then(|before| limited(attribute, before, goal));
    let (value, until_us) = match step {
        Some((value, pause_us)) => (value, Some(now_us.saturating_add(pause_us))),
        None => (goal.clone(), None),
    };
    (until_us.is_some() || holder.is_some()).then(|| DesiredValue {
        holder: holder.unwrap_or_else(Holder::rate_limit),
        until_us,
        tolerance: attribute.tolerance,
        ..DesiredValue::new(number, Priority::Limit, value)
    })
}

impl DesiredValue {
    /// Whether this limited value comes only from an interlock and not from a rate limit, so that another value may
    /// follow at once.
    pub(super) fn is_interlock(&self) -> bool {
        self.priority == Priority::Limit && self.holder.kind() == HolderKind::Interlock && self.until_us.is_none()
    }

    /// Whether this limited value comes only from a rate limit, and not from a bound or an interlock.
    pub(super) fn is_rate_limit(&self) -> bool {
        self.priority == Priority::Limit && self.holder.kind() == HolderKind::RateLimit
    }
}

/// Clamps `value` to the minimums and maximums that are set for `attribute` at `priority` or higher. Returns the
/// clamped value and who set the bound that determined it, or `None` if `value` violates no bound.
pub(crate) fn bounded(
    attribute: &Attribute,
    value: &Value,
    desired_values: &DesiredValues,
    priority: Priority,
) -> Option<(Value, Holder)> {
    let is_bound = |desired: &&DesiredValue| desired.attribute == attribute.number && desired.bound != Bound::Exact;
    let mut bounds: Vec<_> =
        desired_values.all().iter().filter(is_bound).filter(|desired| desired.priority <= priority).collect();
    // Apply the highest priority last, so that it wins where bounds contradict each other.
    bounds.sort_by_key(|desired| (Reverse(desired.priority), Reverse(desired.bound)));
    let (mut number, mut holder) = (value.as_ref().number()?, None);
    for bound in bounds {
        let limit = bound.value.as_ref().number()?;
        let is_met = if bound.bound == Bound::AtMost { number <= limit } else { number >= limit };
        if !is_met {
            (number, holder) = (limit, Some(bound.holder.clone()));
        }
    }
    let value = attribute.check(ValueRef::Number(number)).ok()?.value.to_value();
    holder.map(|holder| (value, holder))
}

/// Applies the rate limits: returns how far the value may move from `before` towards `wanted` now, and the microseconds
/// until the next change is allowed. Returns `None` if the value does not change or has no rate limit.
pub(crate) fn limited(attribute: &Attribute, before: &Value, wanted: &Value) -> Option<(Value, i64)> {
    if before == wanted || !attribute.is_limited() {
        return None;
    }
    let interval_us = i64::from(attribute.change_interval_s) * SECOND_US;
    let numbers = before.as_ref().number().zip(wanted.as_ref().number());
    let Some((from, to)) = numbers.filter(|_| attribute.change_max > 0.0) else {
        return (interval_us > 0).then(|| (wanted.clone(), interval_us));
    };
    let change = (to - from).clamp(-attribute.change_max, attribute.change_max);
    let reached =
        attribute.check(ValueRef::Number(from + change)).map_or_else(|_| wanted.clone(), |it| it.value.to_value());
    #[expect(clippy::cast_possible_truncation, reason = "at most a minute")]
    let pause_us = (MINUTE_US as f64 * change.abs() / attribute.change_max) as i64;
    Some((if change == to - from { wanted.clone() } else { reached }, pause_us.max(interval_us)))
}
