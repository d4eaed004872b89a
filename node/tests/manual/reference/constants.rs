//! Reads the values of constants from the source code, so that they need not be public for the manual's sake.
use crate::repository::Source;

/// The constructors of durations, with their seconds.
const DURATIONS: [(&str, f64); 4] =
    [("from_millis(", 0.001), ("from_secs(", 1.0), ("from_mins(", 60.0), ("from_hours(", 3_600.0)];

/// The file that defines the units of time. Its first definition of a name is the `i64`, which has no casts.
const UNITS_OF_TIME: &str = "actors/conventions/src/time.rs";

pub(super) struct Constant<'a> {
    pub(super) path: &'a str,
    pub(super) name: &'a str,
    pub(super) is_duration: bool,
    expression: &'a str,
}

pub(super) fn constants(sources: &[Source]) -> Vec<Constant<'_>> {
    let mut all = Vec::new();
    for source in sources {
        all.extend(source.text.split("const ").skip(1).filter_map(|rest| Constant::parse(source.path, rest)));
    }
    all
}

impl<'a> Constant<'a> {
    /// `text` begins after `const`.
    fn parse(path: &'a str, text: &'a str) -> Option<Self> {
        let (name, rest) = text.split_once(": ")?;
        let (type_name, expression) = rest.split_once(';')?.0.split_once('=')?;
        Some(Self { path, name, is_duration: type_name.contains("Duration"), expression })
    }

    /// In seconds for a duration.
    pub(super) fn value(&self, all: &[Self]) -> f64 {
        let Self { path, name, expression, .. } = self;
        // A constant of the same file, a unit of time, or the only one with that name.
        let other = |wanted: &str| {
            let named: Vec<_> = all.iter().filter(|other| other.name == wanted).collect();
            let only = if named.len() == 1 { named.first() } else { None };
            let of_file = |file: &str| named.iter().find(|other| other.path == file);
            Some(of_file(path).or(of_file(UNITS_OF_TIME)).or(only)?.value(all))
        };
        evaluate(expression, &other).unwrap_or_else(|| panic!("{path}: the manual cannot compute {name} ={expression}"))
    }
}

/// Arithmetic without parentheses, or one constructor around that.
fn evaluate(expression: &str, constant: &dyn Fn(&str) -> Option<f64>) -> Option<f64> {
    let expression = expression.trim();
    if let Some(call) = expression.strip_suffix(')') {
        let factor = DURATIONS.iter().find(|(name, _)| call.contains(name)).map(|(_, seconds)| *seconds);
        let (constructor, argument) = call.split_once('(')?;
        // A tuple struct, such as an id, has the value of its field.
        let factor = factor.or(constructor.chars().all(char::is_alphabetic).then_some(1.0))?;
        return Some(factor * evaluate(argument, constant)?);
    }
    // From the lowest precedence.
    for operators in [&[" << "][..], &[" + ", " - "], &[" * ", " / "]] {
        let last = operators.iter().filter_map(|operator| Some((expression.rfind(operator)?, *operator))).max();
        let Some((index, operator)) = last else { continue };
        let left = evaluate(&expression[..index], constant)?;
        let right = evaluate(&expression[index + operator.len()..], constant)?;
        return Some(match operator.trim() {
            "<<" => left * right.exp2(),
            "+" => left + right,
            "-" => left - right,
            "*" => left * right,
            _ => left / right,
        });
    }
    expression.replace('_', "").parse().ok().or_else(|| constant(expression))
}

#[test]
fn expressions_have_the_values_that_rust_gives_them() {
    let value = |expression| evaluate(expression, &|name| (name == "PAGE_MAX").then_some(64.0));
    assert_eq!(value("4 << 20"), Some(4_194_304.0));
    assert_eq!(value("PAGE_MAX - 8 * 2 - 1_0"), Some(38.0));
    assert_eq!(value("Duration::from_mins(2 * 5)"), Some(600.0));
    assert_eq!(value("Number(4095)"), Some(4_095.0));
    assert_eq!([value("OTHER"), value("(1 + 2) * 3"), value("DAY.saturating_mul(2)")], [None; 3]);
}
