//! Imports a water network, and then a later version of its model.
use serde_json::json;

use crate::test_harness::ProcessCluster;

const MODEL: &str = "\
[JUNCTIONS]
J-1 0 5
J-2 0 5
[RESERVOIRS]
Works 40
[PIPES]
Main   Works J-1 500 150  120
Left   J-1   J-2 300 100  120
Unused J-1   J-2 300 0.01 120
[OPTIONS]
UNITS CMH
";

#[tokio::test(flavor = "multi_thread")]
async fn the_leaks_service_accepts_an_imported_network_and_follows_its_changes() {
    let cluster = ProcessCluster::single().await;
    let import = async |model: &str, option: &str| {
        let file = cluster.file("town.inp", model);
        let arguments = ["import", "epanet", &file, "--district", "water", "--json", option];
        cluster.json(&arguments).await["twins"].take()
    };
    let accepts = async |expected: &str| {
        let is_shown = async || {
            let twin = cluster.read("water/leaks").await?;
            twin.value("network")?.text()?.starts_with(expected).then_some(())
        };
        cluster.eventually(expected, is_shown).await;
    };
    assert_eq!(import(MODEL, "--dry-run").await, json!({ "new": 3, "changed": 0, "unchanged": 0 }));
    assert_eq!(import(MODEL, "--gauges=J-1,J-2").await, json!({ "new": 5, "changed": 0, "unchanged": 0 }));
    accepts("has accepted 3 pipes, 2 nodes and 2 gauges; needs 21 more days").await;
    assert_eq!(import(MODEL, "--gauges=J-1,J-2").await, json!({ "new": 0, "changed": 0, "unchanged": 5 }));
    import(&MODEL.replace("Unused", ";"), "--prune").await;
    accepts("has accepted 2 pipes, 2 nodes and 2 gauges").await;
}
