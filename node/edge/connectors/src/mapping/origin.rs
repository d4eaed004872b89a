//! Records where the keys of a mapping were set, so that an error can name the command-line option or the line of the
//! file. Pure.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use kvarter_kit::part::Fault;

use crate::key_error::ConfigKeyError;

#[derive(Debug, Default)]
pub(crate) struct Origin {
    pub(super) file: Option<PathBuf>,
    pub(super) text: String,
    /// The keys that were set by command-line options, such as `down.rate_max`.
    pub(super) options: Vec<&'static str>,
}

impl Origin {
    pub(crate) fn of_file(file: &Path, text: String) -> Self {
        Self { file: Some(file.to_owned()), text, options: Vec::new() }
    }

    /// Returns a number that changes with the mapping's text, and is the same in every process.
    pub(crate) fn digest(&self) -> u64 {
        let digest = ring::digest::digest(&ring::digest::SHA256, self.text.as_bytes());
        digest.as_ref().iter().take(6).fold(0, |high, byte| (high << 8) | u64::from(*byte))
    }

    /// Adds the location to a syntax error, or to an error about a key of the mapping such as `down.topic`.
    pub(crate) fn locate(&self, error: &anyhow::Error) -> anyhow::Error {
        let message = format!("{error:#}");
        let key = error.downcast_ref::<ConfigKeyError>().map_or("", |keyed| keyed.fault.key.as_str());
        let fault = if let Some(syntax) = error.downcast_ref::<serde_saphyr::Error>() {
            self.fault_at(syntax.location().map(|location| location.line()), syntax.without_snippet())
        } else if self.options.contains(&key) {
            Fault::new(&key.replace('.', "_"), &message)
        } else {
            self.fault_at(line_of(&self.text, key), &message)
        };
        ConfigKeyError { message, fault }.into()
    }

    fn fault_at(&self, line: Option<u64>, cause: impl Display) -> Fault {
        let Some(file) = &self.file else { return Fault::new("", cause) };
        let line = line.map(|line| format!(":{line}")).unwrap_or_default();
        Fault::new("mapping", format!("{}{line}: {cause}", file.display()))
    }
}

/// Returns the line of a dotted key in YAML text. If the key is missing, returns the line of its nearest ancestor.
fn line_of(text: &str, key: &str) -> Option<u64> {
    let mut names = key.split('.');
    let top = format!("{}:", names.next()?);
    let lines: Vec<&str> = text.lines().collect();
    let mut index = lines.iter().position(|line| line.starts_with(&top))?;
    for name in names {
        let name = format!("{name}:");
        let has_name = |line: &&str| line.split([' ', '{', ',']).any(|word| word == name);
        index += lines[index..].iter().position(has_name).unwrap_or(0);
    }
    u64::try_from(index + 1).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_found_below_its_parent_in_block_and_flow_style() {
        let text = "topic: a\nattributes: {level: /l}\ndown:\n  append_topic: b\n  topic: c\n";
        let keys = ["topic", "attributes.level", "down.topic", "down.message", "kind"];
        assert_eq!(keys.map(|key| line_of(text, key)), [Some(1), Some(2), Some(5), Some(3), None]);
    }
}
