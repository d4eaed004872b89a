//! Finds the units that a file states in its headings, its title rows, and its columns of units. Pure.

use kvarter_kit::unit;

use super::vocabulary::BusRecord;
use crate::devices::{Heading, plain};

/// As [`plain`] gives them. `enhed` is Danish for both unit and device.
const LABELS: [&str; 10] =
    ["unit", "units", "enhed", "maaleenhed", "uom", "unitofmeasure", "unitofmeasurement", "einheit", "unite", "unidad"];
/// Units that are also ordinary words. Like single letters, they count only in brackets, or after `in` or a label.
const WORDS: [&str; 14] =
    ["in", "min", "meter", "meters", "timer", "hours", "dage", "days", "døgn", "ha", "bar", "ton", "mi", "pa"];
/// No number is converted from these, but it must not be taken for another unit either.
const FOREIGN: [&str; 21] = [
    "dkk", "kr", "øre", "sek", "nok", "usd", "gbp", "gwh", "gal", "gallons", "psi", "gcal", "kcal", "btu", "mmbtu",
    "ccf", "therms", "kva", "kvar", "kvarh", "varh",
];
/// The units in which heat meters may count, each in gigajoules.
const JOULES: [(&str, f64); 3] = [("J", 1e-9), ("kJ", 1e-6), ("MJ", 1e-3)];
/// Units that programs divide when they make a heading from a name such as `consumoKWh`, in lower case.
const DIVIDED: [(&str, &str); 4] = [("k wh", "kWh"), ("m wh", "MWh"), ("k w", "kW"), ("kw h", "kWh")];

/// A unit in a row above the header.
pub(super) struct TitleUnit {
    pub(super) unit: String,
    /// It stands alone above this column of values.
    pub(super) column: Option<usize>,
    /// It follows a word such as `Unit:`.
    pub(super) is_labelled: bool,
}

/// Whether a heading or a cell announces units, as `Unit`, `Enhed:` and `unit 2` do.
pub(super) fn is_label(text: &str) -> bool {
    LABELS.contains(&plain(text).trim_end_matches(|last: char| last.is_ascii_digit()))
}

/// What else a heading such as `level_unit` or `Unit of level` has beside its label, as [`plain`] gives it.
pub(super) fn labelled_name(heading: &str) -> Option<String> {
    let text = plain(heading);
    let names = LABELS.iter().filter_map(|label| text.strip_suffix(label).or_else(|| text.strip_prefix(label)));
    let name = names.min_by_key(|name| name.len())?;
    Some(name.strip_prefix("of").or_else(|| name.strip_prefix("for")).unwrap_or(name).to_owned())
}

/// A cell such as `[cm]` without its brackets. Empty if it says that there is no unit.
pub(super) fn bare(cell: &str) -> &str {
    let inside = cell.strip_prefix(['(', '[']).and_then(|rest| rest.strip_suffix([')', ']'])).unwrap_or(cell).trim();
    if inside == "-" { "" } else { inside }
}

/// Also one that cannot be converted, such as `DKK/kWh`.
pub(super) fn is_unit(text: &str) -> bool {
    let is_simple =
        |text: &str| unit::is_unit(text) || FOREIGN.contains(&text.trim_end_matches('.').to_lowercase().as_str());
    // A single `J` is more often a name, or Danish for yes.
    let is_joules = !is_letter(text) && gigajoules(text).is_some();
    is_simple(text) || is_joules || text.split_once('/').is_some_and(|(above, _)| is_simple(above))
}

fn gigajoules(unit: &str) -> Option<f64> {
    JOULES.iter().find(|(known, _)| known.eq_ignore_ascii_case(unit)).map(|(_, size)| *size)
}

/// Like [`unit::factor`], and also from joules.
pub(super) fn factor(from: &str, to: &str) -> Option<f64> {
    unit::factor(from, to).or_else(|| Some(gigajoules(from)? * unit::factor("GJ", to)?))
}

/// The text with `kWh` in place of `K Wh` or `k_wh`.
fn with_whole_units(text: &str) -> String {
    let mut text = text.to_owned();
    for (divided, whole) in DIVIDED {
        let lower = text.to_ascii_lowercase().replace(['_', '-'], " ");
        let mut ranges = lower.match_indices(divided).map(|(start, _)| start..start + divided.len());
        let found = ranges.find(|range| {
            !lower[..range.start].ends_with(char::is_alphanumeric)
                && !lower[range.end..].starts_with(char::is_alphanumeric)
        });
        if let Some(range) = found {
            text.replace_range(range, whole);
        }
    }
    text
}

/// The units that a heading may mean, the likeliest first. What it has in brackets at its end is always among them.
pub(super) fn of_heading(text: &str) -> Vec<String> {
    if let Some(record) = BusRecord::of(text) {
        return if record.unit.is_empty() { Vec::new() } else { vec![record.unit.to_owned()] };
    }
    let text = &with_whole_units(text);
    let whole = Some(bare(text)).filter(|text| is_unit(text)).map(str::to_owned);
    Heading::new(text).unit.into_iter().chain(whole).chain(mentioned(text).into_iter().map(|it| it.unit)).collect()
}

/// `value_columns` are the columns with values.
pub(super) fn of_title(cells: &[String], value_columns: &[usize]) -> Vec<TitleUnit> {
    let mut units = Vec::new();
    let filled: Vec<(usize, &str)> =
        cells.iter().map(String::as_str).enumerate().filter(|(_, cell)| !cell.is_empty()).collect();
    let is_row_of_units = filled.iter().filter(|(_, cell)| is_unit(bare(cell))).count() > 1;
    let mut previous = "";
    for (column, cell) in filled {
        if is_unit(bare(cell)) && !is_amount(previous) {
            let is_labelled = is_label(previous) && !is_row_of_units;
            let column = (!is_labelled && value_columns.contains(&column)).then_some(column);
            units.push(TitleUnit { unit: bare(cell).to_owned(), column, is_labelled });
        } else if is_label(previous) {
            units.extend(mentioned(&format!("{previous} {cell}")));
        } else if !is_amount(previous) {
            units.extend(mentioned(cell));
        }
        previous = cell;
    }
    units
}

/// The units among the words of a text. One that follows a number, as in `mounted at 120 cm`, belongs to that number.
fn mentioned(text: &str) -> Vec<TitleUnit> {
    let lower = text.to_lowercase();
    let has_time_format = ["yyyy", "åååå", "hh:mm", "tt:mm"].iter().any(|part| lower.contains(part));
    let spaced = with_whole_units(text).replace(['(', '['], " ( ").replace(", ", " , ");
    let words = spaced.split(|sign: char| sign.is_whitespace() || ")]:;=_-".contains(sign)).filter(|it| !it.is_empty());
    let mut units = Vec::new();
    let mut previous = "";
    let mut was_labelled = false;
    for word in words {
        let word = word.trim_end_matches('.');
        let is_labelled = is_label(previous);
        let is_announced = is_labelled || ["(", "i", "in"].contains(&previous);
        let is_ordinary = is_ordinary(word) || (has_time_format && word.eq_ignore_ascii_case("mm"));
        let unit = if is_unit(word) { (is_announced || !is_ordinary).then_some(word) } else { at_end(word) };
        if let Some(unit) = unit.filter(|_| !is_amount(previous)) {
            units.push(TitleUnit { unit: unit.to_owned(), column: None, is_labelled });
        } else if was_labelled && is_unit(word) && is_amount(previous) {
            // As in `Unit: 1000 m3`, which no conversion knows.
            units.push(TitleUnit { unit: format!("{previous} {word}"), column: None, is_labelled: true });
        }
        was_labelled = is_labelled;
        previous = word;
    }
    units
}

/// The unit in `Forbrug/MWh`, `LevelCm` or `SpotPriceDKK`.
fn at_end(word: &str) -> Option<&str> {
    if let Some((_, below)) = word.split_once('/') {
        return is_unit(below).then_some(below);
    }
    let mut endings = word.char_indices().skip(1).map(|(start, _)| word.split_at(start));
    let found = endings.find(|(name, ending)| {
        let is_hump = name.ends_with(char::is_lowercase) && ending.starts_with(char::is_uppercase);
        (is_hump || ending.starts_with("kW")) && !is_ordinary(ending) && is_unit(ending)
    });
    found.map(|(_, ending)| ending)
}

fn is_ordinary(word: &str) -> bool {
    is_letter(word) || WORDS.contains(&word.to_lowercase().as_str())
}

/// Whether it is a capital letter whose unit is written small, so that it is more likely part of a name, as in `EAS T`.
pub(super) fn is_initial(text: &str) -> bool {
    ["D", "G", "H", "M", "S", "T"].contains(&text)
}

pub(super) fn is_letter(text: &str) -> bool {
    text.len() == 1 && text.starts_with(|letter: char| letter.is_ascii_alphabetic())
}

/// A number that is no year.
fn is_amount(word: &str) -> bool {
    let is_year = word.len() == 4 && word.starts_with("20");
    !is_year && word.replace(',', ".").parse::<f64>().is_ok()
}
