//! Checks a schedule's `when` conditions, such as `speed > 50`, against the sensors that they name.

use std::sync::Arc;

use kvarter_actors::version::FORMULAS_VERSION;
use kvarter_actors::{Attribute, may_read_result, message, sensor_of};
use kvarter_api::v1::{Comparison, ScheduleCondition, ScheduleFinding, ScheduleFindingCode as Code};
use kvarter_control::resolve;
use kvarter_records::conversion::schedule::{condition_to_public, stop_limit};
use kvarter_schedule::condition::{Condition, ConditionText, Latch, Sensor};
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
    for (index, text) in document.when.iter().enumerate().take(CONDITIONS_MAX) {
        let Ok(text) = ConditionText::parse(text) else { continue };
        let names: Vec<_> = text.sensors().iter().map(|sensor| resolve(sensor, district)).collect();
        let found = devices::read(caller, &names).await?;
        let sensors: Vec<_> = names.iter().map(|name| (name.as_str(), found.get(name))).collect();
        errors.extend(conditions.add(caller, &text, &sensors, &format!("when[{index}]")).err().map(|error| *error));
    }
    if conditions.meanings.len() < document.when.len() {
        conditions.meanings.clear();
    }
    Ok(conditions)
}

impl Conditions {
    /// `found` has the name of each sensor of `text`, and its twin if there is one.
    fn add(
        &mut self,
        caller: &Caller,
        text: &ConditionText,
        found: &[(&str, Option<&message::Twin>)],
        field: &str,
    ) -> Result<(), Box<ScheduleFinding>> {
        let catalog = caller.catalog();
        let (mut kinds, mut sensors) = (Vec::new(), Vec::new());
        for (name, twin) in found {
            let unknown = || {
                finding(
                    Code::UnknownSensor,
                    field,
                    name,
                    &format!("there is no sensor `{name}`: see `kvarter twin list`"),
                )
            };
            let (twin, kind) = twin.and_then(|twin| Some((twin, catalog.kind(&twin.kind)?))).ok_or_else(unknown)?;
            kinds.push(Arc::clone(kind));
            sensors.push(sensor_of(twin, kind));
        }
        let about = |attribute: &str, finding| ScheduleFinding { attribute: attribute.to_owned(), ..finding };
        for (position, (sensor, word)) in text.attribute_words().enumerate() {
            let Sensor { name, kind, .. } = sensors[sensor];
            let message = match kind.attribute_named(word) {
                Some(attribute) if may_read_result(caller.rights(), &catalog, attribute, name) => continue,
                Some(_) => format!("you may not read all inputs of the formula `{word}`"),
                None if position > 0 => continue,
                None => format!("`{name}` has no attribute `{word}`: see `kvarter kind get {}`", kind.name),
            };
            return Err(about(word, finding(Code::UnknownAttribute, field, &kind.name, &message)).into());
        }
        let malformed = |message: String| finding(Code::Malformed, field, &text.to_string(), &message);
        let condition = Condition::bind(text, &kinds).map_err(malformed)?;
        let Sensor { name, kind, .. } = sensors[0];
        let mut meaning = condition_to_public(name, &condition, kind);
        let now = super::now(caller);
        if let Some(attribute) = kind.attribute_named(&meaning.attribute) {
            if let Some(error) = out_of_reach(&meaning, attribute, field) {
                return Err(about(&attribute.name, error).into());
            }
            meaning.reading =
                sensors[0].trusted(attribute.number, now).ok().map(|it| value::to_public(it.to_message()));
        } else if catalog.knows(FORMULAS_VERSION) {
            meaning.text = text.to_string();
        } else {
            return Err(malformed(catalog.refusal("conditions that compute", FORMULAS_VERSION)).into());
        }
        if let Err(fault) = condition.step(Latch::default(), &sensors, now) {
            let message = format!("{fault}; until it can be trusted, the devices are handed back");
            let mut inputs = text.attribute_words().map(|(sensor, word)| (&sensors[sensor], word));
            let untrusted = inputs.find(|(sensor, word)| {
                sensor.kind.attribute_named(word).is_some_and(|it| sensor.trusted(it.number, now).is_err())
            });
            // A division by zero gives no value although all readings are trusted.
            let (name, attribute) =
                untrusted.map_or((name, meaning.text.as_str()), |(sensor, word)| (sensor.name, word));
            self.warnings.push(about(attribute, finding(Code::SensorUntrusted, field, name, &message)));
        }
        self.meanings.push(meaning);
        Ok(())
    }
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
            let text = ConditionText::parse(&format!("pump-1.{rule}")).unwrap();
            let condition =
                condition_to_public("quay/pump-1", &Condition::bind(&text, &[Arc::clone(pump)]).unwrap(), pump);
            let error = out_of_reach(&condition, pump.attribute_named("speed").unwrap(), "when[0]");
            assert_eq!(error.map(|error| error.code()), code, "{rule}");
        }
    }
}
