//! Aligned columns for people.

use std::fmt::{self, Display};
use std::io::{self, IsTerminal as _};

use comfy_table::presets::NOTHING;
use comfy_table::{Cell, ColumnConstraint, ContentArrangement, Width};

/// Maximum width of a table in a terminal.
const WIDTH_MAX: u16 = 100;
/// Spaces between two columns.
const GAP: u16 = 2;

/// Rows below a heading; each column is as wide as its widest cell. In a terminal, long cells are wrapped.
pub(super) struct Table(comfy_table::Table);

impl Table {
    pub(super) fn new(heading: &[&str]) -> Self {
        let mut table = comfy_table::Table::new();
        table.load_style(NOTHING).set_content_arrangement(ContentArrangement::Dynamic).set_header(heading);
        for column in table.column_iter_mut() {
            column.set_padding((0, if column.index + 1 < heading.len() { GAP } else { 0 }));
        }
        // For programs such as `grep`, a row is one line.
        if io::stdout().is_terminal() {
            table.set_width(WIDTH_MAX);
        }
        Self(table)
    }

    /// `cells` has as many elements as the heading. Control characters are replaced, because they come from devices.
    pub(super) fn row<const N: usize>(&mut self, cells: [&dyn Display; N]) {
        self.row_of(cells);
    }

    /// Whether it has only its heading.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Like [`Self::row`], for a table whose columns are not known before.
    pub(super) fn row_of(&mut self, cells: impl IntoIterator<Item = impl Display>) {
        let printable = |text: String| text.replace(char::is_control, " ").trim_start_matches(' ').to_owned();
        let row: Vec<_> = cells.into_iter().map(|cell| printable(cell.to_string())).collect();
        debug_assert_eq!(row.len(), self.0.column_iter().len());
        self.0.add_row(row);
    }
}

impl Display for Table {
    /// Without a final line break.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.width().is_none() {
            return f.write_str(&self.0.trim_fmt());
        }
        // People copy names and ids from a table, so no word is split.
        let mut table = self.0.clone();
        for column in table.column_iter_mut() {
            let cells = self.0.column_cells_with_header_iter(column.index).flatten().map(Cell::content);
            let longest_word = cells.filter_map(|cell| cell.split(' ').map(|word| word.chars().count()).max()).max();
            let width = u16::try_from(longest_word.unwrap_or_default()).unwrap_or(u16::MAX);
            let least = Width::Fixed(width.saturating_add(column.padding_width()));
            column.set_constraint(ColumnConstraint::LowerBoundary(least));
        }
        f.write_str(&table.trim_fmt())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_widest_cell() {
        let mut table = Table::new(&["DEVICE", "KIND"]);
        table.row([&"å/lamp-12", &"luminaire"]);
        table.row([&"b", &"e\u{1b}[2J"]);
        assert_eq!(table.to_string(), "DEVICE     KIND\nå/lamp-12  luminaire\nb          e [2J");
    }

    #[test]
    fn long_cells_wrap_within_their_column() {
        let mut table = Table::new(&["DEVICE", "REPORTED"]);
        table.row([&"a/lamp", &"dimmingLevel=50 powerState=on status=ok"]);
        assert_eq!(table.to_string().lines().count(), 2, "no terminal");
        table.0.set_width(40);
        let shown = "DEVICE  REPORTED\na/lamp  dimmingLevel=50 powerState=on\n        status=ok";
        assert_eq!(table.to_string(), shown);
        table.0.set_width(10);
        assert!(table.to_string().contains("a/lamp  dimmingLevel=50\n"), "{table}");
    }
}
