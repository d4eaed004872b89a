//! Interlocks: bounds of a desired number that apply while the device reports another beyond a limit.
//!
//! ```text
//! powerSetpoint <= 0 while stateOfCharge <= 10
//! ```

use crate::AttributeNumber;
use crate::kind::{Kind, ValueType};

const FORM: &str = "must be `WRITABLE <= NUMBER while ATTRIBUTE <= NUMBER`, each with `<=` or `>=`";

#[derive(Clone, Copy, Debug)]
pub struct Interlock<'a> {
    pub text: &'a str,
    pub bound: Comparison,
    pub condition: Comparison,
}

#[derive(Clone, Copy, Debug)]
pub struct Comparison {
    pub attribute: AttributeNumber,
    pub limit: f64,
    is_upper: bool,
}

impl Kind {
    pub fn parsed_interlocks(&self) -> impl Iterator<Item = Interlock<'_>> {
        self.interlocks.iter().filter_map(|text| Interlock::parse(text, self).ok())
    }
}

impl<'a> Interlock<'a> {
    pub fn parse(text: &'a str, kind: &Kind) -> Result<Self, String> {
        let (bound, condition) = text.split_once(" while ").ok_or(FORM)?;
        let (bound, condition) = (Comparison::parse(bound, kind)?, Comparison::parse(condition, kind)?);
        match kind.attribute(bound.attribute).filter(|attribute| !attribute.writable) {
            Some(attribute) => Err(format!("`{}` is not writable", attribute.name)),
            None => Ok(Self { text, bound, condition }),
        }
    }
}

impl Comparison {
    fn parse(text: &str, kind: &Kind) -> Result<Self, String> {
        let [name, side @ ("<=" | ">="), limit] = text.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err(FORM.to_owned());
        };
        let attribute = kind.attribute_named(name).filter(|it| it.value_type == ValueType::Number && !it.derived);
        let attribute = attribute.ok_or_else(|| format!("devices report no `{name}` of the type number"))?;
        let number = limit.parse().ok().filter(|number: &f64| number.is_finite() && attribute.is_in_range(*number));
        let limit = number.ok_or_else(|| format!("`{name}` is never `{limit}`"))?;
        Ok(Self { attribute: attribute.number, limit, is_upper: side == "<=" })
    }

    pub fn is_met_by(self, number: f64) -> bool {
        if self.is_upper { number <= self.limit } else { number >= self.limit }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Catalog, Kind};

    #[test]
    fn a_wrong_interlock_explains_what_is_wrong() {
        let battery = Kind::clone(Catalog::built_in().kind("battery").unwrap());
        for (text, expected) in [
            ("powerSetpoint <= 0", "must be `WRITABLE <= "),
            ("powerSetpoint < 0 while temperature >= 60", "must be `WRITABLE <= "),
            ("activePower <= 0 while temperature >= 60", "`activePower` is not writable"),
            ("powerSetpoint <= 0 while batteryStatus >= 1", "no `batteryStatus` of the type number"),
            ("powerSetpoint <= 1e9 while temperature >= 60", "`powerSetpoint` is never `1e9`"),
        ] {
            let error = Kind { interlocks: vec![text.to_owned()], ..battery.clone() }.check().unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
