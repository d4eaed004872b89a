//! A standby's test of whether it would do better than a holder that fails. It tries the connections as
//! `kvarter edge check` does, but reads no plant.

use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_kit::{label_log, log};
use tokio::time::Instant;

use super::thread::{STACK_BYTES, described};
use crate::check::probe;
use crate::plan::PlannedPart;

/// A provider may limit the rate of calls.
const INTERVAL: Duration = Duration::from_secs(60);
/// A longer probe has failed. The holder must learn of that before it yields.
const TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Default)]
pub(super) struct StandbyProbe {
    /// It may block, and then there is no further one. It returns whether it has passed.
    thread: Option<JoinHandle<bool>>,
    began: Option<Instant>,
    has_failed: bool,
}

impl StandbyProbe {
    /// Probes from time to time while it is called. Returns whether the last probe has failed.
    pub(super) fn poll(&mut self, part: &PlannedPart, now: Instant) -> bool {
        if let Some(thread) = self.thread.take_if(|thread| thread.is_finished()) {
            self.has_failed = !matches!(thread.join(), Ok(true));
        }
        let age = self.began.map_or(INTERVAL, |began| now - began);
        if self.thread.is_some() {
            self.has_failed |= age >= TIMEOUT;
        } else if age >= INTERVAL {
            self.began = Some(now);
            match spawn(part.clone(), self.has_failed) {
                Ok(thread) => self.thread = Some(thread),
                Err(_no_thread) => self.has_failed = true,
            }
        }
        self.has_failed
    }
}

fn spawn(part: PlannedPart, has_failed_before: bool) -> std::io::Result<JoinHandle<bool>> {
    std::thread::Builder::new().name("probe".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        label_log(&part.settings.name);
        let Err(error) = run(&part) else { return true };
        if !has_failed_before {
            log(format_args!("fails on its server, and would fail here too: {error:#}"));
        }
        false
    })
}

fn run(part: &PlannedPart) -> anyhow::Result<()> {
    part.needs.runtime().context("cannot start a runtime")?.block_on(Box::pin(async {
        let client = part.connection.connect().await?;
        let faults = probe(part, Some(client)).await;
        ensure!(faults.is_empty(), described(&faults));
        Ok(())
    }))
}
