//! Tests, through the public interface, how the city answers when its own code panics. The test is here because only
//! this crate knows how to trigger such a panic. The other tests of this interface are in `tests/city`.

use crate::DeviceNumber;
use crate::message::FailureReason;
use crate::twins::decide::poison;
use crate::twins::request::samples;
use gateway::{Gateway, set_level};
use test_harness::{TestCity, call};

#[expect(dead_code, reason = "the other tests use the rest")]
#[path = "../../../tests/city/gateway.rs"]
mod gateway;
#[expect(dead_code, reason = "the other tests use the rest")]
#[path = "../../../tests/city/test_harness.rs"]
mod test_harness;

const LAMP: (&str, &str) = ("a/lamp", "luminaire");
const NEIGHBOUR: (&str, &str) = ("a/neighbour", "luminaire");
const LEVEL: u16 = 1;
const MIDNIGHT_US: i64 = 1_419_120_000_000_000;

#[tokio::test(start_paused = true)]
async fn a_shard_survives_input_that_makes_its_code_panic() {
    let mut cluster = TestCity::new(1);
    let (city, shard) = cluster.begin().await;
    let mut gateway = Gateway::open(&city, shard, 7, &[LAMP, NEIGHBOUR]).await;
    let [lamp, neighbour]: [DeviceNumber; 2] = gateway.devices[..].try_into().unwrap();
    let epoch = city.view(shard).unwrap().state.epoch();

    let rows = [(lamp, LEVEL, MIDNIGHT_US, poison::VALUE), (neighbour, LEVEL, MIDNIGHT_US, 80.0)];
    let submitted = gateway.submit(&rows).await;
    assert_eq!((submitted.outcomes, submitted.rejections), (vec![4, 1], vec![7]));
    let failure = call(&city, shard, set_level(LAMP.0, poison::WORD, 40.0)).await.unwrap_err();
    assert_eq!(failure.reason(), FailureReason::Defect);
    assert!(failure.message.contains("command `poison` to device `a/lamp`"), "{}", failure.message);
    call(&city, shard, set_level(LAMP.0, "sound", 40.0)).await.unwrap();
    assert_eq!(gateway.command_with_id("sound").await.0, lamp);
    assert_eq!(gateway.submit(&[(lamp, LEVEL, MIDNIGHT_US, 80.0)]).await.outcomes, [1]);

    assert_eq!(city.defects(), 2, "one for the part, one for the command");
    assert_eq!(city.view(shard).unwrap().state.epoch(), epoch, "the shard's actor was never started again");
    drop((gateway, city));
    cluster.stop_all().await;
}
