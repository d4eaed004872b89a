//! The policy on this node: follows its document in the meta group, and changes it. A node that is cut off keeps the last
//! one. The rules are in `kvarter-access`; `api/boundary.rs` applies them to calls.

mod client_clocks;
pub(crate) mod erasures;
pub(crate) mod expiry;
mod uses;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kvarter_access::{Binding, ChangeError, Identity, Policy, Role};
use kvarter_actors::version::{ACCESS_VERSION, PARTS_VERSION, VENDORS_VERSION};
use kvarter_cluster::{Cluster, MetaError, MetaView, NodeId};
use kvarter_conventions::upgrade;
use kvarter_page::Neighbour;
use prost::{DecodeError, Message as _};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

pub(crate) use self::client_clocks::ClientClocks;
pub(crate) use self::uses::{SeenUses, Uses};

/// Name among the meta group's documents. Without it, the policy is [`Policy::initial`].
pub(crate) const DOCUMENT: &str = "access/policy";
/// Attempts to change a document while others change the meta group's documents too.
const CHANGE_ATTEMPTS_MAX: u32 = 10;
/// Maximum wait until this node sees a change of the meta group.
const SEEN_MAX: Duration = Duration::from_secs(2);

#[derive(Debug, thiserror::Error)]
pub(crate) enum AccessError {
    #[error(transparent)]
    Refused(#[from] ChangeError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error("{}", upgrade::refusal("roles and tokens", ACCESS_VERSION, *.is_held))]
    NeedsUpgrade { is_held: bool },
}

/// Clones share it.
#[derive(Clone)]
pub(crate) struct Access {
    cluster: Arc<Cluster>,
    /// From the node's settings.
    configured: Arc<[Binding]>,
    /// With the version of the documents that it was read from.
    current: Arc<watch::Sender<(u64, Arc<Policy>)>>,
    uses: Uses,
}

impl Access {
    pub(crate) fn new(cluster: Arc<Cluster>, configured: Vec<Binding>, uses: Uses) -> Self {
        let meta = cluster.meta();
        let current = watch::Sender::new((meta.documents_version, Arc::new(read(&meta, &configured))));
        Self { cluster, configured: configured.into(), current: Arc::new(current), uses }
    }

    /// Keeps [`Self::policy`] current.
    pub(crate) async fn follow(self) {
        let mut changes = self.cluster.meta_changes();
        self.refresh();
        while changes.changed().await.is_ok() {
            self.refresh();
        }
    }

    /// If the node's settings have ended the initial binding, stores that. A node that starts without those settings then
    /// does not open the cluster again.
    pub(crate) async fn store_end_of_initial_binding(self) {
        let is_hidden =
            || read(&self.cluster.meta(), &[]).is_open_to_certificates() && !self.policy().is_open_to_certificates();
        // It fails until the cluster has version 9 and a leader.
        while !self.configured.is_empty() && is_hidden() && self.change(|_, _| Ok(())).await.is_err() {
            sleep(SEEN_MAX).await;
        }
    }

    /// Takes over the document that this node has applied. Wakes open streams only if the policy differs.
    pub(crate) fn refresh(&self) {
        self.current.send_if_modified(|(version, policy)| {
            let meta = self.cluster.meta();
            if meta.documents_version == *version {
                return false;
            }
            *version = meta.documents_version;
            let fresh = read(&meta, &self.configured);
            let is_changed = fresh != **policy;
            *policy = Arc::new(fresh);
            is_changed
        });
    }

    pub(crate) fn policy(&self) -> Arc<Policy> {
        Arc::clone(&self.current.borrow().1)
    }

    /// Returns the first result of `check`, which runs now, whenever the policy changes, and when a binding or a credential
    /// of `identity` ends.
    pub(crate) async fn watch<T>(&self, identity: &Identity, check: impl Fn(&Policy, i64) -> Option<T>) -> T {
        let mut changes = self.current.subscribe();
        loop {
            let policy = Arc::clone(&changes.borrow_and_update().1);
            let now_us = self.now_us();
            if let Some(result) = check(&policy, now_us) {
                return result;
            }
            let next_us = policy.next_change_us(identity, now_us).unwrap_or(i64::MAX);
            // The wall clock may be set meanwhile.
            let pause = Duration::from_micros(next_us.abs_diff(now_us)).min(Duration::from_secs(60));
            // The sender is in `self`, so only the time can run out.
            drop(timeout(pause, changes.changed()).await);
        }
    }

    pub(crate) fn now_us(&self) -> i64 {
        self.cluster.ports().clock.now().0
    }

    /// The time by which certificates end. As in TLS, a jump that waits ends none.
    pub(crate) fn certificate_time_us(&self) -> i64 {
        if self.cluster.calendar().jump().is_some() { self.confirmed_us() } else { self.now_us() }
    }

    pub(crate) fn confirmed_us(&self) -> i64 {
        self.cluster.confirmed_time().0
    }

    pub(crate) fn uses(&self) -> &Uses {
        &self.uses
    }

    /// What all nodes that answer have seen of credentials.
    pub(crate) async fn all_uses(&self) -> SeenUses {
        self.uses.of_all(&self.cluster).await
    }

    /// Stores the policy as `change` leaves it, which gets the time, and returns when it holds on this node. `change` runs
    /// again if another change came first.
    pub(crate) async fn change<T>(
        &self,
        mut change: impl FnMut(&mut Policy, i64) -> Result<T, ChangeError>,
    ) -> Result<T, AccessError> {
        let page_key = self.page_key(self.cluster.node()).unwrap_or_default();
        let changed = self.change_document(DOCUMENT, |meta| {
            if meta.version() < ACCESS_VERSION {
                return Err(AccessError::NeedsUpgrade { is_held: meta.is_version_held() });
            }
            let (mut policy, now_us) = (read(meta, &self.configured), self.now_us());
            policy.forget_ended(self.confirmed_us());
            let result = change(&mut policy, now_us)?;
            policy.note_page_key(&page_key, now_us);
            let stored = policy.without_configured();
            // An older program would drop the longest hold when it writes the policy.
            if meta.version() < VENDORS_VERSION && stored.bindings.iter().any(|binding| binding.hold_max().is_some()) {
                let problem = upgrade::refusal("the role `vendor`", VENDORS_VERSION, meta.is_version_held());
                return Err(ChangeError::Limit { problem }.into());
            }
            // A node with an older program would deny the renewals of leases.
            if meta.version() < PARTS_VERSION && stored.bindings.iter().any(|binding| binding.role == Role::PART) {
                let problem = upgrade::refusal("the role `part`", PARTS_VERSION, meta.is_version_held());
                return Err(ChangeError::Limit { problem }.into());
            }
            Ok((stored.encode_to_vec(), result))
        });
        changed.await
    }

    /// Stores the content that `change` makes of the latest documents.
    async fn change_document<T>(
        &self,
        name: &str,
        mut change: impl FnMut(&MetaView) -> Result<(Vec<u8>, T), AccessError>,
    ) -> Result<T, AccessError> {
        for _ in 0..CHANGE_ATTEMPTS_MAX {
            let meta = self.cluster.meta();
            let (content, result) = change(&meta)?;
            // Also without a difference: only the meta group knows whether this node's document is the latest.
            let documents = vec![(name.to_owned(), Some(Bytes::from(content)))];
            match self.cluster.put_documents(documents, Some(meta.documents_version)).await {
                Ok(version) => {
                    self.await_version(version).await;
                    return Ok(result);
                }
                Err(MetaError::Conflict) => self.await_version(meta.documents_version + 1).await,
                Err(error) => return Err(error.into()),
            }
        }
        Err(MetaError::Unavailable { reason: "its documents change all the time".to_owned() }.into())
    }

    /// Whether a node has the key with which a page has signed a session.
    pub(crate) fn has_page_key(&self, key: &str) -> bool {
        self.cluster.meta().nodes.keys().any(|node| self.page_key(*node).is_some_and(|own| own == key))
    }

    fn page_key(&self, node: NodeId) -> Option<String> {
        serde_json::from_slice(&self.cluster.notice(node)).ok().map(|page: Neighbour| page.key)
    }

    async fn await_version(&self, version: u64) {
        let mut changes = self.cluster.meta_changes();
        // If it takes longer, `follow` takes the document over.
        drop(timeout(SEEN_MAX, changes.wait_for(|meta| meta.documents_version >= version)).await);
        self.refresh();
    }
}

pub(crate) fn stored_policy(documents: &BTreeMap<String, Bytes>) -> Result<Policy, DecodeError> {
    documents.get(DOCUMENT).map_or_else(|| Ok(Policy::initial()), |bytes| Policy::decode(&**bytes))
}

/// A damaged document gives nobody any right; an admin in the node's settings can replace it.
fn read(meta: &MetaView, configured: &[Binding]) -> Policy {
    let stored = stored_policy(&meta.documents).unwrap_or_else(|error| {
        tracing::error!(%error, "the stored roles are damaged: only those in `access.grants` hold");
        Policy::default()
    });
    stored.with_configured(configured)
}
