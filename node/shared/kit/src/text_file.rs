//! Reads the text files that people give a client: in UTF-8, or as their byte order mark says.

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, ensure};
use kvarter_conventions::text::decode_file;

/// An error about a file, or its context. The path lets a caller find the setting that names the file.
#[derive(Debug)]
pub struct UnusableFile {
    pub path: PathBuf,
    problem: String,
}

impl UnusableFile {
    /// `problem` follows the path, as in `is empty`.
    pub fn new(path: &Path, problem: &str) -> Self {
        Self { path: path.to_owned(), problem: problem.to_owned() }
    }
}

impl fmt::Display for UnusableFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.path.display(), self.problem)
    }
}

impl std::error::Error for UnusableFile {}

pub fn read(file: &Path) -> anyhow::Result<String> {
    std::fs::read(file).and_then(decode_file).with_context(|| UnusableFile::new(file, "cannot be read"))
}

/// A password or token, without the line break after it.
pub fn read_secret(file: &Path) -> anyhow::Result<String> {
    let secret = read(file)?.trim_end_matches(['\r', '\n']).to_owned();
    ensure!(!secret.is_empty(), UnusableFile::new(file, "is empty"));
    Ok(secret)
}

/// Parses TOML that has secrets: an error quotes none of its values.
pub fn secret_toml<T: serde::de::DeserializeOwned>(text: &str) -> anyhow::Result<T> {
    toml::from_str(text).map_err(|error| without_values(&error, text))
}

/// The library's own message shows the whole line, and a value of the wrong type in double quotes.
fn without_values(error: &toml::de::Error, text: &str) -> anyhow::Error {
    let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
    let line = before.matches('\n').count() + 1;
    let message = error.message();
    match (message.find('"'), message.rfind('"')) {
        (Some(first), Some(last)) if first < last => {
            anyhow!("line {line}: {}…{}", &message[..=first], &message[last..])
        }
        _ => anyhow!("line {line}: {message}"),
    }
}
