//! Finds the key in a connector's table that causes an error. Pure.
//!
//! Errors are worded for the command line, and most name their file or their option. The others use [`blame`].

use std::fmt::Display;

use kvarter_kit::part::Fault;

/// An error whose key does not follow from its message.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Blamed {
    /// For the command line.
    pub(crate) message: String,
    pub(crate) fault: Fault,
}

/// For `map_err`. The message stays the same.
pub(crate) fn blame<E: Display>(key: &str) -> impl FnOnce(E) -> anyhow::Error {
    move |error| {
        let fault = Fault::new(key, error);
        Blamed { message: fault.cause.clone(), fault }.into()
    }
}

/// Like `ensure!`, with the key.
pub(crate) fn require(holds: bool, key: &str, cause: &str) -> anyhow::Result<()> {
    if holds { Ok(()) } else { Err(blame(key)(cause)) }
}

/// The keys that a table has, with `_`. There are none on the command line.
#[derive(Default)]
pub(crate) struct TableKeys {
    pub(crate) all: Vec<String>,
    /// Those that name a file, each with its path.
    pub(crate) files: Vec<(String, String)>,
}

impl TableKeys {
    /// `usual_keys` are for an error that names no key of the table; the first that the table has counts.
    pub(crate) fn fault(&self, error: &anyhow::Error, usual_keys: &[&str]) -> Fault {
        if let Some(blamed) = error.downcast_ref::<Blamed>() {
            return blamed.fault.clone();
        }
        let message = format!("{error:#}");
        let files = self.files.iter().filter(|(_, path)| message.starts_with(path.as_str()));
        let of_file = files.max_by_key(|(_, path)| path.len()).map(|(key, _)| key.clone());
        let named = message.split("--").skip(1).map(leading_key);
        let mut candidates = named.chain(usual_keys.iter().map(|key| (*key).to_owned()));
        let key = of_file.or_else(|| candidates.find(|key| self.all.contains(key)));
        Fault::new(&key.unwrap_or_default(), &message)
    }
}

/// The option with which `text` begins, as a key.
fn leading_key(text: &str) -> String {
    let option = text.split(|sign: char| !sign.is_ascii_lowercase() && sign != '-').next();
    option.unwrap_or_default().replace('-', "_")
}
