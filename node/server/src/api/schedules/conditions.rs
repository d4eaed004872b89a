//! Checks a schedule's `when` conditions, such as `speed > 50`, against the sensors that they name.

use kvarter_actors::{Attribute, sensor_of};
use kvarter_api::v1::{Comparison, ScheduleCondition, ScheduleFinding, ScheduleFindingCode as Code};
use kvarter_control::resolve;
use kvarter_records::conversion::schedule::{condition_to_public, stop_limit};
use kvarter_schedule::condition::{Condition, Latch};
use kvarter_schedule::{CONDITIONS_MAX, Document};
use tonic::Status;

use super::devices;
use super::finding::finding;
use crate::api::caller::Caller;
use crate::api::conversion::value;

#[derive(Default)]
pub(super) struct Conditions {
    /// The parsed conditions with their sensors' current readings. Empty if any condition has an error.
    pub(super) meanings: Vec<ScheduleCondition>,
    pub(super) warnings: Vec<ScheduleFinding>,
}

/// Checks each condition against its sensor. Malformed and surplus conditions are skipped, since `Schedule::new`
/// reports them.
pub(super) async fn check(
    caller: &Caller,
    district: &str,
    document: &Document,
    errors: &mut Vec<ScheduleFinding>,
) -> Result<Conditions, Status> {
    let mut conditions = Conditions::default();
    let catalog = caller.catalog();
    for (index, text) in document.when.iter().enumerate().take(CONDITIONS_MAX) {
        let Ok((sensor, rule)) = Condition::split(text) else { continue };
        let field = format!("when[{index}]");
        let name = resolve(&sensor, district);
        let found = devices::read(caller, std::slice::from_ref(&name)).await?;
        let Some((twin, kind)) = found.get(&name).and_then(|twin| Some((twin, catalog.kind(&twin.kind)?))) else {
            let message = format!("there is no sensor `{name}`: see `kvarter twin list`");
            errors.push(finding(Code::UnknownSensor, &field, &name, &message));
            continue;
        };
        let attribute_name = rule.split(' ').next().unwrap_or_default();
        let about_attribute = |finding| ScheduleFinding { attribute: attribute_name.to_owned(), ..finding };
        let Some(attribute) = kind.attribute_named(attribute_name) else {
            let message = format!("`{name}` has no attribute `{attribute_name}`: see `kvarter kind get {}`", kind.name);
            errors.push(about_attribute(finding(Code::UnknownAttribute, &field, &kind.name, &message)));
            continue;
        };
        let condition = match Condition::bind(&rule, kind) {
            Ok(condition) => condition,
            Err(message) => {
                errors.push(finding(Code::Malformed, &field, text, &message));
                continue;
            }
        };
        let meaning = condition_to_public(&name, &condition, kind);
        if let Some(error) = out_of_reach(&meaning, attribute, &field) {
            errors.push(about_attribute(error));
            continue;
        }
        let readings = sensor_of(twin, kind);
        let now = super::now(caller);
        if let Err(fault) = condition.step(Latch::default(), &readings, now) {
            let message = format!("{fault}; until it can be trusted, the devices are handed back");
            conditions.warnings.push(about_attribute(finding(Code::SensorUntrusted, &field, &name, &message)));
        }
        let reading = readings.trusted(attribute.number, now).ok().map(|it| value::to_public(it.to_message()));
        conditions.meanings.push(ScheduleCondition { reading, ..meaning });
    }
    if conditions.meanings.len() < document.when.len() {
        conditions.meanings.clear();
    }
    Ok(conditions)
}

/// Returns an error if the schedule's condition could never become true, or never become false again, for any reading
/// within the attribute's range.
fn out_of_reach(condition: &ScheduleCondition, attribute: &Attribute, field: &str) -> Option<ScheduleFinding> {
    let start = condition.limit.as_ref()?.number()?;
    let stop = stop_limit(condition)?;
    let minimum = attribute.minimum.unwrap_or(f64::MIN);
    let maximum = attribute.maximum.unwrap_or(f64::MAX);
    // Without hysteresis, the condition becomes false as soon as a reading equals its limit. So the limit may be at the
    // very end of the attribute's range.
    let has_hysteresis = condition.hysteresis > 0.0;
    let (code, value, side, bound) = match condition.comparison() {
        Comparison::Greater if start >= maximum => (Code::NeverStarts, start, "above", maximum),
        Comparison::Greater if stop < minimum || (has_hysteresis && stop <= minimum) => {
            (Code::NeverStops, stop, "below", minimum)
        }
        Comparison::Less if start <= minimum => (Code::NeverStarts, start, "below", minimum),
        Comparison::Less if stop > maximum || (has_hysteresis && stop >= maximum) => {
            (Code::NeverStops, stop, "above", maximum)
        }
        _ => return None,
    };
    let cause = format!("{side} {value}, but `{}` is never {side} {bound}", attribute.name);
    let message = match code {
        Code::NeverStarts => format!("it would start {cause}"),
        _ => format!("it would stop {cause}: the hysteresis is the distance from the limit at which it stops"),
    };
    Some(ScheduleFinding { value: Some(value.into()), ..finding(code, field, &condition.sensor, &message) })
}

#[cfg(test)]
mod tests {
    use kvarter_actors::Catalog;

    use super::*;

    #[test]
    fn a_condition_must_be_able_to_start_and_to_stop_within_the_range_of_its_attribute() {
        let catalog = Catalog::built_in();
        let pump = catalog.kind("pump").unwrap();
        for (rule, code) in [
            ("speed > 50 hysteresis 49", None),
            ("speed > 0", None),
            ("speed > 50 hysteresis 50", Some(Code::NeverStops)),
            ("speed < 50 hysteresis 51", Some(Code::NeverStops)),
            ("speed > 100", Some(Code::NeverStarts)),
            ("speed < 0", Some(Code::NeverStarts)),
        ] {
            let condition = condition_to_public("quay/pump-1", &Condition::bind(rule, pump).unwrap(), pump);
            let error = out_of_reach(&condition, pump.attribute_named("speed").unwrap(), "when[0]");
            assert_eq!(error.map(|error| error.code()), code, "{rule}");
        }
    }
}
