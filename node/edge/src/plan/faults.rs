//! What is wrong with `edge.toml`, each fault with its line.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};

use kvarter_kit::part::{Fault, options_as_keys};
use kvarter_kit::printable;

/// Shown as one line for each fault: `FILE:LINE: part: cause`.
#[derive(Debug)]
pub struct Faults {
    file: PathBuf,
    /// The line of each key by its dotted path, such as `notifier.receiver.0.mail`, with `_` for `-`.
    lines: BTreeMap<String, usize>,
    all: BTreeSet<FileFault>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileFault {
    /// From 1. `None`: it is about the whole file.
    pub line: Option<usize>,
    /// The name of a part or of another table. Empty: none.
    pub part: String,
    pub cause: String,
}

impl Faults {
    pub(super) fn new(file: &Path) -> Self {
        Self { file: file.to_owned(), lines: BTreeMap::new(), all: BTreeSet::new() }
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Ordered by line.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &FileFault> {
        self.all.iter()
    }

    /// Adds a fault of the table with the dotted path `table`. A key that the file lacks has the line of its table.
    pub(crate) fn add(&mut self, table: &str, fault: &Fault) {
        let line = self.line_of(&joined(table, &fault.key));
        self.add_at(line, table.rsplit('.').next().unwrap_or_default(), &fault.cause);
    }

    /// Adds what a part has found. Its code also serves its command, and so may name an option instead of a key.
    pub(crate) fn add_of_part(&mut self, table: &str, found: &[Fault]) {
        for fault in found {
            self.add(table, &Fault::new(&fault.key, options_as_keys(&fault.cause)));
        }
    }

    /// The value of `result`; its fault is added.
    pub(crate) fn take<T>(&mut self, table: &str, result: Result<T, Fault>) -> Option<T> {
        result.inspect_err(|fault| self.add(table, fault)).ok()
    }

    pub(super) fn add_at(&mut self, line: Option<usize>, part: &str, cause: &str) {
        self.all.insert(FileFault { line, part: part.to_owned(), cause: printable(cause, usize::MAX) });
    }

    pub(super) fn note_line(&mut self, path: &str, line: usize) {
        self.lines.insert(path.replace('-', "_"), line);
    }

    /// Lets the key `path`, which inherits the value at `source`, have the lines of that value.
    pub(super) fn inherit_lines(&mut self, path: &str, source: &str) {
        for (known, line) in self.lines.clone() {
            let rest = known.strip_prefix(source).filter(|rest| rest.is_empty() || rest.starts_with('.'));
            if let Some(rest) = rest {
                self.note_line(&format!("{path}{rest}"), line);
            }
        }
    }

    /// The line of the key, or else of the nearest table around it.
    pub(super) fn line_of(&self, path: &str) -> Option<usize> {
        let path = path.replace('-', "_");
        let mut outwards = std::iter::successors(Some(path.as_str()), |path| Some(path.rsplit_once('.')?.0));
        outwards.find_map(|path| self.lines.get(path).copied())
    }
}

/// The dotted path of `key` in `table`. Each may be empty.
pub(super) fn joined(table: &str, key: &str) -> String {
    let dot = if table.is_empty() || key.is_empty() { "" } else { "." };
    format!("{table}{dot}{key}")
}

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = |fault: &FileFault| {
            let line = fault.line.map(|line| format!(":{line}")).unwrap_or_default();
            let part = if fault.part.is_empty() { String::new() } else { format!(" {}:", fault.part) };
            format!("{}{line}:{part} {}", self.file.display(), fault.cause)
        };
        f.write_str(&self.all.iter().map(shown).collect::<Vec<_>>().join("\n"))
    }
}

impl std::error::Error for Faults {}
