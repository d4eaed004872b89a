//! Names each file of settings or secrets in a part's table that will be refused for its encoding.
//!
//! The part itself stops at its first fault, and reads some secrets only when it connects.

use std::path::Path;

use kvarter_conventions::text::decode_file;
use kvarter_kit::part::Fault;
use toml::Value;

use crate::plan::{Faults, PartTable};

/// Besides the keys that end in `_file`.
const TEXT_KEYS: [&str; 7] = ["api_keys", "config", "escrow_key", "header_files", "mail", "map", "mapping"];
/// The backup's key is bytes, and PEM may have comments in any encoding.
const OTHER_KEYS: [&str; 2] = ["key_file", "ca_file"];

pub(super) fn check(table: &PartTable, faults: &mut Faults) {
    let mut open: Vec<(String, &Value)> = table.keys.iter().map(|(key, value)| (key.clone(), value)).collect();
    while let Some((path, value)) = open.pop() {
        match value {
            Value::Table(inner) => open.extend(inner.iter().map(|(key, value)| (format!("{path}.{key}"), value))),
            Value::Array(values) => open.extend(values.iter().map(|value| (path.clone(), value))),
            Value::String(text) if path.replace('-', "_").split('.').any(names_text) => {
                let Some(cause) = refusal(text) else { continue };
                if !faults.iter().any(|fault| fault.cause.contains(&cause)) {
                    faults.add(&table.path, &Fault::new(&path, cause));
                }
            }
            _ => {}
        }
    }
}

fn names_text(key: &str) -> bool {
    TEXT_KEYS.contains(&key) || (key.ends_with("_file") && !OTHER_KEYS.contains(&key))
}

/// `value` is a file or `HEADER=FILE`. The part reports a file that is missing.
fn refusal(value: &str) -> Option<String> {
    let after_name = value.split_once('=').map(|(_, file)| file.trim());
    let file = [value].into_iter().chain(after_name).find(|file| Path::new(file).is_file())?;
    let error = decode_file(std::fs::read(file).ok()?).err()?;
    Some(format!("{file} cannot be read: {error}"))
}
