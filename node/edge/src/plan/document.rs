//! `edge.toml` as TOML: its syntax, the line of each key, and values of the expected type. No fault quotes a value.

use std::collections::BTreeSet;
use std::path::Path;

use kvarter_conventions::text::decode;
use kvarter_kit::part::Fault;
use toml::de::{DeTable, DeValue};
use toml::{Table, Value};

use super::faults::{Faults, joined};

/// Also gives `faults` the lines of the keys. `None`: it is no TOML, and `faults` says why.
pub(super) fn read(file: &Path, faults: &mut Faults) -> Option<Table> {
    let bytes = std::fs::read(file).inspect_err(|error| {
        faults.add_at(None, "", &format!("it cannot be read (--config names another file): {error}"));
    });
    let text = decode(&bytes.ok()?).inspect_err(|error| {
        let cause = format!("the text is not {}: save it as UTF-8", error.encoding);
        faults.add_at(error.line.try_into().ok(), "", &cause);
    });
    let text = text.ok()?;
    let (document, mut errors) = DeTable::parse_recoverable(&text);
    note_lines(&text, "", &DeValue::Table(document.into_inner()), faults);
    if errors.is_empty() {
        match toml::from_str(&text) {
            Ok(table) => return Some(table),
            Err(error) => errors.push(error),
        }
    }
    let mut lines = BTreeSet::new();
    for error in errors {
        let line = error.span().map(|span| line_at(&text, span.start));
        // Further errors in a line follow from its first.
        if lines.insert(line) {
            faults.add_at(line, "", &format!("this is not TOML: {}", error.message()));
        }
    }
    None
}

fn note_lines(text: &str, path: &str, value: &DeValue<'_>, faults: &mut Faults) {
    let mut note = |key: &str, offset: usize, value: &DeValue<'_>| {
        let path = joined(path, key);
        faults.note_line(&path, line_at(text, offset));
        note_lines(text, &path, value, faults);
    };
    match value {
        DeValue::Table(table) => {
            for (key, value) in table {
                note(key.get_ref(), key.span().start, value.get_ref());
            }
        }
        DeValue::Array(array) => {
            for (index, value) in array.iter().enumerate() {
                note(&index.to_string(), value.span().start, value.get_ref());
            }
        }
        _ => {}
    }
}

fn line_at(text: &str, offset: usize) -> usize {
    text.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1
}

/// Writes `_` for `-` in the keys of `levels` levels of tables. A key that is there in both forms keeps both.
pub(super) fn use_underscores(table: &mut Table, levels: usize) {
    if levels == 0 {
        return;
    }
    let keys: Vec<String> = table.keys().cloned().collect();
    for key in keys {
        let plain = key.replace('-', "_");
        if !table.contains_key(&plain)
            && let Some(value) = table.remove(&key)
        {
            table.insert(plain, value);
        }
    }
    for (_, value) in table.iter_mut() {
        let values = match value {
            Value::Array(values) => values.as_mut_slice(),
            single => std::slice::from_mut(single),
        };
        values.iter_mut().filter_map(Value::as_table_mut).for_each(|inner| use_underscores(inner, levels - 1));
    }
}

/// The value at a dotted path.
pub(super) fn value_at<'a>(table: &'a Table, path: &str) -> Option<&'a Value> {
    match path.split_once('.') {
        None => table.get(path),
        Some((first, rest)) => value_at(table.get(first)?.as_table()?, rest),
    }
}

/// Removes `key` from `table`. `None`: it is not there.
pub(super) fn take_text(table: &mut Table, key: &str) -> Result<Option<String>, Fault> {
    let wrong = || Fault::new(key, format!("`{key}` must be a text in quotes, and not empty"));
    table.remove(key).map(|value| text_of(&value).ok_or_else(wrong)).transpose()
}

/// Like [`take_text`], for a list or a single text. Empty: it is not there.
pub(super) fn take_texts(table: &mut Table, key: &str) -> Result<Vec<String>, Fault> {
    let Some(value) = table.remove(key) else { return Ok(Vec::new()) };
    let values = value.as_array().map_or(std::slice::from_ref(&value), Vec::as_slice);
    let texts: Option<Vec<String>> = values.iter().map(text_of).collect();
    let wrong = || Fault::new(key, format!("`{key}` must be a list of texts in quotes, and not empty"));
    texts.filter(|texts| !texts.is_empty()).ok_or_else(wrong)
}

pub(super) fn take_flag(table: &mut Table, key: &str) -> Result<bool, Fault> {
    let flag = table.remove(key).map_or(Some(false), |value| value.as_bool());
    flag.ok_or_else(|| Fault::new(key, format!("`{key}` must be true or false, without quotes")))
}

fn text_of(value: &Value) -> Option<String> {
    value.as_str().map(str::trim).filter(|text| !text.is_empty()).map(str::to_owned)
}
