//! What `0.3.0` stored beyond devices and readings: the town's calendar and settings, a binding, a meter's selection for
//! summaries, a data set, a charging session and a role. Its `backup.tar.gz` has the same.

use serde_json::{Value, json};

use super::{Reopened, releases};

async fn one(city: &Reopened, command: &str) -> Value {
    city.run(command).await.remove(0)
}

async fn check(city: Reopened) {
    let calendar = one(&city, "calendar show").await;
    assert_eq!([&calendar["country"], &calendar["days"]], [&json!("DK"), &json!(["06-05"])]);
    let buildings = one(&city, "service get w/buildings").await;
    assert_eq!(buildings["settings"]["comfortTemperature"]["town_value"], 21.5);

    let pump = one(&city, "twin get w/pump").await;
    assert_eq!(pump["device_id"], "dev_18264cac5a066fde");
    assert_eq!(pump["binding"]["connector"], "districts/w/devices/pumps");
    assert_eq!(pump["wishes"][0]["priority"], "EMERGENCY");
    assert_eq!(pump["desired"]["speed"], 0.0);

    assert_eq!(one(&city, "twin get w/school").await["device"]["title"], "Søndre Skole");
    assert_eq!(one(&city, "summaries show").await["devices"], json!(["w/school-meter"]));
    assert!(city.run("data list").await.iter().any(|data_set| data_set["id"] == "bins"));
    let grants = city.run("role list").await;
    let grant = grants.iter().find(|grant| grant["subject"] == "client:dashboard").expect("it is kept");
    assert_eq!([&grant["role"], &grant["about_people"]], [&json!("reader"), &json!(true)]);
    city.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_town_settings_bindings_and_roles_are_kept() {
    check(Reopened::start(&releases().join("0.3.0"), &["--idle"]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_released_backup_with_town_settings_and_bindings_restores_whole() {
    check(Reopened::restore("0.3.0/backup.tar.gz").await).await;
}
