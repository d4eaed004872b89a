//! Tracks when and from where each credential was last used. Each node keeps what it has seen in a local file, and a
//! listing asks all nodes. The data is not replicated through Raft, since every call would then be a write. Nodes copy
//! the entries of clients from each other, so that the expiry dates of client certificates survive the loss of any
//! server. Backups contain those entries too.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures::future::join_all;
use kvarter_access::{Identity, Proof};
use kvarter_cluster::{Cluster, NodeId};
use kvarter_conventions::time::SECOND_US;
use parking_lot::Mutex;
use prost::Message;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::ClientClocks;
use super::expiry::Expiry;
use crate::peer_router::USES_TAG;

/// Maximum number of credentials whose last use a node remembers. The least recently used one is evicted first.
pub(crate) const USES_MAX: usize = 10_000;
/// How often the table of uses is written to its file. A crash loses the uses since the last write.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);
/// How often a node copies the uses of clients from its peers. The alarm about an expiring certificate can remain for
/// this long after the replacement certificate was first used.
const COPY_INTERVAL: Duration = Duration::from_secs(30);
const ASK_DEADLINE: Duration = Duration::from_secs(1);

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Use {
    #[prost(message, required, tag = "1")]
    pub(crate) identity: Identity,
    #[prost(int64, tag = "2")]
    pub(crate) last_us: i64,
    #[prost(string, tag = "3")]
    pub(crate) address: String,
    /// Expiry time of the credential, if it is a certificate.
    #[prost(int64, optional, tag = "4")]
    pub(crate) until_us: Option<i64>,
    #[prost(int64, optional, tag = "5")]
    pub(crate) first_us: Option<i64>,
}

/// The table of last uses, as stored in the file and as sent to other nodes.
#[derive(Clone, PartialEq, Message)]
struct Table {
    /// The last use of each credential, keyed by the credential's id, or by the subject if there is no id.
    #[prost(btree_map = "string, message", tag = "5")]
    uses: BTreeMap<String, Use>,
}

/// The latest uses of credentials, merged from several nodes.
pub(crate) struct SeenUses {
    /// The latest use of each credential, keyed by the credential's id, or by the subject if there is no id.
    pub(crate) latest: BTreeMap<String, Use>,
    pub(crate) silent_nodes: Vec<NodeId>,
}

/// This node's table of the last use of each credential. Clones share the same table.
#[derive(Clone)]
pub(crate) struct Uses {
    file: Arc<PathBuf>,
    table: Arc<Mutex<Table>>,
    /// Callers with wrong clocks. Kept in memory only.
    pub(crate) clocks: ClientClocks,
    /// Expiry checks of certificates. Kept in memory only.
    pub(crate) expiry: Expiry,
}

impl Uses {
    /// Name of the file with the table of uses, in a node's data directory.
    pub(crate) const FILE: &str = "credential-uses";

    /// Loads the table from `file`. If the file cannot be read, the error is logged and the next save replaces the
    /// file.
    pub(crate) fn open(file: PathBuf) -> Self {
        let table = std::fs::read(&file).and_then(|bytes| Table::decode(&*bytes).map_err(io::Error::other));
        let table = table.unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::warn!(file = %file.display(), %error, "the last uses of credentials are lost");
            }
            Table::default()
        });
        Self {
            file: Arc::new(file),
            table: Arc::new(Mutex::new(table)),
            clocks: ClientClocks::default(),
            expiry: Expiry::default(),
        }
    }

    pub(crate) fn note(&self, identity: &Identity, address: Option<IpAddr>, until_us: Option<i64>, now_us: i64) {
        let key = if identity.credential.is_empty() { &identity.subject } else { &identity.credential };
        let uses = &mut self.table.lock().uses;
        // Update a busy caller's entry at most once a second.
        if uses.get(key).is_some_and(|known| known.last_us.abs_diff(now_us) < SECOND_US.unsigned_abs()) {
            return;
        }
        let until_us = until_us.or_else(|| uses.get(key)?.until_us);
        let first_us = uses.get(key).and_then(|known| known.first_us).or(Some(now_us));
        let address = address.map(|address| address.to_string()).unwrap_or_default();
        let identity = Identity { only_reads: false, ..identity.clone() };
        uses.insert(key.clone(), Use { identity, last_us: now_us, address, until_us, first_us });
        forget_excess(uses);
    }

    /// Runs `read` on the locked table. API calls are blocked until it returns.
    pub(super) fn inspect<T>(&self, read: impl FnOnce(&BTreeMap<String, Use>) -> T) -> T {
        read(&self.table.lock().uses)
    }

    /// Periodically merges the other nodes' entries for clients into this node's table.
    pub(crate) async fn copy_from_peers(self, cluster: Arc<Cluster>) {
        loop {
            let mut seen = self.of_all(&cluster).await.latest;
            seen.retain(|_, used| used.identity.subject.starts_with("client:"));
            merge(&mut self.table.lock().uses, seen);
            forget_excess(&mut self.table.lock().uses);
            sleep(COPY_INTERVAL).await;
        }
    }

    pub(crate) fn encode(&self) -> Bytes {
        self.table.lock().encode_to_vec().into()
    }

    /// Encodes the entries that a backup keeps: the uses of client certificates, and of the tokens that may have
    /// replaced them. Network addresses are left out.
    pub(crate) fn for_backup(&self) -> String {
        let mut uses = self.table.lock().uses.clone();
        uses.retain(|_, used| used.identity.subject.starts_with("client:"));
        let certificates = uses.values().filter(|used| used.until_us.is_some());
        let holders: BTreeSet<String> = certificates.map(|used| used.identity.subject.clone()).collect();
        uses.retain(|_, used| {
            used.until_us.is_some()
                || (used.identity.proof() == Proof::Token && holders.contains(&used.identity.subject))
        });
        for used in uses.values_mut() {
            used.address.clear();
        }
        STANDARD.encode(Table { uses }.encode_to_vec())
    }

    /// Merges several results of [`Self::for_backup`] into one.
    pub(crate) fn join_backups<'a>(backups: impl IntoIterator<Item = &'a String>) -> String {
        STANDARD.encode(Self::file_from_backups(backups))
    }

    /// The content of [`Self::FILE`] for a restored node.
    pub(crate) fn file_from_backups<'a>(backups: impl IntoIterator<Item = &'a String>) -> Vec<u8> {
        let tables = backups.into_iter().filter_map(|text| Table::decode(STANDARD.decode(text).ok()?.as_slice()).ok());
        let mut all = Table::default();
        for table in tables {
            merge(&mut all.uses, table.uses);
        }
        all.encode_to_vec()
    }

    pub(super) async fn of_all(&self, cluster: &Cluster) -> SeenUses {
        let meta = cluster.meta();
        let others = meta.nodes.keys().copied().filter(|node| *node != cluster.node());
        let answers = others.map(async |node| {
            let answer = cluster.call(node, Bytes::from_static(&[USES_TAG, 0]), ASK_DEADLINE).await;
            (node, answer.ok().and_then(|answer| Table::decode(answer).ok()))
        });
        let answers = join_all(answers).await;
        let mut seen = SeenUses { latest: self.table.lock().uses.clone(), silent_nodes: Vec::new() };
        for (node, table) in answers {
            let Some(Table { uses }) = table else {
                seen.silent_nodes.push(node);
                continue;
            };
            merge(&mut seen.latest, uses);
        }
        seen
    }

    /// Saves the table to its file periodically, and once more when `stop` is cancelled.
    pub(crate) async fn keep(self, stop: CancellationToken) {
        let mut saved = self.encode();
        while !stop.is_cancelled() {
            stop.run_until_cancelled(sleep(SAVE_INTERVAL)).await;
            let (file, content) = (Arc::clone(&self.file), self.encode());
            if content == saved {
                continue;
            }
            saved = content.clone();
            let save = move || {
                let unfinished = file.with_extension("new");
                std::fs::write(&unfinished, content)?;
                std::fs::rename(unfinished, &*file)
            };
            if let Err(error) = spawn_blocking(save).await.unwrap_or_else(|error| Err(error.into())) {
                tracing::warn!(file = %self.file.display(), %error, "the last uses of credentials cannot be stored");
            }
        }
    }
}

fn merge(uses: &mut BTreeMap<String, Use>, others: BTreeMap<String, Use>) {
    for (key, other) in others {
        let known = uses.entry(key).or_default();
        // Keep a known expiry time. A node that has seen a credential only through a session of the web page does not
        // know when its certificate expires.
        let until_us = known.until_us.max(other.until_us);
        let first_us = known.first_us.into_iter().chain(other.first_us).min();
        if known.last_us <= other.last_us {
            *known = other;
        }
        known.until_us = until_us;
        known.first_us = first_us;
    }
}

fn forget_excess(uses: &mut BTreeMap<String, Use>) {
    let excess = uses.len().saturating_sub(USES_MAX);
    if excess == 0 {
        return;
    }
    let mut by_age: Vec<_> = uses.iter().map(|(key, known)| (known.last_us, key)).collect();
    let (oldest, ..) = by_age.select_nth_unstable(excess);
    let oldest: Vec<String> = oldest.iter().map(|&(_, key)| key.clone()).collect();
    for key in oldest {
        uses.remove(&key);
    }
}

impl SeenUses {
    /// Returns the identities of all seen callers, except those whose certificates have expired.
    pub(crate) fn identities(&self, now_us: i64) -> Vec<Identity> {
        let current = self.latest.values().filter(|known| known.until_us.is_none_or(|until_us| until_us > now_us));
        current.map(|known| known.identity.clone()).collect()
    }
}
