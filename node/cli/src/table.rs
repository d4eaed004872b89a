//! Aligned columns for people.

use std::fmt::{self, Display};
use std::io::{self, IsTerminal as _};

/// Maximum width of a table in a terminal.
const WIDTH_MAX: usize = 100;
/// Spaces between two columns.
const GAP: usize = 2;

/// Rows below a heading; each column is as wide as its widest cell. In a terminal, long cells are wrapped.
pub(super) struct Table {
    /// The heading is first.
    rows: Vec<Vec<String>>,
    width_max: usize,
}

impl Table {
    pub(super) fn new(heading: &[&str]) -> Self {
        // For programs such as `grep`, a row is one line.
        let width_max = if io::stdout().is_terminal() { WIDTH_MAX } else { usize::MAX };
        Self { rows: vec![heading.iter().map(ToString::to_string).collect()], width_max }
    }

    /// `cells` has as many elements as the heading. Control characters are replaced, because they come from devices.
    pub(super) fn row<const N: usize>(&mut self, cells: [&dyn Display; N]) {
        self.row_of(cells);
    }

    /// Whether it has only its heading.
    pub(super) fn is_empty(&self) -> bool {
        self.rows.len() == 1
    }

    /// Like [`Self::row`], for a table whose columns are not known before.
    pub(super) fn row_of(&mut self, cells: impl IntoIterator<Item = impl Display>) {
        let row: Vec<_> = cells.into_iter().map(|cell| cell.to_string().replace(char::is_control, " ")).collect();
        debug_assert_eq!(row.len(), self.rows[0].len());
        self.rows.push(row);
    }
}

impl Display for Table {
    /// Without a final line break.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let widths = self.widths();
        let mut end = "";
        for row in &self.rows {
            let cells: Vec<_> = row.iter().zip(&widths).map(|(cell, width)| wrapped(cell, *width)).collect();
            for line in 0..cells.iter().map(Vec::len).max().unwrap_or_default() {
                let parts = cells.iter().zip(&widths).map(|(lines, width)| {
                    let part = lines.get(line).map_or("", String::as_str);
                    format!("{part:<width$}{:GAP$}", "")
                });
                write!(f, "{end}{}", parts.collect::<String>().trim_end())?;
                end = "\n";
            }
        }
        Ok(())
    }
}

impl Table {
    /// The width of each column. If the table is too wide, the widest columns shrink, down to their longest words.
    fn widths(&self) -> Vec<usize> {
        let widest = |column: usize, width: fn(&str) -> usize| {
            self.rows.iter().map(|row| width(&row[column])).max().unwrap_or_default()
        };
        let columns = 0..self.rows[0].len();
        let mut widths: Vec<_> = columns.clone().map(|column| widest(column, length)).collect();
        let longest_word = |cell: &str| cell.split(' ').map(length).max().unwrap_or_default();
        let least: Vec<_> = columns.clone().map(|column| widest(column, longest_word)).collect();
        while widths.iter().map(|width| width + GAP).sum::<usize>() - GAP > self.width_max {
            let wide = columns.clone().filter(|column| widths[*column] > least[*column]);
            let Some(widest) = wide.max_by_key(|column| widths[*column]) else { break };
            widths[widest] -= 1;
        }
        widths
    }
}

fn length(text: &str) -> usize {
    text.chars().count()
}

/// `text` in lines of at most `width` characters, unless a word is longer.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let mut line = String::new();
    for word in text.split(' ') {
        if !line.is_empty() && length(&line) + 1 + length(word) > width {
            lines.push(std::mem::take(&mut line));
        }
        if !line.is_empty() {
            line.push(' ');
        }
        line += word;
    }
    lines.push(line);
    lines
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
        table.width_max = 40;
        let shown = "DEVICE  REPORTED\na/lamp  dimmingLevel=50 powerState=on\n        status=ok";
        assert_eq!(table.to_string(), shown);
        let mut table = Table::new(&["LABELS", "REPORTED", "AGE"]);
        table.row([&"owner=city street=Algade", &"dimmingLevel=50 powerState=on", &"2 s"]);
        table.width_max = 42;
        let shown = "\
LABELS              REPORTED           AGE
owner=city          dimmingLevel=50    2 s
street=Algade       powerState=on";
        assert_eq!(table.to_string(), shown);
    }
}
