//! Standard output: text for people, or JSON for programs.

use std::fmt::Display;
use std::io::{self, IsTerminal as _, Write};

use serde_json::Value;

#[derive(Clone, Copy)]
pub struct Output {
    is_json: bool,
}

impl Output {
    pub fn new(is_json: bool) -> Self {
        Self { is_json }
    }

    pub fn is_json(&self) -> bool {
        self.is_json
    }

    /// Prints one result: an object for programs, or a text for people.
    pub fn print(self, json: &Value, text: impl Display) -> io::Result<()> {
        if self.is_json { self.json(json) } else { self.line(text) }
    }

    /// Prints one line for programs and flushes it, so that a stream can be followed.
    pub fn json(self, value: &Value) -> io::Result<()> {
        self.line(value)
    }

    /// Prints a remark for people. Beside JSON, it goes to standard error.
    pub fn note(self, note: impl Display) -> io::Result<()> {
        if self.is_json { writeln!(io::stderr(), "{note}") } else { self.line(note) }
    }

    pub fn line(self, line: impl Display) -> io::Result<()> {
        let mut stdout = io::stdout().lock();
        writeln!(stdout, "{line}")?;
        stdout.flush()
    }
}

/// Whether the reader of our output has closed it, as `head` does. That is no failure.
pub fn is_closed(error: &anyhow::Error) -> bool {
    let is_broken_pipe = |cause: &io::Error| cause.kind() == io::ErrorKind::BrokenPipe;
    error.downcast_ref::<io::Error>().is_some_and(is_broken_pipe)
}

/// Asks a question at the terminal. Without one, it fails with `advice`.
pub fn is_confirmed(question: impl Display, advice: impl Display) -> anyhow::Result<bool> {
    anyhow::ensure!(io::stdin().is_terminal(), "{advice}");
    write!(io::stderr(), "{question} [y/N] ")?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}
