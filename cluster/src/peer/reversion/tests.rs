//! A running leader that has gone back in time. `tests/replicas/reverted_disks.rs` has the nodes that restart.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::StreamExt as _;
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use openraft::EmptyNode;
use openraft::network::{NetStreamAppend as _, RPCOption, RaftNetworkFactory as _};
use openraft::raft::AppendEntriesRequest;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tonic::transport::Endpoint;

use super::*;
use crate::log::LogStore;
use crate::peer::freshness::FreshnessReporter;
use crate::peer::known::Known;
use crate::peer::network::Network;
use crate::raft::Vote;
use crate::store_tests::entry;
use crate::{MemoryStorage, ShardId};

/// Accepts all calls on one connection, like a follower that has heard of the caller's round `known`.
async fn follow(listener: TcpListener, known: RoundId) {
    let answer = move |_: hyper::Request<Incoming>| async move {
        let mut metadata = MetadataMap::new();
        insert(&mut metadata, KNOWN_ROUND, known);
        let mut response = hyper::Response::new(tonic::body::Body::empty());
        *response.headers_mut() = metadata.into_headers();
        response.headers_mut().insert("content-type", "application/grpc".parse().unwrap());
        Ok::<_, !>(response)
    };
    let connection = TokioIo::new(listener.accept().await.unwrap().0);
    let server = http2::Builder::new(TokioExecutor::new());
    server.serve_connection(connection, hyper::service::service_fn(answer)).await.unwrap();
}

#[tokio::test]
async fn a_leader_resumed_from_a_snapshot_of_its_memory_sends_no_entries() {
    let peers = Arc::new(crate::peer::tests::peers().await);
    let latest = peers.rounds.latest();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let mut follower = JoinSet::new();
    follower.spawn(follow(listener, RoundId { round: latest.round + 100, ..latest }));
    let channel = Endpoint::from_shared(format!("http://{address}")).unwrap().connect_lazy();
    peers.known.write().insert(NodeId(2), Known::new(address, None, channel));

    let store = LogStore::open(Arc::new(MemoryStorage::new()), Path::new("/log"), 1 << 30).unwrap();
    let mut network = Network {
        shard: ShardId::META,
        log: store.group(ShardId::META).unwrap(),
        peers: Arc::clone(&peers),
        promises: Arc::default(),
        reporter: FreshnessReporter::default(),
    };
    let append = AppendEntriesRequest {
        vote: Vote::new_committed(1, 1),
        prev_log_id: None,
        entries: vec![entry(1, 0, b"stale")],
        leader_commit: None,
    };
    let is_sent = Arc::new(AtomicBool::new(false));
    let on_send = Arc::clone(&is_sent);
    let appends = futures::stream::iter([append]).inspect(move |_| on_send.store(true, Ordering::Relaxed));

    let mut link = network.new_client(2, &EmptyNode::default()).await;
    assert!(link.stream_append(appends, RPCOption::new(Duration::from_secs(60))).await.is_err());
    assert!(peers.rounds.is_reverted());
    assert!(!is_sent.load(Ordering::Relaxed));
}
