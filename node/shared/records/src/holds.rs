//! Finds the holds of a client or person on a twin, and plans the changes that end them or take them over.
//!
//! A caller sends one change with the twin's version, reads the twin again, and asks for the next change.

use std::cmp::Reverse;
use std::time::Duration;

use kvarter_api::v1::{Bound, DesiredValue, ForeignClear, PatchDesiredRequest, Priority, Twin};
use kvarter_conventions::HolderKind;

use crate::catalog::Kinds;
use crate::conversion::microseconds;

/// Changes that are tried on one twin. One is repeated if the device has changed since it was read.
pub const STEPS_MAX: u32 = 100;
/// The shortest hold time that nodes accept.
const HOLD_MIN: Duration = Duration::from_secs(1);

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("you have another bound for `{attribute}`, which this would replace: release it first")]
pub struct OtherBound {
    attribute: String,
}

/// The holds that `subject` has set on a twin, directly or by a command. A setting, such as the limit of an alarm, is
/// not a hold. Neither is a value with the priority `limit`, which the cluster derives from a bound or another hold.
pub fn holds_of<'t>(twin: &'t Twin, subject: &str, kinds: &Kinds) -> Vec<&'t DesiredValue> {
    let kind = twin.device.as_ref().map_or("", |device| &device.kind);
    let is_meant = |desired: &&DesiredValue| {
        let is_property = kinds.attribute(kind, &desired.attribute).is_some_and(|attribute| attribute.property);
        let is_setting = HolderKind::of(&desired.holder).is_setting(is_property);
        (desired.holder == subject || desired.caller == subject) && !is_setting && desired.priority() != Priority::Limit
    };
    twin.desired.iter().chain(&twin.outranked).filter(is_meant).collect()
}

/// The next change that ends a hold of `subject`, or `None` if none is left. Outranked values end first and bounds last,
/// so that the device never gets a value of the subject that was not in force.
pub fn next_end(twin: &Twin, subject: &str, kinds: &Kinds) -> Option<PatchDesiredRequest> {
    let order = |hold: &&DesiredValue| (hold.bound() != Bound::Unspecified, Reverse(rank(hold.priority())));
    holds_of(twin, subject, kinds).into_iter().min_by_key(order).map(|hold| end_of(hold, subject))
}

/// 0 for the highest priority.
fn rank(priority: Priority) -> u8 {
    match priority {
        Priority::Limit => 0,
        Priority::Emergency => 1,
        Priority::Operator => 2,
        Priority::Service => 3,
        Priority::Schedule => 4,
        Priority::Default | Priority::Unspecified => 5,
    }
}

fn end_of(hold: &DesiredValue, subject: &str) -> PatchDesiredRequest {
    PatchDesiredRequest {
        clear_for: Some(ForeignClear { subject: subject.to_owned(), attributes: vec![hold.attribute.clone()] }),
        priority: hold.priority,
        ..PatchDesiredRequest::default()
    }
}

/// The next change that moves a hold from the subject `from` to the caller `own`, or `None` if none is left.
///
/// An exact value is simply replaced. Each holder has its own bounds, so all bounds are copied first, and only then are
/// the originals ended.
pub fn next_take_over(
    twin: &Twin,
    from: &str,
    own: &str,
    kinds: &Kinds,
    now_us: i64,
) -> Result<Option<PatchDesiredRequest>, OtherBound> {
    let theirs = holds_of(twin, from, kinds);
    let mut own_bounds = holds_of(twin, own, kinds);
    own_bounds.retain(|held| held.bound() != Bound::Unspecified);
    for hold in &theirs {
        let is_alike = |held: &&&DesiredValue| {
            held.attribute == hold.attribute && held.priority == hold.priority && held.bound == hold.bound
        };
        match own_bounds.iter().find(is_alike) {
            None => return Ok(Some(copy_of(hold, now_us))),
            Some(held) if held.value != hold.value => return Err(OtherBound { attribute: hold.attribute.clone() }),
            Some(held) if ends_earlier(held, hold) => return Ok(Some(copy_of(hold, now_us))),
            Some(_) => {}
        }
    }
    Ok(theirs.first().map(|bound| end_of(bound, from)))
}

/// Whether `copy` ends clearly before `original`. The end of a copy is computed from the time that is left, so it is
/// never exactly the same.
fn ends_earlier(copy: &DesiredValue, original: &DesiredValue) -> bool {
    const TOLERANCE_S: i64 = 60;
    let end_s = |hold: &DesiredValue| hold.until_time.map_or(i64::MAX, |until| until.seconds);
    end_s(copy).saturating_add(TOLERANCE_S) < end_s(original)
}

fn copy_of(hold: &DesiredValue, now_us: i64) -> PatchDesiredRequest {
    let hold_time = hold.until_time.map(|until| {
        let left_us = u64::try_from(microseconds(until).saturating_sub(now_us)).unwrap_or(0);
        let left = Duration::from_micros(left_us).max(HOLD_MIN);
        prost_types::Duration::try_from(left).expect("microseconds in 64 bits fit into a duration")
    });
    let copy = DesiredValue {
        attribute: hold.attribute.clone(),
        value: hold.value.clone(),
        bound: hold.bound,
        ..DesiredValue::default()
    };
    PatchDesiredRequest { set: vec![copy], priority: hold.priority, hold_time, ..PatchDesiredRequest::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hold(holder: &str, bound: Bound, value: f64) -> DesiredValue {
        DesiredValue {
            attribute: "speed".to_owned(),
            value: Some(value.into()),
            priority: Priority::Emergency.into(),
            holder: holder.to_owned(),
            bound: bound.into(),
            ..DesiredValue::default()
        }
    }

    fn step(desired: Vec<DesiredValue>) -> Result<Option<PatchDesiredRequest>, OtherBound> {
        let twin = Twin { desired, ..Twin::default() };
        next_take_over(&twin, "client:ida", "client:bo", &Kinds::new([]), 0)
    }

    #[test]
    fn the_value_of_a_command_is_taken_over_with_its_priority_and_its_end() {
        let until_time = Some(prost_types::Timestamp { seconds: 90, nanos: 0 });
        let caller = "client:ida".to_owned();
        let of_command = DesiredValue { caller, until_time, ..hold("command 7", Bound::Unspecified, 80.0) };
        let request = step(vec![of_command]).unwrap().unwrap();
        assert_eq!(request.set[0].value, Some(80.0.into()));
        assert_eq!(request.priority(), Priority::Emergency);
        assert_eq!(request.hold_time.map(|time| time.seconds), Some(90));
        assert_eq!(step(vec![hold("client:bo", Bound::Unspecified, 80.0)]).unwrap(), None);
    }

    #[test]
    fn an_outranked_value_ends_before_the_stop_that_outranks_it() {
        let stop = hold("client:ida", Bound::Unspecified, 0.0);
        let run = DesiredValue { priority: Priority::Operator.into(), ..hold("client:ida", Bound::Unspecified, 80.0) };
        let twin = Twin { desired: vec![stop], outranked: vec![run], ..Twin::default() };
        assert_eq!(next_end(&twin, "client:ida", &Kinds::new([])).unwrap().priority(), Priority::Operator);
        assert_eq!(next_end(&twin, "client:bo", &Kinds::new([])), None);
    }

    #[test]
    fn a_value_that_a_bound_has_limited_is_neither_ended_nor_taken_over() {
        let limited = DesiredValue { priority: Priority::Limit.into(), ..hold("client:ida", Bound::Unspecified, 10.0) };
        let desired = vec![limited, hold("client:ida", Bound::AtMost, 10.0)];
        assert_eq!(step(desired.clone()).unwrap().unwrap().set[0].bound(), Bound::AtMost);
        let twin = Twin { desired, ..Twin::default() };
        assert_eq!(next_end(&twin, "client:ida", &Kinds::new([])).unwrap().priority(), Priority::Emergency);
    }

    #[test]
    fn a_bound_ends_only_after_it_was_copied() {
        let theirs = hold("client:ida", Bound::AtMost, 50.0);
        assert_eq!(step(vec![theirs.clone()]).unwrap().unwrap().set[0].bound(), Bound::AtMost);
        let ending = step(vec![theirs.clone(), hold("client:bo", Bound::AtMost, 50.0)]).unwrap().unwrap();
        assert_eq!(ending.clear_for.unwrap().subject, "client:ida");
        let refusal = step(vec![theirs, hold("client:bo", Bound::AtMost, 30.0)]).unwrap_err();
        assert!(refusal.to_string().contains("release it first"), "{refusal}");
    }
}
