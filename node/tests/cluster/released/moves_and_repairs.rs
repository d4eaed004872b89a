//! What `0.2.0` stored beyond devices and readings: moved devices, an exchanged meter, a repair, an exemption, a rota,
//! an expected interval, a selection for summaries, and a list that can be undone. Its `backup.tar.gz` has the same.

use kvarter_testing::eventually;
use serde_json::{Value, json};

use super::{Reopened, releases};

async fn twin(city: &Reopened, name: &str) -> Value {
    city.run(&format!("twin get {name}")).await.remove(0)
}

/// The values that a device reported in the days of the release.
async fn history(city: &Reopened, name: &str, attribute: &str) -> Value {
    let history = city.run(&format!("twin history {name} {attribute} --since 2027-01-01 --until 2027-01-05")).await;
    history[0]["points"].as_array().unwrap().iter().map(|point| point["value"].clone()).collect()
}

/// Each device has one reading under each name. The tower has also changed its shard.
async fn check_moves(city: &Reopened) {
    // Each shard assigns its ids in a log entry of its own, after the cluster version has risen.
    eventually("the device has an id", async || twin(city, "w/noise-2").await["device_id"] != "").await;
    let renamed = twin(city, "w/noise-2").await;
    assert_eq!(renamed["former_names"][0]["name"], "districts/w/devices/noise-1");
    // The upgraded folder and the restored backup give the device the same id.
    assert_eq!(renamed["device_id"], "dev_37fe432a30dc4851");
    assert_eq!(renamed["device"]["expected_interval_s"], 3600);
    assert_eq!(history(city, "w/noise-2", "LAeq").await, json!([41.0, 42.0]));
    assert_eq!(twin(city, "village-1/tower").await["former_names"][0]["name"], "districts/w/devices/tower");
    assert_eq!(history(city, "village-1/tower", "level").await, json!([51.0, 52.0]));
}

async fn check_meter(city: &Reopened) {
    // The old meter reported 1000 and ended at 1001. The new one began at 5 and reported 7.
    let meter = twin(city, "w/meter").await;
    assert_eq!(meter["sensor"]["id"], "24E124136B324566");
    assert_eq!(meter["sensor"]["former_ids"], json!(["meter"]));
    assert_eq!(meter["sensor"]["offsets"], json!({ "totalActiveEnergyImport": 996.0 }));
    assert_eq!(history(city, "w/meter", "totalActiveEnergyImport").await, json!([1000.0, 1003.0]));
    assert_eq!(city.run("summaries show").await[0]["devices"], json!(["w/meter"]));

    // A list has set the title.
    assert_eq!(meter["device"]["title"], "School");
    city.run("import undo b49be4cf").await;
    assert_eq!(twin(city, "w/meter").await["device"]["title"], Value::Null);
}

/// The repair outlasts its expected end, which only raises an alarm.
async fn check_availability(city: &Reopened) {
    let pump = twin(city, "w/pump").await;
    assert_eq!(pump["out_of_service"]["note"], "New impeller");
    let kept = pump["wishes"].as_array().unwrap().iter().find(|desired| desired["holder"] == "repair");
    let kept = kept.expect("the kept value");
    assert_eq!(kept["priority"], "EMERGENCY");
    assert_eq!(kept["value"], 0.0);
    assert_eq!(twin(city, "village-0/luminaire-3").await["exempt_from"], json!(["lighting"]));
}

async fn check_rota(city: &Reopened) {
    let rota = city.run("rota list").await.remove(0);
    assert_eq!(rota["receivers"], json!(["anna", "bo"]));
    assert_eq!(rota["first_day"], "2027-01-01");
    assert_eq!(rota["handover"], "15:00");
    assert_eq!(rota["swaps"][0]["days"], "12-24");
    assert_eq!(rota["swaps"][0]["receiver"], "bo");
}

async fn check(city: Reopened) {
    check_moves(&city).await;
    check_meter(&city).await;
    check_availability(&city).await;
    check_rota(&city).await;
    city.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_moves_exchanges_repairs_and_rotas_are_kept() {
    check(Reopened::start(&releases().join("0.2.0"), &["--idle"]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_released_backup_with_moves_and_repairs_restores_whole() {
    check(Reopened::restore("0.2.0/backup.tar.gz").await).await;
}
