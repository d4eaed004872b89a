//! Streams whose end no node has reported.

use std::time::Duration;

use kvarter_actors::StreamId;
use tokio::time::timeout;

use crate::gateway::Gateway;
use crate::test_harness::TestCity;
use crate::{HOUSE, LAMP};

#[tokio::test(start_paused = true)]
async fn the_leader_closes_only_the_streams_that_their_node_reports_as_not_served() {
    let mut cluster = TestCity::new(3);
    let (_, shard) = cluster.begin().await;
    let follower = cluster.follower(shard).await;
    let served = Gateway::open(cluster.city(follower), shard, 1, &[LAMP]).await;
    drop(Gateway::open(cluster.city(follower), shard, 2, &[HOUSE]).await);
    let open_streams = async |cluster: &TestCity| {
        let leader = cluster.city(cluster.leader(shard).await);
        timeout(Duration::from_secs(30), leader.clone().close_orphaned_streams()).await.unwrap_err();
        let view = leader.view(shard).unwrap();
        view.state.streams().filter(|(_, stream)| stream.is_open).map(|(id, _)| id).collect::<Vec<_>>()
    };
    assert_eq!(open_streams(&cluster).await, [StreamId(1)]);

    drop(served);
    cluster.stop(follower).await;
    assert_eq!(open_streams(&cluster).await, [StreamId(1)], "a silent node may only be cut off");
    cluster.stop_all().await;
}
