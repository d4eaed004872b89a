//! Messages on standard error, beside a command's result: the progress of long work, and notes.

use std::fmt::Display;
use std::time::Duration;

use tokio::time::Instant;

const INTERVAL: Duration = Duration::from_secs(2);

pub struct Progress {
    shown: Instant,
}

impl Progress {
    #[expect(clippy::new_without_default, reason = "it reads the clock")]
    pub fn new() -> Self {
        Self { shown: Instant::now() }
    }

    /// Prints a line, at most every two seconds. Short work prints none.
    pub fn show(&mut self, line: impl Display) {
        if self.shown.elapsed() >= INTERVAL {
            self.shown = Instant::now();
            note(line);
        }
    }
}

#[expect(clippy::print_stderr, reason = "it is no result")]
pub fn note(line: impl Display) {
    eprintln!("{line}");
}
