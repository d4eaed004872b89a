//! Finds the columns that mark values as uncertain or out of range, and reads their cells. Pure.
//!
//! A raw export has a column such as `quality:currentLevel` for each attribute. The page's download has one column of
//! remarks for its row.

use csv::StringRecord;

use crate::devices::{Heading, plain};

/// What stands before the colon in the heading of a column that has the qualities of another one.
const PREFIX: &str = "quality";
/// The headings of a column that applies to all values of its row, as [`plain`] gives them.
const ROW_HEADINGS: [&str; 4] = ["quality", "kvalitet", "remark", "bemaerkning"];
/// The words for a value that can be trusted.
const GOOD: [&str; 2] = ["good", "god"];
/// The words for a value that is uncertain or out of range, as [`plain`] gives them.
const MARKS: [&str; 4] = ["uncertain", "usikker", "outofrange", "udenforomraadet"];

pub(super) struct QualityColumns {
    /// Each column of values that has a column of qualities, with that column.
    pairs: Vec<(usize, usize)>,
    /// The column for whole rows. It counts only in a file without `pairs`.
    of_row: Option<usize>,
}

impl QualityColumns {
    /// `map` has the pairs of `--map`, so that a renamed column of values keeps its marks.
    pub(super) fn of(headings: &[Heading], map: &[(String, String)]) -> Self {
        let mut pairs = Vec::new();
        for (quality, heading) in headings.iter().enumerate() {
            let Some((prefix, name)) = heading.text.split_once(':') else { continue };
            if plain(prefix) != PREFIX {
                continue;
            }
            let mapped = map.iter().find(|(attribute, _)| plain(attribute) == plain(name));
            let name = mapped.map_or(name, |(_, column)| column.as_str());
            let named = (0..headings.len()).filter(|column| *column != quality && headings[*column].is_named(name));
            pairs.extend(named.map(|column| (column, quality)));
        }
        let is_for_rows = |heading: &Heading| ROW_HEADINGS.contains(&plain(&heading.text).as_str());
        let of_row = if pairs.is_empty() { headings.iter().position(is_for_rows) } else { None };
        Self { pairs, of_row }
    }

    /// Whether `column` has the qualities of another column, and so has no values.
    pub(super) fn contains(&self, column: usize) -> bool {
        self.pairs.iter().any(|(_, quality)| *quality == column)
    }

    /// The column in which `row` is marked as a whole. Other cells of that column may be values.
    pub(super) fn mark_of_row(&self, row: &StringRecord) -> Option<usize> {
        self.of_row.filter(|column| row.get(*column).is_some_and(is_mark))
    }

    /// Whether the value in `column` of `row` is marked as uncertain or out of range in its own column of qualities.
    /// Fails for an unknown word, which may be a misspelt mark.
    pub(super) fn is_marked(&self, row: &StringRecord, column: usize) -> Result<bool, String> {
        let own = self.pairs.iter().filter(|(values, _)| *values == column);
        for cell in own.filter_map(|(_, quality)| row.get(*quality)) {
            if is_mark(cell) {
                return Ok(true);
            }
            if !is_good(cell) {
                return Err(format!("`{cell}` is not a quality: write `good`, `uncertain` or `out_of_range`"));
            }
        }
        Ok(false)
    }
}

fn is_good(cell: &str) -> bool {
    cell.is_empty() || GOOD.iter().any(|word| cell.eq_ignore_ascii_case(word))
}

fn is_mark(cell: &str) -> bool {
    // Nearly all cells of an export are good, and need no conversion.
    !is_good(cell) && MARKS.contains(&plain(cell).as_str())
}
