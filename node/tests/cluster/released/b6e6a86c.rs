//! What `b6e6a86c` stored beyond devices and readings: roles, properties, imported readings, and kinds with a safe
//! state that was never sent.

use serde_json::json;

use super::{Reopened, releases};

#[tokio::test(flavor = "multi_thread")]
async fn released_roles_properties_and_imports_are_kept_and_a_held_pump_can_be_handed_back() {
    let city = Reopened::start(&releases().join("b6e6a86c"), &["--idle"]).await;
    let tower = city.run("twin get w/tower").await.remove(0);
    assert_eq!(tower["device"]["title"], "Vandtårnet");
    assert_eq!(tower["device"]["properties"]["capacity"], 650.0);
    let history = city.run("twin history w/tower level --since 2026-11-30 --points 10000").await;
    let levels: Vec<_> = history[0]["points"].as_array().unwrap().iter().map(|point| &point["value"]).collect();
    assert_eq!(json!(levels), json!([41.0, 42.0, 50.0]));
    let roles = city.run("role list").await;
    let vendor = roles.iter().find(|binding| binding["subject"] == "client:lamp-vendor").expect("its binding");
    assert_eq!((&vendor["role"], &vendor["districts"]), (&json!("operator"), &json!(["districts/village-1"])));
    assert!(roles.iter().any(|binding| binding["subject"] == "certificates" && binding["role"] == "admin"));

    assert!(city.client.kind("pump").await.unwrap().safe_state.is_empty());
    assert_eq!(city.run("twin get w/pump").await[0]["desired"]["speed"], 80.0);
    city.run("twin release w/pump speed").await;
    assert_eq!(city.run("twin get w/pump").await[0]["releases"][0]["value"], 80.0);
    city.stop().await;
}

/// `backup.tar.gz` has two backups that the release took of its data, with a lamp set to 57 between them.
#[tokio::test(flavor = "multi_thread")]
async fn a_released_backup_restores_whole() {
    let city = Reopened::restore("b6e6a86c/backup.tar.gz").await;
    assert_eq!(city.run("twin list --kind luminaire").await.len(), 480);
    assert_eq!(city.run("twin get village-0/luminaire-1").await[0]["desired"]["dimmingLevel"], 93.0);
    assert_eq!(city.run("twin get village-0/luminaire-2").await[0]["desired"]["dimmingLevel"], 57.0);
    assert!(city.run("role list").await.iter().any(|binding| binding["subject"] == "client:lamp-vendor"));
    city.stop().await;
}
