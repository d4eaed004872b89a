//! A town whose upgrade from 0.2.0 to 0.3.0 is held at cluster version 11: it keeps its hold, and serves once the
//! upgrade is finished. `held.tar.gz` is its folder, and `held-backup.tar.gz` its backup.
//!
//! While it was held, the gauge `north/well` raised an alarm, and the pump `north/lift` of the MQTT connector
//! `north/pumps` became `quay/lift`. Version 11 has neither ids nor bindings.

use kvarter_cluster::VERSION_MAX;
use kvarter_local::start_logged;
use kvarter_testing::eventually;
use serde_json::Value;

use super::{Reopened, releases, unpacked};
use crate::connectors::mosquitto::Mosquitto;
use crate::test_harness::kvarter;

async fn twin(city: &Reopened, name: &str) -> Value {
    city.run(&format!("twin get {name}")).await.remove(0)
}

/// Restarts the town, checks that it is still held, and finishes its upgrade.
async fn finish_after_restart(city: Reopened) -> Reopened {
    let city = Reopened::start_in(city.stop_and_keep().await.1, &["--idle"]).await;
    let refused = kvarter().args(["twin", "list"]).current_dir(&city.dir).output().await.unwrap();
    let printed = String::from_utf8(refused.stderr).unwrap();
    assert!(!refused.status.success(), "{printed}");
    assert!(printed.contains("is held") && printed.contains("kvarter cluster upgrade finish"), "{printed}");
    let status = city.run("cluster status").await.remove(0);
    assert_eq!((status["cluster_version"].as_u64(), status["upgrade_held"].as_bool()), (Some(11), Some(true)));
    assert_eq!(status["open_to_certificates"], true, "a rollback needs this role");

    assert_eq!(city.run("cluster upgrade finish").await[0]["cluster_version"], VERSION_MAX);
    assert_eq!(city.run("cluster status").await[0]["upgrade_held"], false);
    assert_eq!(twin(&city, "quay/lamp").await["desired"]["dimmingLevel"], 93.0);
    assert_eq!(twin(&city, "quay/lift").await["reported"]["flow"]["value"], 2.0);
    city
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_old_hold_lasts_across_restarts_and_the_town_serves_once_it_is_finished() {
    finish_after_restart(Reopened::restore("0.3.0/held-backup.tar.gz").await).await.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn after_an_old_hold_an_alarm_follows_its_device_and_a_moved_device_is_bound_to_its_sender() {
    let dir = unpacked(&releases().join("0.3.0/held.tar.gz")).await;
    let city = finish_after_restart(Reopened::start_in(dir, &["--idle"]).await).await;

    let alarm = async |attribute| twin(&city, "city/flood-north-well").await["desired"][attribute].clone();
    let has_id = async || alarm("deviceId").await == twin(&city, "north/well").await["device_id"];
    eventually("the alarm has the id of its device", has_id).await;
    city.run("twin move north/well --to quay --yes").await;
    eventually("the alarm follows", async || alarm("alertSource").await == "quay/well").await;

    let broker = Mosquitto::plain_pumps(&city.dir.path().join("broker")).await;
    let source = format!("--broker {} --client-id north --topic north/{{device}}", broker.url);
    let arguments = format!("connect mqtt {source} --kind pump --district north --name pumps");
    let log = city.dir.path().join("connector.log");
    let connector = start_logged(kvarter().args(arguments.split(' ')).current_dir(&city.dir), &log).unwrap();
    eventually("the subscription", async || broker.logged("Sending SUBACK to north\n") > 0).await;
    assert!(broker.publish("north/lift", r#"{"flow": 3}"#).await);
    let is_bound = async || {
        let pump = twin(&city, "quay/lift").await;
        pump["reported"]["flow"]["value"] == 3.0 && pump["binding"]["connector"] == "districts/north/devices/pumps"
    };
    eventually("the pump is bound, and has the reading", is_bound).await;
    drop(connector);
    city.stop().await;
}
