//! How complete the data are on which a service's metrics rest.

use std::collections::BTreeSet;

use kvarter_conventions::time::as_u32::DAY_S;

use crate::guard::trusted_value;
use crate::{AttributeKey, Input, Time, Twins, mean};

/// The metric of each service that has [`crate::Service::SENSORS`].
pub const COMPLETENESS: &str = "completeness";

/// For a measurement without a declared age, seconds. Many lamps have power only at night.
const AGE_MAX_S: u32 = DAY_S;

/// The name of the attribute that states how complete the data of an indicator are.
pub fn completeness_of(indicator: &str) -> String {
    format!("{indicator}Completeness")
}

/// The age up to which a measurement counts as working, seconds.
pub(crate) fn age_max_s(sensor: &AttributeKey, inputs: &[Input]) -> u32 {
    let input = inputs.iter().find(|input| input.kind == sensor.kind && input.attribute == sensor.name);
    input.map(|input| input.age_max_s).filter(|age| *age > 0).unwrap_or(AGE_MAX_S)
}

/// The percentage of the twins of the sensors' kinds that have a trusted value; 0 without any twin.
pub(crate) fn completeness(twins: &dyn Twins, sensors: &[AttributeKey], inputs: &[Input], now: Time) -> f64 {
    let is_trusted = |id, sensor: &AttributeKey| {
        trusted_value(twins, id, sensor.name, sensor.role, age_max_s(sensor, inputs), now).is_ok()
    };
    let kinds: BTreeSet<&str> = sensors.iter().map(|sensor| sensor.kind).collect();
    let all = kinds.into_iter().flat_map(|kind| twins.of_kind(kind).into_iter().map(move |id| (kind, id)));
    let works = all.map(|(kind, id)| sensors.iter().any(|sensor| sensor.kind == kind && is_trusted(id, sensor)));
    mean(works.map(|works| if works { 100.0 } else { 0.0 })).unwrap_or(0.0)
}
