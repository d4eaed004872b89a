//! Maintains the catalog of kinds on this node. Loads the built-in kinds into the meta group, follows the kinds stored
//! there, and adds, changes and removes kinds.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, try_join_all};
use kvarter_access::Rights;
use kvarter_cluster::{Cluster, MetaError, MetaView};
use kvarter_conventions::Backoff;
use kvarter_conventions::upgrade::HOLD_KIND;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use crate::catalog::Renewal;
use crate::kind_changes::KindChanges;
use crate::message::{self, Failure, FailureReason, shard_reply::Reply, shard_request::Request};
use crate::runtime::blocking::blocking;
use crate::runtime::city::{CallContext, City, FeedEntry, Inner, Writes};
use crate::twins::authorization::check_kind_change;
use crate::version::SAFE_DEFAULTS_VERSION;
use crate::{Catalog, DocumentError, Kind, KindError, SETTINGS_OMIT_PEOPLE, SUMMARY_POLICY, recovery};

const RETRY_BACKOFF: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(5) };

/// Maximum number of attempts to change a kind when concurrent changes of the catalog conflict with it.
pub(super) const CHANGE_TRIES_MAX: u32 = 5;

/// Maximum wait until this node sees a change of the meta group.
pub(super) const SEEN_MAX: Duration = Duration::from_secs(5);

/// Deadline for asking all shards whether they ever had devices of a kind, before that kind is replaced by a corrected
/// one.
pub(super) const COUNT_MAX: Duration = Duration::from_secs(2);

/// Writes new or extended built-in kinds to the meta group, once the cluster has `VERSION_MIN`. Whenever this node
/// sees that the kinds of a cluster version are stored, it sends that version to `loaded`. Returns when no higher
/// version would add any kinds, or when `stop` is cancelled.
pub(crate) async fn load_built_in(cluster: Arc<Cluster>, loaded: watch::Sender<u32>, stop: CancellationToken) {
    let built_in = Catalog::built_in();
    let mut changes = cluster.meta_changes();
    if stop.run_until_cancelled(cluster.wait_for_version_min()).await.is_none() {
        return;
    }
    let mut attempts = 0;
    loop {
        let meta = cluster.meta();
        let renewal = blocking(|| built_in.renewal(&meta.documents, meta.version())).await;
        let Renewal { mut documents, refused, is_complete } = renewal;
        let count = documents.len();
        if count == 0 {
            loaded.send_replace(meta.version());
            if is_complete {
                return log_refused(&refused);
            }
            // Some parts of the built-in kinds are not stored yet, because older releases could not read them. Wait for
            // a higher cluster version.
            match stop.run_until_cancelled(changes.wait_for(|later| later.version() > meta.version())).await {
                Some(Ok(_)) => continue,
                Some(Err(_)) | None => return,
            }
        }
        if built_in.kinds().all(|kind| !meta.documents.contains_key(&kind.document_key())) {
            documents.push((SUMMARY_POLICY.to_owned(), Some(Bytes::new())));
            documents.push((SETTINGS_OMIT_PEOPLE.to_owned(), Some(Bytes::new())));
        }
        match stop.run_until_cancelled(cluster.put_documents(documents, Some(meta.documents_version))).await {
            Some(Ok(_)) => {
                tracing::info!(count, "built-in kinds are in the catalog");
                log_refused(&refused);
            }
            // A concurrent change came first, or the cluster is still forming.
            Some(Err(error)) => tracing::debug!(%error, "the built-in kinds are not in the catalog yet"),
            None => return,
        }
        attempts += 1;
        let delay = RETRY_BACKOFF.delay(attempts, cluster.ports().random.next_u64());
        let has_changed = timeout(delay, changes.wait_for(|later| later.documents_version > meta.documents_version));
        if stop.run_until_cancelled(has_changed).await.is_none() {
            return;
        }
    }
}

fn log_refused(refused: &[DocumentError]) {
    for error in refused {
        tracing::warn!(%error, "an addition to a built-in kind was refused");
    }
}

/// Builds the catalog from the kinds that are stored as documents in the meta group. Returns `None` if a kind is
/// damaged, so that the last valid catalog stays in use.
pub(crate) fn compile(meta: &MetaView, before: &Catalog) -> Option<Arc<Catalog>> {
    match before.updated(&meta.documents) {
        Ok(mut catalog) => {
            catalog.holds_orders = meta.documents.contains_key(recovery::ORDERS_HELD)
                || meta.documents.contains_key(recovery::PENDING_REPAIRS)
                || recovery::has_pending_moves(meta);
            Some(Arc::new(catalog.at(meta.version(), meta.documents_version).in_zone(before.time_zone())))
        }
        Err(error) => {
            tracing::error!(%error, "the catalog is damaged; the last good one stays in use");
            None
        }
    }
}

/// Publishes a new catalog of kinds whenever the meta group's stored documents or the cluster version change.
pub(crate) async fn follow(
    mut meta: watch::Receiver<Arc<MetaView>>,
    published: watch::Sender<Arc<Catalog>>,
    stop: CancellationToken,
) {
    let mut version = None;
    loop {
        let seen = Arc::clone(&meta.borrow_and_update());
        let current = (seen.documents_version, seen.version());
        let before = Arc::clone(&published.borrow());
        if version.replace(current) != Some(current)
            && let Some(catalog) = compile(&seen, &before)
        {
            published.send_replace(catalog);
        }
        match stop.run_until_cancelled(meta.changed()).await {
            Some(Ok(())) => {}
            Some(Err(_)) | None => return,
        }
    }
}

/// Replaces the kind `name` with the result of `changed`, which receives the stored kind. Returns the version of the
/// meta group's stored documents that includes the change.
pub(super) async fn change(
    cluster: &Cluster,
    name: &str,
    mut changed: impl FnMut(Option<Kind>) -> Result<Kind, Failure>,
) -> Result<u64, Failure> {
    let key = Kind::document_key_of(name);
    for _ in 0..CHANGE_TRIES_MAX {
        let meta = cluster.meta();
        let old = meta.documents.get(&key).map(|document| Kind::from_document(&key, document)).transpose();
        let old = old.map_err(|error| Failure::new(FailureReason::Conflict, error.to_string()))?;
        let document = changed(old)?.to_document();
        let documents = KindChanges::put(&meta.documents, &key, document, cluster.ports().clock.now().0);
        match cluster.put_documents(documents, Some(meta.documents_version)).await {
            Ok(version) => return Ok(version),
            Err(MetaError::Conflict) => {
                let version = meta.documents_version;
                let mut changes = cluster.meta_changes();
                drop(timeout(SEEN_MAX, changes.wait_for(|meta| meta.documents_version != version)).await);
            }
            Err(error) => return Err(failure_of(&error)),
        }
    }
    Err(Failure::new(
        FailureReason::Conflict,
        format!("kind `{name}`: other changes of the catalog kept conflicting; try again"),
    ))
}

impl City {
    /// Fails if `kind` changes how existing devices are steered, and a caller with `rights` may not steer them all.
    pub fn check_kind_change<'a>(&'a self, kind: &'a Kind, rights: &'a Rights) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(async move {
            let catalog = Arc::clone(&self.inner.catalog.borrow());
            let Some(old) = catalog.stored_kind(&kind.name) else { return Ok(()) };
            let new = kind.inheriting(old);
            // A kind that breaks a rule is refused when it is put.
            let Err(denial) = check_kind_change(rights, old, &new.clone().check().unwrap_or(new)) else {
                return Ok(());
            };
            let context = CallContext { deadline: COUNT_MAX, ..CallContext::default() };
            let counted = self.inner.count_devices(&kind.name, catalog.documents_version(), true, &context).await?;
            if counted.devices == 0 { Ok(()) } else { Err(denial) }
        })
    }
}

impl Inner {
    /// Returns a catalog that is new enough to interpret `entries`. See [`crate::City::catalog_for`].
    pub(crate) async fn catalog_for(&self, entries: &[FeedEntry]) -> Result<Arc<Catalog>, Failure> {
        let known = Arc::clone(&self.catalog.borrow());
        if entries.iter().all(|entry| (1..=known.documents_version()).contains(&entry.facts.documents_version)) {
            return Ok(known);
        }
        // Wait for the newest version of the catalog, rather than for the version recorded in the entries. Older
        // releases record none, and after a restore the recorded version may never be reached.
        let current = self.cluster.read_meta().await.map_err(|error| failure_of(&error))?.documents_version;
        let mut catalog = self.catalog.clone();
        match timeout(SEEN_MAX, catalog.wait_for(|catalog| catalog.documents_version() >= current)).await {
            Ok(Ok(catalog)) => Ok(Arc::clone(&catalog)),
            Ok(Err(_)) | Err(_) => Err(Failure::new(FailureReason::NotLeader, "this node's catalog is out of date")),
        }
    }

    /// Adds `kind`, or extends or corrects the existing kind of that name, even if it is retired. Returns once this
    /// node's catalog includes the change.
    pub(super) async fn put_kind(&self, mut kind: Kind, writes: &Writes) -> Result<Kind, Failure> {
        if kind.name == HOLD_KIND {
            return Err(Failure::invalid("kind", "this name is reserved: run `kvarter cluster upgrade hold`"));
        }
        let invalid = |error: KindError| Failure::invalid("kind", error.to_string());
        let known = Arc::clone(&self.catalog.borrow());
        match known.stored_kind(&kind.name) {
            Some(stored) if Catalog::built_in().kind(&kind.name).is_some() => kind = kind.inheriting(stored),
            Some(stored) => kind.keep_input_texts(stored),
            None => {}
        }
        let kind = Kind { is_retired: false, ..kind.check().map_err(invalid)? };
        // Older releases would steer without a required setting.
        if kind.inputs.iter().any(|input| input.setting) {
            self.require_version(SAFE_DEFAULTS_VERSION)?;
        }
        if kind.has_rule_with_formula() {
            self.require_version(crate::version::FORMULAS_VERSION)?;
        }
        kind.check_inputs(&known).map_err(invalid)?;
        known.check_formulas_with(&kind).map_err(|problem| Failure::invalid("kind", problem))?;
        let mut difference = None;
        let extended = change(&self.cluster, &kind.name, |old| {
            kind.check_units(old.as_ref()).map_err(invalid)?;
            difference = old.and_then(|old| kind.check_extension(&old).err());
            difference.clone().map_or_else(|| Ok(kind.clone()), |difference| Err(invalid(difference)))
        });
        match (extended.await, difference) {
            (Err(refused), Some(_)) => self.correct_kind(&kind, refused, writes).await?,
            (outcome, _) => drop(outcome?),
        }
        let mut catalog = self.catalog.clone();
        let is_here = |catalog: &Arc<Catalog>| catalog.stored_kind(&kind.name).is_some_and(|known| **known == kind);
        // A timeout is no error: the kind is stored, even if this node does not see it in time.
        drop(timeout(SEEN_MAX, catalog.wait_for(is_here)).await);
        Ok(kind)
    }

    /// Replaces the stored kind of the same name with `kind`. Returns the error `refused` if the stored kind has ever
    /// had a device.
    ///
    /// Once all shards have reported that they never had such a device, the old kind is retired so that none can be
    /// registered, and the shards are asked again. Danger: a node that has not yet seen the retirement may become a
    /// shard's leader after that, and still register such a device.
    async fn correct_kind(&self, kind: &Kind, refused: Failure, writes: &Writes) -> Result<(), Failure> {
        let meta = self.cluster.meta();
        // Built-in kinds are never replaced, since the built-in services rely on them.
        if Catalog::built_in().kind(&kind.name).is_some() {
            return Err(refused);
        }
        let context = CallContext { deadline: COUNT_MAX, ..CallContext::default() };
        let is_unused = async |documents_version, retired_or_not| {
            match self.count_devices(&kind.name, documents_version, retired_or_not, &context).await {
                Ok(counted) => Ok(counted.never_had),
                // The kind was changed in the meantime.
                Err(failure) if failure.reason() == FailureReason::Conflict => Ok(false),
                Err(failure) => Err(failure),
            }
        };
        if !is_unused(meta.documents_version, true).await? {
            return Err(refused);
        }
        let changed = || Failure::new(FailureReason::Conflict, format!("kind `{}` was changed meanwhile", kind.name));
        let mut found = None;
        let retired_at = change(&self.cluster, &kind.name, |old| {
            let old = found.insert(old.ok_or_else(changed)?);
            Ok(Kind { is_retired: true, ..old.clone() })
        })
        .await?;
        writes.add();
        let found = found.ok_or_else(changed)?;
        let (next, outcome) = match is_unused(retired_at, false).await {
            Ok(true) => (kind, Ok(())),
            Ok(false) => (&found, Err(refused)),
            Err(failure) => (&found, Err(failure)),
        };
        let retired = Kind { is_retired: true, ..found.clone() };
        let replace =
            |old: Option<Kind>| if old.as_ref() == Some(&retired) { Ok(next.clone()) } else { Err(changed()) };
        change(&self.cluster, &kind.name, replace).await?;
        outcome
    }

    /// Removes a kind: marks it as retired, counts its devices in every shard, and undoes the retirement if there are
    /// any.
    ///
    /// Danger: a node that has not yet seen the retirement may become a shard's leader after that shard was counted. It
    /// then registers devices of the kind until it sees the change. Also, a crash between the steps leaves the kind
    /// retired although it may have devices. The next attempt to remove the kind continues from there.
    pub(super) async fn delete_kind(&self, name: &str, context: CallContext) -> Result<(), Failure> {
        let began = Instant::now();
        let known = Arc::clone(&self.catalog.borrow());
        if let Some(kind) = known.stored_kind(name) {
            let retired = Kind { is_retired: true, ..Kind::clone(kind) };
            known.check_formulas_with(&retired).map_err(|problem| Failure::new(FailureReason::InUse, problem))?;
        }
        let not_found = || Failure::kind_not_found(name);
        let mut found = None;
        // Mark the kind as retired even if it already appears so, since this node's view may be stale.
        let retired_at = change(&self.cluster, name, |old| {
            let kind = found.insert(old.ok_or_else(not_found)?);
            Ok(Kind { is_retired: true, ..kind.clone() })
        })
        .await?;
        context.writes.add();
        // Counting the devices may use three quarters of the deadline. The rest is reserved for undoing the kind's
        // retirement.
        let deadline = (context.deadline * 3 / 4).saturating_sub(began.elapsed());
        let context = CallContext { deadline, ..context };
        let counted = self.count_devices(name, retired_at, false, &context).await;
        let (outcome, changed) = match (counted.map(|counted| counted.devices), found) {
            (Ok(0), _) => (Ok(()), Ok(retired_at)),
            (Ok(devices), _) => {
                let text = format!("kind `{name}` cannot be removed: it has {devices} devices");
                let bring_back = |old: Option<Kind>| Ok(Kind { is_retired: false, ..old.ok_or_else(not_found)? });
                let in_use = Failure::new(FailureReason::InUse, text);
                (Err(in_use), change(&self.cluster, name, bring_back).await)
            }
            // Somebody has stored the kind again in the meantime, so its retirement need not be undone.
            (Err(failure), _) if failure.reason() == FailureReason::Conflict => return Err(failure),
            (Err(failure), Some(kind)) if !kind.is_retired => {
                // Undo the retirement only if the catalog has not changed since, because a concurrent removal of the
                // kind may have completed.
                let document = (kind.document_key(), Some(kind.to_document()));
                let brought_back = self.cluster.put_documents(vec![document], Some(retired_at)).await;
                (Err(failure), brought_back.map_err(|error| failure_of(&error)))
            }
            // The kind was already retired before this call, perhaps long ago, so it stays retired.
            (Err(failure), _) => return Err(failure),
        };
        let version = changed.map_err(|error| {
            let text = format!("kind `{name}` may have been removed, although it may have devices: {}", error.message);
            Failure::new(FailureReason::Unknown, text)
        })?;
        let mut catalog = self.catalog.clone();
        // A timeout is no error: the change is stored, even if this node does not see it in time.
        drop(timeout(SEEN_MAX, catalog.wait_for(|catalog| catalog.documents_version() >= version)).await);
        outcome
    }

    /// Counts the devices of `kind` in all shards. Each shard's leader must know the kinds as of `documents_version` or
    /// later before it counts. Fails if any shard fails.
    pub(super) async fn count_devices(
        &self,
        kind: &str,
        documents_version: u64,
        retired_or_not: bool,
        context: &CallContext,
    ) -> Result<message::DevicesCounted, Failure> {
        let meta = self.cluster.meta();
        let counts = meta.shards.keys().map(async |shard| {
            let count = message::CountDevices { kind: kind.to_owned(), documents_version, retired_or_not };
            let request = message::ShardRequest::new(*shard, Request::CountDevices(count));
            let failure = match self.call(Box::new(request), context.clone()).await {
                Ok(Reply::DevicesCounted(counted)) => return Ok(counted),
                Ok(_) => Failure::new(FailureReason::NotLeader, format!("{shard} answered something else")),
                Err(failure) => failure,
            };
            let reason = match failure.reason() {
                // A count changes nothing, so an unknown outcome is reported as safe to retry.
                FailureReason::Unknown => FailureReason::NotLeader,
                reason => reason,
            };
            let message = format!("the devices of kind `{kind}` were not counted: {}", failure.message);
            Err(Failure { reason: reason.into(), message, ..failure })
        });
        // The shards are asked concurrently, with one call each.
        let counted = self.stop.run_until_cancelled(try_join_all(counts)).await;
        let counted =
            counted.unwrap_or_else(|| Err(Failure::new(FailureReason::NotLeader, "the node is shutting down")))?;
        Ok(message::DevicesCounted {
            devices: counted.iter().map(|counted| counted.devices).sum(),
            never_had: counted.iter().all(|counted| counted.never_had),
        })
    }
}

/// Converts an error of the meta group into the failure that callers get.
pub(crate) fn failure_of(error: &MetaError) -> Failure {
    let reason = match error {
        MetaError::Unavailable { .. } => FailureReason::NotLeader,
        MetaError::Unknown => FailureReason::Unknown,
        MetaError::Conflict => FailureReason::Conflict,
        MetaError::NotFound { .. } => FailureReason::NotFound,
        MetaError::Refused { .. } => FailureReason::Limit,
    };
    Failure::new(reason, error.to_string())
}
