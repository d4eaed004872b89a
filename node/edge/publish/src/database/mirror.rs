//! The turns of one connection to the database. Each stores the facts that have come, and then does a share of the other jobs.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::{FeedFilter, FeedMessage, Import, ListImportsRequest, Position};
use kvarter_api::{ApiError, Client};
use kvarter_kit::{counted, log, through_outages};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_postgres::Transaction;

use super::MirrorContext;
use super::catalog::StoredCatalog;
use super::census::Census;
use super::changes::{FeedChanges, time_of};
use super::devices::DeviceWriter;
use super::hours::Sweep;
use super::pending::{self, ALL_TIME, KindSpan, SpanBatch, SpanCause};
use super::records::{self, RecordChanges};
use super::repair::{Repair, Repaired};
use super::store::{DatabaseStore, StoredPosition};
use crate::bookmark::{self, check_cluster};
use crate::device_histories::{NAMES_MAX, if_readable};
use crate::feed::{OrderedFeed, REPLICA_LAG, ends, recent_ends};
use crate::latest_kinds::REFRESH_INTERVAL;
use crate::selection::DeviceSelection;
use crate::twins::ALL_DISTRICTS;

/// Facts are gathered for this long, and each other job of a turn gets about as much time.
const SHARE: Duration = Duration::from_secs(1);
/// While other jobs wait, the feed counts as read when it has been quiet for this long.
const QUIET: Duration = Duration::from_millis(10);
const TURN_FACTS_MAX: usize = 100_000;
/// A turn that takes this long has met a database that hangs.
const TURN_TIME_MAX: Duration = Duration::from_mins(30);
const WAITING_MESSAGES_MAX: usize = 64;
/// An answer with a warning is read again so often, in about three minutes. The warning may be one that lasts.
const DOUBTED_ATTEMPTS_MAX: i32 = 4;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

type Messages = mpsc::Receiver<FeedMessage>;

pub(super) struct Mirror<'a> {
    context: MirrorContext<'a>,
    /// It knows since when each district is selected.
    selection: &'a DeviceSelection,
    position: StoredPosition,
    catalog: StoredCatalog,
    kinds_due: Instant,
    /// The ends that the feeds had at a time.
    checkpoint: Option<(Vec<Position>, Timestamp)>,
    census: Census,
    sweep: Sweep,
    kept_from: Timestamp,
    /// Whether the database may have rows that are due to be deleted.
    is_expiring: bool,
    /// How many pending spans a turn has lately managed, doubled.
    spans_max: usize,
    /// Whether the last turn has left pending spans that are due.
    has_pending: bool,
    /// The rows that were written since the database was last complete, and when that was last logged.
    progress: Option<(usize, Instant)>,
}

impl Mirror<'_> {
    pub(super) async fn run(context: MirrorContext<'_>) -> anyhow::Result<!> {
        let MirrorContext { client, target, name, status, .. } = context;
        let (mut store, mut position) =
            timeout(TURN_TIME_MAX, Box::pin(DatabaseStore::open(target, name, &status.town))).await??;
        let is_restored = !position.cluster.is_empty() && position.cluster != context.cluster;
        let selection = Box::pin(resume(&mut position, is_restored, context)).await?;
        let mut mirror = Mirror {
            context,
            selection: &selection,
            position,
            catalog: StoredCatalog::default(),
            kinds_due: Instant::now(),
            checkpoint: None,
            census: Census::new(&selection, &StoredCatalog::default()),
            sweep: Sweep::new(Instant::now()),
            kept_from: ALL_TIME.start,
            is_expiring: true,
            spans_max: NAMES_MAX / 10,
            has_pending: true,
            progress: Some((0, Instant::now())),
        };
        let transaction = store.begin().await?;
        Box::pin(mirror.update_kinds(&transaction)).await?;
        if is_restored {
            Box::pin(mirror.repair_gap(&transaction, true)).await?;
        }
        mirror.commit(transaction).await?;
        mirror.expire(&mut store).await?;
        log(format_args!("is connected to {target}"));

        let record_filter = records::filter();
        let (of_devices, mut devices) = follow(client, &selection.filter, &mirror.position.bookmark.positions);
        let (of_records, mut records) = follow(client, &record_filter, &mirror.position.of_records);
        let turns = async {
            loop {
                timeout(TURN_TIME_MAX, Box::pin(mirror.turn(&mut store, &mut devices, &mut records))).await??;
                context.work.succeed();
            }
        };
        tokio::select! {
            biased;
            ended = Box::pin(of_devices) => ended,
            ended = Box::pin(of_records) => ended,
            ended = Box::pin(turns) => ended,
        }
    }

    async fn turn(
        &mut self,
        store: &mut DatabaseStore,
        devices: &mut Messages,
        records: &mut Messages,
    ) -> anyhow::Result<()> {
        let is_behind = Box::pin(self.store_facts(store, devices, records)).await?;
        // The feed goes first, since it keeps its facts only for a while.
        if is_behind {
            return Ok(());
        }
        if self.census.due <= Instant::now() {
            Box::pin(self.advance_census(store)).await?;
        }
        if self.is_expiring {
            self.expire(store).await?;
        }
        Box::pin(self.repair_pending(store)).await?;
        if self.sweep.due <= Instant::now() {
            Box::pin(self.advance_sweep(store)).await?;
        }
        Ok(())
    }

    /// Returns whether the feed has further facts that are not recent.
    async fn store_facts(
        &mut self,
        store: &mut DatabaseStore,
        devices: &mut Messages,
        records: &mut Messages,
    ) -> anyhow::Result<bool> {
        let MirrorContext { client, now, .. } = self.context;
        if self.checkpoint.is_none() {
            let time = now() - REPLICA_LAG;
            self.checkpoint = Some((Box::pin(recent_ends(client, &self.selection.filter)).await?, time));
        }
        let mut changes = FeedChanges::default();
        let (is_behind, has_gap) = self.gather(devices, &mut changes).await;
        let mut of_records = RecordChanges::default();
        // A record may be about a device that the other feed has yet to bring.
        while !is_behind && let Ok(message) = records.try_recv() {
            message.facts.iter().for_each(|fact| of_records.add(fact));
            self.position.of_records.extend(message.next.map(|next| (next.shard, next)));
        }
        let transaction = store.begin().await?;
        if self.kinds_due <= Instant::now() {
            Box::pin(self.update_kinds(&transaction)).await?;
        }
        if has_gap {
            self.position.bookmark.open_gap(now().as_second());
            Box::pin(self.repair_gap(&transaction, false)).await?;
        }
        let outdated = Vec::from_iter(std::mem::take(&mut changes.outdated));
        let bookmark = &mut self.position.bookmark;
        if changes.reading_count() > 0 {
            bookmark.readings += i64::try_from(changes.reading_count())?;
            bookmark.published_s = now().as_second();
        }
        let has_reached = |end: &Position| {
            bookmark.positions.get(&end.shard).is_none_or(|own| (own.index, own.ordinal) >= (end.index, end.ordinal))
        };
        if let Some((_, time)) = self.checkpoint.take_if(|(ends, _)| ends.iter().all(has_reached)) {
            bookmark.complete_s = bookmark.complete_s.max(time.as_second());
        }
        Box::pin(changes.write(&transaction, self.kept_from)).await?;
        if !outdated.is_empty() {
            Box::pin(writer(&transaction, self.selection, &self.catalog, now()).renew(client, &outdated)).await?;
            transaction.batch_execute("SELECT update_kind_views()").await?;
        }
        Box::pin(of_records.write(&transaction, client, self.selection)).await?;
        self.commit(transaction).await?;
        Ok(is_behind)
    }

    /// Takes the facts of one turn. Returns whether older ones remain, and whether some are lost in a gap.
    async fn gather(&mut self, devices: &mut Messages, changes: &mut FeedChanges) -> (bool, bool) {
        let began = (self.context.now)();
        let deadline = Instant::now() + SHARE;
        let is_busy = self.has_pending || self.census.due.min(self.sweep.due) <= Instant::now();
        let (mut is_behind, mut has_gap, mut fact_count) = (false, false, 0);
        while Instant::now() < deadline && fact_count < TURN_FACTS_MAX {
            let until = if is_busy { Instant::now() + QUIET } else { deadline };
            let Ok(Some(message)) = timeout_at(until, devices.recv()).await else { return (false, has_gap) };
            let facts = message.facts.iter().filter(|fact| !self.selection.is_foreign_drill(&fact.device));
            facts.for_each(|fact| changes.add(fact, &self.catalog));
            self.position.bookmark.positions.extend(message.next.map(|next| (next.shard, next)));
            has_gap |= message.gap.is_some();
            fact_count += message.facts.len();
            // The feeds of the shards take turns, so one recent fact does not show that all are read.
            is_behind = message.facts.last().map_or(is_behind, |last| time_of(last) < began);
            if is_busy && !message.facts.is_empty() && !is_behind && devices.is_empty() {
                break;
            }
        }
        (is_behind, has_gap)
    }

    async fn commit(&self, transaction: Transaction<'_>) -> anyhow::Result<()> {
        self.position.write(&transaction).await?;
        check_cluster(self.context.client, self.context.cluster)?;
        transaction.commit().await?;
        self.context.shown.borrow_mut().clone_from(&self.position.bookmark);
        Ok(())
    }

    /// Fails if the publisher may no longer send all that its options name.
    async fn update_kinds(&mut self, transaction: &Transaction<'_>) -> anyhow::Result<()> {
        let kinds = Box::pin(self.selection.read_kinds(self.context.client)).await?;
        if self.catalog.update(transaction, kinds).await? {
            self.census = Census::new(self.selection, &self.catalog);
        }
        self.kinds_due = Instant::now() + REFRESH_INTERVAL;
        Ok(())
    }

    /// It has a transaction of its own, since dropping a partition holds up all readers until the commit.
    async fn expire(&mut self, store: &mut DatabaseStore) -> anyhow::Result<()> {
        self.is_expiring = false;
        let Some(days) = self.context.target.keep_days else { return Ok(()) };
        let transaction = store.begin().await?;
        let row =
            transaction.query_one("SELECT * FROM expire($1, $2)", &[&(self.context.now)(), &i32::from(days)]).await?;
        self.kept_from = row.get("cutoff");
        self.is_expiring = row.get("has_more");
        self.commit(transaction).await
    }

    /// Has all read again that may have changed since the feed was last complete.
    async fn repair_gap(&mut self, transaction: &Transaction<'_>, is_restore: bool) -> anyhow::Result<()> {
        let gap = Timestamp::from_second(self.position.bookmark.complete_s)?;
        log(format_args!("warning: has missed changes since {gap}, and reads them from history"));
        let imports = imports(self.context.client).await?;
        pending::add_undone(transaction, &imports, gap).await?;
        pending::add_for_kinds(transaction, &KindSpan::of_gap(&self.catalog.kinds, &imports, gap, is_restore)).await?;
        self.census = Census::new(self.selection, &self.catalog);
        self.progress.get_or_insert((0, Instant::now()));
        Ok(())
    }

    async fn advance_census(&mut self, store: &mut DatabaseStore) -> anyhow::Result<()> {
        let MirrorContext { client, now, .. } = self.context;
        let transaction = store.begin().await?;
        let writer = writer(&transaction, self.selection, &self.catalog, now());
        if Box::pin(self.census.advance(client, writer, Instant::now() + SHARE)).await? {
            Box::pin(records::store_all(&transaction, client, self.selection)).await?;
            self.is_expiring = true;
        }
        transaction.batch_execute("SELECT update_kind_views()").await?;
        self.commit(transaction).await
    }

    async fn repair_pending(&mut self, store: &mut DatabaseStore) -> anyhow::Result<()> {
        let mut transaction = store.begin().await?;
        let batches = pending::first(&transaction, self.spans_max).await?;
        let undone = if batches.iter().any(|batch| batch.cause == SpanCause::Withdrawn) {
            imports(self.context.client)
                .await?
                .into_iter()
                .filter(|it| it.undo_time.is_some())
                .map(|it| it.id)
                .collect()
        } else {
            Vec::new()
        };
        let deadline = Instant::now() + SHARE;
        let (mut finished, mut postponed) = (Vec::new(), Vec::new());
        for batch in &batches {
            let repaired = Box::pin(self.repair(&mut transaction, batch, &undone, deadline)).await?;
            for (key, device) in &batch.devices {
                match &repaired {
                    Some(repaired) if repaired.doubted.contains(key) && device.attempts < DOUBTED_ATTEMPTS_MAX => {
                        postponed.extend(&device.ids)
                    }
                    Some(repaired) if repaired.done.contains(key) => finished.extend(&device.ids),
                    Some(_) => {}
                    None => postponed.extend(&device.ids),
                }
            }
            if let Some(((row_count, _), repaired)) = self.progress.as_mut().zip(repaired) {
                *row_count += repaired.row_count;
            }
            if Instant::now() >= deadline {
                break;
            }
        }
        self.has_pending = !batches.is_empty();
        if self.has_pending {
            let most = if Instant::now() < deadline { self.spans_max * 2 } else { finished.len() + finished.len() / 2 };
            self.spans_max = most.clamp(1, 4 * NAMES_MAX);
            pending::remove(&transaction, &finished).await?;
            pending::postpone(&transaction, &postponed).await?;
        }
        if let Some((row_count, logged)) = self.progress.as_mut().filter(|(_, at)| at.elapsed() >= PROGRESS_INTERVAL) {
            let left: i64 = transaction.query_one("SELECT count(*) FROM pending", &[]).await?.get(0);
            log(format_args!(
                "has loaded {} of history, with {} to go",
                counted(row_count, "row"),
                counted(left, "span")
            ));
            *logged = Instant::now();
        }
        self.commit(transaction).await
    }

    /// Returns `None` and changes nothing if the cluster refuses the batch, so that the other spans go on.
    async fn repair(
        &self,
        transaction: &mut Transaction<'_>,
        batch: &SpanBatch,
        undone_imports: &[String],
        deadline: Instant,
    ) -> anyhow::Result<Option<Repaired>> {
        let MirrorContext { client, now, .. } = self.context;
        let attempt = transaction.transaction().await?;
        let repair = Repair {
            transaction: &attempt,
            client,
            catalog: &self.catalog,
            undone_imports,
            kept_from: self.kept_from,
            now: now(),
        };
        match Box::pin(repair.run(batch, deadline)).await {
            Ok(repaired) => {
                attempt.commit().await?;
                Ok(Some(repaired))
            }
            Err(error) if matches!(error.downcast_ref(), Some(ApiError::Rejected { .. })) => {
                log(format_args!("warning: cannot read the history of a {} yet: {error:#}", batch.kind));
                attempt.rollback().await?;
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    async fn advance_sweep(&mut self, store: &mut DatabaseStore) -> anyhow::Result<()> {
        let began = Instant::now();
        let mut transaction = store.begin().await?;
        let readings_until = Timestamp::from_second(self.position.bookmark.complete_s)?;
        for batch in self.sweep.next(&transaction, readings_until, (self.context.now)()).await? {
            Box::pin(self.repair(&mut transaction, &batch, &[], began + TURN_TIME_MAX)).await?;
        }
        if let Some(until) = self.sweep.finish(began.elapsed()).filter(|_| !self.census.is_needed) {
            let update = "UPDATE publisher SET complete_until = $1 WHERE NOT EXISTS (SELECT FROM pending)";
            if transaction.execute(update, &[&until]).await? > 0
                && let Some((row_count, _)) = self.progress.take()
            {
                log(format_args!("is in step, after loading {} of history", counted(row_count, "row")));
            }
        }
        self.commit(transaction).await
    }
}

fn writer<'a>(
    transaction: &'a Transaction<'a>,
    selection: &'a DeviceSelection,
    catalog: &'a StoredCatalog,
    now: Timestamp,
) -> DeviceWriter<'a> {
    DeviceWriter { transaction, selection, catalog, now }
}

/// Prepares `position` for this start. Returns the selection with the times since which it has its districts.
async fn resume(
    position: &mut StoredPosition,
    is_restored: bool,
    context: MirrorContext<'_>,
) -> anyhow::Result<DeviceSelection> {
    let MirrorContext { client, status, digest, now, .. } = context;
    position.selected = position.selected.replaced_by(context.selection)?;
    let bookmark = &mut position.bookmark;
    if is_restored {
        // A backup knows nothing of the restores after it, so their number may not have risen.
        bookmark.restores = bookmark.restores.min(Some(bookmark::count(&status.restores) - 1));
    }
    bookmark.resume(&context.selection.filter.districts, digest, &status.restores, now())?;
    bookmark.restores = Some(bookmark::count(&status.restores));
    let mut selection = context.selection.clone();
    selection.filter.district_times = bookmark.district_times()?;
    for (positions, filter) in
        [(&mut bookmark.positions, &selection.filter), (&mut position.of_records, &records::filter())]
    {
        let known = if is_restored { BTreeMap::new() } else { std::mem::take(positions) };
        let ends = Box::pin(ends(client, filter)).await?;
        *positions = ends.into_iter().map(|end| (end.shard, known.get(&end.shard).copied().unwrap_or(end))).collect();
    }
    context.cluster.clone_into(&mut position.cluster);
    Ok(selection)
}

/// Reads a feed into a queue, which is safe to wait for with a deadline.
fn follow<'a>(
    client: &'a Client,
    filter: &'a FeedFilter,
    positions: &BTreeMap<u32, Position>,
) -> (impl Future<Output = anyhow::Result<!>> + use<'a>, Messages) {
    let mut feed = OrderedFeed::new(client, filter, &Vec::from_iter(positions.values().copied()));
    let (messages_tx, messages_rx) = mpsc::channel(WAITING_MESSAGES_MAX);
    let reading = async move {
        loop {
            if let Some(message) = Box::pin(feed.next(None)).await? {
                messages_tx.send(message).await?;
            }
        }
    };
    (reading, messages_rx)
}

/// The imports of which the publisher may read all devices.
async fn imports(client: &Client) -> anyhow::Result<Vec<Import>> {
    let request = ListImportsRequest { parent: ALL_DISTRICTS.to_owned(), id: String::new() };
    let listed = Box::pin(through_outages(|| client.imports(request.clone()))).await;
    Ok(if_readable(listed)?.unwrap_or_default().imports)
}
