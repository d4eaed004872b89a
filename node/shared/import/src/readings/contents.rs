//! Finds what each column holds, from its first cells.

use super::{quality, units, values, zones};
use crate::devices::Heading;
use crate::sheet::Sheet;

/// So many cells of a column show what it holds.
pub(super) const SAMPLE_CELLS: usize = 50;

/// What most cells of a column are.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Content {
    /// Or nothing.
    Numbers,
    Units,
    Zones,
    /// Such as `measured` and `estimated`.
    Qualities,
    /// What a value is and its unit, such as `Active Import Interval (kW)`.
    Descriptions,
    Texts,
}

/// Counts of a column's first cells.
#[derive(Clone, Copy, Default)]
struct Sample {
    filled: usize,
    numbers: usize,
    units: usize,
    zones: usize,
    qualities: usize,
    descriptions: usize,
}

/// Reads rows until each column has shown what it holds.
pub(super) fn contents(sheet: &Sheet) -> anyhow::Result<Vec<Content>> {
    let mut samples = vec![Sample::default(); sheet.header().len()];
    let mut rows = sheet.rows()?;
    while samples.iter().any(|sample| sample.filled < SAMPLE_CELLS)
        && let Some((_, row)) = rows.next()?
    {
        samples.iter_mut().zip(row).for_each(|(sample, cell)| sample.add(cell));
    }
    Ok(samples.into_iter().map(Sample::content).collect())
}

/// Whether the first cells of `column` have a time of day other than midnight.
pub(super) fn has_clock(sheet: &Sheet, column: usize) -> anyhow::Result<bool> {
    let mut rows = sheet.rows()?;
    for _ in 0..SAMPLE_CELLS {
        let Some((_, row)) = rows.next()? else { break };
        let clock = row.get(column).and_then(|cell| cell.split([' ', 'T']).nth(1)).unwrap_or_default();
        if values::begins_with_number(clock) && !clock.trim_start_matches(['0', ':', '.']).is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the cell has words and then a unit in brackets. It may begin with a number, as `24 Hr Register (kWh)` does.
fn is_description(cell: &str) -> bool {
    let Heading { name, unit, .. } = Heading::new(cell);
    cell.ends_with([')', ']']) && name.contains(char::is_alphabetic) && unit.is_some_and(|unit| units::is_unit(&unit))
}

impl Content {
    pub(super) fn is_text(self) -> bool {
        matches!(self, Self::Qualities | Self::Descriptions | Self::Texts)
    }
}

impl Sample {
    fn add(&mut self, cell: &str) {
        if self.filled == SAMPLE_CELLS || cell.is_empty() || values::is_missing(cell) {
            return;
        }
        self.filled += 1;
        let is_offset = cell.starts_with(['+', '-']) && cell.contains(':');
        // A capital letter is more often a mark of quality than a unit.
        let is_mark = units::is_letter(cell) && cell.starts_with(char::is_uppercase);
        if is_description(cell) {
            self.descriptions += 1;
        } else if values::begins_with_number(cell) && !is_offset {
            self.numbers += 1;
        } else if units::is_unit(units::bare(cell)) && !is_mark {
            self.units += 1;
        } else if zones::of_cell(cell).is_some() && !is_mark {
            self.zones += 1;
        } else if quality::is_origin(cell) {
            self.qualities += 1;
        }
    }

    fn content(self) -> Content {
        if self.filled == 0 || (self.numbers > 0 && self.numbers >= self.units) {
            Content::Numbers
        } else if 2 * self.units >= self.filled {
            Content::Units
        } else if 2 * self.zones > self.filled {
            Content::Zones
        } else if 2 * self.qualities > self.filled {
            Content::Qualities
        } else if self.descriptions == self.filled {
            Content::Descriptions
        } else {
            Content::Texts
        }
    }
}
