//! What `ac5f61d` stored beyond devices and readings: held values, records, history files, and the state of services.

use kvarter_testing::eventually;
use serde_json::{Value, json};

use super::{Reopened, moment, releases};

/// The stored instances of services, and one of `unusual_use`, which the cluster adds some time after its start.
const SERVICES: usize = 61;

async fn twin(city: &Reopened, name: &str) -> Value {
    city.run(&format!("twin get {name}")).await.remove(0)
}

/// The value that an operator holds.
fn held<'a>(twin: &'a Value, attribute: &str) -> &'a Value {
    let is_held = |desired: &&Value| desired["attribute"] == attribute && desired["priority"] == "OPERATOR";
    &twin["wishes"].as_array().unwrap().iter().find(is_held).expect(attribute)["value"]
}

/// Waits until every service has continued from its stored state, and has taken a step with it.
async fn wait_for_steps(city: &Reopened) {
    eventually("every service takes a step", async || {
        let services = city.client.services(None, std::time::Duration::ZERO).await.unwrap();
        let mut steps = services.iter().map(|service| moment(service.activity.and_then(|it| it.step_time)));
        services.len() == SERVICES && steps.all(|step| step > moment(Some(city.opened)))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_settings_records_history_and_state_of_services_are_kept() {
    let city = Reopened::start(&releases().join("ac5f61d"), &["--idle"]).await;
    wait_for_steps(&city).await;

    assert_eq!(held(&twin(&city, "village-0/luminaire-1").await, "dimmingLevel"), 93.0);
    let history = city.run("twin history village-0/luminaire-1 dimmingLevel --since 2026-01-01 --points 10000").await;
    let levels: Vec<_> = history[0]["points"].as_array().unwrap().iter().map(|point| &point["value"]).collect();
    assert_eq!(json!(levels), json!([100.0, 100.0, 100.0, 100.0, 93.0, 93.0]));

    let tower = twin(&city, "w/tower").await;
    assert_eq!(tower["reported"]["capacity"]["value"], 500.0);
    assert_eq!(held(&tower, "levelMin"), 35.0);
    assert_eq!(twin(&city, "w/pump-1").await["device"]["labels"]["tank"], "tower");
    let order = twin(&city, "w/mend-1").await;
    assert_eq!(order["desired"], json!({ "status": "open", "device": "tower", "expectedBy": 1_799_000_000.0 }));
    assert_eq!(city.run("twin list --kind timetable").await.len(), 41);

    assert_eq!(twin(&city, "village-1/lighting").await["reported"]["mode"]["value"], "advise");
    let lighting = twin(&city, "village-0/lighting").await;
    assert_eq!(lighting["reported"]["energyUsed"]["value"], 7.021);
    // Each step reports these two from the service's state.
    assert_eq!(lighting["reported"]["readingsHeard"]["value"], 69);
    let congestion = twin(&city, "city/congestion").await;
    assert!(congestion["reported"]["timeLost"]["value"].as_f64().unwrap() >= 0.387, "{congestion}");
    let services = city.run("service list").await;
    for service in services {
        // One station had not reported yet when the release was stopped.
        let problem = service["reported"]["problem"]["value"].as_str().unwrap_or_default();
        let is_of_station = problem.starts_with("village-0/sharing-station-2: `numVehiclesAvailable` is missing");
        // The upgrade stores the limits that steering services have assumed, and asks a person to confirm them.
        let is_of_assumed_limit = problem.contains("has the value that an earlier release assumed");
        assert!(problem.is_empty() || is_of_station || is_of_assumed_limit, "{}: {problem}", service["device"]["name"]);
    }
    city.stop().await;
}
