//! Schedules and their conditions. Nothing is checked here: `kvarter_schedule` does that.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::{self, Comparison, ScheduleCondition, value};
use kvarter_conventions::unit_symbol;
use kvarter_model::Kind;
use kvarter_model::kind::{Limit, Side, Trigger};
use kvarter_schedule::condition::Condition;
use kvarter_schedule::{Document, Place};
use serde_json::Value as Json;

pub fn from_public(schedule: v1::Schedule) -> Document {
    Document {
        title: schedule.title,
        kind: schedule.kind,
        devices: schedule.devices,
        labels: schedule.labels,
        days: schedule.days,
        weekdays: schedule.weekdays,
        except: schedule.except,
        country: schedule.country,
        hours: schedule.hours,
        at: schedule.at.map(|v1::Point { latitude, longitude }| Place { latitude, longitude }),
        when: schedule.when,
        set: values_from_public(schedule.set),
        otherwise: values_from_public(schedule.otherwise),
    }
}

/// `name` is `{district}/{name}`.
pub fn to_public(name: String, is_paused: bool, document: Document) -> v1::Schedule {
    v1::Schedule {
        name,
        title: document.title,
        paused: Some(is_paused),
        kind: document.kind,
        devices: document.devices,
        labels: document.labels,
        days: document.days,
        weekdays: document.weekdays,
        except: document.except,
        country: document.country,
        hours: document.hours,
        at: document.at.map(|Place { latitude, longitude }| v1::Point { latitude, longitude }),
        when: document.when,
        set: values_to_public(document.set),
        otherwise: values_to_public(document.otherwise),
    }
}

/// What a document cannot have becomes `null`, which no attribute accepts.
fn values_from_public(values: BTreeMap<String, v1::Value>) -> BTreeMap<String, Json> {
    let json = |value: v1::Value| match value.kind {
        Some(value::Kind::Number(number)) => Json::from(number),
        Some(value::Kind::Integer(integer)) => Json::from(integer),
        Some(value::Kind::Boolean(boolean)) => Json::from(boolean),
        Some(value::Kind::Text(text)) => Json::from(text),
        Some(value::Kind::Point(_)) | None => Json::Null,
    };
    values.into_iter().map(|(name, value)| (name, json(value))).collect()
}

fn values_to_public(values: BTreeMap<String, Json>) -> BTreeMap<String, v1::Value> {
    let value = |json: Json| match json {
        Json::Number(number) => number.as_i64().map(v1::Value::from).or(number.as_f64().map(v1::Value::from)),
        Json::Bool(boolean) => Some(boolean.into()),
        Json::String(text) => Some(text.into()),
        Json::Null | Json::Array(_) | Json::Object(_) => None,
    };
    values.into_iter().map(|(name, json)| (name, value(json).unwrap_or_default())).collect()
}

/// `condition` is bound to `kind`, which is that of `sensor`.
pub fn condition_to_public(sensor: &str, condition: &Condition, kind: &Kind) -> ScheduleCondition {
    let delay = |delay: Duration| if delay.is_zero() { None } else { delay.try_into().ok() };
    let mut public = ScheduleCondition {
        sensor: sensor.to_owned(),
        start_delay: delay(condition.lasting),
        stop_delay: delay(condition.clear_after),
        ..ScheduleCondition::default()
    };
    let number = match &condition.trigger {
        Trigger::Beyond { attribute, side, limit, hysteresis } => {
            public.set_comparison(if *side == Side::Above { Comparison::Greater } else { Comparison::Less });
            public.hysteresis = *hysteresis;
            match limit {
                Limit::Number(limit) => public.limit = Some(v1::Value::from(*limit)),
                Limit::Attribute(limit) => public.limit_attribute.extend(kind.attribute(*limit).map(|it| &*it.name)),
            }
            *attribute
        }
        Trigger::Is { attribute, value } => {
            public.set_comparison(Comparison::Equal);
            public.limit = Some(value.parse::<bool>().map_or_else(|_text| value.as_str().into(), v1::Value::from));
            *attribute
        }
        Trigger::Ignored { .. } | Trigger::Uncertain { .. } | Trigger::Silent | Trigger::Holds { .. } => return public,
    };
    if let Some(attribute) = kind.attribute(number) {
        public.attribute.clone_from(&attribute.name);
        public.unit = unit_symbol(&attribute.unit).to_owned();
    }
    public
}

/// The reading at which a condition with a numeric limit stops. Rounded, so that 1.8 − 1.2 is 0.6.
pub fn stop_limit(condition: &ScheduleCondition) -> Option<f64> {
    let back = if condition.comparison() == Comparison::Greater { -condition.hysteresis } else { condition.hysteresis };
    Some(((condition.limit.as_ref()?.number()? + back) * 1e9).round() / 1e9 + 0.0)
}
