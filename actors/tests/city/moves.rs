//! Moves between districts, with a caller and without one.

use std::time::Duration;

use kvarter_actors::message::{
    ArriveDevices, DepartDevices, DeviceMove, FailureCause, FailureReason, delivery::Delivery, shard_request::Request,
};
use kvarter_actors::{CallContext, recovery};
use tokio::time::timeout;

use crate::gateway::Gateway;
use crate::test_harness::{TestCity, call};
use crate::{HOUSE, samples, twin};

fn to_b(device: &str) -> DeviceMove {
    DeviceMove { from: format!("a/{device}"), to: format!("b/{device}"), ..DeviceMove::default() }
}

#[tokio::test(start_paused = true)]
async fn the_leader_completes_a_move_and_notifies_the_gateway_and_a_repeat_moves_the_rest() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let mut gateway = Gateway::open(&city, shard, 7, &[HOUSE]).await;
    let mut moves: Vec<_> = (0..300).map(|number| to_b(&format!("house-{number}"))).collect();
    call(&city, shard, samples::register(moves.iter().map(|it| samples::device(&it.from, HOUSE.1)))).await.unwrap();
    moves.push(to_b("house"));
    let context = CallContext { deadline: Duration::from_secs(5), ..CallContext::default() };
    let twice = city.move_devices(vec![to_b("house"); 2], false, context.clone()).await;
    assert_eq!(twice.unwrap_err().reason(), FailureReason::Invalid);
    let planned = city.move_devices(moves.clone(), true, context.clone()).await.unwrap();
    assert!(planned.iter().all(|outcome| outcome.failure.is_none()) && city.shard_of("b").is_none());

    let first_step = Request::DepartDevices(DepartDevices { moves: vec![to_b("house")], dry_run: false });
    call(&city, shard, first_step).await.unwrap();
    assert_eq!(gateway.delivery().await.delivery.delivery, Some(Delivery::MovedTo("b/house".into())));

    let outcomes = city.move_devices(moves, false, context.clone()).await.unwrap();
    assert!(outcomes.iter().all(|outcome| outcome.failure.is_none()));
    assert_eq!(outcomes.iter().position(|outcome| outcome.is_repeated), Some(300));
    let last = twin(&city, city.shard_of("b").unwrap(), "b/house-299").await;
    assert_eq!(last.former_names[0].name, "a/house-299");

    let free = || city.free_name(HOUSE.0.to_owned(), context.clone());
    assert_eq!(free().await.unwrap_err().reason(), FailureReason::Invalid);
    call(&city, city.shard_of("b").unwrap(), samples::retire("b/house")).await.unwrap();
    free().await.unwrap();
    Gateway::open(&city, shard, 8, &[HOUSE]).await;

    call(&city, city.shard_of("b").unwrap(), samples::retire("b/house-0")).await.unwrap();
    city.free_name("b/house-0".to_owned(), context.clone()).await.unwrap();
    assert_eq!(call(&city, shard, samples::retire("a/house-0")).await.unwrap_err().moved, None);
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn orders_wait_after_a_restore_until_a_moved_device_has_one_twin() {
    let mut cluster = TestCity::new(1);
    let (city, source) = cluster.begin().await;
    let destination = city.assign_district("b").await.unwrap();
    call(&city, source, samples::register([samples::device(HOUSE.0, HOUSE.1)])).await.unwrap();
    let context = CallContext { deadline: Duration::from_secs(5), ..CallContext::default() };
    let mut planned = city.move_devices(vec![to_b("house")], true, context).await.unwrap();
    let mut departure = planned.remove(0).departure.unwrap();
    departure.copy.as_mut().unwrap().record.get_or_insert_default();
    call(&city, destination, Request::ArriveDevices(ArriveDevices { departures: vec![departure] })).await.unwrap();

    let restored = vec![(recovery::pending_moves(destination), Some(Vec::new().into()))];
    city.cluster().put_documents(restored, None).await.unwrap();
    let mut catalog = city.catalog();
    for is_held in [true, false] {
        let changed = catalog.wait_for(|catalog| catalog.holds_orders == is_held);
        drop(timeout(Duration::from_secs(5), changed).await.unwrap().unwrap());
    }
    assert_eq!(call(&city, source, samples::retire(HOUSE.0)).await.unwrap_err().cause(), FailureCause::Moved);
    cluster.stop_all().await;
}
