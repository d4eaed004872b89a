//! Finds the key in a connector's table that causes an error. Pure.
//!
//! Errors are worded for the command line. They carry their key ([`at_key`]), the keys that may be wrong ([`suspect`]), or
//! the path of their file.

use std::fmt::Display;
use std::path::Path;

use kvarter_kit::part::Fault;
use kvarter_kit::text_file::UnusableFile;

/// An error whose key is known.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ConfigKeyError {
    /// For the command line.
    pub(crate) message: String,
    pub(crate) fault: Fault,
}

/// For `map_err`. The message stays the same.
pub(crate) fn at_key<E: Display>(key: &str) -> impl FnOnce(E) -> anyhow::Error {
    move |error| {
        let fault = Fault::new(key, error);
        ConfigKeyError { message: fault.cause.clone(), fault }.into()
    }
}

/// Like `ensure!`, with the key.
pub(crate) fn require(holds: bool, key: &str, cause: &str) -> anyhow::Result<()> {
    if holds { Ok(()) } else { Err(at_key(key)(cause)) }
}

/// An error that one of several keys may cause, or the context of one.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Suspicion {
    message: String,
    keys: &'static [&'static str],
}

/// The first of the `keys` that the table has counts.
pub(crate) fn suspect(keys: &'static [&'static str], message: impl Into<String>) -> Suspicion {
    Suspicion { message: message.into(), keys }
}

/// The keys that a table has, with `_`. There are none on the command line.
#[derive(Default)]
pub(crate) struct TableKeys {
    pub(crate) all: Vec<String>,
    /// Those that name a file, each with its path.
    pub(crate) files: Vec<(String, String)>,
}

impl TableKeys {
    /// `default_keys` are for an error that names no key of the table; the first that the table has counts.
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
    fn the_key_does_not_depend_on_the_words() {
        let all = ["broker", "user", "ca"].map(str::to_owned).to_vec();
        let keys = TableKeys { all, files: vec![("ca".to_owned(), "ca.pem".to_owned())] };
        let key = |error: anyhow::Error| keys.fault(&error.context("mqtt://broker"), &["broker"]).key;
        assert_eq!(key(suspect(&["client_id", "user"], "reworded").into()), "user");
        assert_eq!(key(UnusableFile::new(Path::new("ca.pem"), "reworded").into()), "ca");
        assert_eq!(key(anyhow!("ca.pem: check --user")), "broker");
    }
}
