//! Imports streets into an empty cluster, and again after their file has changed.
use kvarter_api::TwinSelection;
use serde_json::{Value as Json, json};

use crate::test_harness::ProcessCluster;

const CORNERS: [[f64; 2]; 4] = [[9.5, 55.5], [9.51, 55.5], [9.51, 55.505], [9.5, 55.505]];

/// The sides of a block, counterclockwise.
fn block() -> Vec<Json> {
    let side = |index: usize| {
        let properties = json!({"highway": "residential", "name": "Bøgevej", "maxspeed": "30"});
        let coordinates = [CORNERS[index], CORNERS[(index + 1) % 4]];
        json!({"properties": properties, "geometry": {"type": "LineString", "coordinates": coordinates}})
    };
    (0..4).map(side).collect()
}

/// The numbers of new, changed, unchanged, missing and retired segments.
async fn import(cluster: &ProcessCluster, features: &[Json], options: &[&str]) -> [u64; 5] {
    let file = cluster.file("streets.geojson", &json!({"features": features}).to_string());
    let command = ["import", "streets", &file, "--district", "town", "--per-district", "3", "--json"];
    let report = cluster.json(&[&command, options].concat()).await;
    ["new", "changed", "unchanged", "missing", "retired"].map(|count| report[count].as_u64().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_changes_only_what_has_changed_in_its_file() {
    let cluster = ProcessCluster::single().await;
    let mut sides = block();
    assert_eq!(import(&cluster, &sides, &["--dry-run"]).await, [4, 0, 0, 0, 0]);
    assert_eq!(import(&cluster, &sides, &[]).await, [4, 0, 0, 0, 0]);
    let selection = TwinSelection { kind: Some("road_segment".to_owned()), ..TwinSelection::default() };
    let twins = cluster.client().twins(selection).collect().await.unwrap();
    let overflow =
        twins.iter().find(|twin| twin.device.as_ref().unwrap().name.starts_with("districts/town-2/")).unwrap();
    assert_eq!(overflow.device.as_ref().unwrap().title(), "Bøgevej");
    assert_eq!(["length", "maximumAllowedSpeed"].map(|name| overflow.value(name)?.number()), [Some(0.556), Some(30.0)]);
    sides.reverse();
    assert_eq!(import(&cluster, &sides, &[]).await, [0, 0, 4, 0, 0]);

    sides[0]["properties"]["oneway"] = "yes".into();
    sides.pop();
    assert_eq!(import(&cluster, &sides, &[]).await, [0, 1, 2, 1, 0]);
    assert_eq!(import(&cluster, &sides, &["--retire-missing"]).await, [0, 0, 3, 1, 1]);
    assert_eq!(import(&cluster, &sides, &[]).await, [0, 0, 3, 0, 0]);
}
