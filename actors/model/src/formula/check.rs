//! Turns the tree of a formula into a [`Program`]: resolves its names, and checks its types and units.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use kvarter_conventions::time::HOUR;
use kvarter_conventions::{DistrictName, duration_text};

use super::expression::{
    DeviceSelection, Expression, Input, InputSource, Operator, Program, Term, Total, TotalFunction, WindowFunction,
    text_code,
};
use super::syntax::{Form, Members, Node, Word};
use super::typing::{Type, Typed};
use super::unit::Unit;
use super::{Formula, FormulaError};
use crate::message::NamedDevice;
use crate::{Class, Kind, Summary, ValueType, check_labels, fieldbus};

/// History finds the last reading before a time only within 35 days.
const WINDOW_MAX: Duration = Duration::from_hours(31 * 24);
const FUNCTIONS: &str = "use, change, sum, mean, min, max, count and abs";

/// What the names in a formula can mean.
pub(super) trait Names {
    fn kind(&self, name: &str) -> Option<Arc<Kind>>;
    /// The device that the text calls `written`.
    fn device(&self, written: &str) -> Option<NamedDevice>;
    /// The formula that gives devices of `kind` this attribute. The error says why it cannot be used.
    fn formula(&self, kind: &str, attribute: &str) -> Option<Result<Arc<Formula>, String>>;
}

/// Checks `node` as a formula for devices of `kind`.
pub(super) fn check(node: &Node<'_>, kind: &Kind, names: &dyn Names) -> Result<(Program, Type), FormulaError> {
    let mut checker = Checker { kind, names, terms: Vec::new() };
    let typed = checker.node(node)?;
    Ok(checker.finish(typed))
}

struct Checker<'a> {
    kind: &'a Kind,
    names: &'a dyn Names,
    terms: Vec<Term>,
}

type Checked = Result<Typed, FormulaError>;

impl Checker<'_> {
    fn finish(self, Typed { expression, r#type }: Typed) -> (Program, Type) {
        let is_hourly = self.terms.iter().any(Term::is_hourly);
        (Program { expression, terms: self.terms, is_hourly }, r#type)
    }

    fn node(&mut self, node: &Node<'_>) -> Checked {
        let at = |problem: String| FormulaError::at(&node.span, problem);
        match &node.form {
            Form::Number(number, unit) => Ok(Typed::constant(*number, Type::number(unit.clone()))),
            Form::Duration(_) => Err(at("a time stands only after `for`, or as the length of a window; a number has \
                                         the unit of what it is compared with"
                .to_owned())),
            Form::Text(text) => Ok(Typed::constant(text_code(text), Type::Text(Vec::new()))),
            Form::Name { owner: None, attribute } if ["true", "false"].contains(&attribute.text) => {
                Ok(Typed::constant((attribute.text == "true").into(), Type::Boolean))
            }
            Form::Name { owner, attribute } => self.value(owner.as_ref(), attribute),
            Form::Negative(inner) => {
                let minus_one = Typed::constant(-1.0, Type::number(None));
                Typed::binary(Operator::Multiply, minus_one, self.node(inner)?).map_err(at)
            }
            Form::Not(inner) => {
                Typed::binary(Operator::Equal, self.condition(inner)?, Typed::constant(0.0, Type::Boolean)).map_err(at)
            }
            Form::Binary(operator, operands) => {
                let left = self.node(&operands[0])?;
                let right = self.compared(&operands[1], &left.r#type)?;
                Typed::binary(*operator, left, right).map_err(at)
            }
            Form::If(parts) => {
                Typed::conditional(self.condition(&parts[0])?, self.node(&parts[1])?, self.node(&parts[2])?).map_err(at)
            }
            Form::Call(function, arguments) => self.call(function, arguments, &node.span),
            Form::Total(function, each, members) => self.total(function, each, members),
            Form::Lasting(condition, length) => self.window(WindowFunction::Lasting, condition, *length, &node.span),
        }
    }

    fn condition(&mut self, node: &Node<'_>) -> Checked {
        let typed = self.node(node)?;
        typed.r#type.require_boolean().map_err(|problem| FormulaError::at(&node.span, problem))?;
        Ok(typed)
    }

    /// Checks the right operand of an operator. The value of an enum needs no quotation marks there.
    fn compared(&mut self, node: &Node<'_>, left: &Type) -> Checked {
        let Type::Text(values) = left else { return self.node(node) };
        let text = match &node.form {
            _ if values.is_empty() => return self.node(node),
            Form::Text(text) => *text,
            Form::Name { owner: None, attribute } if self.kind.attribute_named(attribute.text).is_none() => {
                attribute.text
            }
            _ => return self.node(node),
        };
        if !values.iter().any(|value| value == text) {
            return Err(FormulaError::at(
                &node.span,
                format!("the value is never `{text}`, only {}", values.join(", ")),
            ));
        }
        Ok(Typed::constant(text_code(text), left.clone()))
    }

    fn value(&mut self, owner: Option<&Word<'_>>, name: &Word<'_>) -> Checked {
        let input = self.input(owner, name)?;
        let attribute = &input.attribute;
        let refuse = |problem: &str| Err(FormulaError::at(&name.span, format!("`{}` {problem}", name.text)));
        let r#type = match attribute.value_type {
            _ if is_counter(&input) => {
                return refuse(&format!("is a counter: write `use({})` for its rise in each hour", name.text));
            }
            ValueType::Number | ValueType::Integer => Type::Number {
                unit: Some(Unit::of_code(&attribute.unit)),
                is_amount: attribute.summary() == Summary::Amount,
            },
            ValueType::Boolean => Type::Boolean,
            ValueType::Text | ValueType::Enum => Type::Text(attribute.values.clone()),
            ValueType::Point | ValueType::List | ValueType::Geometry => {
                return refuse("is a place or a list, with which formulas cannot compute");
            }
        };
        Ok(self.term(Term::Value(input), r#type))
    }

    fn input(&self, owner: Option<&Word<'_>>, name: &Word<'_>) -> Result<Input, FormulaError> {
        let other = owner.map(|owner| self.owner(owner)).transpose()?;
        let (source, kind) = other.as_ref().map_or((&InputSource::Own, self.kind), |(source, kind)| (source, kind));
        let at = |problem: String| FormulaError::at(&name.span, problem);
        let formula = self.names.formula(&kind.name, name.text).transpose().map_err(at)?;
        let attribute = formula.as_ref().map(|it| &it.attribute).or_else(|| kind.attribute_named(name.text));
        let attribute = attribute.ok_or_else(|| at(no_attribute(kind, name.text)))?.clone();
        Ok(Input { source: source.clone(), kind: kind.name.clone(), attribute, formula })
    }

    fn owner(&self, Word { text, span }: &Word<'_>) -> Result<(InputSource, Arc<Kind>), FormulaError> {
        let at = |problem: String| FormulaError::at(span, problem);
        let reference = self.kind.attribute_named(text).filter(|it| it.is_reference() && it.property);
        let (source, kind) = match (reference.map(|it| &it.refers_to[..]), self.names.device(text)) {
            (Some([kind]), _) if kind != "any" => (InputSource::Reference((*text).to_owned()), kind.clone()),
            (Some(_), _) => return Err(at(format!("`{text}` can refer to several kinds: name the device itself"))),
            (None, Some(device)) => (InputSource::Named(device.id), device.kind),
            (None, None) => {
                return Err(at(format!(
                    "`{text}` is neither a reference of the kind `{}` nor a device that you may read; a device is \
                     written as `district/device`, and `-` and `/` as operators need spaces around them",
                    self.kind.name
                )));
            }
        };
        Ok((source, self.device_kind(&kind, span)?))
    }

    fn device_kind(&self, name: &str, span: &Range<usize>) -> Result<Arc<Kind>, FormulaError> {
        let kind = self.names.kind(name).filter(|kind| kind.class == Class::Device);
        kind.ok_or_else(|| FormulaError::at(span, format!("`{name}` is no kind of device: see `kvarter kind list`")))
    }

    fn call(&mut self, function: &Word<'_>, arguments: &[Node<'_>], span: &Range<usize>) -> Checked {
        let at = |problem: String| FormulaError::at(span, problem);
        let name = function.text.to_ascii_lowercase();
        let form = match (name.as_str(), arguments) {
            ("use", [counter]) => return self.hourly_use(counter),
            ("abs", [number]) => return self.node(number)?.absolute().map_err(at),
            ("min" | "max", [first, others @ ..]) if !others.is_empty() => {
                let operator = if name == "min" { Operator::Minimum } else { Operator::Maximum };
                let first = self.node(first)?;
                return others
                    .iter()
                    .try_fold(first, |left, it| Typed::binary(operator, left, self.node(it)?).map_err(at));
            }
            ("use" | "change" | "mean", [input, Node { form: Form::Duration(length), .. }]) => {
                let function = match name.as_str() {
                    "mean" => WindowFunction::Mean,
                    "change" if self.counter(input)?.is_none() => WindowFunction::Change,
                    _ => WindowFunction::Sum,
                };
                return self.window(function, input, *length, span);
            }
            ("use", _) => "`use(COUNTER)` or `use(COUNTER, 24h)`",
            ("abs", _) => "`abs(NUMBER)`",
            ("change", _) => "`change(NUMBER, 1h)`",
            ("mean", _) => "`mean(NUMBER, 1h)` or `mean(NUMBER of KIND)`",
            ("min" | "max", _) => "`max(NUMBER, NUMBER)` or `max(NUMBER of KIND)`, and `min` alike",
            ("sum", _) => "`sum(NUMBER of KIND)`",
            ("count", _) => "`count(CONDITION of KIND)`",
            _ => return Err(no_function(function)),
        };
        Err(at(format!("write {form}")))
    }

    fn counter(&self, node: &Node<'_>) -> Result<Option<Input>, FormulaError> {
        let Form::Name { owner, attribute } = &node.form else { return Ok(None) };
        Ok(Some(self.input(owner.as_ref(), attribute)?).filter(is_counter))
    }

    fn hourly_use(&mut self, node: &Node<'_>) -> Checked {
        if let Some(input) = self.counter(node)? {
            let r#type = Type::Number { unit: Some(Unit::of_code(&input.attribute.unit)), is_amount: true };
            return Ok(self.term(Term::Use(input), r#type));
        }
        let typed = self.node(node)?;
        if !typed.r#type.is_amount() {
            return Err(FormulaError::at(
                &node.span,
                "only a counter has a use; for a measurement, write `change` or `mean`",
            ));
        }
        Ok(typed)
    }

    fn window(&mut self, function: WindowFunction, input: &Node<'_>, length: Duration, span: &Range<usize>) -> Checked {
        let at = |problem: String| FormulaError::at(span, problem);
        let mut inner = Checker { terms: Vec::new(), ..*self };
        let typed = match function {
            WindowFunction::Sum => inner.hourly_use(input)?,
            WindowFunction::Lasting => inner.condition(input)?,
            WindowFunction::Change | WindowFunction::Mean => inner.node(input)?,
        };
        let (program, r#type) = inner.finish(typed);
        if length < Duration::from_secs(1) || length + program.reach() > WINDOW_MAX {
            return Err(at(format!("windows last from 1s to {} together", duration_text(WINDOW_MAX))));
        }
        if program.is_hourly && !length.as_millis().is_multiple_of(HOUR.as_millis()) {
            return Err(at("use is known by the hour, so this window must last whole hours".to_owned()));
        }
        if function == WindowFunction::Mean {
            check_adds_up(&program, &r#type).map_err(at)?;
        }
        let r#type = match function {
            WindowFunction::Lasting => Type::Boolean,
            WindowFunction::Change => Type::number(r#type.unit().map_err(at)?.and_then(|unit| unit.plus(unit, true))),
            WindowFunction::Sum | WindowFunction::Mean => Type::number(r#type.unit().map_err(at)?.cloned()),
        };
        Ok(self.term(Term::Window(function, length, program), r#type))
    }

    fn total(&mut self, name: &Word<'_>, each: &Node<'_>, members: &Members<'_>) -> Checked {
        let function = match name.text.to_ascii_lowercase().as_str() {
            "sum" => TotalFunction::Sum,
            "mean" => TotalFunction::Mean,
            "min" => TotalFunction::Minimum,
            "max" => TotalFunction::Maximum,
            "count" => TotalFunction::Count,
            _ => return Err(FormulaError::at(&name.span, "`of` belongs to sum, mean, min, max or count")),
        };
        let kind = self.device_kind(members.kind.text, &members.kind.span)?;
        let (program, r#type) = check(each, &kind, self.names)?;
        let r#type = match function {
            TotalFunction::Count => r#type.require_boolean().map(|()| Type::number(Some(Unit::default()))),
            TotalFunction::Sum | TotalFunction::Mean => check_adds_up(&program, &r#type).map(|()| r#type.clone()),
            TotalFunction::Minimum | TotalFunction::Maximum => r#type.unit().map(|unit| Type::number(unit.cloned())),
        };
        let r#type = r#type.map_err(|problem| FormulaError::at(&each.span, problem))?;
        let selection = DeviceSelection { kind: kind.name.clone(), ..DeviceSelection::default() };
        let mut total =
            Total { function, members: selection, reference: None, is_local: false, share: members.share, program };
        if let Some(Word { text, span }) = &members.district {
            DistrictName::new(text).map_err(|error| FormulaError::at(span, error.to_string()))?;
            (*text).clone_into(&mut total.members.district);
        }
        for (key, value) in &members.conditions {
            self.narrow(&mut total, &kind, key.text, *value).map_err(|problem| FormulaError::at(&key.span, problem))?;
        }
        Ok(self.term(Term::Total(total), r#type))
    }

    /// Adds the condition `key = value` to the selection of `total`. No `value` stands for `this`.
    fn narrow(&self, total: &mut Total, kind: &Kind, key: &str, value: Option<&str>) -> Result<(), String> {
        if total.members.labels.contains_key(key) || value.is_none() && total.reference.is_some() {
            return Err("a selection names each label once, and `this` once".to_owned());
        }
        match (kind.attribute_named(key), value) {
            (None, Some(value)) => drop(total.members.labels.insert(key.to_owned(), value.to_owned())),
            (None, None) => match kind.attributes.iter().find(|it| it.is_reference() && is_misspelt(key, &it.name)) {
                Some(reference) => {
                    return Err(format!(
                        "the kind `{}` has no reference `{key}`: write `{}`",
                        kind.name, reference.name
                    ));
                }
                None => check_labels(&[(key.to_owned(), "this".to_owned())].into())?,
            },
            (Some(reference), None) if reference.is_reference() && reference.property => {
                total.is_local = reference.refers_to.iter().all(|target| target != "any");
                if total.is_local && !reference.refers_to.contains(&self.kind.name) {
                    let targets = reference.refers_to.join(" or ");
                    return Err(format!("`{key}` refers to the kind {targets}, never to {}", self.kind.name));
                }
            }
            (Some(_), _) => {
                return Err(format!(
                    "`{key}` is an attribute, but `where` selects by labels, or by a reference that names `this`"
                ));
            }
        }
        if value.is_none() {
            total.reference = Some(key.to_owned());
        }
        check_labels(&total.members.labels)
    }

    fn term(&mut self, term: Term, r#type: Type) -> Typed {
        let index = self.terms.iter().position(|known| *known == term).unwrap_or(self.terms.len());
        if index == self.terms.len() {
            self.terms.push(term);
        }
        Typed { expression: Expression::Term(index), r#type }
    }
}

fn is_counter(input: &Input) -> bool {
    input.attribute.summary() == Summary::Counter && !input.attribute.property
}

/// Fails unless the values of `program`, which have `r#type`, are numbers whose arithmetic mean makes sense.
fn check_adds_up(program: &Program, r#type: &Type) -> Result<(), String> {
    let unit = r#type.unit()?;
    let is_not_linear = |input: &Input| {
        [Summary::Decibel, Summary::Direction].contains(&input.attribute.summary())
            && unit == Some(&Unit::of_code(&input.attribute.unit))
    };
    if program.has(|term| term.input().is_some_and(is_not_linear)) {
        return Err("the sum or mean of decibels or directions would be wrong: use `min`, `max` or `count`".to_owned());
    }
    Ok(())
}

/// Whether `typed` differs from `known` only in its letter case and by one typing error.
fn is_misspelt(typed: &str, known: &str) -> bool {
    strsim::osa_distance(&typed.to_lowercase(), &known.to_lowercase()) <= 1
}

fn no_function(function: &Word<'_>) -> FormulaError {
    FormulaError::at(&function.span, format!("there is no function `{}`, only {FUNCTIONS}", function.text))
}

fn no_attribute(kind: &Kind, name: &str) -> String {
    let names = kind.attributes.iter().map(|it| it.name.as_str()).filter(|name| !fieldbus::is_attribute(name));
    let known = match names.clone().find(|known| is_misspelt(name, known)) {
        Some(similar) => format!("write `{similar}`"),
        None if kind.attributes.is_empty() => "name a device, as in `district/device.attribute`".to_owned(),
        None => format!("it has {}", names.collect::<Vec<_>>().join(", ")),
    };
    format!("the kind `{}` has no attribute `{name}`: {known}", kind.name)
}
