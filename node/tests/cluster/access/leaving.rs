//! `kvarter person leave`: what it ends, what stays in force, and whether the commands that it prints work.
use std::path::Path;
use std::time::Duration;

use kvarter_api::Client;
use kvarter_api::v1::{CredentialState, ErrorReason};
use serde_json::Value as Json;

use super::{Program, device, register, run, run_as, run_failing};
use crate::test_harness::{ProcessCluster, kvarter};

const SORTS: [&str; 7] = ["roles", "sessions", "links", "tokens", "holds", "schedules", "duties"];

/// Waits until the inventory of `client:ida` has these numbers of items, in the order of [`SORTS`].
async fn inventory_with(cluster: &ProcessCluster, counts: [usize; 7]) -> Json {
    let read = async || {
        let inventory = cluster.json(&["person", "leave", "client:ida", "--json"]).await;
        let found = SORTS.map(|sort| inventory[sort].as_array().unwrap().len());
        (found == counts).then_some(inventory)
    };
    cluster.eventually(&format!("the inventory has {counts:?}"), read).await
}

/// Runs the command of an inventory's `item` in `directory`.
async fn run_listed(cluster: &ProcessCluster, item: &Json, directory: &Path) {
    let command = item["command"].as_str().unwrap();
    let mut program = kvarter();
    program.args(command.split(' ').skip(1)).env("KVARTER_PROFILE", cluster.profile());
    let output = program.current_dir(directory).output().await.unwrap();
    assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
}

/// Waits until all nodes give these states to the credentials of `subject`, in any order.
async fn await_states(cluster: &ProcessCluster, subject: &str, states: &[CredentialState]) {
    let mut expected = states.to_vec();
    expected.sort();
    let has_state = async |node: &Client| {
        let credentials = node.credentials(subject).await.map(|listed| listed.credentials).unwrap_or_default();
        let mut found: Vec<CredentialState> = credentials.iter().map(|it| it.state()).collect();
        found.sort();
        found == expected
    };
    cluster.everywhere(cluster.client(), subject, has_state).await;
}

/// The values and bounds that `holder` has on the lamp.
async fn hold_count(cluster: &ProcessCluster, holder: &str) -> usize {
    run(cluster, &format!("twin holds quay --kind luminaire --holder {holder} --json")).await.lines().count()
}

pub(super) async fn an_admin_leaves_and_her_work_stays_in_force(cluster: &ProcessCluster) {
    let directory = tempfile::tempdir().unwrap();
    let ida = Program::add(cluster, "ida", &["admin"]).await;
    register(cluster.client(), [device("quay/lamp", "luminaire", "a")]).await;
    let add_client = format!("client add lamps --out {}", directory.path().join("old.toml").display());
    for command in [
        add_client.as_str(),
        "twin set quay/lamp dimmingLevel=30 --for 2h",
        "twin set quay/lamp dimmingLevel<=80",
        "schedule put quay/night --device lamp --set dimmingLevel=40",
        "twin register quay/order --kind work_order status=open assignedTo=Ida",
        "link create --crew north --portal https://portal.example",
    ] {
        run_as(&ida.profile, command, true).await;
    }
    ida.client.personal_link("bo@city.example", Duration::from_secs(600)).await.unwrap();
    await_states(cluster, "bo@city.example", &[CredentialState::Valid]).await;
    inventory_with(cluster, [1, 1, 2, 1, 1, 1, 1]).await;

    let misspelt = run_failing(cluster, "person leave client:iad --end").await;
    assert!(misspelt.contains("did you mean `client:ida`?"), "{misspelt}");
    let own = run_as(&ida.profile, "person leave client:ida --end", false).await;
    assert!(own.contains("your own access"), "{own}");
    let reader = Program::add(cluster, "onlooker", &["reader"]).await;
    let partial = run_as(&reader.profile, "person leave client:ida", false).await;
    assert!(partial.contains("the hold on quay/lamp") && partial.contains("may be missing"), "{partial}");

    let undecided = run_failing(cluster, "person leave client:ida --end").await;
    assert!(undecided.contains("quay/lamp: dimmingLevel<=80") && undecided.contains("--holds"), "{undecided}");
    let inventory = inventory_with(cluster, [1, 1, 2, 1, 1, 1, 1]).await;
    run_listed(cluster, &inventory["holds"][0], directory.path()).await;
    assert_eq!(hold_count(cluster, "client:ida").await, 0);
    for command in ["twin set quay/lamp dimmingLevel=30 --for 2h", "twin set quay/lamp dimmingLevel<=80"] {
        run_as(&ida.profile, command, true).await;
    }

    for _ in 0..2 {
        assert!(run(cluster, "person leave client:ida --end --holds take-over").await.contains("This has now ended"));
    }
    let is_refused =
        async |node: &Client| node.kinds().await.is_err_and(|it| it.reason() == Some(ErrorReason::Unauthenticated));
    cluster.everywhere(&ida.client, "her token is refused", is_refused).await;
    await_states(cluster, "bo@city.example", &[CredentialState::Revoked]).await;
    await_states(cluster, "client:lamps", &[CredentialState::Valid]).await;
    let inventory = inventory_with(cluster, [0, 0, 0, 1, 0, 1, 1]).await;
    assert_eq!(hold_count(cluster, "client:dev").await, 2);
    let is_scheduled = async || {
        let twin = cluster.read("quay/lamp").await?;
        twin.outranked.iter().any(|held| held.holder == "quay/schedule-night").then_some(())
    };
    cluster.eventually("her schedule still sets its value", is_scheduled).await;

    for sort in ["tokens", "schedules", "duties"] {
        run_listed(cluster, &inventory[sort][0], directory.path()).await;
    }
    // The old token works for another day, and is now listed with the command that ends it and spares the new one.
    await_states(cluster, "client:lamps", &[CredentialState::Valid; 2]).await;
    let inventory = inventory_with(cluster, [0, 0, 0, 1, 0, 0, 0]).await;
    run_listed(cluster, &inventory["tokens"][0], directory.path()).await;
    await_states(cluster, "client:lamps", &[CredentialState::Valid, CredentialState::Revoked]).await;
    inventory_with(cluster, [0; 7]).await;
    assert_eq!(hold_count(cluster, "client:dev").await, 2);
    assert_eq!(cluster.twin("quay/lamp").await["desired"]["dimmingLevel"], 30.0);
}
