//! A school on BACnet, from commissioning to an override on site and a connector that is killed during a hold.
use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_local::start_logged;
use kvarter_peers::bacnet::School;
use kvarter_testing::eventually;
use serde_json::{Value as Json, json};
use tokio::process::Child;

use super::peer::CONNECTOR_LOG;
use crate::test_harness::{ProcessCluster, kvarter};

const TWIN: &str = "north/school";
const SETPOINT: &str = "analog-value:101";
const MODE: &str = "multi-state-output:101";
/// It has no priorities.
const LIMIT: &str = "analog-value:102";
const MAPPING: &str = "
kind: building
poll_s: 0.5
timeout_s: 30
attributes:
  temperature: {object: 'AI:{tag}01'}
  airFlow: {object: 'AO:{tag}01'}
  temperatureSetpoint: {object: 'AV:{tag}01', down: {}}
  ventilationMode: {object: 'MSO:{tag}01', values: {1: unoccupied, 2: occupied, 3: boost}, down: {}}
  heatPumpLimit: {object: 'AV:{tag}02', down: {release: 100}}
down:
  heartbeat: {object: 'AV:{tag}09', every_s: 1, timeout_s: 60}
";

async fn commission(arguments: &[&str]) -> Json {
    let output = kvarter().args(["connect", "bacnet"]).args(arguments).arg("--json").output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Starts a connector with `mapping`, and binds the twin to the first zone.
async fn connect(cluster: &ProcessCluster, school: &School, mapping: &str) -> Child {
    let register = format!("twin register {TWIN} --kind building --connector north/bms --address north-school/1");
    run(cluster, &register).await;
    start(cluster, school, mapping)
}

fn start(cluster: &ProcessCluster, school: &School, mapping: &str) -> Child {
    let controller = format!("--controller=north-school={}", school.address());
    let mut command = cluster.program(&["connect", "bacnet", &controller, "--district=north", "--name=bms"]);
    command.args(["--mapping", &cluster.file("school.yaml", mapping)]);
    start_logged(&mut command, cluster.file(CONNECTOR_LOG, "").as_ref()).unwrap()
}

async fn run(cluster: &ProcessCluster, command: &str) {
    cluster.command(&Vec::from_iter(command.split(' '))).await;
}

async fn shows(cluster: &ProcessCluster, attribute: &str, part: &str) {
    let text = async || Some(cluster.read(TWIN).await?.value(attribute)?.text()?.to_owned());
    eventually(format!("{attribute} has `{part}`"), async || text().await.is_some_and(|it| it.contains(part))).await;
}

async fn has_slots<const N: usize>(school: &School, object: &str, slots: [(u8, f64); N]) {
    let slots = BTreeMap::from(slots);
    eventually(format!("{object} has the slots {slots:?}"), async || school.state(object).unwrap().slots == slots)
        .await;
}

async fn releases_are_confirmed(cluster: &ProcessCluster) {
    eventually("no release is pending", async || cluster.read(TWIN).await.is_some_and(|it| it.releases.is_empty()))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_school_is_browsed_and_read_through_a_router_and_nothing_is_written() {
    let school = School::start_behind_router(1).unwrap();
    school.command(SETPOINT, Some(23.0), 8).unwrap();
    let browsed = commission(&["browse", school.address()]).await;
    assert_eq!([&browsed["instance"], &browsed["name"]], [&json!(3001), &json!("North school")]);
    let row = |object: &str| {
        let row = browsed["objects"].as_array().unwrap().iter().find(|row| row["object"] == object).unwrap();
        ["name", "value", "unit", "priorities", "remark"].map(|column| row[column].as_str().unwrap())
    };
    assert_eq!(row(SETPOINT), ["Zone 1 setpoint", "23", "°C", "yes, 8 holds 23", ""]);
    assert_eq!(row(LIMIT), ["Zone 1 heat pump limit", "100", "%", "no", ""]);
    assert_eq!(row(MODE), ["Zone 1 ventilation mode", "2", "", "yes", "1: Unoccupied, 2: Occupied, 3: Boost"]);

    let dir = tempfile::tempdir().unwrap();
    let mapping = dir.path().join("school.yaml");
    std::fs::write(&mapping, MAPPING).unwrap();
    let read = commission(&["read", school.address(), "--tag=1", "--mapping", mapping.to_str().unwrap()]).await;
    assert_eq!(read["values"]["temperature"], 21.3);
    assert_eq!(read["values"]["ventilationMode"], "occupied");
    assert_eq!(read["warnings"], json!(["overridden on site: priority 8 holds 23 for temperatureSetpoint"]));
    assert!(school.writes().unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_fails_if_a_needed_object_is_missing_or_an_input_would_be_written() {
    let school = School::start(1).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let mapping = dir.path().join("school.yaml");
    let cases = [
        ("'AI:{tag}01'", "'AI:999'", Some(1), "warning: analog-input:999: "),
        ("'AI:{tag}01'", "'AI:999', optional: true", Some(0), "missing"),
        ("'AV:{tag}09'", "'AV:999'", Some(1), "warning: analog-value:999: "),
        ("'AV:{tag}09'", "'AI:{tag}02'", Some(1), "warning: analog-input:102: an input cannot be written"),
    ];
    for (right, wrong, code, expected) in cases {
        std::fs::write(&mapping, MAPPING.replace(right, wrong)).unwrap();
        let arguments = ["connect", "bacnet", "read", school.address(), "--tag=1", "--mapping"];
        let output = kvarter().args(arguments).arg(&mapping).output().await.unwrap();
        assert_eq!(output.status.code(), code, "{wrong}: {output:?}");
        assert!(String::from_utf8_lossy(&output.stdout).contains(expected), "{wrong}: {output:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_our_slot_of_a_held_point_is_cleared_and_the_heartbeat_frees_it_when_the_connector_dies() {
    let cluster = ProcessCluster::single().await;
    let school = School::start(1).unwrap();
    // Another client uses slot 12 of a point that the mapping only reads, and of one that nobody holds.
    school.command("analog-output:101", Some(55.0), 12).unwrap();
    school.command(MODE, Some(3.0), 12).unwrap();
    let mut connector = connect(&cluster, &school, MAPPING).await;

    run(&cluster, &format!("twin set {TWIN} temperatureSetpoint=17.5 heatPumpLimit=50")).await;
    has_slots(&school, SETPOINT, [(12, 17.5)]).await;
    eventually("the limit is written", async || school.state(LIMIT).unwrap().value == 50.0).await;
    school.command(SETPOINT, Some(23.0), 8).unwrap();
    shows(&cluster, "plantStatus", "overridden").await;
    shows(&cluster, "plantError", "priority 8 holds 23").await;
    shows(&cluster, "plantOverrides", "temperatureSetpoint").await;

    run(&cluster, &format!("twin release {TWIN} temperatureSetpoint heatPumpLimit")).await;
    releases_are_confirmed(&cluster).await;
    has_slots(&school, SETPOINT, [(8, 23.0)]).await;
    assert_eq!(school.state(LIMIT).unwrap().value, 100.0);
    has_slots(&school, "analog-output:101", [(12, 55.0)]).await;
    has_slots(&school, MODE, [(12, 3.0)]).await;
    school.command(SETPOINT, None, 8).unwrap();
    shows(&cluster, "plantStatus", "ok").await;

    run(&cluster, &format!("twin set {TWIN} temperatureSetpoint=18 ventilationMode=unoccupied")).await;
    has_slots(&school, SETPOINT, [(12, 18.0)]).await;
    has_slots(&school, MODE, [(12, 1.0)]).await;
    connector.kill().await.unwrap();
    assert_eq!(school.state(SETPOINT).unwrap().value, 18.0, "a slot outlives its writer");
    school.watch_heartbeats(Duration::from_secs(1)).unwrap();
    has_slots(&school, SETPOINT, []).await;
    assert_eq!(school.state(SETPOINT).unwrap().value, 20.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_point_without_priorities_is_not_steered_without_a_release_value() {
    let cluster = ProcessCluster::single().await;
    let school = School::start(1).unwrap();
    let _connector = connect(&cluster, &school, &MAPPING.replace("{release: 100}", "{}")).await;
    run(&cluster, &format!("twin set {TWIN} heatPumpLimit=50 temperatureSetpoint=17.5")).await;
    has_slots(&school, SETPOINT, [(12, 17.5)]).await;
    shows(&cluster, "plantError", "give its `down` a `release` value").await;
    run(&cluster, &format!("twin release {TWIN} heatPumpLimit temperatureSetpoint")).await;
    releases_are_confirmed(&cluster).await;
    assert!(school.writes().unwrap().iter().all(|write| write.object != LIMIT));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hold_goes_to_the_tag_in_a_backup_only_when_the_restore_is_confirmed() {
    const OTHER_SETPOINT: &str = "analog-value:201";
    /// The connector lists its devices at least once during so many polls.
    const POLLS: u32 = 24;
    let mut cluster = ProcessCluster::single().await;
    let school = School::start(2).unwrap();
    let _connector = connect(&cluster, &school, MAPPING).await;
    run(&cluster, &format!("twin set {TWIN} temperatureSetpoint=17.5")).await;
    has_slots(&school, SETPOINT, [(12, 17.5)]).await;
    let dir = tempfile::tempdir().unwrap();
    let backup = dir.path().join("backup").display().to_string();
    run(&cluster, &format!("backup {backup} --unencrypted")).await;
    run(&cluster, &format!("twin bind {TWIN} --connector north/bms --address north-school/2")).await;
    has_slots(&school, OTHER_SETPOINT, [(12, 17.5)]).await;
    has_slots(&school, SETPOINT, []).await;

    cluster.restore_unconfirmed(&backup).await;
    let version = async || cluster.read(TWIN).await.map(|twin| twin.version);
    for _ in 0..POLLS {
        let before = version().await;
        eventually("another poll is stored", async || version().await > before).await;
    }
    assert!(school.state(SETPOINT).unwrap().slots.is_empty());
    has_slots(&school, OTHER_SETPOINT, [(12, 17.5)]).await;

    run(&cluster, "restore confirm").await;
    has_slots(&school, SETPOINT, [(12, 17.5)]).await;
    has_slots(&school, OTHER_SETPOINT, []).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connector_that_starts_during_a_restore_steers_only_the_tag_that_was_confirmed() {
    let mut cluster = ProcessCluster::single().await;
    let school = School::start(2).unwrap();
    let mut connector = connect(&cluster, &school, MAPPING).await;
    run(&cluster, &format!("twin set {TWIN} temperatureSetpoint=17.5")).await;
    has_slots(&school, SETPOINT, [(12, 17.5)]).await;
    let dir = tempfile::tempdir().unwrap();
    let backup = dir.path().join("backup").display().to_string();
    run(&cluster, &format!("backup {backup} --unencrypted")).await;
    connector.kill().await.unwrap();
    school.command(SETPOINT, None, 12).unwrap();

    cluster.restore_unconfirmed(&backup).await;
    let earlier_writes = school.writes().unwrap().len();
    let _connector = start(&cluster, &school, MAPPING);
    let version = async || cluster.read(TWIN).await.map(|twin| twin.version);
    for _ in 0..5 {
        let before = version().await;
        eventually("another poll is stored", async || version().await > before).await;
    }
    run(&cluster, &format!("twin bind {TWIN} --connector north/bms --address north-school/2")).await;
    run(&cluster, "restore confirm").await;
    has_slots(&school, "analog-value:201", [(12, 17.5)]).await;
    let writes = school.writes().unwrap();
    let mut at_old_tag = writes[earlier_writes..].iter().filter(|write| write.object == SETPOINT);
    assert!(at_old_tag.all(|write| write.value.is_none()), "the old tag may only be released");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slot_whose_hold_was_lost_in_a_restore_is_reported_until_a_person_empties_it() {
    let mapping =
        MAPPING.replace("heartbeat: {object: 'AV:{tag}09', every_s: 1, timeout_s: 60}", "accept_no_heartbeat: true");
    let mut cluster = ProcessCluster::single().await;
    let school = School::start(1).unwrap();
    let mut connector = connect(&cluster, &school, &mapping).await;
    run(&cluster, &format!("twin set {TWIN} ventilationMode=boost")).await;
    has_slots(&school, MODE, [(12, 3.0)]).await;
    let dir = tempfile::tempdir().unwrap();
    let backup = dir.path().join("backup").display().to_string();
    run(&cluster, &format!("backup {backup} --unencrypted")).await;
    run(&cluster, &format!("twin set {TWIN} temperatureSetpoint=17")).await;
    has_slots(&school, SETPOINT, [(12, 17.0)]).await;
    connector.kill().await.unwrap();

    cluster.restore_unconfirmed(&backup).await;
    let earlier_writes = school.writes().unwrap().len();
    let _connector = start(&cluster, &school, &mapping);
    run(&cluster, "restore confirm").await;
    shows(&cluster, "plantStatus", "failing").await;
    shows(&cluster, "plantError", "temperatureSetpoint has no hold").await;

    run(&cluster, &format!("twin set {TWIN} temperatureSetpoint=20")).await;
    has_slots(&school, SETPOINT, [(12, 20.0)]).await;
    run(&cluster, &format!("twin release {TWIN} temperatureSetpoint")).await;
    has_slots(&school, SETPOINT, []).await;
    shows(&cluster, "plantStatus", "ok").await;
    let writes = school.writes().unwrap();
    assert!(writes[earlier_writes..].iter().all(|write| write.object != MODE), "the restored hold is left alone");
}
