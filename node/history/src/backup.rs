//! The files that only backups need: one with the rows of a draft, and one that ends where a restored log does.

use std::borrow::Cow;
use std::collections::BTreeSet;

use bytes::Bytes;
use parquet::errors::ParquetError;

use crate::draft::Draft;
use crate::file::{self, Reader};
use crate::row::{Event, Row, Value};

impl Draft {
    /// The content of a file with its rows.
    pub fn to_file(&self) -> Result<Vec<u8>, ParquetError> {
        file::encode(self, &self.sorted())
    }
}

/// Takes out of a file what arrived after a time. Rows do not say when that was, so it needs the entries of the log.
pub struct Cut {
    until_us: i64,
    /// Readings that arrived later, and were observed earlier.
    late: BTreeSet<Reading>,
    /// Their readings may have any time, and may go on after the known entries.
    later_imports: BTreeSet<String>,
}

/// Device, attribute, time, value and import, as text.
type Reading = String;

impl Cut {
    /// `earlier` and `later` have the rows of the known entries before and after `until_us`.
    pub fn new(until_us: i64, earlier: &Draft, later: &Draft, later_imports: BTreeSet<String>) -> Self {
        let mut late: BTreeSet<_> = readings_until(later, until_us).collect();
        if !late.is_empty() {
            // A file has a repeated reading only once.
            for reading in readings_until(earlier, until_us) {
                late.remove(&reading);
            }
        }
        Self { until_us, late, later_imports }
    }

    /// The content of the shorter file.
    pub fn apply(&self, content: Bytes) -> Result<Vec<u8>, ParquetError> {
        let reader = Reader::new(content.clone(), content)?;
        let mut draft = Draft::after(0);
        draft.reach(1, self.until_us);
        for group in reader.groups() {
            reader.read(group, None, |device, attribute, row| {
                let names = (&*String::from_utf8_lossy(device), &*String::from_utf8_lossy(attribute));
                if !self.is_later(names, &row) {
                    push(&mut draft, names, &row);
                }
            })?;
        }
        draft.to_file()
    }

    fn is_later(&self, names: (&str, &str), row: &Row) -> bool {
        row.time_us > self.until_us
            || row.import().is_some_and(|import| self.later_imports.contains(import))
            || row.event == Event::Reported && self.late.contains(&reading(names, row))
    }
}

fn readings_until(draft: &Draft, until_us: i64) -> impl Iterator<Item = Reading> {
    let rows = draft.sorted().into_iter().filter(move |row| row.event == Event::Reported && row.time_us <= until_us);
    rows.map(|row| reading(draft.names(row.series), &draft.row(row)))
}

fn reading(names: (&str, &str), row: &Row) -> Reading {
    format!("{:?}", (names, row.time_us, &row.value, row.import()))
}

/// Rows come in the order of their series.
fn push(draft: &mut Draft, names: (&str, &str), row: &Row) {
    let last = u32::try_from(draft.series.len()).ok().and_then(|count| count.checked_sub(1));
    let series = match last {
        Some(last) if draft.names(last) == names => last,
        _ => draft.named_series(names.0, names.1),
    };
    let value = match &row.value {
        Value::Number(number) => Value::Number(*number),
        Value::Text(text) => Value::Text(Cow::Borrowed(&**text)),
        Value::None => Value::None,
    };
    draft.push(series, row.event, row.time_us, &value, &row.who);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn draft(readings: &[(&str, i64, &str)]) -> Draft {
        let mut draft = Draft::after(0);
        for (device, time_us, import) in readings {
            let series = draft.named_series(device, "level");
            draft.push_reading(series, *time_us, &Value::Number(0.5), false);
            if !import.is_empty() {
                draft.assign_last_reading(import);
            }
        }
        draft.reach(1, 30);
        draft
    }

    #[test]
    fn a_cut_file_has_what_had_arrived_whatever_its_time_and_keeps_what_was_sent_again() {
        let earlier = [("a/x", 10, ""), ("a/y", 1, "kept")];
        let later = [("a/x", 30, ""), ("a/x", 10, ""), ("a/x", 5, ""), ("a/z", 10, "")];
        let after_the_log = [("a/y", 2, "later")];
        let file = draft(&[&earlier[..], &later, &after_the_log].concat()).to_file().unwrap();
        let cut = Cut::new(20, &draft(&earlier), &draft(&later), ["later".to_owned()].into());
        let file = Bytes::from(cut.apply(file.into()).unwrap());
        let reader = Reader::new(file.clone(), file).unwrap();
        let mut rows = Vec::new();
        let note = |device: &[u8], _: &[u8], row: Row| rows.push((device.to_vec(), row.time_us, row.who.to_string()));
        reader.read(&reader.groups()[0], None, note).unwrap();
        assert_eq!(rows, [(b"a/x".to_vec(), 10, String::new()), (b"a/y".to_vec(), 1, "import:kept".to_owned())]);
    }
}
