//! The local part of the audit log: the entries that are waiting to be written, and the files. This module does not
//! talk to other nodes.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use kvarter_actors::alarm_text;
use kvarter_cluster::{Calendar, Clock as _, Ports};
use kvarter_conventions::time::DAY_US;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::spawn_blocking;

use super::attempts::Attempts;
use super::drills::DrillCalls;
use super::files::{self, FileIndex, Files};
use super::{Entry, Outcome};
use crate::config;

/// Maximum size of the entries that are buffered while the disk fails. Further ones are only counted.
const PENDING_BYTES_MAX: usize = 32 << 20;
/// The node raises an alarm once the log reaches this percentage of `audit.bytes`, so that there is time to archive it.
const FILLING_PERCENT: u64 = 80;
/// Maximum number of callers that the alarm about denied calls lists by name.
const NAMED_CALLERS: usize = 3;

pub(crate) struct AuditLog {
    files: Files,
    config: config::Audit,
    ports: Ports,
    /// The time on which the cluster's nodes agree. It is used instead of this machine's clock once the cluster has
    /// started.
    calendar: OnceLock<Arc<Calendar>>,
    /// Random id that distinguishes this process's audit files from all others.
    run: u64,
    pending: Mutex<Pending>,
    recorded: Notify,
    /// Held while pending entries are written. Its value says whether the files are marked as lacking entries.
    writing: Mutex<bool>,
    is_failing: AtomicBool,
}

#[derive(Default)]
struct Pending {
    /// The JSON lines that are waiting to be written, by file name.
    lines: BTreeMap<String, Vec<u8>>,
    attempts: Attempts,
    drills: DrillCalls,
    /// An entry that counts the entries that were dropped because the buffer was full.
    lost: Option<Entry>,
}

impl AuditLog {
    pub(crate) fn open(directory: PathBuf, config: config::Audit, ports: Ports) -> io::Result<Self> {
        Ok(Self {
            files: Files::open(directory)?,
            config,
            run: ports.random.next_u64(),
            ports,
            calendar: OnceLock::new(),
            pending: Mutex::default(),
            recorded: Notify::new(),
            writing: Mutex::default(),
            is_failing: AtomicBool::new(false),
        })
    }

    pub(super) fn follow(&self, calendar: &Arc<Calendar>) {
        self.calendar.get_or_init(|| Arc::clone(calendar));
    }

    /// Adds an entry for the gap, if the previous process of `node` ended with entries that it could not write.
    pub(super) fn report_gap(&self, node: u64) {
        let mut is_marked = self.writing.lock();
        *is_marked = self.files.is_marked_unwritten();
        if *is_marked {
            self.push(&mut self.pending.lock(), Entry { node, outcome: Outcome::Lost, ..Entry::default() });
        }
    }

    pub(super) fn files(&self) -> &Files {
        &self.files
    }

    pub(super) fn record(&self, entry: Entry) {
        let mut pending = self.pending.lock();
        self.advance(&mut pending);
        let entry = if entry.is_attempt() { pending.attempts.add(entry) } else { pending.drills.add(entry) };
        if let Some(entry) = entry {
            self.push(&mut pending, entry);
            self.recorded.notify_one();
        }
    }

    /// Returns when there are entries to write.
    pub(super) async fn recorded(&self) {
        self.recorded.notified().await;
    }

    /// Runs `work` on a thread that may block.
    pub(super) async fn blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let log = Arc::clone(self);
        spawn_blocking(move || work(&log)).await?
    }

    /// Writes and syncs the pending entries. After a failure they stay pending.
    pub(super) fn write(&self) -> io::Result<()> {
        let mut is_marked = self.writing.lock();
        let written = self.write_pending();
        if *is_marked == written.is_err() {
            return written;
        }
        let marked = self.files.mark_unwritten(written.is_err());
        if marked.is_ok() {
            *is_marked = written.is_err();
        }
        written.and(marked)
    }

    fn write_pending(&self) -> io::Result<()> {
        let lines = {
            let mut pending = self.pending.lock();
            self.advance(&mut pending);
            if let Some(lost) = pending.lost.take() {
                self.push(&mut pending, lost);
            }
            pending.lines.clone()
        };
        for (name, written) in lines {
            self.append(&name, self.files.length(&name), &written)?;
            let lines = &mut self.pending.lock().lines;
            let rest = lines.remove(&name).map(|mut all| all.split_off(written.len()));
            lines.extend(rest.filter(|rest| !rest.is_empty()).map(|rest| (name, rest)));
        }
        Ok(())
    }

    /// Writes and syncs the pending entries. Repeated calls are normally only counted and logged together later; this
    /// writes their counts now too.
    pub(super) fn write_with_counts(&self) -> io::Result<()> {
        let mut pending = self.pending.lock();
        for entry in pending.attempts.take_counts().into_iter().chain(pending.drills.take_counts()) {
            self.push(&mut pending, entry);
        }
        drop(pending);
        self.write()
    }

    /// Appends to a file with [`Files::append`]. A failure raises an alarm until the next append succeeds.
    pub(super) fn append(&self, name: &str, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let appended = self.files.append(name, offset, bytes);
        let was_failing = self.is_failing.swap(appended.is_err(), Ordering::Relaxed);
        if let (Err(error), false) = (&appended, was_failing) {
            tracing::error!(file = name, %error, "the audit log cannot be written");
        }
        appended
    }

    pub(super) fn prune(&self) -> io::Result<()> {
        self.files.prune(&self.first_day(), &files::day_of(self.now_us()), self.config.bytes)
    }

    pub(super) fn days(&self) -> u64 {
        u64::from(self.config.days)
    }

    /// The oldest day that is kept.
    pub(super) fn first_day(&self) -> String {
        let confirmed_us = self.calendar.get().map_or_else(|| self.now_us(), |calendar| calendar.confirmed().0);
        files::day_of(confirmed_us - i64::from(self.config.days) * DAY_US)
    }

    pub(super) fn complaints(&self) -> Vec<String> {
        let mut complaints = Vec::new();
        let mut suspects = Vec::from_iter(self.pending.lock().attempts.suspects());
        if suspects.len() > NAMED_CALLERS {
            let more = suspects.drain(NAMED_CALLERS..).len();
            suspects.push(format!("{more} more"));
        }
        if !suspects.is_empty() {
            let suspects = suspects.join(" and ");
            complaints.push(alarm_text::many_denials(suspects));
        }
        if self.is_failing.load(Ordering::Relaxed) {
            complaints.push(alarm_text::AUDIT_FAILS.to_owned());
        }
        if self.files.index(FileIndex::bytes) > self.config.bytes / 100 * FILLING_PERCENT {
            let text = alarm_text::AUDIT_FULL;
            complaints.push(text.to_owned());
        }
        complaints
    }

    fn advance(&self, pending: &mut Pending) {
        let now_us = self.now_us();
        for entry in pending.attempts.advance(now_us).into_iter().chain(pending.drills.advance(now_us)) {
            self.push(pending, entry);
        }
    }

    /// Timestamps `entry` and queues it for writing. The time is read under the lock, so that each file is sorted by
    /// time.
    fn push(&self, pending: &mut Pending, entry: Entry) {
        if pending.lines.values().map(Vec::len).sum::<usize>() > PENDING_BYTES_MAX {
            let lost = pending.lost.get_or_insert_default();
            let count = lost.count.unwrap_or(0) + entry.count.unwrap_or(1);
            *lost = Entry { node: entry.node, outcome: Outcome::Lost, count: Some(count), ..Entry::default() };
            return;
        }
        let entry = Entry { time_us: self.now_us(), ..entry };
        let lines = pending.lines.entry(files::name_for(&entry, self.run)).or_default();
        serde_json::to_writer(&mut *lines, &entry).expect("texts and numbers");
        lines.push(b'\n');
    }

    fn now_us(&self) -> i64 {
        self.calendar.get().map_or_else(|| self.ports.clock.now(), |calendar| calendar.now()).0
    }
}
