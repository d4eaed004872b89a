//! A checked formula, and its value at one moment.
//!
//! A [`Program`] is arithmetic and logic over [`Term`]s. Its caller supplies the terms' values, from twins or from
//! history. All values are numbers: a truth is 0 or 1, and a text is its [`text_code`].

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_control::ValueRef;
use xxhash_rust::xxh3::xxh3_64;

use super::Formula;
use crate::Attribute;

/// Numbers that differ by less than this are equal, since 0.1 + 0.2 is not exactly 0.3.
const TOLERANCE: f64 = 1e-9;

#[derive(Clone, Debug, PartialEq)]
pub struct Program {
    pub(super) expression: Expression,
    pub terms: Vec<Term>,
    /// Whether it depends on use, and so has one result for each hour.
    pub is_hourly: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Term {
    /// The last reading, a property, or the result of another formula.
    Value(Input),
    /// How much a counter has risen in the hour.
    Use(Input),
    Window(WindowFunction, Duration, Program),
    Total(Total),
}

#[derive(Clone, Debug, PartialEq)]
pub struct Input {
    pub source: InputSource,
    pub kind: String,
    pub attribute: Attribute,
    /// The formula that computes the attribute, if one does.
    pub formula: Option<Arc<Formula>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InputSource {
    Own,
    /// The device in the same district that this reference names.
    Reference(String),
    /// The device with this id.
    Named(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WindowFunction {
    Change,
    Mean,
    /// The sum of hourly amounts.
    Sum,
    /// Whether a condition has held throughout.
    Lasting,
}

/// A sum, mean, minimum, maximum or count over a selection.
#[derive(Clone, Debug, PartialEq)]
pub struct Total {
    pub function: TotalFunction,
    pub members: DeviceSelection,
    /// The reference or label by which a member names the device that has the result.
    pub reference: Option<String>,
    /// Whether `reference` reaches only within a district.
    pub is_local: bool,
    /// The result is good if this share of the members is present, 0 to 1.
    pub share: f64,
    /// What each member contributes.
    pub program: Program,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TotalFunction {
    Sum,
    Mean,
    Minimum,
    Maximum,
    Count,
}

/// The devices of one kind that have all of `labels`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeviceSelection {
    pub kind: String,
    /// Empty: all districts.
    pub district: String,
    pub labels: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Expression {
    Constant(f64),
    /// An index in [`Program::terms`].
    Term(usize),
    Absolute(Box<Self>),
    Binary(Operator, Box<[Self; 2]>),
    If(Box<[Self; 3]>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operator {
    Or,
    And,
    Equal,
    Unequal,
    Less,
    AtMost,
    Greater,
    AtLeast,
    Add,
    Subtract,
    Multiply,
    Divide,
    Minimum,
    Maximum,
}

impl Program {
    /// The value, given that of each term by its index. `None`: a term that matters has none, or a divisor is 0.
    pub fn value(&self, term: &impl Fn(usize) -> Option<f64>) -> Option<f64> {
        self.expression.value(term)
    }

    /// Calls `visit` with each term, also those within terms and within the formulas that it uses.
    pub fn visit<'a>(&'a self, visit: &mut impl FnMut(&'a Term)) {
        for term in &self.terms {
            visit(term);
            if let Some(inner) = term.inner() {
                inner.visit(visit);
            }
        }
    }

    /// Whether any of the terms that [`Self::visit`] finds is so.
    pub fn has(&self, is_so: impl Fn(&Term) -> bool + Copy) -> bool {
        self.terms.iter().any(|term| is_so(term) || term.inner().is_some_and(|inner| inner.has(is_so)))
    }

    /// The longest time by which windows reach back from a result.
    pub fn reach(&self) -> Duration {
        let own = |term: &Term| if let Term::Window(_, length, _) = term { *length } else { Duration::ZERO };
        let reach = |term: &Term| own(term) + term.inner().map(Self::reach).unwrap_or_default();
        self.terms.iter().map(reach).max().unwrap_or_default()
    }
}

impl Term {
    pub fn inner(&self) -> Option<&Program> {
        match self {
            Self::Value(input) => input.formula.as_ref().map(|formula| &formula.program),
            Self::Use(_) => None,
            Self::Window(.., program) | Self::Total(Total { program, .. }) => Some(program),
        }
    }

    pub fn input(&self) -> Option<&Input> {
        if let Self::Value(input) | Self::Use(input) = self { Some(input) } else { None }
    }

    pub fn is_hourly(&self) -> bool {
        matches!(self, Self::Use(_)) || self.inner().is_some_and(|inner| inner.is_hourly)
    }
}

impl Expression {
    fn value(&self, term: &impl Fn(usize) -> Option<f64>) -> Option<f64> {
        match self {
            Self::Constant(number) => Some(*number),
            Self::Term(index) => term(*index),
            Self::Absolute(inner) => inner.value(term).map(f64::abs),
            Self::Binary(operator, operands) => operator.apply(operands[0].value(term), operands[1].value(term)),
            Self::If(parts) => parts[if parts[0].value(term)? == 0.0 { 2 } else { 1 }].value(term),
        }
    }
}

impl Operator {
    fn apply(self, left: Option<f64>, right: Option<f64>) -> Option<f64> {
        // One operand can decide these, whatever the other is.
        let decisive = match self {
            Self::Or => Some(1.0),
            Self::And => Some(0.0),
            _ => None,
        };
        if decisive.is_some() && [left, right].contains(&decisive) {
            return decisive;
        }
        let (left, right) = left.zip(right)?;
        let is_equal = (left - right).abs() < TOLERANCE;
        let number = match self {
            Self::Or | Self::And => left,
            Self::Equal => is_equal.into(),
            Self::Unequal => (!is_equal).into(),
            Self::Less => (left < right && !is_equal).into(),
            Self::AtMost => (left < right || is_equal).into(),
            Self::Greater => (left > right && !is_equal).into(),
            Self::AtLeast => (left > right || is_equal).into(),
            Self::Add => left + right,
            Self::Subtract => left - right,
            Self::Multiply => left * right,
            Self::Divide if right.abs() < TOLERANCE => return None,
            Self::Divide => left / right,
            Self::Minimum => left.min(right),
            Self::Maximum => left.max(right),
        };
        number.is_finite().then_some(number)
    }
}

/// The number that stands for a value in a formula. A place has none.
pub fn value_code(value: ValueRef<'_>) -> Option<f64> {
    match value {
        ValueRef::Boolean(truth) => Some(truth.into()),
        ValueRef::Text(text) => Some(text_code(text)),
        _ => value.number(),
    }
}

/// The number that stands for a text. Texts are only compared, so a hash that a double holds exactly will do.
pub fn text_code(text: &str) -> f64 {
    (xxh3_64(text.as_bytes()) >> (u64::BITS - f64::MANTISSA_DIGITS)) as f64
}
