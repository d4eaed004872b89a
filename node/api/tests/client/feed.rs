//! Subscriptions over connections that are lost.

use std::iter;
use std::sync::{Arc, Mutex};

use futures::future::FutureExt;
use futures::stream::{self, BoxStream, StreamExt};
use kvarter_api::v1::feed_service_server::{FeedService, FeedServiceServer};
use kvarter_api::v1::{Fact, FeedMessage, Position, SubscribeRequest};
use kvarter_testing::StubNodes;
use tokio::sync::watch;
use tokio::task::yield_now;
use tonic::service::Routes;
use tonic::{Request, Response, Status};

use crate::node::{config, connect};

const SHARDS: u32 = 3;

/// A feed with an endless number of facts in each shard, on nodes that lose each connection after some messages.
#[derive(Clone, Default)]
struct Feed {
    connections: Arc<Mutex<usize>>,
}

#[tonic::async_trait]
impl FeedService for Feed {
    type SubscribeStream = tokio_stream::Iter<std::vec::IntoIter<Result<FeedMessage, Status>>>;

    async fn subscribe(&self, request: Request<SubscribeRequest>) -> Result<Response<Self::SubscribeStream>, Status> {
        let connection = {
            let mut connections = self.connections.lock().expect("no test panicked");
            *connections += 1;
            *connections
        };
        let SubscribeRequest { mut cursors, from_beginning, .. } = request.into_inner();
        if from_beginning && !cursors.is_empty() {
            return Err(Status::invalid_argument("from_beginning: not allowed together with cursors"));
        }
        if cursors.is_empty() {
            cursors = (1..=SHARDS).map(|shard| Position { shard, index: 10, ordinal: 0 }).collect();
        }
        assert_eq!(cursors.len(), SHARDS as usize, "a subscription that is resumed names every shard");
        let mut messages = vec![Ok(FeedMessage { beginnings: cursors.clone(), ..FeedMessage::default() })];
        // Shards differ in speed, so that some have sent nothing when the connection is lost.
        for step in 0..connection % 4 {
            let cursor = &mut cursors[(connection + step) % SHARDS as usize];
            cursor.index += 1;
            let fact = Fact { position: Some(*cursor), ..Fact::default() };
            let (shard, next) = (cursor.shard, Some(*cursor));
            messages.push(Ok(FeedMessage { shard, facts: vec![fact], next, ..FeedMessage::default() }));
        }
        messages.push(Err(Status::unavailable("the connection broke")));
        Ok(Response::new(tokio_stream::iter(messages)))
    }
}

#[tokio::test(start_paused = true)]
async fn a_subscription_has_no_gap_and_no_repeat() {
    let mut nodes = StubNodes::default();
    for _ in 0..2 {
        nodes.start(Routes::new(FeedServiceServer::new(Feed::default())));
    }
    let client = connect(&nodes, config(&nodes)).await;
    let request = SubscribeRequest { from_beginning: true, ..SubscribeRequest::default() };
    let mut subscription = client.subscribe(request).await.expect("a node is up");
    let mut last = [10_u64; SHARDS as usize];
    for _ in 0..20 {
        let message = subscription.next().await.expect("the subscription goes on");
        for fact in message.facts {
            let position = fact.position.expect("a fact has a position");
            let last = &mut last[position.shard as usize - 1];
            *last += 1;
            assert_eq!(position.index, *last, "shard {}", position.shard);
        }
    }
    let cursors: Vec<_> = subscription.cursors().iter().map(|cursor| cursor.index).collect();
    assert_eq!(cursors, last);
}

/// Small messages that wait unread on each subscription. On a connection with a smaller window h2 would take them for an attack.
const UNREAD: u64 = 32_000;

/// One shard, whose facts are sent one by one. Each subscription takes a sender and counts its messages there, until it is lost.
struct Talkative(Mutex<Vec<watch::Sender<u64>>>);

#[tonic::async_trait]
impl FeedService for Talkative {
    type SubscribeStream = BoxStream<'static, Result<FeedMessage, Status>>;

    async fn subscribe(&self, _: Request<SubscribeRequest>) -> Result<Response<Self::SubscribeStream>, Status> {
        let sent = self.0.lock().expect("no test panicked").pop();
        let sent = sent.ok_or_else(|| Status::failed_precondition("a subscription was lost"))?;
        let cursor = |index| Position { shard: 1, index, ordinal: 0 };
        let beginning = FeedMessage { beginnings: vec![cursor(0)], ..FeedMessage::default() };
        let facts = (1..=UNREAD).map(move |index| {
            let fact = Fact { position: Some(cursor(index)), ..Fact::default() };
            FeedMessage { shard: 1, facts: vec![fact], next: Some(cursor(index)), ..FeedMessage::default() }
        });
        let one_by_one = stream::iter(iter::once(beginning).chain(facts)).then(move |message| {
            sent.send_modify(|sent| *sent += 1);
            yield_now().map(|()| Ok(message))
        });
        Ok(Response::new(one_by_one.chain(stream::pending()).boxed()))
    }
}

#[tokio::test(start_paused = true)]
async fn subscriptions_that_are_not_read_for_a_while_are_not_lost() {
    let (sent, mut all_sent) = watch::channel(0);
    let mut nodes = StubNodes::default();
    let senders = vec![sent; 3];
    nodes.start(Routes::new(FeedServiceServer::new(Talkative(Mutex::new(senders)))));
    let client = connect(&nodes, config(&nodes)).await;
    let mut subscriptions = Vec::new();
    for _ in 0..3 {
        subscriptions.push(client.subscribe(SubscribeRequest::default()).await.expect("the node is up"));
    }
    all_sent.wait_for(|sent| *sent == 3 * (1 + UNREAD)).await.expect("the connection lasts");
    for mut subscription in subscriptions {
        let mut last = 0;
        while last < UNREAD {
            let message = subscription.next().await.expect("the subscription goes on");
            last = message.next.map_or(last, |next| next.index);
        }
    }
}
