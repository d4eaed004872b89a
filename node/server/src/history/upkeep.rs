//! Expires and merges the old history files of a replica.

use std::sync::Arc;
use std::time::Duration;

use kvarter_conventions::time::DAY;
use kvarter_history::{Bounds, MergeLimits, SegmentStore, Series, Summaries, Sums};
use tokio::time::{sleep, timeout};

use super::policy::SummaryPolicy;
use super::recorder::BOUNDS_DEADLINE;
use super::replica::Replica;
use super::room::Room;
use super::{History, in_background, sums};

/// Time between two checks for files to expire or merge.
const PAUSE: Duration = Duration::from_secs(30);

impl History {
    /// Regularly expires and merges the replica's history files. Never returns. The task that writes new files expires
    /// old ones too, since a busy shard can fill its space between two of these checks.
    pub(super) async fn keep_up(&self, replica: &Arc<Replica>) {
        let mut meta = replica.city.cluster().meta_changes();
        loop {
            let seen = meta.borrow_and_update().documents_version;
            if timeout(PAUSE, meta.wait_for(|meta| meta.documents_version != seen)).await.is_ok_and(|it| it.is_err()) {
                sleep(PAUSE).await;
            }
            // Wait until the shard's state has caught up with the files, since the kinds of its devices decide which
            // summaries are kept.
            if replica.city.view(replica.shard).is_none_or(|view| view.applied.0 < replica.store().last()) {
                continue;
            }
            let (history, pruned) = (self.clone(), Arc::clone(replica));
            replica.change_store(move |store| history.prune(&pruned, store)).await;
            let entry = self.last_to_merge(replica).await;
            while self.merge_next(replica, entry).await == Some(true) {}
        }
    }

    /// Expires the files that exceed the limits of age or size. This does blocking I/O, and must be called with the
    /// replica's files while they are locked for a change.
    pub(super) fn prune(&self, replica: &Replica, store: &mut SegmentStore) {
        let disk = *replica.city.cluster().disk().borrow();
        let (readings, summaries) = (&self.0.readings_room, &self.0.summaries_room);
        let bytes = if self.lacks_space(disk) { readings.after_notice(self.readings_quota(replica)) } else { u64::MAX };
        let bounds = Bounds { age: self.age(), confirmed_us: replica.city.cluster().confirmed_time().0, bytes };
        let summaries_lack_space = self.summaries_lack_space(disk);
        let pruned = self.with_sums(replica, |mut sums| {
            sums.summaries.bytes =
                if summaries_lack_space { summaries.after_notice(sums.summaries.bytes) } else { u64::MAX };
            store.prune(bounds, sums)
        });
        let shard = replica.shard;
        match pruned {
            None | Some(Ok(0)) => {}
            Some(Ok(files)) => {
                let remedy = "enlarge the disk, or raise `history.bytes` or `history.summary_bytes` if they are set";
                tracing::warn!(%shard, files, "history is deleted early: {remedy}");
            }
            Some(Err(error)) => tracing::error!(%shard, %error, "old history cannot be deleted"),
        }
    }

    /// Returns the last log index up to which history files may be merged into larger ones. Files are merged only after
    /// the Raft log has purged their entries, so that a restore seldom has to truncate a merged file. If
    /// `history.copy_to` is set, the files must also have been copied there, or the merged file would partly duplicate
    /// earlier copies.
    async fn last_to_merge(&self, replica: &Replica) -> u64 {
        let city = &replica.city;
        let unlimited = MergeLimits { entry: u64::MAX, bytes: self.readings_quota(replica) };
        if replica.store().next_merge(unlimited, Sums::NONE).is_none() {
            return 0;
        }
        let Ok(log) = city.feed_bounds(replica.shard, BOUNDS_DEADLINE).await else { return 0 };
        let entry = log.first.0.saturating_sub(1);
        if replica.store().next_merge(MergeLimits { entry, ..unlimited }, Sums::NONE).is_none() {
            return 0;
        }
        self.last_copied(replica).await.map_or(entry, |copied| copied.min(entry))
    }

    /// Performs the next merge, and returns whether it replaced any files. `entry` is the last log index whose readings
    /// may be merged.
    async fn merge_next(&self, replica: &Arc<Replica>, entry: u64) -> Option<bool> {
        let (history, own) = (self.clone(), Arc::clone(replica));
        let prepared = in_background(&replica.city, move || {
            let store = own.store();
            let limits = MergeLimits { entry, bytes: history.readings_quota(&own) };
            history.with_sums(&own, |sums| {
                let merge = store.next_revision(sums).or_else(|| store.next_merge(limits, sums))?;
                let content = merge.content(&store, sums);
                Some((merge, content))
            })?
        });
        let (merge, content) = prepared.await??;
        let completed = replica.change_store(move |store| store.complete(&merge, content)).await?;
        if let Err(error) = &completed {
            tracing::error!(shard = %replica.shard, %error, "old history cannot be merged");
            replica.files_changed.notify_one();
        }
        Some(completed.is_ok())
    }

    /// Calls `work` with the rules for reducing the replica's expired readings: to daily sums for services, and to
    /// hourly and daily summaries for devices. Returns `None` if the replica is gone.
    pub(super) fn with_sums<T>(&self, replica: &Replica, work: impl FnOnce(Sums<'_>) -> T) -> Option<T> {
        let city = &replica.city;
        let settings = &self.0.settings;
        let catalog = city.catalog().borrow().clone();
        let policy = SummaryPolicy::of(&city.cluster().meta());
        let undone_imports = replica.undone_imports()?;
        let summaries = Summaries {
            are_kept: !policy.is_off,
            revision: policy.revision,
            registration: &|device| replica.registration(device),
            kind_of: &|owner| replica.kind_of(owner),
            retention: &|kind, owner| {
                let kind = kind.and_then(|kind| catalog.kind(kind)).map(AsRef::as_ref);
                policy.retention(kind, owner, kind.is_some_and(|kind| replica.is_personal(kind, owner)))
            },
            measured: &|kind, series| sums::measured(catalog.kind(kind)?, series),
            stale_after_us: &|kind, owner, attribute| {
                let kind = catalog.kind(kind)?;
                replica.stale_after_us(owner.name, owner.id, kind, kind.attribute_named(attribute)?, &catalog)
            },
            moved_us: &|device| replica.moved_us(device),
            unwritten: &|span| replica.contents.lock().recent_within(span),
            hour_of: &|time_us| sums::hour_of(city.time_zone(), time_us),
            hours_age: Duration::from_secs(settings.hourly_days * DAY.as_secs()),
            days_age: Duration::from_secs(settings.daily_days * DAY.as_secs()),
            bytes: self.quota(replica, &self.0.summaries_room, SegmentStore::summary_bytes),
        };
        let lasting = |series: Series<'_>| sums::lasting(&catalog, series);
        let day_of = |time_us: i64| sums::day_of(city.time_zone(), time_us);
        Some(work(Sums { lasting: &lasting, day_of: &day_of, undone_imports: &undone_imports, summaries }))
    }

    fn readings_quota(&self, replica: &Replica) -> u64 {
        self.quota(replica, &self.0.readings_room, SegmentStore::bytes)
    }

    /// Returns the replica's share of `room`. `used` returns how much of it a replica's files take.
    fn quota(&self, replica: &Replica, room: &Room, used: fn(&SegmentStore) -> u64) -> u64 {
        let others = self.replicas().into_iter().filter(|other| other.shard != replica.shard);
        let others = others.map(|other| used(&other.store())).collect();
        let disk = *replica.city.cluster().disk().borrow();
        room.limit(disk, used(&replica.store()), others)
    }
}
