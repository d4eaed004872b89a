//! Polls the folder, and takes each complete file through three steps: store its values, write its record, move it away.
//!
//! Each step can be repeated, and the file stays in the folder until the last one. After a crash, or on another server,
//! the file is therefore found again and gets the same id. If its record exists, only the move is left. Otherwise the
//! values are stored again under that id, which adds those that are missing.
//!
//! A file that cannot be read is refused, and the next one is taken. A failure of the cluster or the folder ends the round
//! instead, since a later file must not be stored before the one that it corrects.
//!
//! The client writes to the cluster only while this server has the lease, and each change of the folder waits for it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::Backoff;
use kvarter_import::readings::FileDeliveryReport;
use kvarter_kit::{counted, log, random, through_outages, time};
use kvarter_records::kinds::connector::Delivery;
use kvarter_records::{Record, kinds};
use tokio::time::{Instant, sleep};

use super::Files;
use super::copy::{self, DeliveryIds, FetchedFile};
use super::coverage::Coverage;
use super::crashes::{self, CrashMarks};
use super::delivery::Courier;
use super::expiry::{self, Keep};
use super::folder::FolderEntry;
use super::inbox::Inbox;
use super::names::{AGAIN_PREFIX, DONE, REFUSED, id_in, is_ignored, is_selected, reason_beside, with_id, without_id};
use super::punctuality::Punctuality;
use super::records::{DeliveryRecord, DeliveryRecords};
use super::undone::UndoMarks;
use crate::directory::Directory;
use crate::lease::Lease;

/// The folder is listed once in each settle time, within these bounds.
const POLL_PAUSE_MIN: Duration = Duration::from_millis(50);
const POLL_PAUSE_MAX: Duration = Duration::from_secs(15);
/// The pauses after failed rounds. Each attempt may read a large file again.
const BACKOFF: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(60) };
/// Pause between two searches for old files in `done/`, unless they are kept for a shorter time.
const SWEEP_PAUSE: Duration = Duration::from_hours(1);
/// Pause between two searches for undone deliveries, unless files settle in a shorter time.
const UNDO_SEARCH_PAUSE: Duration = Duration::from_mins(1);
/// How long a file that was put away is watched for an upload that continues.
const GROWTH_WATCH: SignedDuration = SignedDuration::from_hours(24);

pub(super) struct Watcher<'a> {
    files: &'a Files,
    directory: &'a Directory<'a>,
    lease: &'a Lease,
    crash_marks: &'a CrashMarks<'a>,
    records: DeliveryRecords<'a>,
    ids: DeliveryIds,
    inbox: Inbox,
    punctuality: Punctuality,
    coverage: Coverage,
    /// The files that have been counted but cannot be moved, by the ids of their arrivals. They are not read again.
    unmoved: BTreeMap<String, UnmovedFile>,
    /// The files that were put away lately, by their new paths.
    moved: BTreeMap<PathBuf, MovedFile>,
    /// The names of the subfolders and links that the twin has a notice about.
    passed_over: Vec<String>,
    undo_marks: UndoMarks,
    undos_searched_at: Option<Instant>,
    /// Names a delivery that counts although the folder marks it as undone.
    lost_undo: Option<String>,
    started_at: Instant,
    swept_at: Option<Instant>,
    /// Why old files could not be deleted in the last sweep.
    sweep_problem: Option<String>,
}

struct UnmovedFile {
    record: DeliveryRecord,
    problem: String,
}

struct MovedFile {
    bytes: u64,
    at: Timestamp,
}

/// What has become of a file that seemed complete.
enum Attempt {
    Counted(DeliveryRecord),
    /// It has changed since it was listed, and has to settle again.
    Changed,
    /// It waits for the end of its last line.
    Postponed,
}

impl<'a> Watcher<'a> {
    /// Restores the connector's state from its records.
    pub(super) async fn start(
        files: &'a Files,
        directory: &'a Directory<'a>,
        lease: &'a Lease,
        crash_marks: &'a CrashMarks<'a>,
    ) -> anyhow::Result<Self> {
        let client = directory.client;
        let connector = &directory.owner.connector;
        let own_name = std::slice::from_ref(directory.health.twin());
        let own_twin = through_outages(|| client.twins_following_all(own_name)).await?.into_values().next();
        let own_twin = Record::<kinds::Connector>::owning(own_twin.context("the connector's twin was retired")?);
        let mut watcher = Self {
            files,
            directory,
            lease,
            crash_marks,
            records: DeliveryRecords { client, connector },
            ids: DeliveryIds::new(connector, &files.options.words),
            inbox: Inbox::new(files.settle),
            punctuality: Punctuality::new(files.cadence, own_twin.registered_at()),
            coverage: Coverage::default(),
            unmoved: BTreeMap::new(),
            moved: BTreeMap::new(),
            passed_over: Vec::new(),
            undo_marks: UndoMarks::default(),
            undos_searched_at: None,
            lost_undo: None,
            started_at: Instant::now(),
            swept_at: None,
            sweep_problem: None,
        };
        for record in watcher.records.list().await? {
            watcher.punctuality.note(&record);
            watcher.coverage.note(record.supplied_devices);
            watcher.watch_growth(record.destination(&record.file), record.bytes, record.received_at);
        }
        Ok(watcher)
    }

    /// Reports each failure to the connector's twin, and tries again.
    pub(super) async fn run(mut self) -> ! {
        let mut failures = 0;
        loop {
            self.lease.held().await;
            let mut pause = self.files.settle.clamp(POLL_PAUSE_MIN, POLL_PAUSE_MAX);
            if let Err(error) = Box::pin(self.run_round()).await {
                failures += 1;
                pause = pause.max(BACKOFF.delay(failures, random()));
                self.directory.health.fail(format_args!("{error:#}"));
            } else {
                failures = 0;
                self.report_health();
            }
            sleep(pause).await;
        }
    }

    async fn run_round(&mut self) -> anyhow::Result<()> {
        let Files { folder, options, .. } = self.files;
        self.take_back_grown().await;
        let mut listed = folder.list("").await.with_context(|| format!("{folder} cannot be listed"))?;
        self.sweep().await?;
        self.undo_marks = UndoMarks::among(&listed);
        Box::pin(self.mark_undos()).await;
        Box::pin(self.crash_marks.delete_outdated(&listed, &self.ids)).await;
        listed.retain(|entry| !is_ignored(&entry.name()) && is_selected(&entry.name(), &self.files.patterns));
        let (files, others): (Vec<_>, Vec<_>) = listed.into_iter().partition(|entry| entry.is_file);
        self.note_passed_over(&others);
        let ready = self.inbox.update(files, Instant::now());
        let arrivals: BTreeSet<String> = ready.iter().map(|entry| self.ids.of_arrival(entry)).collect();
        self.unmoved.retain(|arrival, _| arrivals.contains(arrival));

        let courier = Courier::new(self.directory, &options.readings);
        for entry in &ready {
            let attempt = Box::pin(self.attempt(entry, &courier)).await;
            match attempt.with_context(|| format!("`{}` cannot be stored yet", entry.name()))? {
                Attempt::Counted(record) => self.put_away(entry, record).await,
                Attempt::Changed => {}
                Attempt::Postponed => break,
            }
        }
        self.report_punctuality().await
    }

    /// Fetches and counts a file, unless that has ended the connector too often.
    async fn attempt(&mut self, entry: &FolderEntry, courier: &Courier<'_>) -> anyhow::Result<Attempt> {
        let arrival = self.ids.of_arrival(entry);
        if let Some(unmoved) = self.unmoved.remove(&arrival) {
            return Ok(Attempt::Counted(unmoved.record));
        }
        let crash_marks = self.crash_marks;
        let Some(mark) = Box::pin(crash_marks.next(&arrival)).await? else {
            let unread = FetchedFile::unread(arrival, crashes::REFUSAL.to_owned());
            return Box::pin(self.count(entry, unread, courier)).await;
        };
        let counting = Box::pin(async {
            match copy::fetch(&self.files.folder, entry, &self.ids).await? {
                Some(fetched) => Box::pin(self.count(entry, fetched, courier)).await,
                None => Ok(Attempt::Changed),
            }
        });
        Box::pin(crash_marks.during(&mark, counting)).await
    }

    /// Stores or refuses a file and records that, unless it has been done before.
    async fn count(
        &mut self,
        entry: &FolderEntry,
        mut fetched: FetchedFile,
        courier: &Courier<'_>,
    ) -> anyhow::Result<Attempt> {
        let arrival = self.ids.of_arrival(entry);
        if fetched.ends_within_line && self.inbox.postpone(entry, Instant::now()) {
            return Ok(Attempt::Postponed);
        }
        let name = entry.name();
        if let Some(id) = id_in(&name) {
            if name.starts_with(AGAIN_PREFIX) {
                fetched.id = self.ids.again(&fetched.id, id);
            } else if self.undo_marks.contains(id) || self.records.is_undone(id).await? {
                return Ok(self.leave_undone(entry, id));
            } else {
                fetched.id = self.ids.of_returned(&fetched.id, id);
            }
        }
        let record = match self.records.find(&fetched.id).await? {
            None if self.undo_marks.contains(&fetched.id) => return Ok(self.leave_undone(entry, &fetched.id)),
            Some(known) if known.arrival == arrival => known,
            Some(known) if known.refusal.is_none() => {
                let repeated = DeliveryRecord { arrival, repeats: known.repeats + 1, ..known };
                self.records.write(&repeated, None).await?;
                log(format_args!("`{}` repeats the delivery {}, and is not stored again", entry.name(), repeated.id));
                repeated
            }
            // A refused file is read again when it is put back, since its devices may have been registered meanwhile.
            refused => {
                let repeats = refused.map_or(0, |refused| refused.repeats + 1);
                Box::pin(self.deliver(entry, fetched, repeats, courier)).await?
            }
        };
        Ok(Attempt::Counted(record))
    }

    /// Passes over the file of the undone delivery `id`. The result only says where to put it away, and is not recorded.
    fn leave_undone(&self, entry: &FolderEntry, id: &str) -> Attempt {
        let file = entry.name();
        let notice = format!(
            "`{file}` is not stored, since it was undone: to store it, move it from {DONE}/ into the folder as \
             `{AGAIN_PREFIX}{}`",
            with_id(&file, id)
        );
        self.directory.health.keep_notice("an undone file", &notice);
        Attempt::Counted(DeliveryRecord { id: id.to_owned(), file, ..DeliveryRecord::default() })
    }

    /// Marks new undos in the folder from time to time. A failure must not hold up the files.
    async fn mark_undos(&mut self) {
        if self.undos_searched_at.is_some_and(|at| at.elapsed() < self.files.settle.min(UNDO_SEARCH_PAUSE)) {
            return;
        }
        self.undos_searched_at = Some(Instant::now());
        let marking = async {
            let imports = self.records.imports().await?;
            self.lost_undo = self.undo_marks.lost_undo(&imports);
            self.undo_marks.add(&imports, &self.files.folder, self.lease).await
        };
        if let Err(error) = marking.await {
            self.directory.health.keep_notice("undone files", &format!("{error:#}"));
        }
    }

    async fn deliver(
        &mut self,
        entry: &FolderEntry,
        FetchedFile { id, copy, .. }: FetchedFile,
        repeats: i64,
        courier: &Courier<'_>,
    ) -> anyhow::Result<DeliveryRecord> {
        let earlier = self.earlier_delivery(entry).await?;
        // A file that is put back is meant to be stored now, however old it is.
        let newer_ids = if earlier.is_some() { BTreeSet::new() } else { self.newer_deliveries(entry).await };
        let file = earlier.map_or_else(|| without_id(&entry.name()), |earlier| earlier.file);
        let mut outcome = match copy {
            Ok(copy) => Box::pin(courier.deliver(copy, &id, &file, newer_ids)).await?,
            Err(reason) => Err(reason),
        };
        let mut supplied_devices = 0;
        if let Ok(report) = &mut outcome
            && report.new > 0
        {
            supplied_devices = report.devices;
            report.remarks.splice(..0, self.coverage.remark(supplied_devices));
        }
        let report = outcome.as_ref().ok();
        let record = DeliveryRecord {
            id,
            file,
            bytes: entry.bytes,
            received_at: self.now(),
            arrival: self.ids.of_arrival(entry),
            repeats,
            refusal: outcome.as_ref().err().cloned(),
            is_partly_refused: report.is_some_and(|report| report.is_partly_refused),
            has_new_values: report.is_some_and(|report| !report.is_undone && report.new + report.corrected > 0),
            supplied_devices,
        };
        self.records.write(&record, report).await?;
        self.punctuality.note(&record);
        self.coverage.note(supplied_devices);
        self.announce(&record, report);
        Ok(record)
    }

    /// The delivery whose id a file has in its name, because it has come back from `done/` or `refused/`.
    async fn earlier_delivery(&self, entry: &FolderEntry) -> anyhow::Result<Option<DeliveryRecord>> {
        let name = entry.name();
        let Some(id) = id_in(&name) else { return Ok(None) };
        self.records.find(id).await
    }

    /// The ids of the stored files that were written after `entry`. An object store does not keep the sender's times.
    async fn newer_deliveries(&self, entry: &FolderEntry) -> BTreeSet<String> {
        let folder = &self.files.folder;
        if !folder.is_directory() {
            return BTreeSet::new();
        }
        // A broken `done/` must not hold up the file, and is reported when the file cannot be moved there.
        let stored = folder.list(DONE).await.unwrap_or_default();
        // A time after the file's own arrival comes from a wrong clock.
        let is_newer = |file: &&FolderEntry| entry.modified_us < file.modified_us && file.modified_us <= file.placed_us;
        stored.iter().filter(is_newer).filter_map(|file| id_in(&file.name()).map(str::to_owned)).collect()
    }

    fn announce(&self, record: &DeliveryRecord, report: Option<&FileDeliveryReport>) {
        let health = self.directory.health;
        let DeliveryRecord { id, file, .. } = record;
        match report {
            Some(FileDeliveryReport { new, corrected, .. }) => {
                health.count_accepted();
                let refusal = if record.is_partly_refused { "; a part is refused" } else { "" };
                log(format_args!(
                    "`{file}` is the delivery {id}: {}, {corrected} corrected{refusal}",
                    counted(new, "new value")
                ));
            }
            None => health.count_refused(file, &record.short_refusal().unwrap_or_default()),
        }
        // A long backlog must not look like a lasting failure.
        self.report_health();
    }

    /// Moves a counted file to `done/` or `refused/`. If that fails, the next round tries again.
    async fn put_away(&mut self, entry: &FolderEntry, record: DeliveryRecord) {
        let name = entry.name();
        // A file that has come back gets its new id in place of the earlier one.
        let destination = record.destination(if id_in(&name).is_some() { &record.file } else { &name });
        match Box::pin(self.move_unless_changed(entry, &record, &destination)).await {
            Ok(true) => {
                self.inbox.remove(entry);
                self.watch_growth(destination, entry.bytes, self.now());
            }
            Ok(false) => {}
            Err(error) => {
                let problem = format!("`{name}` is counted, but cannot be moved out of the folder: {error:#}");
                self.unmoved.insert(self.ids.of_arrival(entry), UnmovedFile { record, problem });
            }
        }
    }

    /// Returns `false` if the sender has replaced or extended the file meanwhile. It then stays, as a new delivery.
    async fn move_unless_changed(
        &self,
        entry: &FolderEntry,
        record: &DeliveryRecord,
        destination: &Path,
    ) -> anyhow::Result<bool> {
        let folder = &self.files.folder;
        if let Some(refusal) = &record.refusal {
            self.lease.held().await;
            folder.write(&reason_beside(destination), format!("{refusal}\n")).await?;
        }
        self.lease.held().await;
        let is_unchanged = folder.has(entry).await?;
        if is_unchanged {
            folder.rename(&entry.path, destination).await?;
        }
        Ok(is_unchanged)
    }

    /// An object cannot grow, but an upload to a directory continues into its file after that has been moved.
    fn watch_growth(&mut self, path: PathBuf, bytes: u64, at: Timestamp) {
        if self.files.folder.is_directory() {
            self.moved.insert(path, MovedFile { bytes, at });
        }
    }

    /// Moves files back whose upload had only stalled. When they are complete, they correct what was read too early.
    async fn take_back_grown(&mut self) {
        let now = self.now();
        self.moved.retain(|_, file| now.duration_since(file.at) < GROWTH_WATCH);
        for (path, file) in &self.moved {
            if let Err(error) = Box::pin(self.take_back_if_grown(path, file.bytes)).await {
                let notice = format!("{} may have grown, and cannot be read again: {error:#}", path.display());
                self.directory.health.keep_notice("a stalled upload", &notice);
                return;
            }
        }
    }

    async fn take_back_if_grown(&self, path: &Path, bytes: u64) -> anyhow::Result<()> {
        let folder = &self.files.folder;
        if let Some(grown) = folder.entry(path).await?.filter(|entry| entry.bytes != bytes) {
            self.lease.held().await;
            folder.rename(path, Path::new(&grown.name())).await?;
            log(format_args!("`{}` has changed after it was read, and is read again", grown.name()));
        }
        Ok(())
    }

    fn note_passed_over(&mut self, entries: &[FolderEntry]) {
        let mut names: Vec<String> = entries.iter().map(FolderEntry::name).collect();
        names.sort_unstable();
        if !names.is_empty() && names != self.passed_over {
            let has_unusable_key = entries.iter().any(|entry| entry.has_unusable_key);
            let keys = if has_unusable_key { ", nor are keys with `//` or a control character" } else { "" };
            let notice = format!("subfolders and links are not read{keys}: {}", names.join(", "));
            self.directory.health.keep_notice("the folder", &notice);
        }
        self.passed_over = names;
    }

    /// Deletes old files in `done/` from time to time.
    async fn sweep(&mut self) -> anyhow::Result<()> {
        let pause = self.files.keep_done.map_or(SWEEP_PAUSE, |keep| keep.min(SWEEP_PAUSE));
        if self.swept_at.is_some_and(|at| at.elapsed() < pause) {
            return Ok(());
        }
        let keep = match self.files.keep_done {
            Some(time) => Keep::Chosen(time),
            None => Keep::AsHistory(self.records.history_days().await?),
        };
        // A file is old only if this machine's clock and the cluster's agree on that.
        let now = self.now().min(time::now());
        let failure = Box::pin(expiry::sweep(&self.files.folder, keep, now, self.lease)).await.err();
        self.sweep_problem = failure.map(|error| format!("{error:#}"));
        self.swept_at = Some(Instant::now());
        Ok(())
    }

    async fn report_punctuality(&self) -> anyhow::Result<()> {
        let refused = self.files.folder.list(REFUSED).await.with_context(|| format!("{REFUSED}/ cannot be listed"))?;
        let mut waiting: Vec<String> = refused.iter().map(FolderEntry::name).filter(|name| !is_ignored(name)).collect();
        let unmoved = self.unmoved.values().map(|file| with_id(&file.record.file, &file.record.id));
        let in_folder = self.inbox.files().map(FolderEntry::name).chain(unmoved);
        waiting.extend(in_folder.filter(|name| self.punctuality.was_refused(name)));
        let (delivery, problem) = self.punctuality.state(self.now(), &waiting);
        // The awaited file may have come while the connector was stopped. Until it is read, the twin keeps its state.
        let may_have_come =
            self.inbox.files().next().is_some() && self.started_at.elapsed() < self.inbox.longest_wait();
        if delivery != Delivery::Missing || !may_have_come {
            self.directory.health.set_delivery(delivery, problem);
        }
        Ok(())
    }

    fn report_health(&self) {
        let health = self.directory.health;
        match self.unmoved.values().map(|file| &file.problem).chain(&self.lost_undo).chain(&self.sweep_problem).next() {
            Some(problem) => health.fail_at_source(problem),
            None => health.succeed(),
        }
    }

    fn now(&self) -> Timestamp {
        time::of(self.directory.client.clock())
    }
}
