//! The files that only backups need: one with the rows of a draft, and one that ends where a restored log does.

use std::borrow::Cow;
use std::collections::BTreeSet;

use bytes::Bytes;
use parquet::errors::ParquetError;

use crate::draft::Draft;
use crate::file::{self, Reader};
use crate::row::{Row, Value};

impl Draft {
    /// The content of a file with its rows.
    pub fn to_file(&self) -> Result<Vec<u8>, ParquetError> {
        file::encode(self, &self.sorted())
    }
}

/// A file without its rows from after `until_us`, and without those of `later_imports`, which may have any time.
pub fn file_until(content: Bytes, until_us: i64, later_imports: &BTreeSet<String>) -> Result<Vec<u8>, ParquetError> {
    let reader = Reader::new(content.clone(), content)?;
    let mut draft = Draft::after(0);
    draft.reach(1, until_us);
    for group in reader.groups() {
        reader.read(group, None, |device, attribute, row| {
            if row.time_us <= until_us && row.import().is_none_or(|import| !later_imports.contains(import)) {
                push(&mut draft, (&String::from_utf8_lossy(device), &String::from_utf8_lossy(attribute)), &row);
            }
        })?;
    }
    draft.to_file()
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

    #[test]
    fn a_file_is_cut_at_a_time_and_loses_later_imports_whatever_their_times() {
        let mut draft = Draft::after(0);
        for (device, time_us, import) in [("a/x", 10, ""), ("a/x", 30, ""), ("a/y", 1, "kept"), ("a/y", 2, "later")] {
            let series = draft.named_series(device, "level");
            draft.push_reading(series, time_us, &Value::Number(0.5), false);
            if !import.is_empty() {
                draft.assign_last_reading(import);
            }
        }
        draft.reach(1, 30);
        let cut = Bytes::from(file_until(draft.to_file().unwrap().into(), 20, &["later".to_owned()].into()).unwrap());
        let reader = Reader::new(cut.clone(), cut).unwrap();
        let mut rows = Vec::new();
        let note = |device: &[u8], _: &[u8], row: Row| rows.push((device.to_vec(), row.time_us, row.who.to_string()));
        reader.read(&reader.groups()[0], None, note).unwrap();
        assert_eq!(rows, [(b"a/x".to_vec(), 10, String::new()), (b"a/y".to_vec(), 1, "import:kept".to_owned())]);
    }
}
