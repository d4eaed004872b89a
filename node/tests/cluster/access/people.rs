//! A meter is personal until an admin declares otherwise, and roles and open data follow that decision.
use kvarter_api::v1::{ListPublishedTwinsRequest, RegistrationOutcome, SubscribeRequest};
use kvarter_conventions::NOT_PERSONAL_LABEL;
use tokio::time::timeout;

use super::{Program, device, name, run, run_as, run_failing};
use crate::test_harness::{ProcessCluster, TIMEOUT, set};

const HISTORY: &str = "energy --from 2025-12-01 --to 2025-12-03 --csv";

/// A house and two schools, each with a heat meter that has readings. None is declared yet.
async fn town() -> ProcessCluster {
    let cluster = ProcessCluster::single().await;
    let mut rows = vec!["device,time,energy (kWh)".to_owned()];
    for (meter, purpose) in [("house", "home"), ("school", "school"), ("college", "college")] {
        run(&cluster, &format!("twin register quay/{meter} --kind heat_meter --label use={purpose}")).await;
        rows.extend([1, 2].map(|day| format!("quay/{meter},2025-12-0{day} 00:00,{day}00")));
    }
    cluster.command(&["import", "readings", &cluster.file("past.csv", &rows.join("\n"))]).await;
    cluster
}

/// The meters that `program` finds in a list. An export of history must have the same ones.
async fn seen(program: &Program) -> Vec<&'static str> {
    let named = |text: String| {
        Vec::from_iter(["house", "school", "college"].into_iter().filter(|it| text.contains(&format!("quay/{it}"))))
    };
    let listed = named(run_as(&program.profile, "twin list --kind heat_meter", true).await);
    if !listed.is_empty() {
        let export = format!("twin history --kind heat_meter {HISTORY}");
        assert_eq!(named(run_as(&program.profile, &export, true).await), listed);
    }
    listed
}

/// The meters about which `program` gets facts from the beginning of the feed, until a new lamp `last` is registered.
async fn in_feed(cluster: &ProcessCluster, program: &Program, last: &str) -> Vec<&'static str> {
    run(cluster, &format!("twin register {last} --kind luminaire")).await;
    let from_beginning = SubscribeRequest { from_beginning: true, ..Default::default() };
    let mut feed = program.client.subscribe(from_beginning).await.unwrap();
    let mut devices = Vec::new();
    while !devices.contains(&name(last).to_string()) {
        devices.extend(timeout(TIMEOUT, feed.next()).await.unwrap().unwrap().facts.into_iter().map(|fact| fact.device));
    }
    let is_named = |meter: &&str| devices.contains(&name(&format!("quay/{meter}")).to_string());
    ["house", "school", "college"].into_iter().filter(is_named).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_role_covers_a_meter_only_if_its_grant_says_so_or_an_admin_has_declared_it_not_personal() {
    let cluster = town().await;
    let reader = Program::add(&cluster, "reader", &["reader"]).await;
    let utility = Program::add(&cluster, "utility", &["reader --about-people"]).await;
    assert_eq!(seen(&utility).await, ["house", "school", "college"]);
    assert_eq!(seen(&reader).await, [""; 0]);

    assert!(run_failing(&cluster, "twin declare not-personal --label use=school").await.contains("--yes"));
    run(&cluster, "twin declare not-personal --label use=school --yes").await;
    assert_eq!(seen(&reader).await, ["school"]);
    run_as(&reader.profile, "twin get quay/house", false).await;
    run_as(&reader.profile, &format!("twin history quay/house {HISTORY}"), false).await;
    run(&cluster, "summaries add quay/house").await;
    assert!(!run_as(&reader.profile, "summaries show", true).await.contains("house"));
    assert!(run_failing(&cluster, "role explain client:reader read quay/house").await.contains("--about-people"));

    assert_eq!(in_feed(&cluster, &reader, "quay/first").await, ["school"]);

    run(&cluster, "twin retire quay/house").await;
    run_as(&reader.profile, &format!("twin history quay/house {HISTORY}"), false).await;
    run(&cluster, "twin declare personal quay/school").await;
    assert_eq!(seen(&reader).await, [""; 0]);
    assert_eq!(in_feed(&cluster, &reader, "quay/second").await, [""; 0]);

    run(&cluster, "twin declare not-personal quay/college").await;
    run(&cluster, "twin retire quay/college").await;
    let history = format!("twin history quay/college {HISTORY}");
    run_as(&reader.profile, &history, true).await;
    run(&cluster, "twin declare personal quay/college").await;
    run_as(&reader.profile, &history, false).await;
    assert_eq!(in_feed(&cluster, &reader, "quay/third").await, [""; 0]);
    assert!(run_failing(&cluster, "twin declare personal quay/colege").await.contains("no device has had"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_meter_that_was_declared_personal_stays_so_in_a_restore_to_an_earlier_time_and_name() {
    let cluster = town().await;
    let dir = tempfile::tempdir().unwrap();
    let place = dir.path().to_str().unwrap();
    run(&cluster, "twin declare not-personal quay/house quay/school").await;
    let first = cluster.json(&["backup", place, "--unencrypted", "--json"]).await;
    run(&cluster, "twin move quay/house --to north --yes").await;
    run(&cluster, "twin declare personal north/house quay/school").await;
    run(&cluster, "twin declare not-personal quay/school").await;
    cluster.command(&["backup", place, "--unencrypted"]).await;
    drop(cluster);

    let cluster = ProcessCluster::start_with(|settings| {
        set(settings, "cluster", "restore_from", place);
        set(settings, "cluster", "restore_at", first["time"].as_str().unwrap());
    })
    .await;
    let is_personal = async |meter| !run(&cluster, &format!("twin get {meter}")).await.contains(NOT_PERSONAL_LABEL);
    cluster.eventually("the house is personal again", async || is_personal("quay/house").await.then_some(())).await;
    assert!(!is_personal("quay/school").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_engineer_can_neither_make_nor_lose_a_declaration() {
    let cluster = town().await;
    let plain = Program::add(&cluster, "plain", &["engineer"]).await;
    let refusal = run_as(&plain.profile, "twin register quay/new --kind heat_meter", false).await;
    assert!(refusal.contains("--about-people"), "{refusal}");

    let engineer = Program::add(&cluster, "engineer", &["engineer --about-people"]).await;
    cluster.command(&["twin", "declare", "not-personal", "--list", &cluster.file("list.txt", "quay/school\n")]).await;
    for command in [
        "twin declare not-personal quay/house",
        "twin set quay/house --label not_personal=mine",
        "twin set quay/school --label not_personal=mine",
        "twin register quay/new --kind heat_meter --label not_personal=mine",
    ] {
        assert!(run_as(&engineer.profile, command, false).await.contains("only an admin"), "{command}");
    }
    assert!(run_as(&engineer.profile, "twin declare personal quay/school", false).await.contains("admin"));
    let again = engineer.client.register(vec![device("quay/school", "heat_meter", "a")]).await.unwrap();
    assert_eq!(again[0].outcome(), RegistrationOutcome::Registered);
    run_as(&engineer.profile, "twin move quay/school --to north --yes", true).await;
    let mut moved = cluster.read("north/school").await.unwrap().device.unwrap();
    assert!(moved.labels.contains_key(NOT_PERSONAL_LABEL));

    // A new meter under the name of a retired one inherits nothing.
    run_as(&engineer.profile, "twin retire north/school", true).await;
    run_as(&engineer.profile, "twin retire north/school --free-name", true).await;
    let copy = engineer.client.register(vec![moved.clone()]).await.unwrap();
    assert_eq!(copy[0].outcome(), RegistrationOutcome::Rejected);
    moved.labels.remove(NOT_PERSONAL_LABEL);
    engineer.client.register(vec![moved]).await.unwrap();
    assert!(!cluster.read("north/school").await.unwrap().device.unwrap().labels.contains_key(NOT_PERSONAL_LABEL));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_set_has_only_its_group_and_a_later_declaration_adds_nothing_to_it() {
    let cluster = town().await;
    run(&cluster, "twin declare not-personal quay/school --group schools").await;
    let publish = "data publish heat --kind heat_meter --not-personal schools --attribute energy --title Heat \
                   --licence CC0 --contact data@example.org --interval 1h --publisher Town";
    let engineer = Program::add(&cluster, "engineer", &["engineer --about-people"]).await;
    assert!(run_as(&engineer.profile, publish, false).await.contains("only an admin"));
    run(&cluster, publish).await;
    let published = async || {
        let request = ListPublishedTwinsRequest { data_set: name("city/data-heat").to_string(), ..Default::default() };
        let twins = cluster.client().published_twins(request).await.unwrap().twins;
        Vec::from_iter(twins.into_iter().map(|twin| twin.device.unwrap().name))
    };
    run(&cluster, "twin declare not-personal quay/college").await;
    run(&cluster, "data publish heat --title Warmth").await;
    assert_eq!(published().await, [name("quay/school").to_string()]);
    run(&cluster, "twin declare personal quay/school").await;
    assert_eq!(published().await, [""; 0]);
}
