//! A list of the latest changes to the definitions of device kinds and to the town's settings. A restore uses it to
//! reconstruct them at a time between two backups.
//!
//! The list is stored in the meta group (the cluster's own Raft group), together with each changed kind. It lacks the
//! changes that earlier releases made, and the automatic updates of built-in kinds.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::Message;
use xxhash_rust::xxh3::xxh3_64;

/// Maximum size of the list of changes to device kinds; the oldest changes are dropped first. A restore reports the
/// kinds whose changes are missing.
const KEPT_BYTES: usize = 128 << 10;

#[derive(Clone, PartialEq, Message)]
pub struct KindChanges {
    /// The changes in log order.
    #[prost(message, repeated, tag = "1")]
    pub changes: Vec<KindChange>,
}

#[derive(Clone, PartialEq, Message)]
pub struct KindChange {
    /// The key of the kind's document in the meta group.
    #[prost(string, tag = "1")]
    pub key: String,
    #[prost(int64, tag = "2")]
    pub time_us: i64,
    /// The document that this change replaced, or `None` if the kind is new.
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub before: Option<Bytes>,
    /// XXH3 of the new document.
    #[prost(fixed64, tag = "4")]
    after: u64,
}

impl KindChanges {
    pub const DOCUMENT: &'static str = "kind-changes";

    pub fn of(documents: &BTreeMap<String, Bytes>) -> Self {
        let decoded = Self::decode(documents.get(Self::DOCUMENT).cloned().unwrap_or_default());
        decoded.inspect_err(|error| tracing::warn!(%error, "the list of changed kinds is damaged")).unwrap_or_default()
    }

    /// Returns the key-value writes that store the definition `kind` under `key`. If the definition differs from the
    /// stored one, they also append to the list of changes.
    pub fn put(
        documents: &BTreeMap<String, Bytes>,
        key: &str,
        kind: Bytes,
        time_us: i64,
    ) -> Vec<(String, Option<Bytes>)> {
        let mut writes = Vec::new();
        let before = documents.get(key).cloned();
        if before.as_ref() != Some(&kind) {
            let mut recorded = Self::of(documents);
            recorded.changes.push(KindChange { key: key.to_owned(), time_us, before, after: xxh3_64(&kind) });
            while recorded.encoded_len() > KEPT_BYTES {
                recorded.changes.remove(0);
            }
            writes.push((Self::DOCUMENT.to_owned(), Some(recorded.encode_to_vec().into())));
        }
        writes.push((key.to_owned(), Some(kind)));
        writes
    }
}

impl KindChange {
    pub fn has_written(&self, document: &[u8]) -> bool {
        self.after == xxh3_64(document)
    }
}
