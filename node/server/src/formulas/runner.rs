//! Runs the [`Follower`] of one formula: follows the feeds of all shards, and stores the results that have changed.

mod reach;
mod summaries;
mod trust;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::join_all;
use futures::stream::{self, BoxStream, SelectAll};
use kvarter_actors::formula::Formula;
use kvarter_actors::message::{self, Failure, FailureReason};
use kvarter_actors::{Catalog, FeedEntry, FormulaDocument};
use kvarter_cluster::{LogIndex, ShardId};
use kvarter_conventions::time::{DAY_US, HOUR, SECOND_US, to_micros};
use kvarter_formulas::{Follower, Job, Outbox, Parcel, PastChange, RevisedUse};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::Status;

use super::progress::{FormulaProgress, TaskProgress};
use super::{FormulaSource, Subjects, named_device};
use crate::api::call_context::{DEADLINE_DEFAULT, own_context};
use crate::api::{ask, route, status};

/// The turns of all formulas begin together at this interval, which lets a result follow its input within a second. A shard
/// then commits their results in one batch, and a commit costs more than computing a sum of 10,000 members.
const TURN_INTERVAL: Duration = Duration::from_millis(600);
/// The pause after a turn is at least this many times as long as the turn, up to the next limit, so that a large formula
/// leaves the processor to readings.
const PAUSE_FACTOR: u32 = 4;
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// Feeds are read only for this long before each turn, since waking up for every entry would cost more than the results.
const LISTENING: Duration = Duration::from_millis(20);
/// The jobs that read history together.
const BATCH_JOBS: usize = 512;
/// How often the inputs of the results that steer are checked as a schedule would check them.
const TRUST_INTERVAL: Duration = Duration::from_secs(5);

type Entries = (ShardId, Result<Vec<FeedEntry>, Failure>);

struct Runner<'a> {
    source: &'a FormulaSource,
    follower: Follower,
    documents_version: u64,
    positions: BTreeMap<u32, u64>,
    /// Whether twins have been read since the document was last compared with them.
    has_other_devices: bool,
    trust_checked: Option<Instant>,
}

impl FormulaSource {
    /// Continues from `progress`, and updates it. Returns after an hour, since the intervals that shards learn of their
    /// devices are in no feed, and when the cluster has another shard.
    pub(super) async fn follow(
        &self,
        formula: Arc<Formula>,
        catalog: Arc<Catalog>,
        progress: &watch::Sender<TaskProgress>,
    ) -> Result<(), Status> {
        let began = Instant::now();
        // The first turn keeps all hours that are over, but a later one only those of devices with new results.
        let kept_until_us = self.hour_begin_us(self.now_us());
        let before = progress.borrow().stored.clone();
        let shards = route::shards(&self.city);
        let mut positions = BTreeMap::new();
        let mut has_lost_entries = false;
        for shard in &shards {
            let bounds = self.city.feed_bounds(*shard, DEADLINE_DEFAULT).await.map_err(|it| status::of_failure(&it))?;
            let position = before.positions.get(&shard.0).copied().unwrap_or(u64::MAX).min(bounds.applied.0);
            has_lost_entries |= position + 1 < bounds.first.0;
            positions.insert(shard.0, position.max(bounds.first.0.saturating_sub(1)));
        }
        let mut feeds: SelectAll<_> =
            positions.iter().map(|(shard, after)| self.entries(ShardId(*shard), *after)).collect();
        let (revision, documents_version) = (formula.document.revision, catalog.documents_version());
        let past = match before.revision {
            0 if !formula.document.is_edited => PastChange::New,
            known if known == revision && !has_lost_entries => PastChange::KnownUntil(before.kept_until_us),
            _ => PastChange::Revised,
        };
        let follower = Follower::new(self.load(formula, catalog, Subjects::All).await?, past);
        let mut runner = Runner {
            source: self,
            follower,
            documents_version,
            positions,
            has_other_devices: true,
            trust_checked: None,
        };
        while began.elapsed() < HOUR && route::shards(&self.city) == shards {
            let turn = Instant::now();
            match runner.turn().await {
                Ok(()) if runner.follower.has_backlog() => progress.send_modify(TaskProgress::on_success),
                Ok(()) => {
                    let positions = runner.positions.clone();
                    let stored = FormulaProgress { revision, positions, kept_until_us, problem: String::new() };
                    progress.send_replace(TaskProgress::new(stored));
                }
                Err(error) => {
                    tracing::info!(formula = runner.name(), error = error.message(), "a formula has to wait");
                    progress.send_modify(|progress| progress.on_failure(error.message()));
                }
            }
            sleep((turn.elapsed() * PAUSE_FACTOR).clamp(self.until_common_turn(), PAUSE_MAX)).await;
            runner.listen(&mut feeds).await?;
        }
        Ok(())
    }

    fn until_common_turn(&self) -> Duration {
        let since_last_us = self.now_us().rem_euclid(to_micros(TURN_INTERVAL));
        TURN_INTERVAL - Duration::from_micros(since_last_us.unsigned_abs())
    }

    /// Waits while a shard is unavailable, so that the devices of other shards go on getting results.
    fn entries(&self, shard: ShardId, after: u64) -> BoxStream<'static, Entries> {
        let entries = stream::unfold(self.city.feed(shard, LogIndex(after)), move |mut feed| async move {
            loop {
                match feed.next().await {
                    Err(failure) if failure.reason() == FailureReason::NotLeader => sleep(TURN_INTERVAL).await,
                    entries => return Some(((shard, entries), feed)),
                }
            }
        });
        entries.boxed()
    }
}

impl Runner<'_> {
    fn name(&self) -> &str {
        self.follower.evaluation().formula().name()
    }

    /// Passes on the entries that have come during the pause. A long backlog takes several turns.
    async fn listen(&mut self, feeds: &mut SelectAll<BoxStream<'static, Entries>>) -> Result<(), Status> {
        let (began, began_us) = (Instant::now(), self.source.now_us());
        let mut deadline = began + LISTENING;
        while Instant::now() < deadline
            && let Ok(Some((shard, entries))) = timeout_at(deadline, feeds.next()).await
        {
            let entries = entries.map_err(|failure| status::of_failure(&failure))?;
            for entry in &entries {
                self.follower.on_entry(shard.0, &entry.facts);
                self.positions.insert(shard.0, entry.index.0);
            }
            if entries.last().is_some_and(|last| last.facts.time_us < began_us) {
                deadline = (Instant::now() + LISTENING).min(began + TURN_INTERVAL);
            }
        }
        Ok(())
    }

    /// Does as much as the shards allow, and returns the last error. What has failed is repeated in the next turn.
    async fn turn(&mut self) -> Result<(), Status> {
        let mut outcome = Ok(());
        for (shard, names) in self.follower.outdated_names() {
            self.has_other_devices = true;
            match self.source.read(ShardId(shard), &names).await {
                Ok(twins) => self.follower.renew(shard, twins),
                Err(error) => outcome = Err(error),
            }
        }
        if std::mem::take(&mut self.has_other_devices) {
            self.renew_document().await.inspect_err(|_| self.has_other_devices = true)?;
        }
        let now_us = self.source.now_us();
        if self.trust_checked.is_none_or(|checked| checked.elapsed() >= TRUST_INTERVAL) {
            self.trust_checked = Some(Instant::now());
            let distrusted = self.distrusted_subjects(now_us).await;
            self.follower.distrust(distrusted);
        }
        let mut outbox = Outbox::default();
        let mut counters = self.follower.changed_counters();
        outcome = self.narrow(&mut counters, now_us).await.and(outcome);
        let mut jobs = self.follower.take_jobs(&counters, now_us);
        if let Err(error) = self.keep_summaries(&jobs, now_us).await {
            jobs.extract_if(.., |job| job.keeps_from_us.is_some()).for_each(|job| self.follower.postpone(&job));
            outcome = Err(error);
        }
        let (mut of_history, of_twins): (Vec<Job>, Vec<Job>) = jobs.into_iter().partition(|job| job.span.is_some());
        of_twins.iter().for_each(|job| self.follower.complete(job, &[], &RevisedUse::new(), now_us, &mut outbox));
        // Jobs with similar spans read history together.
        let day = |job: &Job| job.span.as_ref().map(|span| (span.start / DAY_US, span.end / DAY_US));
        of_history.sort_by_key(day);
        for jobs in of_history.chunk_by(|one, next| day(one) == day(next)).flat_map(|jobs| jobs.chunks(BATCH_JOBS)) {
            if let Err(error) = self.complete_from_history(jobs, now_us, &mut outbox).await {
                jobs.iter().for_each(|job| self.follower.postpone(job));
                outcome = Err(error);
            }
        }
        self.send(outbox).await.and(outcome)
    }

    async fn complete_from_history(&mut self, jobs: &[Job], now_us: i64, outbox: &mut Outbox) -> Result<(), Status> {
        let spans = jobs.iter().filter_map(|job| job.span.clone());
        let span = spans.reduce(|all, span| all.start.min(span.start)..all.end.max(span.end)).unwrap_or_default();
        let subjects: Vec<_> = jobs.iter().map(|job| job.subject).collect();
        let (results, revised) = self.source.results(self.follower.evaluation(), &subjects, span).await?;
        for (job, mut results) in jobs.iter().zip(results) {
            results.retain(|sample| job.span.as_ref().is_some_and(|span| span.contains(&sample.time_us)));
            self.follower.complete(job, &results, &revised, now_us, outbox);
        }
        Ok(())
    }

    async fn send(&mut self, outbox: Outbox) -> Result<(), Status> {
        let (city, documents_version) = (&self.source.city, self.documents_version);
        let send = |(shard, Parcel { request, results })| async move {
            let request = message::StoreResults { documents_version, ..request };
            (ask::ask(city, ShardId(shard), request, own_context()).await, results)
        };
        let mut outcome = Ok(());
        for (answer, results) in
            join_all(outbox.into_parcels(|district| Some(city.shard_of(district)?.0)).map(send)).await
        {
            match answer {
                Ok(_) => self.follower.on_stored(&results),
                Err(error) => {
                    self.follower.on_unsent(&results);
                    outcome = Err(error);
                }
            }
        }
        outcome
    }

    /// Stores the present names of the devices that the formula names, since they decide who may read its results, and
    /// the delay of its inputs.
    async fn renew_document(&self) -> Result<(), Status> {
        let directory = self.follower.evaluation().directory();
        let own = &directory.formula().document;
        let delay_s = u32::try_from(directory.source_delay_us() / SECOND_US).unwrap_or(u32::MAX);
        let mut document = FormulaDocument { delay_s, ..own.clone() };
        for named in own.named.values().chain(&own.device) {
            let present = directory.with_id(named.id).map(|index| named_device(&directory.device(index).life));
            present.iter().filter(|present| *present != named).for_each(|present| document.follow(present));
        }
        let catalog = self.source.city.catalog().borrow().clone();
        if document != *own && catalog.formulas().get(&own.name).is_some_and(|stored| stored.document == *own) {
            let stored = self.source.store(&[document], catalog.documents_version()).await;
            stored.map_err(|error| status::of_meta_error(&error))?;
        }
        Ok(())
    }
}
