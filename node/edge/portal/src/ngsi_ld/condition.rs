//! The query language of the parameter `q`, without patterns and paths. Pure.

use std::cmp::Ordering;

use jiff::Timestamp;
use serde_json::Value as Json;

use super::Error;

/// Bounds the work for each entity, and the depth of parentheses.
const CONDITION_BYTES_MAX: usize = 500;

type Accepts = fn(Ordering) -> bool;

const ORDERS: [(&str, Accepts); 4] =
    [(">=", Ordering::is_ge), ("<=", Ordering::is_le), (">", Ordering::is_gt), ("<", Ordering::is_lt)];

pub(super) enum Condition<'a> {
    Any(Vec<Self>),
    All(Vec<Self>),
    Not(Box<Self>),
    Has(&'a str),
    Compares(&'a str, Accepts, Json),
}

impl<'a> Condition<'a> {
    pub(super) fn parse(text: &'a str) -> Result<Self, Error> {
        if text.len() > CONDITION_BYTES_MAX {
            return Err(Error::TooComplex(format!("`q` has at most {CONDITION_BYTES_MAX} bytes")));
        }
        let text = text.trim();
        for (separator, join) in [("|", Self::Any as fn(_) -> _), (";", Self::All)] {
            let parts = split(text, separator);
            if parts.len() > 1 {
                return parts.into_iter().map(Self::parse).collect::<Result<_, _>>().map(join);
            }
        }
        if let Some(inner) = text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')) {
            return Self::parse(inner);
        }
        let advice = r#"write fillingLevel>0.8 or status=="ok"; patterns and paths are not supported"#;
        Self::term(text).ok_or_else(|| Error::Invalid(format!("`{text}` in `q` cannot be read: {advice}")))
    }

    fn term(text: &'a str) -> Option<Self> {
        let rest = text.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric() || letter == '_');
        let name = text.strip_suffix(rest).filter(|name| !name.is_empty())?;
        let rest = rest.trim_start();
        if rest.is_empty() {
            Some(Self::Has(name))
        } else if let Some(values) = rest.strip_prefix("==") {
            Self::equals(name, values)
        } else if let Some(values) = rest.strip_prefix("!=") {
            Some(Self::All(vec![Self::Has(name), Self::Not(Box::new(Self::equals(name, values)?))]))
        } else {
            ORDERS.into_iter().find_map(|(sign, accepts)| Self::comparison(name, accepts, rest.strip_prefix(sign)?))
        }
    }

    /// `values` is a range or a list.
    fn equals(name: &'a str, values: &str) -> Option<Self> {
        if let [low, high] = split(values, "..")[..] {
            return Some(Self::All(vec![
                Self::comparison(name, Ordering::is_ge, low)?,
                Self::comparison(name, Ordering::is_le, high)?,
            ]));
        }
        let each = split(values, ",").into_iter().map(|value| Self::comparison(name, Ordering::is_eq, value));
        each.collect::<Option<_>>().map(Self::Any)
    }

    fn comparison(name: &'a str, accepts: Accepts, value: &str) -> Option<Self> {
        let value = match serde_json::from_str(value) {
            Ok(value @ (Json::Number(_) | Json::String(_) | Json::Bool(_))) => value,
            _ => value.trim().parse::<Timestamp>().ok()?.to_string().into(),
        };
        Some(Self::Compares(name, accepts, value))
    }

    pub(super) fn holds(&self, value_of: &impl Fn(&str) -> Option<Json>) -> bool {
        match self {
            Self::Any(parts) => parts.iter().any(|part| part.holds(value_of)),
            Self::All(parts) => parts.iter().all(|part| part.holds(value_of)),
            Self::Not(part) => !part.holds(value_of),
            Self::Has(name) => value_of(name).is_some(),
            Self::Compares(name, accepts, given) => {
                value_of(name).and_then(|own| order(&own, given)).is_some_and(accepts)
            }
        }
    }
}

/// `None` for values of different types.
fn order(own: &Json, given: &Json) -> Option<Ordering> {
    let time = |json: &Json| json.as_str()?.parse::<Timestamp>().ok();
    match own {
        Json::Number(own) => own.as_f64()?.partial_cmp(&given.as_f64()?),
        Json::String(own) => Some(own.as_str().cmp(given.as_str()?)),
        Json::Bool(own) => Some(own.cmp(&given.as_bool()?)),
        _ => Some(time(&own["@value"])?.cmp(&time(given)?)),
    }
}

/// Splits outside of quotes and parentheses.
fn split<'a>(text: &'a str, separator: &str) -> Vec<&'a str> {
    let mut parts = Vec::new();
    let mut begin = 0;
    let mut depth = 0;
    let mut is_quoted = false;
    let mut letters = text.char_indices();
    while let Some((index, letter)) = letters.next() {
        match letter {
            '\\' => _ = letters.next(),
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '(' => depth += 1,
            ')' => depth -= 1,
            _ if depth == 0 && index >= begin && text[index..].starts_with(separator) => {
                parts.push(&text[begin..index]);
                begin = index + separator.len();
            }
            _ => {}
        }
    }
    parts.push(&text[begin..]);
    parts
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn holds(text: &str) -> Option<bool> {
        let entity = json!({ "level": 0.5, "name": "Å;(|\"", "on": true, "at": { "@value": "2026-01-02T00:00:00Z" } });
        Some(Condition::parse(text).ok()?.holds(&|name| entity.get(name).cloned()))
    }

    #[test]
    fn the_and_operator_binds_tighter_than_or_and_a_missing_attribute_matches_nothing() {
        for text in ["on|no;no", "level==0.1..0.5", "level==1,0.5", r#"name=="Å;(|\"""#, "at>2026-01-01T00:00:00Z"] {
            assert_eq!(holds(text), Some(true), "{text}");
        }
        for text in ["(on|no);(no)", "no!=1", "level!=0..1", "level>0.5", r#"level=="0.5""#, "on==false"] {
            assert_eq!(holds(text), Some(false), "{text}");
        }
    }

    #[test]
    fn an_unsupported_condition_is_refused() {
        for text in ["level=1", "level>0,5", "name~=a", "level.unitCode", "on;", "(on", "level==1...2", "name==ok"] {
            assert_eq!(holds(text), None, "{text}");
        }
    }
}
