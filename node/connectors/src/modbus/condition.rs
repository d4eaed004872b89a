//! What a device's twin shows about its Modbus line. Pure.

use kvarter_api::v1::Kind;
use kvarter_kit::printable;
use kvarter_records::modbus::{ERROR, STATUS, WRITES};

use crate::observation::Field;

/// What a text attribute takes by default.
const ERROR_BYTES: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ModbusStatus {
    Ok,
    Slow,
    Unreachable,
    Failing,
    BudgetSpent,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LineCondition {
    pub(super) status: ModbusStatus,
    /// With the status ok, it names the values that cannot be known, if any.
    pub(super) error: String,
}

impl ModbusStatus {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Slow => "slow",
            Self::Unreachable => "unreachable",
            Self::Failing => "failing",
            Self::BudgetSpent => "budgetSpent",
        }
    }

    pub(super) fn because(self, error: &str) -> LineCondition {
        LineCondition { status: self, error: printable(error, ERROR_BYTES) }
    }
}

impl LineCondition {
    /// Those that `kind` has. `writes` is absent if the mapping only reads.
    pub(super) fn fields(&self, writes: Option<u32>, kind: &Kind) -> Vec<Field> {
        let mut fields = vec![Field::new(STATUS, self.status.name()), Field::new(ERROR, self.error.as_str())];
        fields.extend(writes.map(|writes| Field::new(WRITES, writes)));
        fields.retain(|field| kind.attributes.iter().any(|attribute| attribute.name == field.name));
        fields
    }
}
