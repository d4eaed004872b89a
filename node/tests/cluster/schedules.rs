//! A rule that a district's operator puts on the command line, as its gateway sees it while the leader is killed.
use std::time::Duration;

use kvarter_api::v1::Value;
use kvarter_api::{Deliveries, Delivery, DeviceName, Gateway};
use kvarter_kit::time::system_time;
use kvarter_simulator::wall_clock;
use tokio::time::timeout;

use crate::access::run;
use crate::test_harness::{ProcessCluster, TIMEOUT, kvarter};

const DRAIN: &str = "gauge.currentLevel > 1.8 hysteresis 1.2";

/// A reading of a `flood_level` is trusted for this long.
const TRUSTED: Duration = Duration::from_mins(30);

/// Waits until the pump gets another speed than `before`. `None` is a release.
async fn speed_after(deliveries: &mut Deliveries, before: Option<f64>) -> Option<f64> {
    loop {
        let delivery = timeout(TIMEOUT, deliveries.next()).await.expect("a delivery comes").unwrap();
        let Delivery::Desired { settings, .. } = delivery else { continue };
        let speed = settings.last().filter(|setting| !setting.is_released).and_then(|setting| setting.value.number());
        if speed != before {
            return speed;
        }
    }
}

async fn report(gateway: &Gateway, gauge: &DeviceName, level: f64, age: Duration) {
    let observed = system_time(wall_clock()) - age;
    let values = vec![("currentLevel".to_owned(), Value::from(level))];
    gateway.report(gauge, observed, values).await.unwrap().await.unwrap();
}

/// Puts the schedule as the operator of `quay`. Returns the error, or nothing.
async fn put(cluster: &ProcessCluster, name: &str, condition: &str) -> String {
    let mut command = kvarter();
    command.args(["schedule", "put", name, "--kind", "pump", "--when", condition]);
    command.args(["--set", "speed=100", "--else", "speed=0"]);
    let output = command.env("KVARTER_PROFILE", cluster.profile().with_file_name("anna.toml")).output().await.unwrap();
    if output.status.success() { String::new() } else { String::from_utf8(output.stderr).unwrap() }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pump_follows_its_gauge_across_a_killed_leader_and_is_handed_back_when_the_gauge_is_dead() {
    let mut cluster = ProcessCluster::start().await;
    let pump = cluster.register("quay/pump", "pump").await;
    let gauge = cluster.register("quay/gauge", "flood_level").await;
    cluster.register("park/pump", "pump").await;
    let (gateway, mut deliveries) = Gateway::open(cluster.client()).await.unwrap();
    gateway.add(&[pump, gauge.clone()]).await.unwrap();
    let profile = cluster.profile().with_file_name("anna.toml");
    run(&cluster, &format!("client add anna --out {}", profile.display())).await;
    run(&cluster, "role grant operator client:anna --district quay").await;

    // The node that she calls may not know her role yet.
    cluster
        .eventually("the schedule", async || put(&cluster, "quay/drain", DRAIN).await.is_empty().then_some(()))
        .await;
    report(&gateway, &gauge, 1.0, TRUSTED + Duration::from_mins(1)).await;
    let is_stale = async || {
        let record = cluster.read("quay/schedule-drain").await?;
        record.value("problem")?.text()?.contains("is older than 30 min").then_some(())
    };
    cluster.eventually("the problem", is_stale).await;
    for name in ["park/drain", "city/drain"] {
        assert_ne!(put(&cluster, name, "quay/gauge.currentLevel > 1").await, "", "{name}");
    }

    report(&gateway, &gauge, 2.0, Duration::ZERO).await;
    assert_eq!(speed_after(&mut deliveries, None).await, Some(100.0));
    let explained = run(&cluster, "service explain quay/pump").await;
    assert!(explained.contains("is set by the schedule quay/drain"), "{explained}");

    report(&gateway, &gauge, 1.0, Duration::ZERO).await;
    let leader = cluster.leader_of("quay").await;
    cluster.kill(leader).await;
    // A value of the new leader shows what it knows of the condition.
    let faster = ["schedule", "put", "quay/drain", "--kind", "pump", "--when", DRAIN];
    cluster.succeed(&[&faster[..], &["--set", "speed=90", "--else", "speed=0"][..]].concat()).await;
    assert_eq!(speed_after(&mut deliveries, Some(100.0)).await, Some(90.0));
    report(&gateway, &gauge, 0.5, Duration::ZERO).await;
    assert_eq!(speed_after(&mut deliveries, Some(90.0)).await, Some(0.0));

    // The gauge fails to zero, which its kind does not believe.
    report(&gateway, &gauge, 0.0, Duration::ZERO).await;
    assert_eq!(speed_after(&mut deliveries, Some(0.0)).await, None);
}
