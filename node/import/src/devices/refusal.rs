//! Why a row is not imported, and how much of the list that concerns.

#[derive(Debug)]
pub(super) struct Refusal {
    /// For people.
    pub(super) reason: String,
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
    pub(super) fn row(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), scope: Scope::Row }
    }

    pub(super) fn cell(column: usize, reason: String) -> Self {
        Self { reason, scope: Scope::Cell(column) }
    }

    pub(super) fn column(column: usize, reason: String) -> Self {
        Self { reason, scope: Scope::Column(column) }
    }

    /// Names the row's id, unless the reason does.
    pub(super) fn about(self, id: &str) -> Self {
        let id = format!("`{id}`");
        if id == "``" || self.reason.contains(&id) {
            self
        } else {
            Self { reason: format!("{id}: {}", self.reason), ..self }
        }
    }
}
