//! Turns the feed, the twins and history into the steps that `delivery.rs` sends and notes.
//!
//! Current values go out in rounds. A round reads some twins, and then passes on the feed up to its ends at that time.
//! A value for which the feed had a new reading is dropped, since that reading is at least as new. The others are still
//! current, and are sent. So no older value follows a newer one, and readings keep flowing during the start. After a
//! gap, each round also sends the history of its twins again.
//!
//! Changes of the past gather in `history.rs`. Notes of progress wait behind them, so a successor finds them again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Fact, FeedMessage, HistoryChangeCause, Position, Twin, fact};
use kvarter_api::{Client, DeviceName};
use kvarter_kit::{log, through_outages, time};
use tokio::time::Instant;

use crate::bookmark::{Bookmark, check_cluster};
use crate::delivery::{DeliveryQueue, Progress};
use crate::feed::{OrderedFeed, ends, recent_ends};
use crate::history::ChangedSpans;
use crate::latest_kinds::LatestKinds;
use crate::missed::MissedFiles;
use crate::reading::{Novelty, OutgoingReading};
use crate::revision::{ChangedSpan, RevisionCause, RevisionPager};
use crate::selection::{DeviceSelection, PublishedKinds};
use crate::twins::{SelectedTwins, current_values};

/// The current values of one round. Each round waits up to two seconds for the feed, and each value takes about 500 bytes.
const ROUND_VALUES: usize = 50_000;
/// A round also ends after this time, since the feed waits while twins are read.
const ROUND_TIME: Duration = Duration::from_secs(5);
/// How often the source finds out up to which time it has passed the feed. A gap begins at the last such time.
const CHECKPOINT_INTERVAL: Duration = Duration::from_mins(1);
/// A reading's time may be this far ahead of the publisher's clock.
pub(crate) const CLOCK_MARGIN: SignedDuration = SignedDuration::from_hours(1);

/// What stays the same when a source begins again at the bookmark.
#[derive(Clone, Copy)]
pub(crate) struct SourceContext<'a> {
    pub(crate) client: &'a Client,
    /// The source fails before it passes on anything from another cluster than the one with this id.
    pub(crate) cluster: &'a str,
    pub(crate) selection: &'a DeviceSelection,
    pub(crate) kinds: &'a LatestKinds<'a>,
    pub(crate) has_revisions: bool,
    /// Since when the publisher has had its selection and its target.
    pub(crate) selected_since: Timestamp,
    /// How often the town has been restored.
    pub(crate) restores: i64,
    pub(crate) now: &'a dyn Fn() -> Timestamp,
}

pub(crate) struct ReadingSource<'a> {
    context: SourceContext<'a>,
    feed: OrderedFeed<'a>,
    queue: DeliveryQueue,
    changes: ChangedSpans<'a>,
    /// The notes that wait for the revisions of `changes`.
    held_notes: Vec<Progress>,
    /// The unpublished attributes that the feed has had, by kind. A new one may be newer than `kinds`.
    seen: BTreeMap<String, BTreeSet<String>>,
    /// The current values of this round, by the device's id and the attribute.
    waiting: BTreeMap<(String, String), OutgoingReading>,
    /// The devices whose twins the next round reads by name: they have entered the selection, or a list may miss them.
    unread: BTreeSet<DeviceName>,
    needs_all_values: bool,
    is_in_rounds: bool,
    /// All that was stored before this time has been passed on, in seconds since 1970.
    complete_s: i64,
    checkpoint: Checkpoint,
    /// Why the time since `complete_s` must be sent again.
    missed: Option<RevisionCause>,
    missed_files: MissedFiles,
    /// Whether a gap has been noted since the current values were last read. Gaps in several shards count as one.
    has_noted_gap: bool,
}

enum Checkpoint {
    Due(Instant),
    /// The ends that the feeds had at a time, in seconds since 1970.
    Awaited(Vec<Position>, i64),
}

impl<'a> ReadingSource<'a> {
    /// Continues after `bookmark`.
    pub(crate) fn new(context: SourceContext<'a>, bookmark: &Bookmark, queue: DeliveryQueue) -> Self {
        let cursors = Vec::from_iter(bookmark.positions.values().copied());
        let is_restored = bookmark.restores < Some(context.restores);
        let cause = if is_restored { RevisionCause::Restore } else { RevisionCause::Gap };
        Self {
            context,
            feed: OrderedFeed::new(context.client, &context.selection.filter, &cursors),
            queue,
            changes: ChangedSpans::new(context.client),
            held_notes: Vec::new(),
            seen: BTreeMap::new(),
            waiting: BTreeMap::new(),
            unread: BTreeSet::new(),
            needs_all_values: bookmark.current_values_digest.is_empty() || bookmark.has_open_gap(),
            is_in_rounds: false,
            complete_s: bookmark.complete_s,
            checkpoint: Checkpoint::Due(Instant::now() + CHECKPOINT_INTERVAL),
            missed: bookmark.has_open_gap().then_some(cause),
            missed_files: MissedFiles::default(),
            has_noted_gap: bookmark.has_open_gap(),
        }
    }

    pub(crate) async fn run(mut self) -> anyhow::Result<!> {
        loop {
            if self.needs_all_values {
                Box::pin(self.send_all_values()).await?;
            } else if !self.unread.is_empty() {
                Box::pin(self.send_rounds(SelectedTwins::default())).await?;
            } else {
                Box::pin(self.advance()).await?;
            }
        }
    }

    /// Returns early if there is a gap meanwhile, after which the values are needed again.
    async fn send_all_values(&mut self) -> anyhow::Result<()> {
        let began = (self.context.now)();
        // A backlog goes first, so that all of its gaps are followed by one set of values.
        self.catch_up().await?;
        self.unread.clear();
        self.needs_all_values = false;
        self.has_noted_gap = false;
        let mut twins = SelectedTwins::new(self.context.selection, &*self.context.kinds.current().await);
        if self.missed.is_some() {
            let begin = Timestamp::from_second(self.complete_s)?;
            let remedy = if self.context.has_revisions { "revisions from history" } else { "only current values" };
            log(format_args!("warning: has missed changes between {begin} and {began:.0}, and sends {remedy}"));
            twins = twins.with_retired();
            self.missed_files = MissedFiles::default();
        }
        self.send_rounds(twins).await?;
        if !self.needs_all_values {
            self.missed = None;
            self.note_complete(began.as_second().max(self.complete_s + 1)).await?;
        }
        Ok(())
    }

    /// Sends the current values of `twins` and of the unread devices. Returns early if there is a gap meanwhile.
    async fn send_rounds(&mut self, mut twins: SelectedTwins) -> anyhow::Result<()> {
        self.is_in_rounds = true;
        loop {
            let is_last = Box::pin(self.read_round(&mut twins)).await?;
            self.catch_up().await?;
            let waiting = std::mem::take(&mut self.waiting);
            if self.needs_all_values {
                break;
            }
            for value in waiting.into_values() {
                self.queue.send_reading(value).await?;
            }
            if is_last && self.unread.is_empty() {
                self.note(Progress::CurrentValuesSent).await?;
                break;
            }
        }
        self.is_in_rounds = false;
        Ok(())
    }

    /// Fills `waiting`. Returns whether `twins` has ended.
    async fn read_round(&mut self, twins: &mut SelectedTwins) -> anyhow::Result<bool> {
        let client = self.context.client;
        let names = Vec::from_iter(std::mem::take(&mut self.unread));
        let named = through_outages(|| client.twins_following_all(&names)).await?;
        self.add_twins(&Vec::from_iter(named.into_values())).await?;
        let began = Instant::now();
        while self.waiting.len() < ROUND_VALUES && began.elapsed() < ROUND_TIME {
            let Some(page) = twins.next(client).await? else { return Ok(true) };
            self.add_twins(&page).await?;
        }
        Ok(false)
    }

    async fn add_twins(&mut self, twins: &[Twin]) -> anyhow::Result<()> {
        let SourceContext { client, selection, kinds, has_revisions, selected_since, now, .. } = self.context;
        let kinds = kinds.current().await;
        let values = current_values(twins, selection, &kinds);
        self.waiting.extend(values.into_iter().map(|value| (key_of(&value), value)));
        let (Some(cause), true) = (self.missed, has_revisions) else { return Ok(()) };
        let span = Timestamp::from_second(self.complete_s)?..now().checked_add(CLOCK_MARGIN)?;
        for twin in twins.iter().filter(|twin| selection.covers(twin)) {
            let Some(device) = &twin.device else { continue };
            let Some(kind) = kinds.get(&device.kind) else { continue };
            // The target may have readings of a retired device that were undone or erased during the gap.
            let retired = twin.retire_time.map(time::from_message);
            if retired.is_some_and(|retired| retired < selected_since.min(span.start)) {
                continue;
            }
            for attribute in kind.attributes.values().filter(|attribute| !attribute.property) {
                let mut change = ChangedSpan {
                    device: device.name.clone(),
                    device_id: twin.device_id.clone(),
                    kind: Arc::clone(kind),
                    attribute: attribute.name.clone(),
                    span: span.clone(),
                    cause,
                    left: None,
                };
                let is_counter = kind.is_counter(&attribute.name);
                let begin = self.missed_files.begin(client, span.start, twin, &attribute.name, is_counter);
                change.span.start = Box::pin(begin).await?;
                self.changes.add(change);
            }
        }
        self.send_revisions().await
    }

    /// Passes on all that was committed before the call.
    async fn catch_up(&mut self) -> anyhow::Result<()> {
        let ends = Box::pin(ends(self.context.client, &self.context.selection.filter)).await?;
        while !self.feed.has_reached(&ends) {
            Box::pin(self.advance()).await?;
        }
        check_cluster(self.context.client, self.context.cluster)
    }

    /// Passes on the next message of the feed, or does what is due before that.
    async fn advance(&mut self) -> anyhow::Result<()> {
        let checkpoint_due = if let Checkpoint::Due(due) = self.checkpoint { Some(due) } else { None };
        let deadline = self.changes.due().into_iter().chain(checkpoint_due).min();
        if let Some(message) = Box::pin(self.feed.next(deadline)).await? {
            Box::pin(self.pass_message(message)).await?;
        }
        if self.changes.due().is_some_and(|due| due <= Instant::now()) {
            self.send_revisions().await?;
        }
        if checkpoint_due.is_some_and(|due| due <= Instant::now()) {
            let now_s = (self.context.now)().as_second();
            let ends = Box::pin(recent_ends(self.context.client, &self.context.selection.filter)).await?;
            self.checkpoint = Checkpoint::Awaited(ends, now_s);
        }
        if let Checkpoint::Awaited(ref ends, time_s) = self.checkpoint
            && self.feed.has_reached(ends)
        {
            self.checkpoint = Checkpoint::Due(Instant::now() + CHECKPOINT_INTERVAL);
            self.note_complete(time_s).await?;
        }
        Ok(())
    }

    async fn pass_message(&mut self, message: FeedMessage) -> anyhow::Result<()> {
        let SourceContext { client, cluster, selection, .. } = self.context;
        check_cluster(client, cluster)?;
        let mut kinds = self.context.kinds.current().await;
        if self.note_attributes(&message.facts, &kinds) {
            self.context.kinds.refresh().await?;
            kinds = self.context.kinds.current().await;
        }
        if message.gap.is_some() {
            log(format_args!("warning: shard {} no longer has some unsent readings", message.shard));
            self.needs_all_values = true;
            self.missed.get_or_insert(RevisionCause::Gap);
            if !self.has_noted_gap {
                self.has_noted_gap = true;
                self.note(Progress::Gap).await?;
            }
        }
        for fact in message.facts.into_iter().filter(|fact| !selection.is_foreign_drill(&fact.device)) {
            self.pass_fact(fact, &kinds).await?;
        }
        match message.next {
            Some(next) => self.note(Progress::Position(next)).await,
            None => Ok(()),
        }
    }

    async fn pass_fact(&mut self, fact: Fact, kinds: &PublishedKinds) -> anyhow::Result<()> {
        if self.is_in_rounds {
            self.unread.extend(fact.moved_to.parse::<DeviceName>().ok());
        }
        if fact.entered && kinds.contains_key(&fact.kind) {
            if self.unread.is_empty() {
                self.note(Progress::CurrentValuesNeeded).await?;
            }
            self.unread.extend(fact.device.parse::<DeviceName>().ok());
        }
        if let Some(change) = ChangedSpan::of_fact(&fact, kinds) {
            // The value that waits may be one that has been withdrawn.
            if self.waiting.remove(&(change.device_id.clone(), change.attribute.clone())).is_some() {
                self.unread.extend(change.device.parse::<DeviceName>().ok());
            }
            // The target has never had a device that left before the publisher began.
            if self.context.has_revisions && change.left.is_none_or(|left| left >= self.context.selected_since) {
                self.pass_change(change).await?;
            }
        } else if let Some(reading) = OutgoingReading::of_fact(fact, kinds, self.context.cluster) {
            if reading.novelty == Novelty::New && !self.waiting.is_empty() {
                self.waiting.remove(&key_of(&reading));
            }
            self.queue.send_reading(reading).await?;
        }
        Ok(())
    }

    async fn pass_change(&mut self, change: ChangedSpan) -> anyhow::Result<()> {
        if change.kind.attributes.contains_key(&change.attribute) {
            self.changes.add(change);
            return Ok(());
        }
        // History has nothing of a removed formula.
        self.changes.discard(&change);
        self.queue.send_revisions(RevisionPager::new(change, false).finish()).await
    }

    async fn send_revisions(&mut self) -> anyhow::Result<()> {
        Box::pin(self.changes.send(&self.queue)).await?;
        for note in std::mem::take(&mut self.held_notes) {
            self.queue.note(note).await?;
        }
        Ok(())
    }

    /// Notes that all changes before `time_s` have been passed on, unless a gap must still be sent again.
    async fn note_complete(&mut self, time_s: i64) -> anyhow::Result<()> {
        if self.missed.is_some() || time_s <= self.complete_s {
            return Ok(());
        }
        self.complete_s = time_s;
        self.note(Progress::Complete { time_s, restores: self.context.restores }).await
    }

    async fn note(&mut self, note: Progress) -> anyhow::Result<()> {
        if self.changes.due().is_none() {
            return self.queue.note(note).await;
        }
        self.held_notes.push(note);
        Ok(())
    }

    /// Returns whether `facts` have an attribute for the first time that is not among the published ones, or remove one.
    fn note_attributes(&mut self, facts: &[Fact], kinds: &PublishedKinds) -> bool {
        let mut has_new = false;
        for fact in facts {
            let attribute = match &fact.fact {
                Some(fact::Fact::HistoryChanged(changed)) if changed.cause() == HistoryChangeCause::Removed => {
                    self.seen.remove(&fact.kind);
                    has_new = true;
                    continue;
                }
                Some(fact::Fact::HistoryChanged(changed)) => &changed.attribute,
                Some(fact::Fact::AttributeReported(reported)) => &reported.attribute,
                _ => continue,
            };
            if !kinds.get(&fact.kind).is_some_and(|kind| kind.attributes.contains_key(attribute)) {
                has_new |= self.seen.entry(fact.kind.clone()).or_default().insert(attribute.clone());
            }
        }
        has_new
    }
}

fn key_of(reading: &OutgoingReading) -> (String, String) {
    (reading.device_id.clone(), reading.attribute.clone())
}
