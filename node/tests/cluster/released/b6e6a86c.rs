//! What `b6e6a86c` stored beyond devices and readings: roles, properties, imported readings, and kinds with a safe
//! state that was never sent.

use serde_json::json;

use super::{Reopened, releases};
use crate::dev::eventually;
use crate::fleet::use_ring;

#[tokio::test(flavor = "multi_thread")]
async fn released_roles_properties_and_imports_are_kept_and_a_held_pump_can_be_handed_back() {
    use_ring();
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

    eventually("pumps have no safe state", async || city.client.kind("pump").await.unwrap().safe_state.is_empty())
        .await;
    assert_eq!(city.run("twin get w/pump").await[0]["desired"]["speed"], 80.0);
    city.run("twin release w/pump speed").await;
    assert_eq!(city.run("twin get w/pump").await[0]["releases"][0]["value"], 80.0);
    city.stop().await;
}
