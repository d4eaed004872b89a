//! Reads a value of a part's table that is no option of a command, such as `mail_server`.

use serde::de::DeserializeOwned;

use super::Fault;

/// `value` is at `key`. A fault has the path of the wrong key below that, and quotes no text, which may be a secret.
pub fn parse_typed<T: DeserializeOwned>(key: &str, value: toml::Value) -> Result<T, Fault> {
    value.try_into().map_err(|error| Fault::new(&path_of(key, &error), without_values(error.message())))
}

/// The library names keys only in its text.
fn path_of(key: &str, error: &toml::de::Error) -> String {
    let quoted_after = |text: &str, words: &str| Some(text.rsplit_once(words)?.1.split('`').next()?.to_owned());
    let mut path = vec![key.to_owned()];
    path.extend(quoted_after(&error.to_string(), "\nin `"));
    path.extend(quoted_after(error.message(), "unknown field `"));
    path.retain(|part| !part.is_empty());
    path.join(".")
}

fn without_values(message: &str) -> String {
    match (message.find('"'), message.rfind('"')) {
        (Some(first), Some(last)) if first < last => format!("{}…{}", &message[..=first], &message[last..]),
        _ => message.to_owned(),
    }
}
