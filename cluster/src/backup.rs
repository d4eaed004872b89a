//! Backups: exporting the state of a replica, and starting a new cluster from it.
//!
//! The backup of a shard is a sequence of [`wire::SnapshotPart`]s, each preceded by its length: the header and the
//! pages of a state, then the entries that were applied after it. The code that stores a backup need not parse it, and
//! can append later parts to earlier ones. A new cluster starts from a directory with one file for each shard. See
//! `ClusterConfig::restore_from` and `node/docs/decisions/backup.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use openraft::EntryPayload;
use openraft::storage::RaftLogStorage as _;
use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64;

use crate::log::GroupLog;
use crate::peer::snapshot::{self, Snapshot};
use crate::ports::storage::{off_threads, read_to_end};
use crate::raft::{self, LeaderId, LogId, Membership, SnapshotMeta, StoredMembership, Vote};
use crate::replica::Replica;
use crate::wire::snapshot_part::Part;
use crate::{DamagedBytes, LogIndex, NodeId, PageId, ShardHandle, ShardId, StateMachine, Storage, wire};

/// A restored shard skips this many log indexes. A reader that had read beyond the end of the backup therefore finds a
/// gap, and cannot mistake a new entry for one that it has already read.
pub const LEFT_OUT: u64 = 1 << 32;

/// A node id that is never assigned.
const NOBODY: u64 = 0;

/// The backup of one shard.
pub struct Backup {
    /// Index of the last log entry that the backup includes.
    pub last: LogIndex,
    /// The backup's bytes, in chunks of any length. The stream fails if the log is truncated meanwhile, or cannot be
    /// read.
    pub parts: BoxStream<'static, io::Result<Bytes>>,
}

impl ShardHandle {
    /// Returns a full backup of the state or, if `after` is given, only the entries applied after that index. Returns
    /// `None` if the local log lacks some of those entries, or if the replica is gone.
    pub(crate) async fn back_up(&self, after: Option<LogIndex>) -> Option<Backup> {
        let Some(after) = after else {
            let snapshot = snapshot::current(&self.raft).await.ok()?;
            let parts = snapshot::parts(self.id(), None, &snapshot).map(|part| Ok(framed(&part)));
            let last = snapshot.meta.last_log_id.map_or(LogIndex(0), |last| LogIndex(last.index()));
            return Some(Backup { last, parts: stream::iter(parts).boxed() });
        };
        let last = self.applied();
        if after > last || after.0 + 1 < self.log.first_index().max(self.replica.installed_end().0) {
            return None;
        }
        let log = self.log.clone();
        let parts = stream::try_unfold(after.0 + 1, move |next| {
            let log = log.clone();
            async move { if next > last.0 { Ok(None) } else { entries(&log, next, last.0 + 1).await.map(Some) } }
        });
        Some(Backup { last, parts: parts.boxed() })
    }
}

/// Reads and encodes one chunk of entries from `start` on. Also returns the index at which the next chunk starts.
async fn entries(log: &GroupLog, start: u64, end: u64) -> io::Result<(Bytes, u64)> {
    let entries = log.read(start, end).await?;
    let (Some(first), Some(last)) = (entries.first(), entries.last()) else { return Err(shortened()) };
    if first.log_id.index() != start {
        return Err(shortened());
    }
    let mut bytes = Vec::new();
    for entry in &entries {
        bytes.extend_from_slice(&framed(&wire::SnapshotPart { part: Some(Part::Entry(raft::entry_to_wire(entry))) }));
    }
    Ok((bytes.into(), last.log_id.index() + 1))
}

fn shortened() -> io::Error {
    io::Error::other("the log was shortened meanwhile")
}

fn framed(part: &wire::SnapshotPart) -> Bytes {
    part.encode_length_delimited_to_vec().into()
}

/// The file name of the backup of `shard` in the directory from which a new cluster starts. The cluster-wide data is
/// backed up as the shard [`ShardId::META`].
pub fn backup_file(shard: ShardId) -> String {
    format!("{shard}.backup")
}

/// Returns the length at which to cut a shard's `backup`, so that it has the state and only the leading entries that
/// `keep` accepts. `keep` is called with each payload in order, until it rejects one.
pub fn cut_backup(backup: &Bytes, mut keep: impl FnMut(&Bytes) -> bool) -> Result<usize, DamagedBytes> {
    let mut rest = backup.clone();
    while rest.has_remaining() {
        let whole = rest.len();
        let part = next_part(&mut rest)?;
        if let Part::Entry(wire::Entry { payload: Some(wire::entry::Payload::Normal(payload)), .. }) = part
            && !keep(&payload)
        {
            return Ok(backup.len() - whole);
        }
    }
    Ok(backup.len())
}

/// Validates the whole backup of a shard, and returns the index of its last entry. A restored log continues
/// [`LEFT_OUT`] indexes after that.
pub fn backup_end(backup: &Bytes, shard: ShardId) -> Result<LogIndex, DamagedBytes> {
    let Contents { header, entries, .. } = Contents::decode(backup.clone(), shard)?;
    let last = entries.last().map(|entry| entry.log_id.index());
    Ok(LogIndex(last.or(header.last.map(|last| last.index)).unwrap_or_default()))
}

/// The state after all entries of a shard's backup.
pub fn backup_state<S: StateMachine>(backup: &Bytes, shard: ShardId) -> Result<S, DamagedBytes> {
    let Contents { pages, entries, .. } = Contents::decode(backup.clone(), shard)?;
    let mut state = S::restore(&mut pages.into_iter())?;
    for (index, payload) in payloads(entries) {
        state.apply(index, &S::decode(&payload)?);
    }
    Ok(state)
}

fn payloads(entries: Vec<raft::Entry>) -> impl Iterator<Item = (LogIndex, Bytes)> {
    entries.into_iter().filter_map(|entry| match entry.payload {
        EntryPayload::Normal(payload) => Some((LogIndex(entry.log_id.index()), payload.0)),
        EntryPayload::Blank | EntryPayload::Membership(_) => None,
    })
}

/// The backup of the meta group. The application's data in it (`documents`) can be changed before a cluster starts from
/// it.
pub struct MetaBackup {
    pub documents: BTreeMap<String, Bytes>,
    header: wire::SnapshotHeader,
    page: PageId,
    state: wire::MetaState,
}

impl MetaBackup {
    pub fn decode(backup: Bytes) -> Result<Self, DamagedBytes> {
        let Contents { header, pages, .. } = Contents::decode(backup, ShardId::META)?;
        let [(page, content)] = <[_; 1]>::try_from(pages)
            .map_err(|pages| DamagedBytes { reason: format!("the meta group has {} pages", pages.len()) })?;
        let mut state = wire::MetaState::decode(content).map_err(|error| DamagedBytes { reason: error.to_string() })?;
        let documents = state.documents.drain(..).filter_map(|document| Some((document.key, document.content?)));
        Ok(Self { documents: documents.collect(), header, page, state })
    }

    /// The cluster version with which a restored cluster begins.
    pub fn version(&self) -> u32 {
        self.state.version.max(1)
    }

    pub fn encode(self) -> Vec<u8> {
        let Self { documents, header, page, mut state } = self;
        let documents = documents.into_iter().map(|(key, content)| wire::Document { key, content: Some(content) });
        state.documents = documents.collect();
        let content = state.encode_to_vec().into();
        let page = wire::SnapshotPage { table: page.table.into(), number: page.number, content };
        [Part::Header(header), Part::Page(page)].map(|part| framed(&wire::SnapshotPart { part: Some(part) })).concat()
    }
}

/// Returns a hash that shows whether two nodes were given the same backup, or 0 if `directory` has none. Blocks the
/// thread.
pub(crate) fn digest(storage: &dyn Storage, directory: &Path) -> u64 {
    let meta = storage.open(&directory.join(backup_file(ShardId::META))).and_then(|file| read_to_end(&*file));
    meta.map_or(0, |meta| xxh3_64(&meta))
}

fn next_part(rest: &mut Bytes) -> Result<Part, DamagedBytes> {
    let damaged = |reason: String| DamagedBytes { reason };
    let part = wire::SnapshotPart::decode_length_delimited(rest).map_err(|error| damaged(error.to_string()))?;
    part.part.ok_or_else(|| damaged("a part of an unknown type".to_owned()))
}

/// The decoded backup of a shard.
#[derive(Default)]
struct Contents {
    header: wire::SnapshotHeader,
    pages: Vec<(PageId, Bytes)>,
    entries: Vec<raft::Entry>,
}

impl Contents {
    fn read(storage: &dyn Storage, directory: &Path, shard: ShardId) -> io::Result<Self> {
        let path = directory.join(backup_file(shard));
        let named = |reason: String| io::Error::other(format!("{}: {reason}", path.display()));
        let file = storage.open(&path).map_err(|error| named(error.to_string()))?;
        let bytes = Bytes::from(read_to_end(&*file).map_err(|error| named(error.to_string()))?);
        Self::decode(bytes, shard).map_err(|error| named(error.reason))
    }

    /// Decodes a backup, and fails if any part is missing or out of order. Restoring such a backup would yield a state
    /// that never existed.
    fn decode(mut rest: Bytes, shard: ShardId) -> Result<Self, DamagedBytes> {
        let damaged = |reason: &str| DamagedBytes { reason: reason.to_owned() };
        let Part::Header(header) = next_part(&mut rest)? else { return Err(damaged("it does not begin with a state")) };
        if header.shard != shard.0 {
            return Err(damaged("it belongs to another shard"));
        }
        let mut last = header.last.as_ref().map_or(0, |last| last.index);
        let mut contents = Self { header, ..Self::default() };
        while rest.has_remaining() {
            match next_part(&mut rest)? {
                Part::Page(page) if contents.entries.is_empty() => contents.pages.push(snapshot::page_from_wire(page)?),
                Part::Entry(entry) if entry.index == last + 1 => {
                    last = entry.index;
                    contents.entries.push(raft::entry_from_wire(entry));
                }
                Part::Header(_) | Part::Page(_) | Part::Entry(_) => {
                    return Err(damaged("its parts do not follow each other"));
                }
            }
        }
        if contents.pages.len() as u64 != contents.header.pages {
            return Err(damaged("pages are missing"));
        }
        Ok(contents)
    }
}

/// Reads the meta group's state, which is a single page, from the backup in `directory`.
pub(crate) async fn read_meta(storage: &Arc<dyn Storage>, directory: &Path) -> io::Result<Bytes> {
    let (reads, directory) = (Arc::clone(storage), directory.to_owned());
    let contents = off_threads(&**storage, move || Contents::read(&*reads, &directory, ShardId::META)).await??;
    match contents.pages.into_iter().next() {
        Some((_, page)) => Ok(page),
        None => Err(io::Error::other("the backup of the meta group is empty")),
    }
}

/// Loads the backup in `directory` into a new replica, durably. Each of the shard's initial `replicas` does this, with
/// the same result.
pub(crate) async fn restore(
    replica: &Arc<Replica>,
    log: &mut GroupLog,
    directory: &Path,
    replicas: &[NodeId],
) -> io::Result<()> {
    let (of_type, shard, directory) = (Arc::clone(replica), replica.shard(), directory.to_owned());
    let read = move || {
        let Contents { header, pages, entries } = Contents::read(of_type.storage(), &directory, shard)?;
        let last = entries.last().map(|entry| entry.log_id).or(header.last.map(raft::log_id_from_wire));
        let state = of_type.restore(&mut pages.into_iter(), &mut payloads(entries));
        Ok::<_, io::Error>((last, state.map_err(io::Error::other)?))
    };
    let (last, state) = off_threads(replica.storage(), read).await??;
    let (term, index) = last.map_or((0, 0), |last| (last.committed_leader_id().term, last.index()));
    let last = LogId::new(LeaderId { term, node_id: NOBODY }, index + LEFT_OUT);
    // The next leader needs a later term than the restored entries have.
    log.save_vote(&Vote::new(term, NOBODY)).await?;
    let voters: BTreeSet<u64> = replicas.iter().map(|node| node.0).collect();
    let membership = StoredMembership::new(Some(last), Membership::new_with_defaults(vec![voters.clone()], voters));
    replica
        .install(Snapshot {
            meta: SnapshotMeta { last_log_id: Some(last), last_membership: membership },
            snapshot: state.inherited(LogIndex(last.index())),
        })
        .await
}
