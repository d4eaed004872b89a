//! Plausible values of one attribute: from the simulator's model if there is one, otherwise a random walk. Pure.
use jiff::Timestamp;
use kvarter_api::v1::{self, Value, ValueType};
use kvarter_model::Catalog;
use kvarter_records::conversion::kind::attribute_to_public;
use kvarter_simulator::{Draw, Signal};

/// The width of a range that has no minimum or no maximum.
const OPEN_RANGE: f64 = 100.0;
/// Largest step of a random walk, as a share of the range.
const STEP_SHARE: f64 = 0.02;
/// The share of a plausibility limit that a step may use, which leaves room for rounding errors.
const LIMIT_SHARE: f64 = 0.9;
/// Steps that are drawn before a value stays as it is.
const DRAWS_MAX: usize = 16;
/// Probability that a state is drawn anew for a report.
const CHANGE_CHANCE: f64 = 0.1;
/// In the North Sea, where no town has devices.
const PLACE: v1::Point = v1::Point { latitude: 56.0, longitude: 4.0 };
const GEOMETRY: &str = r#"{"type":"Point","coordinates":[4,56]}"#;

#[derive(Debug)]
pub(super) struct ValueSource {
    pub(super) attribute: v1::Attribute,
    /// The simulator's signal, if it fits.
    pub(super) signal: Option<Signal>,
    is_counter: bool,
    rule: v1::Plausibility,
}

impl ValueSource {
    pub(super) fn new(kind: &str, attribute: v1::Attribute, is_counter: bool) -> Self {
        let rule = attribute.plausible.clone().unwrap_or_default();
        Self { signal: fitting_signal(kind, &attribute), attribute, is_counter, rule }
    }

    /// The value that follows `last`. `modelled` is the simulator's.
    pub(super) fn next(&self, last: Option<&Value>, modelled: Option<Value>, at: Timestamp, draw: &mut Draw) -> Value {
        let value_type = self.attribute.r#type();
        if matches!(value_type, ValueType::Number | ValueType::Integer) {
            let time = self.attribute.time.then_some(at.as_second() as f64);
            let target = modelled.and_then(|value| value.number()).or(time);
            let number = self.number(last.and_then(Value::number), target, draw);
            #[expect(clippy::cast_possible_truncation, reason = "it is whole, and saturates")]
            return if self.is_integer() { Value::from(number as i64) } else { Value::from(number) };
        }
        if let Some(modelled) = modelled {
            return modelled;
        }
        if let Some(last) = last
            && !draw.chance(CHANGE_CHANCE)
        {
            return last.clone();
        }
        match value_type {
            // A flag without an interval marks an exception, such as `offline`.
            ValueType::Boolean => Value::from(self.attribute.interval_s > 0 && draw.chance(0.5)),
            ValueType::Enum => {
                let values = &self.attribute.values;
                let index = draw.below(u32::try_from(values.len()).unwrap_or(1));
                Value::from(values.get(index as usize).map_or("", String::as_str))
            }
            ValueType::Point => Value { kind: Some(v1::value::Kind::Point(PLACE)) },
            ValueType::List => Value::from("[]"),
            ValueType::Geometry => Value::from(GEOMETRY),
            _ => Value::from(draw.below(10).to_string()),
        }
    }

    fn is_integer(&self) -> bool {
        self.attribute.r#type() == ValueType::Integer
    }

    fn number(&self, last: Option<f64>, target: Option<f64>, draw: &mut Draw) -> f64 {
        let modelled = target.map(|target| self.limited(last, target));
        let walked = std::iter::repeat_with(|| self.limited(last, self.walk(last, draw))).take(DRAWS_MAX);
        let plausible = modelled.into_iter().chain(walked).find(|number| self.is_plausible(last, *number));
        plausible.or(last).unwrap_or_else(|| self.limited(None, 0.0))
    }

    fn walk(&self, last: Option<f64>, draw: &mut Draw) -> f64 {
        let (low, high) = match (self.attribute.minimum, self.attribute.maximum) {
            (Some(low), Some(high)) => (low, high),
            (Some(low), None) => (low, low + OPEN_RANGE),
            (None, Some(high)) => (high - OPEN_RANGE, high),
            (None, None) => (0.0, OPEN_RANGE),
        };
        // A counter must not reach its maximum soon.
        let width = if self.is_counter { (high - low).min(OPEN_RANGE) } else { high - low };
        let step = if self.is_integer() { (STEP_SHARE * width).max(1.0) } else { STEP_SHARE * width };
        match last {
            None => low + width * draw.between(0.25, 0.75),
            Some(last) if self.is_counter => last + draw.between(0.0, step),
            Some(last) => last + draw.between(-step, step),
        }
    }

    /// The nearest number to `wanted` within the range and the limits of a step.
    fn limited(&self, last: Option<f64>, wanted: f64) -> f64 {
        let mut low = self.attribute.minimum.unwrap_or(f64::MIN);
        let mut high = self.attribute.maximum.unwrap_or(f64::MAX);
        if let Some(last) = last {
            for limit in [self.rule.change_max, self.rule.step_to_zero_max].into_iter().filter(|limit| *limit > 0.0) {
                let step = if self.is_integer() { limit } else { LIMIT_SHARE * limit };
                low = low.max(last - step);
                high = high.min(last + step);
            }
            if self.is_counter {
                low = low.max(last);
            }
        }
        if self.is_integer() { wanted.round().max(low.ceil()).min(high.floor()) } else { wanted.max(low).min(high) }
    }

    fn is_plausible(&self, last: Option<f64>, number: f64) -> bool {
        let may_rest = self.rule.unchanged_max_s == 0 || self.rule.may_rest_at.contains(&number);
        !self.rule.never.contains(&number) && (may_rest || last != Some(number))
    }
}

/// A town's kind may have the name of a built-in one, with other types or units.
fn fitting_signal(kind: &str, attribute: &v1::Attribute) -> Option<Signal> {
    let signal = Signal::ALL.into_iter().find(|it| it.kind().name() == kind && it.attribute() == attribute.name)?;
    let built_in = attribute_to_public(Catalog::built_in().kind(kind)?.attribute_named(&attribute.name)?);
    let fits = built_in.r#type == attribute.r#type
        && built_in.unit == attribute.unit
        && built_in.bytes_max == attribute.bytes_max
        && built_in.columns.len() == attribute.columns.len()
        && built_in.values.iter().all(|value| attribute.values.contains(value));
    let has_references = attribute.columns.iter().any(|column| !column.refers_to.is_empty());
    (fits && !has_references).then_some(signal)
}
