//! Calls between nodes about history: the names of a shard's files, their content, and forwarded queries.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::time::Duration;

use bytes::Bytes;
use kvarter_actors::City;
use kvarter_actors::message::Failure;
use kvarter_api::v1::TwinHistory;
use kvarter_cluster::{NodeId, ShardId};
use kvarter_history::is_intact;
use prost::Message;

use super::packed::PackedPoints;
use super::query::Answer;
use super::{History, HistoryQuery, SeriesHistory, run_blocking};

/// Maximum number of bytes of a file in one answer.
const PART_BYTES: u64 = 1 << 20;
const DEADLINE: Duration = Duration::from_secs(10);

/// A history request to another node. Its encoding begins with [`crate::peer_router::HISTORY_TAG`], by which the
/// receiver recognises it.
#[derive(Clone, PartialEq, Message)]
struct Request {
    #[prost(message, required, tag = "4")]
    wanted: Wanted,
}

/// What a request asks for: the names of all files of a shard, a part of one file, or the answer to a query.
#[derive(Clone, PartialEq, Message)]
struct Wanted {
    #[prost(uint32, tag = "1")]
    shard: u32,
    /// The name of the file to read. If it is empty, the names of all files are requested.
    #[prost(string, tag = "2")]
    name: String,
    #[prost(uint64, tag = "3")]
    offset: u64,
    /// A query for one series.
    #[prost(message, optional, tag = "4")]
    query: Option<HistoryQuery>,
    /// A query for many series.
    #[prost(message, optional, tag = "5")]
    query_of_many: Option<HistoryQuery>,
}

#[derive(Clone, PartialEq, Message)]
struct Reply {
    #[prost(string, repeated, tag = "4")]
    names: Vec<String>,
    /// The requested part of a file. Empty at the end of the file.
    #[prost(bytes = "bytes", tag = "5")]
    content: Bytes,
    #[prost(message, repeated, tag = "6")]
    histories: Vec<TwinHistory>,
    #[prost(message, optional, tag = "7")]
    failure: Option<Failure>,
    /// For a packed query, one for each of `histories`.
    #[prost(message, repeated, tag = "8")]
    packed: Vec<PackedPoints>,
}

impl History {
    pub(crate) async fn answer_peer(&self, request: Bytes) -> Bytes {
        let reply = match Request::decode(request) {
            Ok(Request { wanted }) => self.reply(wanted).await,
            Err(_malformed) => None,
        };
        reply.unwrap_or_default().encode_to_vec().into()
    }

    async fn reply(&self, Wanted { shard, name, offset, query, query_of_many }: Wanted) -> Option<Reply> {
        if let Some(query) = query.or(query_of_many) {
            // Limit the query's duration here, since the calling node cannot cancel it.
            let answered = tokio::time::timeout(DEADLINE, self.query_here(ShardId(shard), &query)).await;
            return Some(match answered.ok()?? {
                Ok(series) => {
                    let (histories, packed) = series.into_iter().map(|it| (it.history, it.packed)).unzip();
                    Reply { histories, packed: if query.is_packed { packed } else { Vec::new() }, ..Reply::default() }
                }
                Err(failure) => Reply { failure: Some(failure), ..Reply::default() },
            });
        }
        let replica = self.present_or_departed(ShardId(shard))?;
        if name.is_empty() {
            return Some(Reply { names: replica.store().names(), ..Reply::default() });
        }
        let path = if offset == 0 { replica.verified(&name).await? } else { replica.store().path(&name)? };
        let read = move || -> std::io::Result<Vec<u8>> {
            let (mut file, mut content) = (File::open(path)?, Vec::new());
            file.seek(SeekFrom::Start(offset))?;
            file.take(PART_BYTES).read_to_end(&mut content)?;
            Ok(content)
        };
        let content = run_blocking(&replica.city, read).await?.ok()?.into();
        Some(Reply { content, ..Reply::default() })
    }
}

/// Returns the other nodes with a replica of the shard, sorted by round-trip time. Nodes that do not answer probes come
/// last.
pub(super) fn others(city: &City, shard: ShardId) -> Vec<NodeId> {
    let (cluster, meta) = (city.cluster(), city.cluster().meta());
    let replicas = meta.shards.get(&shard).into_iter().flat_map(|shard| &shard.replicas);
    let mut others: Vec<_> = replicas.copied().filter(|node| *node != cluster.node()).collect();
    others.sort_by_cached_key(|node| cluster.round_trip(*node).unwrap_or(Duration::MAX));
    others
}

/// Returns the names of another node's files in log order, or `None` if the node does not answer.
pub(super) async fn names(city: &City, node: NodeId, shard: ShardId) -> Option<Vec<String>> {
    Some(call(city, node, Wanted { shard: shard.0, ..Wanted::default() }).await?.names)
}

/// Fetches and verifies another node's file. Returns `None` if the node does not answer or has no intact file of this
/// name.
pub(super) async fn fetch(city: &City, node: NodeId, shard: ShardId, name: &str) -> Option<Bytes> {
    let mut file = Vec::new();
    loop {
        let wanted = Wanted { shard: shard.0, name: name.to_owned(), offset: file.len() as u64, ..Wanted::default() };
        let Reply { content, .. } = call(city, node, wanted).await?;
        if content.is_empty() {
            return run_blocking(city, move || Some(Bytes::from(file)).filter(is_intact)).await?;
        }
        file.extend_from_slice(&content);
    }
}

/// Lets another node answer a query from its own files. Returns `None` if it does not answer or has no history of the
/// shard.
pub(super) async fn query(city: &City, node: NodeId, shard: ShardId, query: HistoryQuery) -> Option<Answer> {
    let mut wanted = Wanted { shard: shard.0, ..Wanted::default() };
    let field = if query.many.is_empty() { &mut wanted.query } else { &mut wanted.query_of_many };
    *field = Some(query);
    let Reply { histories, failure, packed, .. } = call(city, node, wanted).await?;
    if histories.is_empty() {
        return failure.map(Err);
    }
    let mut packed = packed.into_iter();
    Some(Ok(histories
        .into_iter()
        .map(|history| SeriesHistory { history, packed: packed.next().unwrap_or_default() })
        .collect()))
}

async fn call(city: &City, node: NodeId, wanted: Wanted) -> Option<Reply> {
    let answer = city.cluster().call(node, Request { wanted }.encode_to_vec().into(), DEADLINE).await.ok()?;
    Reply::decode(answer).ok()
}
