//! The terminal: events scroll by, and the status below them is redrawn in place.
//!
//! Everything goes to standard error, so that standard output has only the summary. Without a terminal, the status is
//! one line every few seconds.
use std::fmt::Display;
use std::io::{self, IsTerminal, Stderr, Write};
use std::time::Duration;

use tokio::time::Instant;

use super::status::Status;

/// Between two status lines if there is no terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Console {
    output: Stderr,
    is_terminal: bool,
    /// The status at the bottom of the terminal; empty if there is none.
    block: String,
    next_line: Instant,
}

impl Console {
    pub(super) fn new() -> Self {
        let output = io::stderr();
        let is_terminal = output.is_terminal();
        Self { output, is_terminal, block: String::new(), next_line: Instant::now() + LINE_INTERVAL }
    }

    /// Prints an event on a line of its own, which stays.
    pub(super) fn print(&mut self, event: &dyn Display) -> io::Result<()> {
        self.erase()?;
        writeln!(self.output, "{event}")?;
        self.draw()
    }

    /// Replaces the last status with `status`.
    pub(super) fn show(&mut self, status: &Status) -> io::Result<()> {
        if self.is_terminal {
            self.erase()?;
            self.block = status.block();
            return self.draw();
        }
        if self.next_line <= Instant::now() {
            self.next_line = Instant::now() + LINE_INTERVAL;
            writeln!(self.output, "{}", status.line())?;
        }
        Ok(())
    }

    /// Shows the last `status`, which stays; later output is written below.
    pub(super) fn finish(&mut self, status: &Status) -> io::Result<()> {
        self.next_line = Instant::now();
        self.show(status)?;
        self.keep();
        Ok(())
    }

    /// Leaves the last status in place.
    pub(super) fn keep(&mut self) {
        self.block.clear();
    }

    /// Moves to the first column of the status and clears from there.
    fn erase(&mut self) -> io::Result<()> {
        match self.block.lines().count() {
            0 => Ok(()),
            lines => write!(self.output, "\x1b[{lines}F\x1b[0J"),
        }
    }

    /// Lines wider than the terminal are cut, or the status would be taller than its number of lines.
    fn draw(&mut self) -> io::Result<()> {
        if !self.block.is_empty() {
            write!(self.output, "\x1b[?7l{}\x1b[?7h", self.block)?;
        }
        self.output.flush()
    }
}
