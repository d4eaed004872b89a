//! Tests whether the directories of a part that hangs answer. If they do, the cause is no dead mount.

use std::path::PathBuf;
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

use kvarter_kit::part::place;
use tokio::time::Instant;

use crate::plan::PlannedPart;

/// After a late answer. A part whose mount has returned wakes within this time.
const PAUSE: Duration = Duration::from_secs(60);
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct DirectoryProbe {
    /// With its deadline. It may block, and then there is no further one.
    thread: Option<(JoinHandle<()>, Instant)>,
    ended: Option<Instant>,
}

impl DirectoryProbe {
    /// Probes from time to time while it is called. Returns whether all directories have just answered in time.
    pub(super) fn poll(&mut self, part: &PlannedPart, now: Instant) -> bool {
        if let Some((_, deadline)) = self.thread.take_if(|(thread, _)| thread.is_finished()) {
            self.ended = Some(now);
            return now <= deadline;
        }
        if self.thread.is_none() && self.ended.is_none_or(|ended| now >= ended + PAUSE) {
            self.thread = spawn(part).map(|thread| (thread, now + TIMEOUT));
        }
        false
    }
}

/// `None` if a directory is unknown, or no thread can start.
fn spawn(part: &PlannedPart) -> Option<JoinHandle<()>> {
    let paths = part.needs.directories.iter().map(|key| part.settings.table.get(*key)?.as_str().map(PathBuf::from));
    let paths = paths.collect::<Option<Vec<_>>>()?;
    let probe = move || {
        for path in paths {
            // A cache could serve a read. A refusal is an answer too.
            drop(place::try_writing(&path));
        }
    };
    Builder::new().name("directories".to_owned()).spawn(probe).ok()
}
