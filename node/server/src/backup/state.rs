//! The state of a shard in a backup: takes its pieces from the cluster, and reads them up to a time.
//! `kvarter_cluster::Backup` defines their content.

use std::collections::BTreeSet;

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use kvarter_actors::message::Facts;
use kvarter_actors::message::fact::Fact;
use kvarter_actors::{Catalog, ShardState};
use kvarter_api::v1::{ClusterStatus, ErrorReason, ShardStatus};
use kvarter_api::{ApiError, Client};
use kvarter_cluster::{LogIndex, ShardId, StateMachine as _, backup_end, backup_state, cut_backup};
use kvarter_history::{Cut, Draft};

use super::manifest::Piece;
use super::{Vault, time};
use crate::history::rows;

/// A state is reused for a day, so that later backups do not have what was erased since.
const REUSED_MAX_US: i64 = 24 * 3_600 * 1_000_000;
/// Entries up to this size never cause a new state, however short the old one is.
const BEHIND_BYTES: u64 = 64 << 20;
/// The entries of a file of history are of one hour.
const FILE_SPAN_MAX_US: i64 = 3_600 * 1_000_000;

/// A shard's state at some time, as a node restores it.
pub(super) struct State {
    pub(super) bytes: Bytes,
    pub(super) end: LogIndex,
    shard: ShardId,
    /// The entry at which the state was copied in full. Only the entries after it are known.
    copied: LogIndex,
    /// With the entries that were cut off.
    whole: Bytes,
}

pub(super) fn folder(shard: u32) -> String {
    format!("shard-{shard}")
}

/// Clients for the reachable nodes with a replica of the shard, the leader first.
pub(super) fn replicas(client: &Client, status: &ClusterStatus, shard: &ShardStatus) -> anyhow::Result<Vec<Client>> {
    let mut nodes: Vec<_> = status.nodes.iter().filter(|node| node.reachable).collect();
    nodes.retain(|node| shard.leader == Some(node.id) || shard.replicas.contains(&node.id));
    nodes.sort_by_key(|node| shard.leader != Some(node.id));
    anyhow::ensure!(!nodes.is_empty(), "no replica of {} can be reached", ShardId(shard.shard));
    Ok(nodes.into_iter().map(|node| client.only(&node.api_address)).collect::<Result<_, _>>()?)
}

/// Stores what is new since the `earlier` pieces, or else the whole state. Returns the pieces of the new backup.
pub(super) async fn take(
    vault: &Vault,
    replicas: &[Client],
    shard: u32,
    earlier: &[Piece],
    now_us: i64,
) -> anyhow::Result<Vec<Piece>> {
    let stored = vault.list(&folder(shard)).await?;
    let is_reused = goes_on(shard, earlier, now_us) && earlier.iter().all(|piece| stored.contains(&piece.name));
    let mut pieces = if is_reused { earlier.to_vec() } else { Vec::new() };
    let after = pieces.last().map(|piece| piece.last);
    let (last, bytes) = match fetch(replicas, shard, after).await {
        Err(error) if after.is_some() && is_gone(&error) => {
            pieces.clear();
            fetch(replicas, shard, None).await?
        }
        fetched => fetched?,
    };
    if !bytes.is_empty() {
        let name = format!("{}/{now_us:020}-{last}", folder(shard));
        pieces.push(Piece { bytes: bytes.len() as u64, last, began_us: now_us, name: name.clone() });
        vault.put(&name, bytes).await?;
    }
    Ok(pieces)
}

/// Whether the next backup only adds to these pieces: until the entries after a state are as long as the state, or
/// the state is old.
fn goes_on(shard: u32, pieces: &[Piece], now_us: i64) -> bool {
    let behind: u64 = pieces.iter().skip(1).map(|piece| piece.bytes).sum();
    let is_reused = |state: &Piece| behind <= state.bytes.max(BEHIND_BYTES) && now_us - state.began_us < REUSED_MAX_US;
    shard != ShardId::META.0 && pieces.first().is_some_and(is_reused)
}

/// The first answer of a replica, or else the first error.
async fn fetch(replicas: &[Client], shard: u32, after: Option<u64>) -> anyhow::Result<(u64, Vec<u8>)> {
    let mut failed = None;
    for replica in replicas {
        let fetched = async {
            let mut parts = replica.back_up_shard(shard, after).await?;
            let (mut last, mut bytes) = (0, Vec::new());
            while let Some(part) = parts.message().await.map_err(ApiError::from)? {
                last = last.max(part.last_index);
                bytes.extend_from_slice(&part.content);
            }
            anyhow::Ok((last, bytes))
        };
        match fetched.await {
            Ok(fetched) => return Ok(fetched),
            Err(error) => drop(failed.get_or_insert(error)),
        }
    }
    Err(failed.unwrap_or_else(|| anyhow!("{} has no replica", ShardId(shard))))
}

pub(super) fn is_gone(error: &anyhow::Error) -> bool {
    error.downcast_ref::<ApiError>().and_then(ApiError::reason) == Some(ErrorReason::Gone)
}

/// Reads and checks a shard's state at `until_us`, or its latest one.
pub(super) async fn read(vault: &Vault, shard: u32, pieces: &[Piece], until_us: Option<i64>) -> anyhow::Result<State> {
    let mut bytes = Vec::new();
    let mut sound = "an earlier time".to_owned();
    for piece in pieces {
        let remedy = || format!("this state cannot be read. Use --at with {sound}, or take a new backup with --full");
        bytes.extend_from_slice(&vault.get(&piece.name).await.with_context(remedy)?);
        sound = time(piece.began_us);
    }
    let copied = LogIndex(pieces.first().map_or(0, |state| state.last));
    State::cut(bytes.into(), ShardId(shard), copied, until_us)
        .with_context(|| format!("the backup of {}", ShardId(shard)))
}

impl State {
    fn cut(whole: Bytes, shard: ShardId, copied: LogIndex, until_us: Option<i64>) -> anyhow::Result<Self> {
        let length = each_entry(&whole, |facts| until_us.is_none_or(|until_us| facts.time_us <= until_us))?;
        let bytes = whole.slice(..length);
        Ok(Self { end: backup_end(&bytes, shard)?, bytes, shard, copied, whole })
    }

    /// What takes the rows of the entries after `until_us` out of the file of history that begins at `first`.
    pub(super) fn cut_of_history(&self, until_us: i64, first: LogIndex, catalog: &Catalog) -> anyhow::Result<Cut> {
        // The later entries are not applied, since one of them may be the cause of the restore.
        let state: ShardState = backup_state(&self.bytes, self.shard)?;
        let mut earlier = (self.copied < first).then(|| Draft::after(0));
        let mut later = Draft::after(0);
        let (mut earlier_imports, mut later_imports) = (BTreeSet::new(), BTreeSet::new());
        let mut is_later = false;
        each_entry(&self.whole, |facts| {
            is_later |= facts.time_us > until_us;
            let draft = if is_later { Some(&mut later) } else { earlier.as_mut() };
            if let Some(draft) = draft
                && (facts.time_us - until_us).abs() <= FILE_SPAN_MAX_US
            {
                rows::add(draft, facts, &state, catalog);
            }
            let imports = if is_later { &mut later_imports } else { &mut earlier_imports };
            for fact in &facts.facts {
                if let Some(Fact::ImportExtended(extended)) = &fact.fact {
                    imports.insert(extended.id.clone());
                }
            }
            true
        })?;
        Ok(Cut::new(until_us, earlier.as_ref(), &later, &later_imports - &earlier_imports))
    }
}

/// Visits entries while `goes_on`, and returns the length of the backup before the one at which it stopped.
fn each_entry(backup: &Bytes, mut goes_on: impl FnMut(&Facts) -> bool) -> anyhow::Result<usize> {
    let mut damage = None;
    let length = cut_backup(backup, |payload| {
        ShardState::decode(payload).map_err(|error| damage = Some(error)).is_ok_and(|facts| goes_on(&facts))
    })?;
    damage.map_or(Ok(length), |damage| Err(damage.into()))
}
