//! Replicates the audit log between nodes. A node fetches the missing tail of every file that is longer on another
//! node, including files that the other node has itself only copied.

use std::collections::BTreeMap;
use std::io::{self, Read as _};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kvarter_cluster::{Cluster, NodeId};
use prost::Message;
use xxhash_rust::xxh3::Xxh3;

use super::AuditLog;
use super::files::{self, FileIndex};

/// Maximum number of file bytes in one reply.
const PART_BYTES: u64 = 1 << 20;
const DEADLINE: Duration = Duration::from_secs(2);

/// A request about the audit log to another node. Its encoding begins with [`crate::peer_router::AUDIT_TAG`].
#[derive(Clone, PartialEq, Message)]
struct Request {
    #[prost(message, required, tag = "9")]
    wanted: Wanted,
}

/// What a request asks for: either the lengths of all audit files, or a part of one file.
#[derive(Clone, PartialEq, Message)]
struct Wanted {
    /// The file to read. If empty, the request is for the lengths of all files.
    #[prost(string, tag = "1")]
    name: String,
    #[prost(uint64, tag = "2")]
    offset: u64,
    /// Digest of the lengths of the requesting node's audit files. If the answering node's files have the same digest,
    /// there is nothing to copy, and it leaves the lengths out of its reply.
    #[prost(fixed64, tag = "3")]
    digest: u64,
    /// Whether the request is for a search, so that the other node first writes all its pending entries.
    #[prost(bool, tag = "4")]
    is_for_search: bool,
}

#[derive(Clone, PartialEq, Message)]
struct Reply {
    /// Whether this is a valid reply. False after a failure, and from releases without an audit log.
    #[prost(bool, tag = "9")]
    is_answer: bool,
    #[prost(btree_map = "string, uint64", tag = "10")]
    lengths: BTreeMap<String, u64>,
    #[prost(bytes = "bytes", tag = "11")]
    content: Bytes,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum CopyError {
    #[error("it does not answer")]
    Silent,
    #[error("it cannot use its audit log, or runs a program without one")]
    Failed,
    #[error("they cannot be stored here: {0}")]
    NotStored(#[from] io::Error),
}

impl AuditLog {
    pub(crate) async fn answer_peer(self: &Arc<Self>, request: Bytes) -> Bytes {
        let reply = self.blocking(move |log| log.reply(&Request::decode(request)?.wanted)).await;
        reply.unwrap_or_default().encode_to_vec().into()
    }

    fn reply(&self, wanted: &Wanted) -> io::Result<Reply> {
        let mut reply = Reply { is_answer: true, ..Reply::default() };
        if wanted.is_for_search {
            self.write_with_counts()?;
        }
        if !wanted.name.is_empty() {
            let mut content = Vec::new();
            self.files().read(&wanted.name, wanted.offset)?.take(PART_BYTES).read_to_end(&mut content)?;
            reply.content = content.into();
        } else if self.files().index(digest) != wanted.digest {
            reply.lengths = self.files().index(|index| index.lengths.clone());
        }
        Ok(reply)
    }
}

/// Fetches all audit entries that `node` has and `log` lacks.
pub(super) async fn fetch(
    log: &Arc<AuditLog>,
    cluster: &Cluster,
    node: NodeId,
    is_for_search: bool,
) -> Result<(), CopyError> {
    fetch_by(log, is_for_search, |request| async move { cluster.call(node, request, DEADLINE).await.ok() }).await
}

/// Fetches the entries that `log` lacks, newest files first. `send` sends one request to the other node.
pub(super) async fn fetch_by<F: Future<Output = Option<Bytes>>>(
    log: &Arc<AuditLog>,
    is_for_search: bool,
    send: impl Fn(Bytes) -> F,
) -> Result<(), CopyError> {
    let wanted = Wanted { digest: log.files().index(digest), is_for_search, ..Wanted::default() };
    let Reply { lengths, .. } = reply_in(send(Request { wanted }.encode_to_vec().into()).await)?;
    let first_day = log.first_day();
    let mut result = Ok(());
    for (name, length) in lengths.into_iter().rev() {
        let is_deleted = log.files().index(|index| index.deleted.contains(&name));
        let is_kept = files::is_name(&name) && *files::day_of_file(&name) >= *first_day && !is_deleted;
        while is_kept && log.files().length(&name) < length {
            let offset = log.files().length(&name);
            let wanted = Wanted { name: name.clone(), offset, ..Wanted::default() };
            let content = match reply_in(send(Request { wanted }.encode_to_vec().into()).await) {
                Ok(Reply { content, .. }) if !content.is_empty() => content,
                Err(CopyError::Silent) => return Err(CopyError::Silent),
                // One unreadable file must not block the others.
                Ok(_) | Err(_) => {
                    result = Err(CopyError::Failed);
                    break;
                }
            };
            let name = name.clone();
            log.blocking(move |log| log.append(&name, offset, &content)).await?;
        }
    }
    result
}

fn reply_in(answer: Option<Bytes>) -> Result<Reply, CopyError> {
    let reply = Reply::decode(answer.ok_or(CopyError::Silent)?);
    reply.ok().filter(|reply| reply.is_answer).ok_or(CopyError::Failed)
}

fn digest(index: &FileIndex) -> u64 {
    let mut digest = Xxh3::new();
    for (name, length) in &index.lengths {
        digest.update(name.as_bytes());
        digest.update(&length.to_le_bytes());
    }
    digest.digest()
}
