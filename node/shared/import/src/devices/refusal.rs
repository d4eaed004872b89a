//! Why a row is not imported, and how much of the list that concerns.

use crate::remark::Remark;

#[derive(Debug)]
pub(super) struct Refusal {
    pub(super) reason: Remark,
    pub(super) scope: Scope,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Scope {
    Row,
    /// The cell in this column. If most cells of a column are refused, the whole list is.
    Cell(usize),
    /// This whole column, and with it the list.
    Column(usize),
}

impl Refusal {
    pub(super) fn row(reason: impl Into<Remark>) -> Self {
        Self { reason: reason.into(), scope: Scope::Row }
    }

    pub(super) fn cell(column: usize, reason: Remark) -> Self {
        Self { reason, scope: Scope::Cell(column) }
    }

    pub(super) fn column(column: usize, reason: Remark) -> Self {
        Self { reason, scope: Scope::Column(column) }
    }
}
