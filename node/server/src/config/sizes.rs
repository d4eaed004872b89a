//! Parses settings that are numbers of bytes, which may be written with a unit, such as `30GiB`.

use toml::{Table, Value};

/// The unit suffixes, in lower case, and their factors. Short forms such as `Gi` and `G` follow Kubernetes.
const UNITS: [(&[&str], f64); 9] = [
    (&["", "b"], 1.0),
    (&["kb", "k"], 1e3),
    (&["mb", "m"], 1e6),
    (&["gb", "g"], 1e9),
    (&["tb", "t"], 1e12),
    (&["kib", "ki"], (1_u64 << 10) as f64),
    (&["mib", "mi"], (1_u64 << 20) as f64),
    (&["gib", "gi"], (1_u64 << 30) as f64),
    (&["tib", "ti"], (1_u64 << 40) as f64),
];

pub(super) fn is_size(key: &str) -> bool {
    key.ends_with("bytes")
}

/// Parses a size into bytes. Returns `None` if the text is not a valid size.
#[expect(clippy::cast_possible_truncation, reason = "it saturates, and the limits of the setting then refuse it")]
pub(super) fn parse(text: &str) -> Option<i64> {
    let text = text.trim().to_lowercase().replace('_', "");
    let number = text.trim_end_matches(char::is_alphabetic);
    let (_, factor) = UNITS.iter().find(|(names, _)| names.contains(&&text[number.len()..]))?;
    let bytes = number.trim_end().parse::<f64>().ok()? * factor;
    (bytes >= 0.0).then_some(bytes.round() as i64)
}

/// Replaces each size that is written as a string with its number of bytes.
pub(super) fn convert(table: &mut Table) {
    for (key, value) in table {
        match value {
            Value::Table(inner) => convert(inner),
            Value::String(text) if is_size(key) => *value = parse(text).map_or_else(|| value.clone(), Value::Integer),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_has_a_decimal_or_a_binary_unit() {
        let sizes = ["30GiB", "1.5 gb", "512Mi", "65_536", "30 GiBs", "1,5GB", "-1MB", "GiB"].map(parse);
        assert_eq!(sizes, [Some(30 << 30), Some(1_500_000_000), Some(512 << 20), Some(65_536), None, None, None, None]);
    }
}
