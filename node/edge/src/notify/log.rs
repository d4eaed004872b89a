//! Where the notifier logs what it has delivered, and what has failed.

use std::fmt::Display;
use std::io;

use kvarter_kit::output::Output;
use serde_json::{Value, json};

#[derive(Clone, Copy)]
pub(super) enum Log {
    /// The standard output of `kvarter alarm notify`.
    Command(Output),
    /// The log that all parts of an edge process share.
    Part,
}

impl Log {
    pub(super) fn write(self, json: &Value, text: impl Display) -> io::Result<()> {
        match self {
            Self::Command(output) => match output.print(json, text) {
                // The output may go to a file on the disk that an alarm is about.
                Err(error) if error.kind() == io::ErrorKind::StorageFull => {}
                printed => printed?,
            },
            Self::Part => kvarter_kit::log(text),
        }
        Ok(())
    }

    /// A failure that concerns no single receiver.
    pub(super) fn error(self, error: &str) -> io::Result<()> {
        self.write(&json!({ "receiver": "", "error": error }), error)
    }
}
