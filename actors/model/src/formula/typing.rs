//! The types of the parts of a formula, and how operators combine them. Errors are sentences for the formula's author.

use super::expression::{Expression, Operator};
use super::unit::Unit;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Type {
    Number {
        /// `None`: a plain number, which takes the unit of what it is added to or compared with.
        unit: Option<Unit>,
        /// Whether it belongs to an hour, so that a day's value is the sum of its hours.
        is_amount: bool,
    },
    Boolean,
    /// With the possible values of an enum.
    Text(Vec<String>),
}

pub(super) struct Typed {
    pub(super) expression: Expression,
    pub(super) r#type: Type,
}

impl Type {
    pub(super) fn number(unit: Option<Unit>) -> Self {
        Self::Number { unit, is_amount: false }
    }

    pub(super) fn is_amount(&self) -> bool {
        matches!(self, Self::Number { is_amount: true, .. })
    }

    /// Fails unless this is a number.
    pub(super) fn unit(&self) -> Result<Option<&Unit>, String> {
        match self {
            Self::Number { unit, .. } => Ok(unit.as_ref()),
            Self::Boolean => Err("this needs a number, but has a condition".to_owned()),
            Self::Text(_) => Err("this needs a number, but has a text".to_owned()),
        }
    }

    pub(super) fn require_boolean(&self) -> Result<(), String> {
        match self {
            Self::Boolean => Ok(()),
            Self::Number { .. } | Self::Text(_) => Err("this needs a condition, such as `speed > 0`".to_owned()),
        }
    }

    /// The type of a value that is either this one or `other`.
    fn common(&self, other: &Self) -> Result<Self, String> {
        match (self, other) {
            (Self::Boolean, Self::Boolean) | (Self::Text(_), Self::Text(_)) => Ok(self.clone()),
            _ => self.matched(other, |left, right| (left == right).then(|| left.clone())),
        }
    }

    /// The type of two numbers whose units `combine` must accept.
    fn matched(&self, other: &Self, combine: impl Fn(&Unit, &Unit) -> Option<Unit>) -> Result<Self, String> {
        let unit = match (self.unit()?, other.unit()?) {
            (Some(left), Some(right)) => Some(combine(left, right).ok_or_else(|| mismatch(left, right))?),
            (left, right) => left.or(right).cloned(),
        };
        Ok(Self::Number { unit, is_amount: self.is_amount() || other.is_amount() })
    }

    /// The type of a product, or with `sign` −1 of a quotient.
    fn times(&self, other: &Self, sign: i32) -> Result<Self, String> {
        let unit = match (self.unit()?, other.unit()?) {
            (left, None) => left.cloned(),
            (left, Some(right)) => Some(left.cloned().unwrap_or_default().times(right, sign)),
        };
        // Use for each time is a rate, such as a power, whose hours must not be added.
        let is_rate =
            [self, other].iter().any(|it| !it.is_amount() && it.unit().is_ok_and(|it| it.is_some_and(Unit::is_time)));
        let is_amount = self.is_amount() != other.is_amount() && (self.is_amount() || sign > 0) && !is_rate;
        Ok(Self::Number { unit, is_amount })
    }
}

impl Typed {
    pub(super) fn constant(number: f64, r#type: Type) -> Self {
        Self { expression: Expression::Constant(number), r#type }
    }

    pub(super) fn binary(operator: Operator, left: Self, right: Self) -> Result<Self, String> {
        let (one, other) = (&left.r#type, &right.r#type);
        let r#type = match operator {
            Operator::Or | Operator::And => one.require_boolean().and(other.require_boolean()).map(|()| Type::Boolean),
            Operator::Equal | Operator::Unequal => one.common(other).map(|_| Type::Boolean),
            Operator::Less | Operator::AtMost | Operator::Greater | Operator::AtLeast => {
                one.unit().and(one.common(other)).map(|_| Type::Boolean)
            }
            Operator::Minimum | Operator::Maximum => one.unit().and(one.common(other)),
            Operator::Add | Operator::Subtract => {
                one.matched(other, |left, right| left.plus(right, operator == Operator::Subtract))
            }
            Operator::Multiply => one.times(other, 1),
            Operator::Divide => one.times(other, -1),
        }?;
        Ok(Self { expression: Expression::Binary(operator, Box::new([left.expression, right.expression])), r#type })
    }

    pub(super) fn conditional(condition: Self, then: Self, otherwise: Self) -> Result<Self, String> {
        let r#type = then.r#type.common(&otherwise.r#type)?;
        let parts = [condition, then, otherwise].map(|part| part.expression);
        Ok(Self { expression: Expression::If(Box::new(parts)), r#type })
    }

    pub(super) fn absolute(self) -> Result<Self, String> {
        self.r#type.unit()?;
        Ok(Self { expression: Expression::Absolute(Box::new(self.expression)), ..self })
    }
}

fn mismatch(left: &Unit, right: &Unit) -> String {
    let [left, right] =
        [left, right].map(|unit| if *unit == Unit::default() { "no unit".to_owned() } else { unit.to_string() });
    format!(
        "the units do not match: {left} and {right}; to convert, use a factor with a unit, as `1000 [l/m3]` turns m³ into l"
    )
}
