//! Finds which key of a connector's table in the configuration file caused an error. Pure.
//!
//! Error messages are worded for the command line, so they do not name the key. Instead, an error carries its exact
//! key, a list of keys that may be wrong, or the path of the file that could not be used.

use std::fmt::Display;
use std::path::Path;

use kvarter_kit::part::Fault;
use kvarter_kit::text_file::UnusableFile;

/// An error that is known to be caused by one particular configuration key.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ConfigKeyError {
    /// The error message as it is shown on the command line.
    pub(crate) message: String,
    pub(crate) fault: Fault,
}

/// Returns a function for `map_err` that attaches the configuration `key` to an error, without changing its message.
pub(crate) fn at_key<E: Display>(key: &str) -> impl FnOnce(E) -> anyhow::Error {
    move |error| {
        let fault = Fault::new(key, error);
        ConfigKeyError { message: fault.cause.clone(), fault }.into()
    }
}

/// Like `ensure!`: fails with `cause` unless the condition holds, and attaches the configuration `key` to the error.
pub(crate) fn require(holds: bool, key: &str, cause: &str) -> anyhow::Result<()> {
    if holds { Ok(()) } else { Err(at_key(key)(cause)) }
}

/// An error, or the context of an error, that may be caused by any of several configuration keys.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Suspicion {
    message: String,
    keys: &'static [&'static str],
}

/// Creates an error that will be attributed to the first of `keys` that is set in the connector's table.
pub(crate) fn suspect(keys: &'static [&'static str], message: impl Into<String>) -> Suspicion {
    Suspicion { message: message.into(), keys }
}

/// The keys that are set in a connector's configuration table, spelled with underscores. Empty for a connector that was
/// started from the command line.
#[derive(Default)]
pub(crate) struct TableKeys {
    pub(crate) all: Vec<String>,
    /// The keys whose value is a file, as pairs of key and path.
    pub(crate) files: Vec<(String, String)>,
}

impl TableKeys {
    /// Determines which key in the connector's configuration table caused `error`. If the error does not indicate a
    /// key, blames the first of `default_keys` that is set in the table.
    pub(crate) fn fault(&self, error: &anyhow::Error, default_keys: &[&str]) -> Fault {
        if let Some(keyed) = error.downcast_ref::<ConfigKeyError>() {
            return keyed.fault.clone();
        }
        let path = error.downcast_ref::<UnusableFile>().map(|file| file.path.as_path());
        let of_file = self.files.iter().find(|(_, named)| Some(Path::new(named)) == path).map(|(key, _)| key.as_str());
        let suspected = error.downcast_ref::<Suspicion>().map_or(&[][..], |suspicion| suspicion.keys);
        let mut candidates = suspected.iter().chain(default_keys).copied();
        let key = of_file.or_else(|| candidates.find(|key| self.all.iter().any(|set| set == key)));
        Fault::new(key.unwrap_or_default(), error)
    }
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    #[test]
    fn the_key_of_an_error_does_not_depend_on_its_message() {
        let all = ["broker", "user", "ca"].map(str::to_owned).to_vec();
        let keys = TableKeys { all, files: vec![("ca".to_owned(), "ca.pem".to_owned())] };
        let key = |error: anyhow::Error| keys.fault(&error.context("mqtt://broker"), &["broker"]).key;
        assert_eq!(key(suspect(&["client_id", "user"], "reworded").into()), "user");
        assert_eq!(key(UnusableFile::new(Path::new("ca.pem"), "reworded").into()), "ca");
        assert_eq!(key(anyhow!("ca.pem: check --user")), "broker");
    }
}
