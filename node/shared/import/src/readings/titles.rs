//! Reads what the rows above a header say about the device and the times. Pure.

use super::subject::Subject;
use super::{units, values, zones};
use crate::devices::plain;

/// What stands beside or above the id of a device, as [`plain`] gives it.
const DEVICE_LABELS: [&str; 15] = [
    "device",
    "deviceid",
    "meter",
    "meterid",
    "maaler",
    "maalernr",
    "maalernummer",
    "maalepunkt",
    "maalepunktid",
    "maalepunktsid",
    "mpan",
    "mprn",
    "cups",
    "prm",
    "identifiantprm",
];
/// A shorter row is more likely a label with its value.
const BLOCK_LABELS_MIN: usize = 3;
/// What Enedis calls its files of mean power, whose times are the ends of intervals.
const LOAD_CURVE: &str = "courbedecharge";

/// Turns each row of labels that has its values in the next row into one row for each label and its value.
pub(super) fn paired(titles: Vec<Vec<String>>) -> Vec<Vec<String>> {
    let mut paired = Vec::new();
    let mut titles = titles.into_iter().peekable();
    while let Some(row) = titles.next() {
        match titles.next_if(|_| is_row_of_labels(&row)) {
            Some(values) => paired.extend(row.into_iter().zip(values).map(|(label, value)| vec![label, value])),
            None => paired.push(row),
        }
    }
    paired
}

fn is_row_of_labels(row: &[String]) -> bool {
    let filled = || row.iter().filter(|cell| !cell.is_empty());
    filled().count() >= BLOCK_LABELS_MIN
        && filled().all(|cell| !values::begins_with_number(cell) && !cell.ends_with(':'))
        && filled().any(|cell| units::is_label(cell) || is_device_label(cell))
        && filled().all(|cell| is_device_label(cell) || !units::is_unit(units::bare(cell)))
}

fn is_device_label(cell: &str) -> bool {
    DEVICE_LABELS.contains(&plain(cell).as_str())
}

/// The last device that [`paired`] titles name, as in `MPAN;1200` or `Meter: 1200`.
pub(super) fn device(titles: &[Vec<String>]) -> Option<&str> {
    titles.iter().rev().find_map(|row| {
        let mut cells = row.iter().map(String::as_str).filter(|cell| !cell.is_empty());
        let first = cells.next()?;
        let (label, id) = match first.split_once(':') {
            Some((label, id)) if !id.is_empty() => (label, id.trim()),
            _ => (first, cells.next()?),
        };
        is_device_label(label).then_some(id)
    })
}

/// Whether a title says that each time is the end of an interval.
pub(super) fn states_ends(row: &[String]) -> bool {
    row.iter().any(|cell| plain(cell).contains(LOAD_CURVE))
}

/// Whether a title changes how the rows below it are read.
pub(super) fn is_statement(row: &[String]) -> bool {
    states_ends(row)
        || Subject::of(&[row.to_vec()]) != Subject::default()
        || !units::of_title(row, &[]).is_empty()
        || zones::of_title(row.join(" ").trim()).is_some()
}
