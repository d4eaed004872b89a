//! Kinds as people write them: YAML, one kind per file.

use std::collections::BTreeMap;

use kvarter_control::Value;
use serde_saphyr::{Error, Location, MessageFormatter, UserMessageFormatter};

use crate::kind::{Kind, KindError, ValueType};

/// Why a kind in YAML could not be read.
#[derive(Debug, thiserror::Error)]
pub enum YamlError {
    /// Names the line and the field as they are in the document.
    #[error("{reason}")]
    Syntax { reason: String },
    #[error(transparent)]
    Invalid(#[from] KindError),
}

/// The values whose type depends on their attribute, as they were written.
#[derive(serde::Deserialize)]
struct Written {
    safe_state: BTreeMap<String, String>,
}

impl Kind {
    /// Reads and checks a kind written in YAML.
    pub fn from_yaml(text: &str) -> Result<Self, YamlError> {
        let syntax = |error: Error| YamlError::Syntax { reason: reason("kind", text, error.without_snippet()) };
        let mut kind: Kind = serde_saphyr::from_str(text).map_err(syntax)?;
        for attribute in &kind.attributes {
            // The parser has taken `off` for false, or `007` for a number.
            if matches!(attribute.value_type, ValueType::Text | ValueType::Enum)
                && let Some(value) = kind.safe_state.get_mut(&attribute.name)
                && !matches!(value, Value::Text(_))
            {
                let written: Written = serde_saphyr::from_str(text).map_err(syntax)?;
                *value = Value::Text(written.safe_state[&attribute.name].as_str().into());
            }
        }
        Ok(kind.check()?)
    }
}

/// Why the document `text` is not a `what`, with the line and the field.
pub(crate) fn reason(what: &str, text: &str, error: &Error) -> String {
    // For a missing field the parser reports the position of a neighbouring one. At the start of a line that position
    // is useless.
    let is_of_document = |at: &Location| matches!(error, Error::SerdeMissingField { .. }) && at.column() == 1;
    let location = error.location().filter(|at| !is_of_document(at));
    let field = location.and_then(|location| field_before(text, location));
    let expected = |what: &str| match field {
        Some(field) => format!("`{field}`: expected {what}"),
        None => format!("expected {what}"),
    };
    let reason = match error {
        Error::MultipleDocuments { .. } => format!("another {what} begins: write one {what} per file"),
        Error::DuplicateMappingKey { key: Some(key), .. } => format!("`{key}` is there twice"),
        Error::SerdeMissingField { field, .. } => format!("`{field}` is missing"),
        Error::SerdeUnknownField { field, expected, .. } => {
            format!("there is no field `{field}`: expected one of {}", expected.join(", "))
        }
        Error::SerdeUnknownVariant { variant, expected: known, .. } => {
            expected(&format!("one of {}, not `{variant}`", known.join(", ")))
        }
        Error::Unexpected { expected: what, .. } | Error::InvalidScalar { ty: what, .. } => expected(match *what {
            "u16" | "u32" => "a whole number, at least 0",
            "floating point" => "a number",
            "boolean" => "true or false",
            "scalar" | "string scalar" => "a single value",
            "sequence start" => "a list",
            "mapping start" => "fields with their values",
            other => other,
        }),
        other => UserMessageFormatter.format_message(other).into_owned(),
    };
    match location {
        Some(location) => format!("line {}: {reason}", location.line()),
        None => reason,
    }
}

/// The field whose value starts at `value`.
fn field_before(text: &str, value: Location) -> Option<&str> {
    let end = usize::try_from(value.span().byte_offset()?).ok()?;
    let field = text.get(..end)?.trim_end().strip_suffix(':')?.trim_end_matches(['"', '\'']);
    field.rsplit(|character: char| !character.is_alphanumeric() && character != '_').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOUNTAIN: &str = "name: fountain
description: A fountain on a square.
source: our own
attributes:
  - {number: 1, name: level, type: number, minimum: 0, writable: true}
safe_state: {level: 0}
";

    #[test]
    fn errors_are_reported_in_the_terms_of_the_document() {
        Kind::from_yaml(FOUNTAIN).unwrap();
        let cases = [
            ("safe_state: {level: 0}", "---\nname: bench", "line 7: another kind begins: write one kind per file"),
            ("source:", "name: well\nsource:", "line 3: `name` is there twice"),
            ("minimum: 0", "name: depth", "line 5: `name` is there twice"),
            ("source: our own\n", "", "`source` is missing"),
            (", type: number", "", "line 5: `type` is missing"),
            ("source:", "sauce:", "line 3: there is no field `sauce`: expected one of name, title, "),
            ("writable", "writeable", "line 5: there is no field `writeable`: expected one of number, name, type, "),
            ("type: number", "type: numbr", "line 5: `type`: expected one of number, integer, "),
            ("number: 1", "number: one", "line 5: `number`: expected a whole number, at least 0"),
            ("number: 1", "number: -1", "line 5: `number`: expected a whole number, at least 0"),
            ("minimum: 0", "minimum: low", "line 5: `minimum`: expected a number"),
            ("writable: true", "writable: 7", "line 5: `writable`: expected true or false"),
            ("our own", "[ours]", "line 3: `source`: expected a single value"),
            ("attributes:\n  - {", "attributes:\n    {", "line 5: `attributes`: expected a list"),
            (
                "  - {number: 1, name: level, type: number, minimum: 0, writable: true}",
                "  - level",
                "line 5: expected fields",
            ),
            ("{level: 0}", "5", "line 6: `safe_state`: expected fields with their values"),
            ("{level: 0}", "{level: [0]}", "line 6: expected a number, a text, true or false"),
        ];
        let wrong = cases.into_iter().filter_map(|(from, to, expected)| {
            assert!(FOUNTAIN.contains(from), "{from}");
            let error = Kind::from_yaml(&FOUNTAIN.replacen(from, to, 1)).expect_err(to).to_string();
            (!error.starts_with(expected)).then_some((expected, error))
        });
        let wrong: Vec<_> = wrong.collect();
        assert!(wrong.is_empty(), "{wrong:#?}");
    }
}
