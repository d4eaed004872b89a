//! Reads the names of kinds and the labels that people type, in options and in the tables of `edge.toml`.

use std::collections::BTreeMap;

/// The name of the kind: users also write `Hot spots` or `hot-spots` for `hot_spots`.
pub fn kind_name(typed: &str) -> String {
    typed.to_lowercase().replace([' ', '-'], "_")
}

/// Like [`kind_name`], as a parser of arguments.
pub fn parse_kind_name(typed: &str) -> Result<String, !> {
    Ok(kind_name(typed))
}

/// Reads `street=Algade`.
pub fn label(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write name=value, e.g. street=Algade")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// The labels that a device must have.
pub fn labels(pairs: &[(String, String)]) -> anyhow::Result<BTreeMap<String, String>> {
    let mut labels = BTreeMap::new();
    for (name, value) in pairs {
        let is_first = labels.insert(name.clone(), value.clone()).is_none();
        anyhow::ensure!(is_first, "--label {name} is given twice, and a device has one `{name}`");
    }
    Ok(labels)
}
