//! The status of the connection to a device, as the device's twin shows it. Pure.

use kvarter_api::v1::Kind;
use kvarter_kit::printable;
use kvarter_records::fieldbus::{Attributes, PLANT, plant};

use crate::observation::Field;

/// Maximum length of the error text: the default limit of a text attribute.
const ERROR_BYTES: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LineStatus {
    Ok,
    Slow,
    Unreachable,
    Failing,
    BudgetSpent,
    /// Somebody on site or another controller has taken the plant over.
    Overridden,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LineCondition {
    pub(crate) status: LineStatus,
    /// The cause of the status. If the status is `Ok`, the text names any values that could not be determined.
    pub(crate) error: String,
    /// The attributes that somebody has overridden on site.
    pub(crate) overridden: Vec<String>,
}

impl LineStatus {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Slow => "slow",
            Self::Unreachable => "unreachable",
            Self::Failing => "failing",
            Self::BudgetSpent => "budgetSpent",
            Self::Overridden => "overridden",
        }
    }

    /// Returns the name that a twin of `kind` shows. A town's own kind may have been copied before `overridden` existed.
    pub(crate) fn name_for(self, names: Attributes, kind: &Kind) -> &'static str {
        let status = kind.attributes.iter().find(|attribute| attribute.name == names.status);
        let is_lacking = status.is_some_and(|status| status.values.iter().all(|value| value != self.name()));
        if is_lacking { Self::Failing.name() } else { self.name() }
    }

    pub(crate) fn because(self, error: &str) -> LineCondition {
        LineCondition { status: self, error: printable(error, ERROR_BYTES), overridden: Vec::new() }
    }
}

impl LineCondition {
    /// Returns the status fields for which `kind` has an attribute. `writes` is `None` if the mapping is read-only.
    pub(crate) fn fields(&self, names: Attributes, writes: Option<u32>, kind: &Kind) -> Vec<Field> {
        let mut fields = vec![
            Field::new(names.status, self.status.name_for(names, kind)),
            Field::new(names.error, self.error.as_str()),
        ];
        fields.extend(writes.map(|writes| Field::new(names.writes, writes)));
        if names == PLANT {
            fields.push(Field::new(plant::OVERRIDES, self.overridden.join(",")));
        }
        fields.retain(|field| kind.attributes.iter().any(|attribute| attribute.name == field.name));
        fields
    }
}

#[cfg(test)]
mod tests {
    use kvarter_records::fieldbus::MODBUS;

    use super::*;
    use crate::modbus::test_harness::KINDS;

    #[test]
    fn the_overridden_attributes_are_reported_by_name_until_the_override_ends() {
        let reports = |condition: &LineCondition, names, text: &str| {
            condition.fields(names, None, &KINDS["building"]).contains(&Field::new(plant::OVERRIDES, text))
        };
        let overridden = vec!["mode".to_owned(), "temperatureSetpoint".to_owned()];
        let condition = LineCondition { overridden, ..LineStatus::Overridden.because("") };
        assert!(reports(&condition, PLANT, "mode,temperatureSetpoint"));
        assert!(reports(&LineStatus::Ok.because(""), PLANT, ""));
        assert!(!reports(&LineStatus::Ok.because(""), MODBUS, ""));
    }
}
